package interop

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/wait"
)

const prioritizedEntries = `<policyEntry queue="P.&gt;" prioritizedMessages="true"/>` +
	`<policyEntry topic="P.&gt;" prioritizedMessages="true"/>`

// sendPriorities sends each messages of every given priority, twice over. A body is the priority
// and the message's number within it. It returns the bodies in priority order.
func sendPriorities(c *jms.Conn, o jms.SendOptions, each int, priorities ...int) (want []string) {
	for round := range 2 {
		for _, p := range priorities {
			o.N, o.From, o.Body = each, round*each, fmt.Sprint(p, "-{}")
			o.Priority = cmp.Or(p, jms.LowestPriority)
			c.Put(o)
		}
	}
	for _, p := range slices.Backward(slices.Sorted(slices.Values(priorities))) {
		for n := range 2 * each {
			want = append(want, fmt.Sprint(p, "-", n))
		}
	}
	return want
}

var allPriorities = []int{4, 9, 1, 7, 0, 5, 2, 8, 3, 6}

func wantBodies(t *testing.T, what string, got []jms.Msg, want []string) {
	t.Helper()
	if bodies := jms.Bodies(got); !slices.Equal(bodies, want) {
		t.Errorf("%s: got %v\nwant %v", what, bodies, want)
	}
}

// storedPriorities returns the priorities that a broker orders strictly when it reads them from its
// store. KahaDB has three levels.
func storedPriorities(k broker.Kind) []int {
	if k.Real() {
		return []int{4, 9, 1}
	}
	return allPriorities
}

func TestPrioritizedMessagesArriveHighestFirst(t *testing.T) {
	t.Parallel()
	mostKinds(t, oneBroker(func(t *testing.T, k broker.Kind) {
		b := broker.Start(t, k, broker.Options{Persistent: true, Policy: prioritizedEntries})
		d := jms.Start(t, jms.V5)
		c := d.Connect(b.URL())
		for _, o := range []jms.SendOptions{{Dest: "queue://P.stored"},
			{Dest: "queue://P.memory", NonPersistent: true}} {
			want := sendPriorities(c, o, 2, allPriorities...)
			b.WaitQueue(o.Dest[len("queue://"):], wait.Timeout, "all messages",
				func(s broker.Stats) bool { return s.Size == len(want) })
			wantBodies(t, "browsing "+o.Dest, c.Browse(o.Dest, ""), want)
			wantBodies(t, o.Dest, c.Consumer(o.Dest).Wait(len(want), wait.Timeout), want)
		}

		sendPriorities(c, jms.SendOptions{Dest: "queue://plain"}, 1, 1, 9)
		wantBodies(t, "without the policy", c.Consumer("queue://plain").Wait(4, wait.Timeout),
			[]string{"1-0", "9-0", "1-1", "9-1"})

		sendPriorities(c, jms.SendOptions{Dest: "queue://P.selected"}, 1, allPriorities...)
		selective := c.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "queue://P.selected",
			Selector: "JMSPriority = 1 OR JMSPriority = 7"})
		wantBodies(t, "with a selector", selective.Wait(4, wait.Timeout),
			[]string{"7-0", "7-1", "1-0", "1-1"})

		subscribe := func() (*jms.Conn, *jms.Consumer) {
			c, err := d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "reader"})
			if err != nil {
				t.Fatal(err)
			}
			return c, c.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "topic://P.T", Durable: "s"})
		}
		reader, _ := subscribe()
		if err := reader.Close(); err != nil {
			t.Fatal(err)
		}
		sendPriorities(c, jms.SendOptions{Dest: "topic://P.T"}, 3, storedPriorities(k)...)
		want := sendPriorities(c, jms.SendOptions{Dest: "queue://P.kept"}, 3, storedPriorities(k)...)
		b.Restart()
		c, durable := subscribe()
		wantBodies(t, "a durable subscription after a restart", durable.Wait(len(want), wait.Timeout),
			want)
		wantBodies(t, "a queue after a restart",
			c.Consumer("queue://P.kept").Wait(len(want), wait.Timeout),
			want)
	}))
}

// The receiver has no priorities, so its consumer sees the order of forwarding. Neither kind of
// broker may take an overtaken message for a duplicate.
func TestABacklogCrossesABridgeHighestPriorityFirst(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		b := broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true,
			Policy:     prioritizedEntries,
			Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
		d := jms.Start(t, jms.V5)
		want := sendPriorities(d.Connect(a.URL()), jms.SendOptions{Dest: "queue://P.Q"}, 8,
			storedPriorities(p.a)...)
		got := d.Connect(b.URL()).Consumer("queue://P.Q").Wait(len(want), wait.Timeout)
		wantBodies(t, "beyond the bridge", got, want)
		a.WaitDrained("P.Q", len(want), wait.Timeout)
	})
}
