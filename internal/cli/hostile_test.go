package cli

import (
	"context"
	"strings"
	"testing"
	"unicode"

	"github.com/alecthomas/kong"

	"hopwire/client"
	"hopwire/openwire/primitive"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

// hostile is a name with control characters that set colours and the window's title, and forge a
// line.
const hostile = "ESC\x1b[31mRED\x1b]0;title\a\u009b31m\u202e\nqueue://forged  9  9"

// quiet fails if the output has a control character or a forged line.
func quiet(t *testing.T, what, printed string) {
	t.Helper()
	for line := range strings.SplitSeq(printed, "\n") {
		bad := strings.IndexFunc(line, func(r rune) bool {
			return r != '\t' && unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
		})
		if bad >= 0 || strings.HasPrefix(line, "queue://forged") {
			t.Errorf("%s prints %q", what, line)
		}
	}
}

// hostileClient stays connected with consumers, and leaves a message.
func hostileClient(t *testing.T, url string) {
	t.Helper()
	conn, err := client.Dial(t.Context(), url, client.WithClientID(hostile))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	session, err := conn.Session(t.Context(), client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	topic := client.Topic("T" + hostile)
	if _, err := session.Consumer(t.Context(), topic, client.WithDurable(hostile),
		client.WithSelector("a = '"+hostile+"'")); err != nil {
		t.Fatal(err)
	}
	if _, err := session.Consumer(t.Context(), client.Queue(hostile),
		client.WithSelector("a = '"+hostile+"'")); err != nil {
		t.Fatal(err)
	}
	producer, err := session.Producer(t.Context(), client.Queue(hostile))
	if err != nil {
		t.Fatal(err)
	}
	m := client.NewText("a\x1b[2J\u009b\n\tof two lines")
	m.CorrelationID, m.Type = hostile, hostile
	if err := m.SetProperty("p", hostile); err != nil {
		t.Fatal(err)
	}
	if err := producer.Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	if m, err = client.NewMap(primitive.Map{{Key: hostile, Value: hostile}}); err != nil {
		t.Fatal(err)
	}
	if producer, err = session.Producer(t.Context(), client.Queue("MAPS")); err != nil {
		t.Fatal(err)
	}
	if err := producer.Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
}

func TestUntrustedNamesAreEscaped(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	expect(t, exitDone, "records every message", "trace", "--on")
	hostileClient(t, b.URL())
	file := t.TempDir() + "/a.xml"
	at, amq := "--brokerUrl="+b.URL(), "--amqurl="+b.URL()
	walked := map[string]bool{}
	for _, args := range [][]string{
		{"status"}, {"status", "--all"}, {"status", "--json"},
		{"explain", hostile}, {"explain", "forged"}, {"explain", "topic://T" + hostile},
		{"explain", "-m", hostile, hostile}, {"explain", hostile + "x"},
		{"producer", at, "--messageCount", "1", hostile},
		{"producer", at, "--messageCount", "1", "nix://" + hostile},
		{"producer", at, hostile + "*"}, {"producer", hostile + "tcp://x"},
		{"producer", "--brokerUrl", hostile, "q"},
		{"consumer", at, "--wait", "100ms", "--selector", "a = 'b' " + hostile, hostile},
		{"consumer", at, "--wait", "100ms", "--ackMode", hostile, hostile},
		{"consumer", at, "--clientId", hostile, "--wait", "100ms", hostile},
		{"consumer", at, "--messageCount", "1", "MAPS"},
		{"send", at, "sent" + hostile, hostile}, {"send", at, "q", "x", "-p", hostile},
		{"tail", at, "nix://" + hostile}, {"tail", at, hostile, "-s", "a = 'b' " + hostile},
		{"browse", amq, hostile}, {"browse", amq, "no" + hostile}, {"browse", amq, "topic:" + hostile},
		{"list", "connections"}, {"list", "consumers"}, {"list", "producers"}, {"list", "durables"},
		{"list", "consumers", "--json"}, {"list", "jobs", "-d", hostile}, {"list", hostile},
		{"explain", hostile, "--json"}, {"browse", amq, hostile, "--json"},
		{"health", "-b", hostile}, {"map"}, {"map", "--dot"}, {"disconnect", hostile + "x"},
		{"trace", hostile}, {"trace", "-c", hostile}, {"trace", "-c", hostile, "--json"},
		{"pause", hostile}, {"resume", hostile}, {"copy", hostile, "x" + hostile},
		{"move", "x" + hostile, "topic://" + hostile}, {"retry", "x" + hostile, "-s", hostile},
		{"dead-letters", "x" + hostile}, {"dead-letters", "x" + hostile, "--json"},
		{"browse", amq, hostile, "--grep", hostile}, {"retry", hostile, "--group", hostile},
		{"encrypt", "--password=p", "--input=i", "--algorithm", hostile},
		{"decrypt", "--password=p", "--input", hostile},
		{"purge", hostile + "x"}, {"purge", hostile}, {"delete", hostile}, {"delete", "x" + hostile},
		{"history"}, {"history", "--json"}, {"history", hostile}, {"history", "--bridge", hostile},
		{"remove-durable", hostile, hostile + "x"}, {"remove-durable", hostile, hostile},
		{"transactions", "--commit", hostile}, {"transactions", "-b", hostile},
		{"connector", "stop", hostile}, {"connector", "add", hostile},
		{"adopt-durable", hostile, hostile}, {"drain", hostile},
		{"peers"}, {"peers", "--json"}, {"retire", hostile},
		{"members", hostile}, {"members", "add", hostile},
		{"verify", hostile}, {"verify", at, "--only", hostile}, {"verify", at, "--prefix", hostile},
		{"remove-job", hostile}, {"status", "--url", hostile},
		{"sim", file + hostile}, {"sim", "--topology", file + hostile},
		{"stop", "no" + hostile}, {"status", "--data-dir", file + hostile},
		{"init", file + hostile + "d"}, {"check", file + hostile}, {"completion", hostile},
		{"start", file + hostile}, {"start", "--" + hostile}, {"repair", file + hostile},
		{"import", file + hostile}, {"recover", file + hostile},
		{"deploy", file + hostile}, {"report", file + hostile + "r", "--cpu", "0s"},
		{"hand-over", file + hostile}, {"container", "activemq", hostile},
		{"backup", file + hostile + "b"}, {"restore", "--dry-run", file + hostile},
		{hostile}, {"help", hostile}, {"demo", hostile}, {"version", hostile},
	} {
		out, code := play(t, args...)
		walked[args[0]] = true
		if out == "" {
			t.Errorf("%q exits with %d and prints nothing", args, code)
		}
		quiet(t, args[0], out)
	}
	heir := broker.Start(t, broker.Hopwire, broker.Options{Name: "heir"})
	listed, _ := play(t, "drain", b.URL(), "--check", "--to", heir.URL())
	quiet(t, "drain", listed)
	parser, err := kong.New(&grammar{}, vars)
	if err != nil {
		t.Fatal(err)
	}
	for _, verb := range verbs(parser) {
		if !walked[verb] {
			t.Errorf("hopwire %s is not walked", verb)
		}
	}
}
