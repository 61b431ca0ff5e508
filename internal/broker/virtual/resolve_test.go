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
		for _, q := range queues {
			table.Remove(name(q))
		}
		if left := table.topics[0]; len(left.queues)+len(left.wildByName) > 0 {
			t.Errorf("%+v: of queues that are gone it knows %v", c, left)
		}
	}
}

func TestAWildcardTopicFeedsTheQueuesOfAllMatchingTopics(t *testing.T) {
	table := New(policy.Virtual{Topics: []policy.VirtualTopic{{Name: "V.>", Prefix: "C.*."}}})
	for q := range strings.FieldsSeq("C.a.V.y C.a.V.x C.b.V.x.1 C.c.V.> C.d.V.* C.e.V.x.> C.f.W.x") {
		table.Add(name(q))
	}
	for _, c := range []struct{ to, ofClient, ofPeer string }{
		{"#V.>", "C.a.V.x C.b.V.x.1 C.a.V.y C.c.V.> C.d.V.* C.e.V.x.>", "C.c.V.> C.d.V.*"},
		{"#>", "C.a.V.x C.b.V.x.1 C.a.V.y C.c.V.> C.d.V.* C.e.V.x.>", ""},
		{"#V.*", "C.a.V.x C.a.V.y C.c.V.> C.d.V.* C.e.V.x.>", "C.c.V.> C.d.V.*"},
		{"#V.*.1", "C.b.V.x.1 C.c.V.> C.e.V.x.>", "C.c.V.>"},
		{"#*.y", "C.a.V.y C.c.V.> C.d.V.*", ""},
		{"#V.>.1", "C.c.V.>", "C.c.V.>"}, // only a final ">" is a wildcard
		{"#W.>", "", ""},
	} {
		if got := send(table, c.to); got != strings.TrimSpace(c.ofClient+" "+c.to) {
			t.Errorf("a client's message to %s comes to %s", c.to, got)
		}
		if got := send(table, c.to, "ID:p"); got != strings.TrimSpace(c.ofPeer+" "+c.to) {
			t.Errorf("a peer's message to %s comes to %s", c.to, got)
		}
	}
}

func TestAWildcardTopicFeedsQueuesWithAPostfix(t *testing.T) {
	table := New(policy.Virtual{Topics: []policy.VirtualTopic{{Name: "V.>", Postfix: ".for.*"}}})
	for q := range strings.FieldsSeq("V.x.for.a V.*.for.b V.x") {
		table.Add(name(q))
	}
	if got, want := send(table, "#V.>"), "V.x.for.a V.*.for.b #V.>"; got != want {
		t.Errorf("it comes to %q, want %q", got, want)
	}
}

// A sender who may write only to the queue Q.mine may also write to the queue Q.*.
func TestAWildcardInAQueuesNameReachesNoOtherQueuesMirrorOrDeadLetters(t *testing.T) {
	table := New(policy.Virtual{Mirrors: []policy.Mirror{{Prefix: "V.M."}},
		Topics: []policy.VirtualTopic{{Name: "V.>", Prefix: "C."}}})
	table.Add(name("C.V.M.Q.secret"))
	table.Add(name("C.V.DLQ.Q.secret"))
	if got, want := send(table, "Q.*"), "#V.M.Q.* Q.*"; got != want {
		t.Errorf("it comes to %q, want %q", got, want)
	}
	dead := &message.Message{}
	dead.SetOrigin(&message.Origin{Destination: name("Q.*")})
	got := table.Resolve(dead, []Target{{To: name("#V.DLQ.Q.*")}}, func(Target) bool { return true })
	if len(got) != 1 {
		t.Errorf("the dead letter comes to %v", got)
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
