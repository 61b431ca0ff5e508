package virtual

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// name is a queue, or a topic if it begins with #.
func name(text string) message.Destination {
	if rest, ok := strings.CutPrefix(text, "#"); ok {
		return topic(rest)
	}
	return message.Destination{Kind: message.Queue, Name: text}
}

// send gives where a message of type "a" stays.
func send(t *Table, to string, path ...message.BrokerID) string {
	var names []string
	for _, c := range t.Resolve(&message.Message{Type: "a", BrokerPath: path},
		[]Target{{To: name(to)}}, func(Target) bool { return true }) {
		names = append(names, strings.NewReplacer("queue://", "", "topic://", "#").
			Replace(c.To.String()))
	}
	return strings.Join(names, " ")
}

func TestAVirtualTopicFeedsTheQueuesThatAreNamedAfterIt(t *testing.T) {
	for _, c := range []struct{ name, prefix, postfix, fed, others string }{
		{"V.>", "C.*.", "", "C.a.V.x C.b.V.x", "C.V.x C.a.b.V.x C.a.V.x.y D.a.V.x #C.a.V.x C.a."},
		{"V.>", "C.*.", "", "C.a.V.> C.*.V.x C.a.*.x C.a.>", "> C.> *.a.V.x C.a.W.> C.a.V.*.*"},
		{"W.>", "C.*.", "", "", "C.a.V.x C.a.>"},
		{">", "", ".for.*", "V.x.for.a V.*.for.b V.>", "V.x V.x.for V.x.to.a"},
		{">", "q_", "_in", "q_V.x_in", "q_V.x V.x_in q__in"},
	} {
		table := New(policy.Virtual{Topics: []policy.VirtualTopic{
			{Name: c.name, Prefix: c.prefix, Postfix: c.postfix}}})
		queues := strings.Fields(c.fed + " " + c.others)
		for _, q := range queues {
			table.Add(name(q))
		}
		if got := send(table, "#V.x"); got != strings.TrimSpace(c.fed+" #V.x") {
			t.Errorf("%+v: it comes to %s", c, got)
		}
		if got := send(table, "#V.*"); got != "#V.*" {
			t.Errorf("%+v: what is sent to a pattern comes to %s", c, got)
		}
		for _, q := range queues {
			table.Remove(name(q))
		}
		if left := table.topics[0]; len(left.queues)+len(left.wildByName) > 0 {
			t.Errorf("%+v: of queues that are gone it knows %v", c, left)
		}
	}
}

func TestALocalVirtualTopicFeedsNothingOfOtherBrokers(t *testing.T) {
	table := New(policy.Virtual{Topics: []policy.VirtualTopic{{Name: ">", Local: true}}})
	table.Add(name("T"))
	if own, far := send(table, "#T"), send(table, "#T", "ID:p"); own != "T #T" || far != "#T" {
		t.Errorf("a client's comes to %s, a peer's to %s", own, far)
	}
}

// composites reads "NAME TARGET...; NAME TARGET...". A target may have "?TYPE" as its selector;
// "+" is forwardOnly=false and "else" sendWhenNotMatched.
func composites(text string) (all []policy.Composite) {
	for rule := range strings.SplitSeq(text, ";") {
		words := strings.Fields(rule)
		c := policy.Composite{Name: name(words[0]), ForwardOnly: true}
		for _, word := range words[1:] {
			switch to, kind, filtered := strings.Cut(word, "?"); {
			case word == "+":
				c.ForwardOnly = false
			case word == "else":
				c.SendWhenNotMatched = true
			case filtered:
				c.ForwardTo = append(c.ForwardTo,
					policy.Forward{To: name(to), Selector: "JMSType = '" + kind + "'"})
			default:
				c.ForwardTo = append(c.ForwardTo, policy.Forward{To: name(to)})
			}
		}
		all = append(all, c)
	}
	return all
}

func TestCompositesForwardOneCopyToEachPlace(t *testing.T) {
	for rules, want := range map[string]string{
		"Q A #B":          "A #B",
		"Q A +":           "A Q",
		"#Q A":            "Q",
		"Q A?a B?b":       "A",
		"Q B?b":           "",
		"Q B?b else":      "Q",
		"Q A?a else +":    "A",
		"Q A; A B C":      "B C",
		"Q A B; A C; B C": "C",
		"Q A B; B A; A C": "C",
		"Q A +; Q B +":    "A B Q",
		"> AUDIT +":       "AUDIT Q",
		"> SINK":          "SINK",
		"Q A; A Q":        "Q",
	} {
		if got := send(New(policy.Virtual{Composites: composites(rules)}), "Q"); got != want {
			t.Errorf("by %q it comes to %q, want %q", rules, got, want)
		}
	}
}

func TestAQueueOfAllMirrorsDoesNotFeedItself(t *testing.T) {
	table := New(policy.Virtual{Mirrors: []policy.Mirror{{Prefix: "M."}},
		Topics: []policy.VirtualTopic{{Name: "M.>", Prefix: "C."}}})
	table.Add(name("C.M.>"))
	if got, want := send(table, "Q"), "#M.C.M.> C.M.> #M.Q Q"; got != want {
		t.Errorf("it comes to %q, want %q", got, want)
	}
}
