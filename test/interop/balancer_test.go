package interop

import (
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

// differsInANetwork has the scenarios that show one of compare.KnownDifferences, by its name. Those
// that browse or ask for statistics are recognised when they do.
var differsInANetwork = map[string]string{
	"destinations and connections are advised of":                       "local state",
	"the last image of the master is kept":                              "local state",
	"a slow subscriber holds producers at its topic's limit":            "local state",
	"a durable subscription recovers what is retained":                  "local state",
	"a durable subscription recovers when it becomes active":            "local state",
	"a retroactive durable subscription gets what is stored for others": "local state",
	"a pull from several queues":                                        "delay",
	"a destination with consumers is not destroyed":                     "delay",
	"a temporary destination is its connection's":                       "temporary queue",
}

func TestAJMSProgramBehindALoadBalancerSeesWhatItSeesOfOneBroker(t *testing.T) {
	need.Soak(t)
	b := broker.StartBalanced(t, broker.Options{Persistent: true, Policy: policy, Elements: declared})
	playAll(t, b, playBalanced, slices.Concat(queueScenarios, optionScenarios, destinationScenarios,
		redeliveryScenarios, messageScenarios, transactionScenarios, durableScenarios, ownerScenarios,
		otherScenarios, nameScenarios, flowScenarios, endScenarios, spanScenarios, topicSpanScenarios,
		retroactiveScenarios))
}

func TestAJMSProgramSeesOneBrokerInAGroupBehindALoadBalancer(t *testing.T) {
	need.Soak(t)
	b := broker.StartBalancedGroup(t, broker.Options{Policy: policy, Elements: declared})
	playAll(t, b, play, slices.Concat(queueScenarios, optionScenarios, destinationScenarios,
		redeliveryScenarios, messageScenarios, advisoryScenarios, transactionScenarios,
		durableScenarios, ownerScenarios, xaScenarios, otherScenarios, nameScenarios, flowScenarios,
		endScenarios, spanScenarios, topicSpanScenarios, retroactiveScenarios, pendingScenarios,
		statisticsScenarios))
}

// givesBackUnseen has the scenarios in which a consumer closes with messages that it has prefetched
// and not seen. Those come back without the mark.
var givesBackUnseen = []string{
	"a consumer's end marks what it received",
	"a listener closes what it belongs to",
}

func playBalanced(p *program, s scenario) {
	if name := differsInANetwork[s.name]; name != "" {
		need.NotApplicable(p.t, "a known difference: "+name)
	}
	p.d.BeforeBrowse = func() { need.NotApplicable(p.t, "a known difference: browser") }
	p.load("clients", s)
	p.conn = p.d.Connect(p.b.URL())
	s.play(p)
	got := strings.ReplaceAll(p.said.String(), p.name, "NAME")
	// The known difference "order": what a consumer gives back comes from another broker.
	mayMove := isRedelivered
	if slices.Contains(givesBackUnseen, s.name) {
		mayMove = func(string) bool { return true }
	}
	if slices.Equal(movedLast(got, mayMove), movedLast(p.want, mayMove)) {
		return
	}
	p.compare("clients", s, got)
}

func isRedelivered(line string) bool { return strings.Contains(line, " redelivered") }

// movedLast returns the lines of a transcript. In each list of messages, those that may move are
// sorted and come last. All other lines keep their order.
func movedLast(transcript string, mayMove func(line string) bool) (lines []string) {
	var moved []string
	endList := func() {
		slices.Sort(moved)
		lines = append(lines, moved...)
		moved = nil
	}
	for line := range strings.Lines(transcript) {
		switch isMessage := strings.HasPrefix(line, "  "); {
		case isMessage && mayMove(line):
			moved = append(moved, line)
		case isMessage:
			lines = append(lines, line)
		default:
			endList()
			lines = append(lines, line)
		}
	}
	endList()
	return lines
}

func TestOnlyRedeliveredMessagesMayMoveBehindALoadBalancer(t *testing.T) {
	const want = "first: 3\n  m0 redelivered\n  m1\n  m2\nlast: 0\n"
	for got, isAlike := range map[string]bool{
		"first: 3\n  m1\n  m0 redelivered\n  m2\nlast: 0\n": true,
		"first: 3\n  m0 redelivered\n  m2\n  m1\nlast: 0\n": false,
		"first: 3\n  m1\n  m2\nlast: 0\n  m0 redelivered\n": false,
	} {
		if slices.Equal(movedLast(got, isRedelivered), movedLast(want, isRedelivered)) != isAlike {
			t.Errorf("%q counts as %q: %v, want %v", got, want, !isAlike, isAlike)
		}
	}
}
