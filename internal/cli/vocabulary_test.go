package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"hopwire/client"
	"hopwire/internal/cli/command"
	"hopwire/internal/server"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
)

func allCommands(t *testing.T) []*kong.Node {
	return must.Get(newParser(&grammar{}))(t).Model.Children
}

func TestTheSpellingsOfAName(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a":                       "queue://a",
		"a/b":                     "queue://a/b",
		"/a/queue/b":              "queue:///a/queue/b",
		"/queues/a":               "queue:///queues/a",
		" /queue/a ":              "queue://a",
		"/topic/a.>":              "topic://a.>",
		"/temp-queue/ID:1":        "temp-queue://ID:1",
		"/temp-topic/ID:1":        "temp-topic://ID:1",
		"/remote-temp-queue/ID:1": "temp-queue://ID:1",
		"/remote-temp-topic/ID:1": "temp-topic://ID:1",
		"temp-queue://ID:1":       "temp-queue://ID:1",
		"queue:///topic/a":        "queue:///topic/a",
		"/queue//topic/a":         "queue:///topic/a",
		"/queue/a, /topic/b,c":    "queue://a,topic://b,c",
	} {
		if got := must.Get(command.ParseName(text))(t).String(); got != want {
			t.Errorf("%q is the name %s, want %s", text, got, want)
		}
		if got := client.FormatDestination(must.Get(command.ParseDestination(text))(t)); got != want {
			t.Errorf("%q is the destination %s, want %s", text, got, want)
		}
	}
	if got := command.Respell("/topic/a?x=1,/queue/b"); got != "topic://a?x=1,/queue/b" {
		t.Errorf("the options were changed: %s", got)
	}
	for _, text := range []string{"/queue/", "/topic/?x=1", " "} {
		if name, err := command.ParseName(text); err == nil {
			t.Errorf("%q is the name %s", text, name)
		}
	}
}

// destinationUses has command lines for all commands that take a destination. Each prints the full
// name of the queue that stands for NAME. AT is the broker's URL, and NEW that of another. They run
// in this order.
var destinationUses = []string{
	"producer --brokerUrl AT --messageCount 3 NAME",
	"producer --brokerUrl AT --messageCount 1 --destination NAME",
	"send --brokerUrl AT NAME body",
	"consumer --brokerUrl AT --messageCount 1 --wait 0 NAME",
	"browse --brokerUrl AT --count NAME",
	"explain NAME",
	"history NAME",
	"list consumers -d NAME",
	"dead-letters NAME",
	"pause NAME",
	"resume NAME",
	"copy NAME other",
	"copy other NAME",
	"move NAME other",
	"move other NAME",
	"retry NAME",
	"drain AT NAME --check --to NEW",
	"purge -f NAME",
}

func TestEveryCommandReadsANameByTheSameRule(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	other := inproc.Start(t, `<broker brokerName="new" persistent="false">`+loopbackAnyPort+
		`</broker>`, server.Options{NoControl: true})
	for _, c := range []struct{ text, queue string }{
		{"one", "one"},
		{"queue://two", "two"},
		{"/queue/three", "three"},
		{"queue:///queue/four", "/queue/four"},
	} {
		values := strings.NewReplacer("AT", b.URL(), "NEW", other.URL(), "NAME", c.text)
		run := func(line string) {
			args := strings.Fields(values.Replace(line))
			expect(t, exitDone, regexp.QuoteMeta("queue://"+c.queue)+`\b`, args...)
		}
		// The list of consumers needs one. Its selector leaves the messages in the queue.
		conn := must.Get(client.Dial(t.Context(), b.URL()))(t)
		session := must.Get(conn.Session(t.Context(), client.AutoAck))(t)
		must.Get(session.Consumer(t.Context(), client.Queue(c.queue), client.WithSelector("x = 1")))(t)
		for _, line := range destinationUses {
			run(line)
		}
		must.OK(t, conn.Close(t.Context()))
		tail := startTail(t, io.Discard, "--brokerUrl", b.URL(), c.text)
		tail.notes.until(t, regexp.QuoteMeta("watching queue://"+c.queue+" "))
		tail.interrupt()
		tail.wantEnd(t, exitDone, "showed 0 messages, skipped 0")
		run("delete -f NAME")
	}
	expect(t, exitDone, `topic://news`, "producer", "--brokerUrl", b.URL(), "--messageCount", "1",
		"/topic/news")
	expect(t, exitUsage, `is a topic`, "browse", "/topic/news")
}

func TestTheRuleForNamesIsTestedOnEveryCommand(t *testing.T) {
	t.Parallel()
	isName := func(v *kong.Value) bool {
		return slices.Contains([]string{"dest", "destination", "queue", "target"}, v.Name)
	}
	for _, node := range allCommands(t) {
		takesName := slices.ContainsFunc(node.Positional, isName) ||
			slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return isName(f.Value) })
		tested := slices.ContainsFunc(destinationUses,
			func(line string) bool { return strings.HasPrefix(line, node.Name+" ") })
		// tail and delete are tested last. sim has no broker, and prints no names.
		if takesName && !tested && !slices.Contains([]string{"tail", "delete", "sim"}, node.Name) {
			t.Errorf("destinationUses has no line for %s", node.Name)
		}
	}
}

