package routing

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

func messages(to message.Destination, n int) []sim.MessageSpec {
	return slices.Repeat([]sim.MessageSpec{{To: to}}, n)
}

func (m *mesh) consumeAt(nodes []*sim.Node, from ...message.Destination) (clients []*sim.Client) {
	for _, n := range nodes {
		c := m.client(n)
		c.Consume(sim.ConsumerSpec{From: pick(m, from)})
		clients = append(clients, c)
	}
	m.Run(time.Second)
	return clients
}

func (m *mesh) closeAll(clients []*sim.Client) {
	for _, c := range clients {
		c.Close()
	}
	m.Run(2 * time.Second)
	m.wantNoDemand()
}

// sendWithoutFaults sends on all brokers and returns the histories of those messages.
func (m *mesh) sendWithoutFaults(to message.Destination) []*sim.History {
	before := len(m.Ledger().Order)
	m.sendAtAll(messages(to, 5)...)
	m.Run(5 * time.Second)
	return m.Ledger().Order[before:]
}

func (m *mesh) wantEachOnce() {
	for _, f := range m.Ledger().Order {
		if f.Dest.IsQueue() && (f.Finals > 1 || f.Confirmed && f.Finals == 0) {
			m.t.Errorf("%v, sent at %s, was consumed %d times", f.ID, f.At.Name(), f.Finals)
		}
	}
}

func TestQueuesDeliverEachMessageOnceThroughCrashesAndCuts(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		homes := m.some(3)
		clients := m.consumeAt(homes, queue)
		m.injectFaults(homes, func() { m.sendAtAll(messages(queue, 4)...) })
		for _, f := range m.sendWithoutFaults(queue) {
			m.wantShortest(f)
		}
		m.wantEachOnce()
		for _, n := range m.Nodes() {
			if s := status(n, queue); s.Networks+s.Consumers != len(homes) &&
				!m.isSummarized(n, s.Networks, len(homes)) &&
				(!m.doubled || s.Networks > 2*len(homes)) {
				m.t.Errorf("%s has %d routes and %d consumers for %d brokers that consume", n.Name(),
					s.Networks, s.Consumers, len(homes))
			}
		}
		m.closeAll(clients)
	})
}

func TestMessagesFollowAConsumerThatHopsWithReplay(t *testing.T) {
	p := policy.NewEntry()
	p.Bridge.Conditional, p.Bridge.ReplayWhenNoConsumers = true, true
	eachMesh(t, p, func(m *mesh) {
		homes := m.some(4)
		c := m.client(homes[0])
		m.injectFaults(homes, func() {
			m.sendAtAll(messages(queue, 3)...)
			m.Run(15 * time.Millisecond)
			c.Close()
			c = m.client(pick(m, homes))
			c.Consume(sim.ConsumerSpec{From: queue, Prefetch: 1, Work: 20 * time.Millisecond})
		})
		m.wantEachOnce()
		m.closeAll([]*sim.Client{c})
	})
}

func TestMessagesGoRoundABrokerThatStaysDown(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		dead := pick(m, m.Nodes()[:len(m.Nodes())-1])
		home := m.Nodes()[len(m.Nodes())-1]
		m.consumeAt([]*sim.Node{home}, queue)
		dead.Crash(false, 0)
		m.Run(time.Second)
		for _, f := range m.sendWithoutFaults(queue) {
			if _, reachable := m.distances(home)[f.At]; reachable != (f.Finals == 1) {
				m.t.Errorf("%v of %s: reachable is %v, consumed %d times", f.ID, f.At.Name(), reachable,
					f.Finals)
			}
			m.wantShortest(f)
		}
		dead.Start()
		m.Run(10 * time.Second)
		m.wantEachOnce()
	})
}

func TestTopicsReachEachBrokerByOnePath(t *testing.T) {
	type arrival struct {
		at string
		id message.MessageID
	}
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		homes := append(m.some(9), m.some(2)...)
		names := []message.Destination{topic, {Kind: message.Topic, Name: "T.>"}}
		clients := m.consumeAt(homes, names...)
		got := map[arrival]bool{}
		note := func(a arrival) {
			if got[a] {
				m.t.Errorf("%v came to %s twice", a.id, a.at)
			}
			got[a] = true
		}
		m.Ledger().OnDeliver(func(d *sim.Delivery) { note(arrival{d.Client, d.History.ID}) })
		m.injectFaults(homes, func() { m.sendAtAll(messages(topic, 2)...) })
		m.Tap(func(_, to string, cmd any) {
			if x, ok := cmd.(*message.Message); ok && x.Destination == topic {
				note(arrival{to, x.ID})
			}
		})
		for _, f := range m.sendWithoutFaults(topic) {
			m.wantShortest(f)
			if len(f.Deliveries) != len(homes) {
				m.t.Errorf("%v came to %d of %d subscribers", f.ID, len(f.Deliveries), len(homes))
			}
		}
		m.closeAll(clients)
	})
}

func TestSelectorsLeadMessagesThroughCrashesAndCuts(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		var homes []*sim.Node
		var list []sim.MessageSpec
		for _, color := range []string{"red", "red", "green", "blue"} {
			n := pick(m, m.Nodes())
			m.client(n).Consume(sim.ConsumerSpec{Selector: "JMSType='" + color + "'",
				From: pick(m, []message.Destination{queue, {Kind: message.Queue, Name: "*"}})})
			homes, list = append(homes, n), append(list, sim.MessageSpec{To: queue, Type: color})
		}
		m.injectFaults(homes, func() { m.sendAtAll(list...) })
		m.wantEachOnce()
	})
}

func TestRepliesAreRoutedAndLeaveNoRemoteTempDestination(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		ends := []*sim.Node{pick(m, m.Nodes()), pick(m, m.Nodes())}
		server, asker := m.client(ends[0]), m.client(ends[1])
		server.Consume(sim.ConsumerSpec{From: queue, Handle: func(x *message.Message) {
			server.Send(sim.MessageSpec{To: x.ReplyTo}, func(error) {})
		}})
		m.Run(time.Second)
		temp := asker.Temp()
		replies := asker.Consume(sim.ConsumerSpec{From: temp})
		for want := 1; want <= 2; want++ {
			asker.Send(sim.MessageSpec{To: queue, ReplyTo: temp}, func(error) {})
			m.Run(2 * time.Second)
			if replies.Got != want {
				m.t.Fatalf("%d replies to %d requests", replies.Got, want)
			}
			m.injectFaults(ends, func() {})
		}
		m.closeAll([]*sim.Client{server, asker})
		m.Run(2 * time.Minute)
		for _, n := range m.Nodes() {
			if status(n, temp).Name == temp {
				m.t.Errorf("%s still has %v", n.Name(), temp)
			}
		}
	})
}

// A full mesh of 12 has a hundred million paths to one broker.
func TestADenseMeshDoesNotTryAllItsPaths(t *testing.T) {
	const n = 12
	for _, stays := range []time.Duration{time.Millisecond, 20 * time.Millisecond, time.Second} {
		m, advisories := newMesh(t, 1, full, n, policy.NewEntry()), 0
		m.Tap(func(_, _ string, cmd any) {
			switch cmd.(type) {
			case *message.Message, *message.MessageDispatch:
				advisories++
			}
		})
		c := m.client(m.Nodes()[0])
		c.Consume(sim.ConsumerSpec{From: queue})
		m.Run(stays)
		m.closeAll([]*sim.Client{c})
		if want := 2 * (n - 1); advisories != want {
			t.Errorf("a consumer that stayed %v took %d advisories, want %d: two for each other broker",
				stays, advisories, want)
		}
	}
}
