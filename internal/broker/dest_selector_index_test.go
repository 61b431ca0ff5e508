package broker

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
)

func TestManySelectorsOfATopicGetExactlyTheirMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	topic, sender := topicNamed("T"), h.connect("s", "s", "", nil)
	var watchers []*watcher
	watch := func(selector string) {
		name := fmt.Sprint("c", len(watchers))
		w := h.newWatcher(h.connect(name, name, "", nil))
		w.id = w.consumeWith(name, topic, 100, selector)
		watchers = append(watchers, w)
	}
	sent := int64(0)
	send := func(kind string, want ...int) {
		t.Helper()
		sent++
		m := sender.newMessage("s", topic, sent)
		m.Type = kind
		sender.mustDo(m)
		var got []int
		for i, w := range watchers {
			if len(w.got) > 0 {
				got, w.got = append(got, i), nil
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("a message of type %q went to %v, want %v", kind, got, want)
		}
	}
	for _, selector := range []string{"JMSType = 'a'", "JMSType = 'b'", "JMSType IN ('a', 'c')",
		"JMSType <> 'a'", "JMSType = 'a' AND JMSPriority > 9", ""} {
		watch(selector)
	}
	send("a", 0, 2, 5)
	send("b", 1, 3, 5)
	if n := h.b.dests.Find(topic).Reasons[message.SelectorNoMatch]; n != 6 {
		t.Errorf("%d refusals are counted, want 6", n)
	}
	watch("JMSType = 'b'")
	send("b", 1, 3, 5, 6)
	watchers[1].mustDo(&message.RemoveInfo{Object: watchers[1].id})
	send("b", 3, 5, 6)
}
