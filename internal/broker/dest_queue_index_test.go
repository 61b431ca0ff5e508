package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// picker takes single messages from a stored backlog. Message n has the correlation id "cn", and
// the property order = n.
type picker struct {
	*testClient
	q message.Destination
}

// startPicker restarts a broker with a backlog, so that all of it is paged out.
func startPicker(t *testing.T, depth int64, change func(*Options, *policy.Entry),
	edit func(*message.Message)) picker {
	options := func(o *Options) {
		e := policy.NewEntry()
		o.ResidentBytes = 64 << 20
		if change != nil {
			change(o, e)
		}
		o.Policies = &policy.Map{Default: e}
	}
	h, q := startUnchecked(t, options), queueNamed("q")
	sender := h.connect("s", "s", "", nil)
	first := sender.newMessage("s", q, 0)
	for n := int64(1); n <= depth; n++ {
		m := first.Clone()
		m.ID.Sequence = n
		m.Priority = uint8(n % 10)
		m.CorrelationID = fmt.Sprint("c", n)
		must.OK(t, m.SetProperties(message.Property{Name: "order", Value: int32(n)}))
		if edit != nil {
			edit(m)
		}
		sender.Handle(m)
		if n%1000 == 0 || n == depth {
			h.run()
		}
	}
	h = startBrokerAt(t, h.Now, h.disk, options)
	h.skipStoreCheck = true
	return picker{h.connect("c", "c", "", nil), q}
}

// pick opens a consumer, consumes message n, or none if n is 0, and closes the consumer. It returns
// the number of messages that were read from the store.
func (p picker) pick(text string, n int64) (read int) {
	p.h.t.Helper()
	p.delivered, p.redeliveries = nil, nil
	before := p.h.messagesRead
	id := p.consumeWith("c", p.q, 1000, text)
	want := ""
	if n > 0 {
		want = fmt.Sprint(n)
	}
	if got := deliveredSequences(p.testClient); got != want {
		p.h.t.Fatalf("%s got %q, want %q", text, got, want)
	}
	if n > 0 {
		p.ackFirst(id, p.q)
	}
	p.mustDo(&message.RemoveInfo{Object: id})
	return p.h.messagesRead - before
}

func (p picker) indexBytes() int64 { return p.h.b.dests.Find(p.q).Queue.IndexBytes() }

func TestAnEqualityReadsOneMessageAtAnyDepth(t *testing.T) {
	const ofSTOMP = "convert_string_expressions:"
	for _, depth := range []int64{5000, 50_000, 1_000_000} {
		for _, prioritized := range []bool{false, true} {
			t.Run(fmt.Sprint(depth, " prioritized=", prioritized), func(t *testing.T) {
				if depth > 50_000 {
					need.Soak(t)
				}
				var id message.MessageID
				p := startPicker(t, depth, func(_ *Options, e *policy.Entry) {
					e.Dispatch.Prioritized = prioritized
				}, func(m *message.Message) {
					id = m.ID
					if depth > 50_000 { // the store in memory is slow to insert among so many
						m.Priority = uint8(9 - (id.Sequence-1)*10/depth)
					}
				})
				for i, textFor := range []func(n int64) string{
					func(n int64) string { return fmt.Sprintf("JMSCorrelationID = 'c%d'", n) },
					func(n int64) string { return fmt.Sprint("order = ", n) },
					func(n int64) string { return fmt.Sprintf("%sJMSCorrelationID = 'c%d'", ofSTOMP, n) },
					func(n int64) string { return fmt.Sprintf("%sorder = '%d'", ofSTOMP, n) },
					func(n int64) string {
						id.Sequence = n
						return fmt.Sprintf("JMSMessageID = '%s'", id)
					},
				} {
					p.pick(textFor(depth+1), 0) // builds the index
					if q := p.h.b.dests.Find(p.q).Queue; q.PagedOut() < depth/3 {
						t.Fatalf("%d messages are paged out, want a third", q.PagedOut())
					}
					for _, n := range []int64{depth / 2, depth / 3, depth / 5} {
						if read := p.pick(textFor(n+int64(i)), n+int64(i)); read > 1 {
							t.Errorf("%s read %d messages, want at most 1", textFor(n), read)
						}
					}
					if read := p.pick(textFor(depth+2), 0); read != 0 {
						t.Errorf("a selector without a match read %d messages, want 0", read)
					}
				}
				must.OK(t, p.h.checkAccounts())
			})
		}
	}
}

