package protocols

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// differencesPage lists where a consumer can tell Hopwire from ActiveMQ.
const differencesPage = "docs/reference/protocol-differences.md"

// absent is the value of a part that a message does not have.
const absent = "-"

// place is one part of one sample, on the way from one protocol to another.
type place struct{ sender, sample, consumer, part string }

func (p place) String() string {
	return strings.Join([]string{p.sender, p.sample, p.consumer, p.part}, " | ")
}

// transcript is what the consumers of one broker have got.
type transcript map[place]string

// record starts a broker, and sends each sample of each protocol to a consumer of each protocol.
// option is added to the STOMP and AMQP connectors.
func record(t *testing.T, kind broker.Kind, option string) transcript {
	// Most connections are idle most of the time, and a busy machine may delay their keep-alives.
	options := "?transport.useInactivityMonitor=false" + option
	stomp := "stomp" + options
	native := "amqp" + options
	jms := native + "&transport.transformer=jms"
	raw := native + "&transport.transformer=raw"
	at := site{Broker: broker.Start(t, kind, broker.Options{Attributes: `schedulerSupport="true"`,
		Protocols: []string{stomp, "mqtt", native, jms, raw}})}

	consumers := map[string]func() parts{"JMS": observeJMS(t, at), "MQTT": observeMQTT(t, at),
		"STOMP": observeSTOMP(t, at, stomp), "AMQP": observeAMQP(t, at, native)}
	got := transcript{}
	from := func(sender string) func(string) {
		return func(sample string) {
			for consumer, next := range consumers {
				for part, value := range next() {
					got[place{sender, sample, consumer, part}] = value
				}
			}
		}
	}
	sendJMS(t, at, from("JMS"))
	sendSTOMP(t, at, stomp, from("STOMP"))
	sendMQTT(t, at, from("MQTT"))
	sendAMQP(t, at, native, from("native"))
	sendAMQP(t, at, jms, from("jms"))
	sendAMQP(t, at, raw, from("raw"))
	return got
}

// listed is one difference of the page. A row with several senders, messages, consumers or parts
// stands for each of their combinations.
type listed struct {
	text    string
	pattern *regexp.Regexp // for a line of differences
	section string         // the heading above it
}

func readDifferences(t *testing.T) (all []listed) {
	section := ""
	for line := range strings.Lines(string(must.Get(os.ReadFile("../../" + differencesPage))(t))) {
		if strings.HasPrefix(line, "## ") {
			section = line
		}
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| sender |") {
			continue
		}
		cells := strings.Split(strings.ReplaceAll(strings.Trim(line, "| \n"), "`", ""), " | ")
		if len(cells) != 6 {
			t.Fatalf("%s: a row needs six cells: %s", differencesPage, line)
		}
		for _, text := range combinations(cells[:4], cells[4]+" | "+cells[5]) {
			// A star stays within its cell, and does not stand for an absent part.
			pattern := strings.ReplaceAll(regexp.QuoteMeta(text), `\| \* `, `\| [^-|][^|]* `)
			pattern = strings.ReplaceAll(pattern, `\*`, `[^|]*`)
			all = append(all, listed{text, regexp.MustCompile("^" + pattern + "$"), section})
		}
	}
	return all
}

// combinations returns a line for each choice of one item from each of the lists, followed by end.
func combinations(lists []string, end string) (lines []string) {
	if len(lists) == 0 {
		return []string{end}
	}
	for item := range strings.SplitSeq(lists[0], ", ") {
		for _, rest := range combinations(lists[1:], end) {
			lines = append(lines, item+" | "+rest)
		}
	}
	return lines
}

// differences returns a line for each place where two brokers differ, written as a row of the page.
func differences(ours, theirs transcript) (lines []string) {
	both := maps.Clone(ours)
	maps.Copy(both, theirs)
	for p := range both {
		if ours[p] != theirs[p] {
			lines = append(lines,
				fmt.Sprintf("%v | %s | %s", p, cmp.Or(ours[p], absent), cmp.Or(theirs[p], absent)))
		}
	}
	slices.Sort(lines)
	return lines
}

func checkDifferences(t *testing.T, found []string, manual []listed) {
	for _, line := range found {
		if !slices.ContainsFunc(manual, func(l listed) bool { return l.pattern.MatchString(line) }) {
			t.Errorf("%s does not list: %s", differencesPage, line)
		}
	}
	for _, l := range manual {
		if !slices.ContainsFunc(found, l.pattern.MatchString) {
			t.Errorf("%s lists a difference that does not exist: %s", differencesPage, l.text)
		}
	}
}

func TestEachPairOfProtocolsMapsLikeActiveMQUnlessTheManualSaysOtherwise(t *testing.T) {
	need.Slow(t)
	manual := readDifferences(t)
	theirs := record(t, broker.ActiveMQ6, "")
	// Each setting lacks the differences under the headings that contain a text.
	for name, c := range map[string]struct{ option, absent string }{
		"by default":                 {"", "activeMQMapping=false"},
		"with activeMQMapping=true":  {"&transport.activeMQMapping=true", "activeMQMapping"},
		"with activeMQMapping=false": {"&transport.activeMQMapping=false", "no such heading"},
	} {
		t.Run(name, func(t *testing.T) {
			remaining := slices.DeleteFunc(slices.Clone(manual), func(l listed) bool {
				return strings.Contains(l.section, c.absent)
			})
			checkDifferences(t, differences(record(t, broker.Hopwire, c.option), theirs), remaining)
		})
	}
}
