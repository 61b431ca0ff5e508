package cli

import (
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestErrorsIncludeHelpfulHints(t *testing.T) {
	const huge = "99999999999"
	for _, c := range []struct {
		want string
		args []string
	}{
		{`--messageSize and --textMessageSize must be at most 104792064 \(100 MiB minus 64 KiB`,
			[]string{"producer", "--messageSize", huge, "q"}},
		{`--messageSize and --textMessageSize must be at most 104792064 \(100 MiB minus 64 KiB`,
			[]string{"producer", "--textMessageSize", huge, "q"}},
		{`destination "queue: sp ace": write queue://sp ace$`,
			[]string{"producer", "queue: sp ace "}},
		{`--msgTTL -5: the value must not be negative`, []string{"producer", "--msgTTL", "-5", "q"}},
		{`--messageCount -5: the value must not be neg`, []string{"producer", "--messageCount", "-5",
			"q"}},
		{`--sleep -5s: the value must not be negative`, []string{"producer", "--sleep", "-5s", "q"}},
		{`the client id or the name is empty`, []string{"remove-durable", "", ""}},
		{`unexpected argument foo: status takes no arguments; use --broker NAME to select`,
			[]string{"status", "foo"}},
		{`unexpected argument b: explain takes one destination; use`, []string{"explain", "q", "b"}},
		{`unexpected argument b: purge takes one destination; use --broker`, []string{"purge", "q", "b"}},
		{`unexpected argument b: remove-durable takes a client id and a name; use --broker`,
			[]string{"remove-durable", "c", "n", "b"}},
		{`xbean:classpath:activemq.xml: Hopwire has no class path; give a file, such as xbean:conf/`,
			[]string{"start", "xbean:classpath:activemq.xml"}},
		{`classpath:a.xml: Hopwire has no class path`, []string{"start", "classpath:a.xml"}},
		{`tcp://a:1,tcp://b:2: only one address is allowed here; put several in a list`,
			[]string{"producer", "--brokerUrl", "tcp://a:1,tcp://b:2", "q"}},
		{`--payloadUrl file: does not name a file`, []string{"producer", "--payloadUrl", "file:", "q"}},
		{`--payloadUrl ftp:x: scheme ftp is not supported; use`, []string{"producer", "--payloadUrl",
			"ftp:x", "q"}},
		{`the client id or the name is empty`, []string{"remove-durable", "c", ""}},
	} {
		expect(t, exitUsage, `\Ahopwire: `+c.want, c.args...)
	}
}

func TestLongNamesInStatusAreShortened(t *testing.T) {
	t.Parallel()
	s := manage.Subscription{Name: "n", ClientID: strings.Repeat("ü", 30_000),
		Destination: "topic://T"}
	got := subscription(&s)
	if len(got) > 600 || !strings.Contains(got, "üü... (60000 bytes) on topic://T: ") {
		t.Errorf("a client id of 60,000 bytes: %s", got)
	}
}