func TestABridgeIsAskedOnlyAboutTheMessagesThatItsSelectorsMayMatch(t *testing.T) {
	p := startPicker(t, 5000, nil, nil)
	for i, n := range []int{4000, 3000, 2000} {
		e := &testBridge{selector: must.Get(selector.Parse(fmt.Sprint("order = ", n)))(t)}
		p.h.subscribeBridge("ID:p", p.q, e)
		if len(e.forwarded) != 1 || e.forwarded[0].Seq != uint64(n) {
			t.Fatalf("forwarded = %v, want message %d", e.forwarded, n)
		}
		// The first builds the index. A claimed message is decided twice.
		if i > 0 && e.decisions > 2 {
			t.Errorf("the bridge decided %d times, want at most 2", e.decisions)
		}
	}
}

// unindexed is a selector that no index can answer, and that matches nothing.
const unindexed = "REGEX('x', order)"

func TestARangeReadsOnlyItsMatchFromTheStore(t *testing.T) {
	p := startPicker(t, 10_000, func(o *Options, _ *policy.Entry) { o.ResidentBytes = 2 << 20 }, nil)
	p.pick("order < 0", 0)
	if read := p.pick("order > 4999 AND order < 5001", 5000); read > 1 {
		t.Errorf("the second search read %d messages", read)
	}
	must.OK(t, p.h.checkAccounts())
}

func TestOnlyADeepQueueThatIsSearchedHasAnIndex(t *testing.T) {
	for _, c := range []struct {
		depth    int64
		selector string
		want     int64
	}{
		{199, "order = 0", 0},
		{200, "order = 0", 200 * queue.IndexBytesPerEntry},
		{200, "order < 0", 200 * 2 * queue.IndexBytesPerEntry}, // with the values
		{200, unindexed, 0},
	} {
		p := startPicker(t, c.depth, nil, nil)
		p.pick(c.selector, 0)
		if got := p.indexBytes(); got != c.want {
			t.Errorf("%s on %d messages: %d bytes of index, want %d", c.selector, c.depth, got, c.want)
		}
		must.OK(t, p.h.checkAccounts())
	}
}

func TestAnIndexGoesWithItsBacklog(t *testing.T) {
	for name, empty := range map[string]func(picker){
		"purge":  func(p picker) { p.h.purge(p.q) },
		"delete": func(p picker) { p.remove(p.q) },
	} {
		p := startPicker(t, 2000, nil, nil)
		p.pick("order = 7", 7)
		empty(p)
		if used := p.h.b.dests.Memory.Used(); used != 0 {
			t.Errorf("after a %s, %d bytes are in use, want 0", name, used)
		}
	}
}

func TestIndexesTakeAtMostAQuarterOfTheMemory(t *testing.T) {
	const depth = 20_000
	const size = depth * queue.IndexBytesPerEntry
	for limit, want := range map[int64]int64{4 * size: size, 4*size - 4: 0} {
		p := startPicker(t, depth, func(o *Options, _ *policy.Entry) { o.MemoryLimitBytes = limit }, nil)
		p.pick("order = 19000", 19_000)
		if got := p.indexBytes(); got != want {
			t.Errorf("with a limit of %d: %d bytes of index, want %d", limit, got, want)
		}
	}
}

func TestAnIndexGivesWayToMessages(t *testing.T) {
	const limit = 16 << 20
	p := startPicker(t, 20_000, func(o *Options, _ *policy.Entry) { o.MemoryLimitBytes = limit }, nil)
	p.pick("order = 7", 7)
	for n := range int64(16) {
		p.mustDo(p.newLargeMessage("c", queueNamed("other"), n+1, limit/16-1000, false))
	}
	if got := p.indexBytes(); got != 0 {
		t.Errorf("%d bytes of index in a full memory, want 0", got)
	}
	p.pick("order = 19000", 19_000)
}

func TestASearchExpiresMessagesIfNothingElseDoes(t *testing.T) {
	p := startPicker(t, 2000, func(_ *Options, e *policy.Entry) { e.Expiry.Period = 0 },
		func(m *message.Message) {
			if m.ID.Sequence <= 500 {
				m.Expiration = 1_060_000
			}
		})
	p.pick("order = 600", 600)
	p.h.advance(2 * time.Minute)
	p.pick("order = 700", 700)
	if got := p.h.b.dests.Find(p.q).Queue.Len(); got != 1498 {
		t.Errorf("the queue has %d messages, want 1498", got)
	}
}

func TestABacklogThatIsScannedStaysInMemoryIfItFits(t *testing.T) {
	for resident, fits := range map[int64]bool{64 << 20: true, 2 << 20: false} {
		p := startPicker(t, 10_000, func(o *Options, _ *policy.Entry) { o.ResidentBytes = resident }, nil)
		p.pick(unindexed, 0)
		if read := p.pick(unindexed, 0); (read == 0) != fits {
			t.Errorf("with %d bytes for messages, the second scan read %d of them", resident, read)
		}
	}
}

