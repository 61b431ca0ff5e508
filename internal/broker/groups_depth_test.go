package broker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

// maxIndexedMessages is the most that a queue with groups reads or indexes ahead, at any depth.
const maxIndexedMessages = 6 * queue.Lookahead

func roamingWithLittleMemory(o *Options) {
	o.RoamingClients = true
	o.ResidentBytes = 1 << 20
}

func startWithGroups(t *testing.T, depth, groups int64, change func(*Options)) *testBroker {
	h := startUnchecked(t, change)
	sender := h.connect("s", "s", "", nil)
	first := sender.newMessage("s", queueQ, 0)
	for n := int64(1); n <= depth; n++ {
		m := first.Clone()
		m.ID.Sequence = n
		if groups > 0 {
			m.GroupID = fmt.Sprint("g", n%groups)
		}
		sender.Handle(m)
		if n%1000 == 0 || n == depth {
			h.run()
		}
	}
	return h
}

// expectSmallIndex counts the messages that the order of a queue does not treat as part of a range.
func (h *testBroker) expectSmallIndex(name message.Destination) {
	h.t.Helper()
	q, indexed := h.b.dests.Find(name).Queue, 0
	for seq := uint64(1); seq <= uint64(q.Len()); seq++ {
		if _, to := q.Order().EarliestFrom(seq); to == seq {
			indexed++
		}
	}
	if indexed > maxIndexedMessages {
		h.t.Errorf("%d of %d messages are in the index", indexed, q.Len())
	}
}

func TestADeepBacklogOfGroupsIsNeitherIndexedNorReadWhole(t *testing.T) {
	const depth = 3 * maxIndexedMessages
	for _, c := range []struct {
		name          string
		groups        int64
		hasOrderTimes bool
	}{
		{"ten groups", 10, true},
		{"a group for each message", depth, true},
		{"stored without order times", 10, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := startWithGroups(t, depth, c.groups, func(o *Options) { o.RoamingClients = c.hasOrderTimes })
			if c.hasOrderTimes {
				h.expectSmallIndex(queueQ)
			}
			h = startBrokerAt(t, h.Now, h.disk, roamingWithLittleMemory)
			h.skipStoreCheck = true
			consumer := h.connect("c", "c", "", nil)
			consumer.consumeWith("c", queueQ, 3, "")
			h.advance(time.Second)
			if got := deliveredSequences(consumer); got != "1 2 3" {
				t.Errorf("got %q", got)
			}
			if h.messagesRead > maxIndexedMessages {
				t.Errorf("%d of %d messages were read", h.messagesRead, depth)
			}
			h.expectSmallIndex(queueQ)
		})
	}
}

func TestAnExclusiveConsumerStartsWithoutReadingTheWholeBacklog(t *testing.T) {
	const depth = 3 * maxIndexedMessages
	h := startWithGroups(t, depth, 0, roamingWithLittleMemory)
	h = startBrokerAt(t, h.Now, h.disk, roamingWithLittleMemory)
	h.skipStoreCheck = true
	consumer := h.connect("c", "c", "", nil)
	id := message.ConsumerID{Connection: consumer.cid("c"), Session: 1, Value: 1}
	info := &message.ConsumerInfo{ID: id, Destination: queueQ, PrefetchSize: 3, Exclusive: true}
	if err := consumer.do(info); err != nil {
		t.Fatal(err)
	}
	h.advance(time.Second)
	if got := deliveredSequences(consumer); got != "1 2 3" {
		t.Errorf("got %q", got)
	}
	if h.messagesRead > maxIndexedMessages {
		t.Errorf("%d of %d messages were read", h.messagesRead, depth)
	}
}

func TestTheSpansOfABacklogAreDeletedWithItsQueue(t *testing.T) {
	h := startWithGroups(t, 20, 1, func(o *Options) {
		o.RoamingClients = true
		o.MinIndexed = 2
	})
	spans := func() (keys []string) {
		h.run()
		for _, r := range must.Get(store.AllRecords(h.disk))(t) {
			if key, isSpan := strings.CutPrefix(r.Key, "failures/span/"); isSpan {
				keys = append(keys, key)
			}
		}
		return keys
	}
	if got := fmt.Sprint(spans()); got != "[1/12 1/16 1/4 1/8]" {
		t.Errorf("the spans are %s", got)
	}
	h.connect("o", "o", "", nil).remove(queueQ)
	if left := spans(); left != nil {
		t.Errorf("%s is left in the store", left)
	}
}