func TestEverySelectorHasTheSameFlags(t *testing.T) {
	t.Parallel()
	for _, node := range allCommands(t) {
		var names []string
		for _, f := range node.Flags {
			if f.Name == "selector" || f.Name == "msgsel" {
				names = slices.Concat(names, []string{f.Name, string(f.Short)}, f.Aliases)
			}
		}
		for _, want := range []string{"selector", "s", "msgsel"} {
			if names != nil && !slices.Contains(names, want) {
				t.Errorf("%s takes a selector, but not as %s", node.Name, want)
			}
		}
	}
}

func TestBrowseTakesAPlainSelector(t *testing.T) {
	t.Parallel()
	at := "--brokerUrl=" + broker.Start(t, broker.Hopwire, broker.Options{Name: "a"}).URL()
	for _, city := range []string{"Lyon", "Linz", "L*"} {
		expect(t, exitDone, `sent 1`, "producer", at, "--messageCount=1", "-p", "city="+city, "Q")
	}
	expect(t, exitDone, `: 2 messages`, "browse", at, "Q", "-s", "city IN ('Lyon', 'Linz')")
	expect(t, exitDone, `: 1 message`, "browse", at, "Q", "--selector", "city = 'L*'")
	expect(t, exitDone, `: 3 messages`, "browse", at, "Q", "--msgsel", "city = 'L*'")
	expect(t, exitDone, `: 1 message`, "browse", at, "Q", "--msgsel", "city = 'L???'",
		"--selector", "city = 'Lyon' OR city = 'L*'")
}

func TestADurationMayHaveDays(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"0": 0, "500ms": 500 * time.Millisecond, "1h30m": 90 * time.Minute, "1d": 24 * time.Hour,
		"0.5d": 12 * time.Hour, "1d12h": 36 * time.Hour, "106751d": 106751 * 24 * time.Hour,
	} {
		if got, err := command.ParseDuration(text); got != want || err != nil {
			t.Errorf("%s is %v (%v), want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "5", "-1d", "-1s", "1d5", "1d-1h", "1day", "106752d"} {
		if got, err := command.ParseDuration(text); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
	for _, line := range []string{"history --since 1d", "consumer --wait 1d --sleep 1d",
		"producer --msgTTL 1d", "drain URL --wait 1d", "hand-over FILE --timeout 1d"} {
		if _, err := parse(must.Get(newParser(&grammar{}))(t), strings.Fields(line)); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestAFlagForTheWrongKindOfAddressNamesTheRightOne(t *testing.T) {
	t.Parallel()
	const asClient, asOperator = `--brokerUrl tcp://`, `--broker NAME, .* --url http://`
	for line, want := range map[string]string{
		"send --url":           asClient,
		"browse --pid":         asClient,
		"producer --data-dir":  asClient,
		"producer --server":    asClient,
		"consumer --pid":       asClient,
		"status --brokerUrl":   asOperator,
		"purge --amqurl":       asOperator,
		"explain --host":       asOperator,
		"drain --brokerUrl":    `first argument, .* --to`,
		"start --data-dir":     `hopwire init`,
		"transactions --port":  asOperator,
		"dead-letters --uri":   asOperator,
		"history --broker-url": asOperator,
	} {
		verb, flag, _ := strings.Cut(line, " ")
		want = `\Ahopwire: ` + verb + ` has no ` + flag + `: [^\n]*` + want
		expect(t, exitUsage, want, verb, flag, "x")
		expect(t, exitUsage, want, verb, flag+"=x")
	}
	expect(t, exitUsage, `\Ahopwire: unknown flag --frob`, "producer", "--frob")
	expect(t, exitUsage, `\Ahopwire: unknown flag --url`, "version", "--url")
}

func TestAWrongCommandSuggestsTheRightOne(t *testing.T) {
	t.Parallel()
	for word, want := range map[string]string{
		"pub": "use hopwire send", "publish": "use hopwire send", "sub": "use hopwire tail",
		"subscribe": "use hopwire tail", "queues": "use hopwire list queues",
		"ls":     "use hopwire list queues",
		"statsu": "did you mean status", "Browse": "did you mean browse",
		"expl": "did you mean explain", "deadletters": "did you mean dead-letters",
		"frob": "hopwire help lists the commands",
	} {
		want = `\Ahopwire: unknown command ` + word + `; ` + want + `[^\n]*\n\z`
		expect(t, exitUsage, want, word, "orders", "--json")
		expect(t, exitUsage, want, "help", word)
	}
}

func TestTheHelpStartsWithTheEverydayCommands(t *testing.T) {
	t.Parallel()
	expect(t, exitDone, `\n\nEveryday:\n  start [^\n]*\n  send [^\n]*\n  consumer .*^  tail .*`+
		`^  status .*\n\nSet up:\n.*^  producer `, "help")
}