func TestAnIdleIndexGivesWayToOneThatIsInUse(t *testing.T) {
	const depth = 5000
	p := startPicker(t, depth, func(o *Options, _ *policy.Entry) {
		o.MemoryLimitBytes = 6 * depth * queue.IndexBytesPerEntry // a quarter fits only one index
	}, nil)
	p.pick("order = 0", 0)
	p.pick("JMSCorrelationID = 'c0'", 0)
	if read := p.pick("JMSCorrelationID = 'c2500'", 2500); read > 1 {
		t.Errorf("a lookup has read %d messages", read)
	}
}

func TestAnOperatorsSelectorReadsOnlyItsMatches(t *testing.T) {
	const depth = 5000
	p := startPicker(t, depth, nil, nil)
	for i, n := range []int{depth, 2500, 17, 4000} {
		before := p.h.messagesRead
		matching := must.Get(selector.Parse(fmt.Sprintf("order = %d OR order = %d", n, n-1)))(t)
		result := p.h.apply(admin.Request{Action: admin.Delete, Queue: p.q, Selector: matching})
		// The first search builds the index.
		if read := p.h.messagesRead - before; result.Done != 2 || (i > 0 && read > 2) {
			t.Errorf("search %d has deleted %d messages, and read %d", i, result.Done, read)
		}
	}
	if left := len(p.h.listed(p.q)); left != depth-8 {
		t.Errorf("%d messages are left", left)
	}
}

// startTwoPickers returns the pickers of two backlogs, on a broker with memory for exactly that
// many indexes of equalities.
func startTwoPickers(t *testing.T, depth, indexes int64) (first, second picker) {
	first = startPicker(t, depth, func(o *Options, _ *policy.Entry) {
		o.MemoryLimitBytes = 4 * indexes * depth * queue.IndexBytesPerEntry
		o.ResidentBytes = o.MemoryLimitBytes / 4
	}, nil)
	second = picker{first.h.connect("d", "d", "", nil), queueNamed("second")}
	second.fill("d", 1, depth)
	return first, second
}

// fill sends the messages from first to last, as startPicker does.
func (p picker) fill(connection string, first, last int64) {
	template := p.newMessage(connection, p.q, 0)
	for n := first; n <= last; n++ {
		m := template.Clone()
		m.ID.Sequence = n
		m.CorrelationID = fmt.Sprint("c", n)
		p.Handle(m)
		if n%100 == 0 || n == last {
			p.h.run()
		}
	}
}

// browse searches the queue as an operator does, and finds nothing.
func (p picker) browse(text string) {
	p.h.apply(admin.Request{Action: admin.Delete, Queue: p.q,
		Selector: must.Get(selector.Parse(text))(p.h.t)})
}

func TestBrowsingOneQueueLeavesAnotherQueueItsIndex(t *testing.T) {
	const depth = 10_000
	fetched, browsed := startTwoPickers(t, depth, 2)
	fetched.pick("JMSCorrelationID = 'c0'", 0)
	browsed.browse("JMSCorrelationID = 'c0'")
	if browsed.indexBytes() == 0 {
		t.Fatal("the browser has no index, although there is room")
	}
	fetched.fill("c", depth+1, depth+10) // now the two indexes do not fit
	browsed.browse("JMSCorrelationID = 'c0'")
	if read := fetched.pick("JMSCorrelationID = 'c7500'", 7500); read > 1 {
		t.Errorf("a lookup has read %d messages", read)
	}
	must.OK(t, fetched.h.checkAccounts())
}

func TestOnlyAnIdleIndexGivesWayToTheConsumersOfAnotherQueue(t *testing.T) {
	first, second := startTwoPickers(t, 30_000, 1)
	second.consumeWith("d", second.q, 1, "JMSCorrelationID = 'c0'")
	first.pick("JMSCorrelationID = 'c0'", 0)
	if first.indexBytes() > 0 || second.indexBytes() == 0 {
		t.Fatal("an index that is in use has given way")
	}
	first.h.advance(2 * time.Minute)
	first.pick("JMSCorrelationID = 'c0'", 0)
	if first.indexBytes() == 0 || second.indexBytes() > 0 {
		t.Error("the idle index has kept its memory")
	}
	must.OK(t, first.h.checkAccounts())
}

func TestBrowsingAQueueLeavesItsConsumersTheirIndex(t *testing.T) {
	const depth = 5000
	p := startPicker(t, depth, func(o *Options, _ *policy.Entry) {
		o.MemoryLimitBytes = 6 * depth * queue.IndexBytesPerEntry // a quarter fits only one index
	}, nil)
	p.pick("JMSCorrelationID = 'c0'", 0)
	p.browse("order = 0")
	if read := p.pick("JMSCorrelationID = 'c2500'", 2500); read > 1 {
		t.Errorf("a lookup has read %d messages", read)
	}
}
