package routing

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/sim"
)

func mails(to message.Destination, n int) []sim.Mail {
	return slices.Repeat([]sim.Mail{{To: to}}, n)
}

func (m *mesh) consumeAt(nodes []*sim.Node, from ...message.Destination) (clients []*sim.Client) {
	for _, n := range nodes {
		c := m.client(n)
		c.Consume(sim.Wants{From: pick(m, from)})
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

// calm sends at all brokers while nothing fails, and gives what became of it.
func (m *mesh) calm(to message.Destination) []*sim.Fate {
	before := len(m.Ledger().Order)
	m.sendAtAll(mails(to, 5)...)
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
		m.shake(homes, func() { m.sendAtAll(mails(queue, 4)...) })
		for _, f := range m.calm(queue) {
			m.wantShortest(f)
		}
		m.wantEachOnce()
		for _, n := range m.Nodes() {
			if s := status(n, queue); s.Networks+s.Consumers != len(homes) &&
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
		m.shake(homes, func() {
			m.sendAtAll(mails(queue, 3)...)
			m.Run(15 * time.Millisecond)
			c.Close()
			c = m.client(pick(m, homes))
			c.Consume(sim.Wants{From: queue, Prefetch: 1, Work: 20 * time.Millisecond})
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
		for _, f := range m.calm(queue) {
			if _, way := m.distances(home)[f.At]; way != (f.Finals == 1) {
				m.t.Errorf("%v of %s: a way is %v, consumed %d times", f.ID, f.At.Name(), way, f.Finals)
			}
			m.wantShortest(f)
		}
		dead.Start()
		m.Run(10 * time.Second)
		m.wantEachOnce()
	})
}

func TestTopicsReachEachBrokerByOneWay(t *testing.T) {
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
		m.Ledger().OnDeliver(func(d *sim.Delivery) { note(arrival{d.Client, d.Fate.ID}) })
		m.shake(homes, func() { m.sendAtAll(mails(topic, 2)...) })
		m.Tap(func(_, to string, cmd any) {
			if x, ok := cmd.(*message.Message); ok && x.Destination == topic {
				note(arrival{to, x.ID})
			}
		})
		for _, f := range m.calm(topic) {
			if m.wantShortest(f); len(f.Deliveries) != len(homes) {
				m.t.Errorf("%v came to %d of %d subscribers", f.ID, len(f.Deliveries), len(homes))
			}
		}
		m.closeAll(clients)
	})
}

func TestSelectorsLeadMessagesThroughCrashesAndCuts(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		var homes []*sim.Node
		var list []sim.Mail
		for _, color := range []string{"red", "red", "green", "blue"} {
			n := pick(m, m.Nodes())
			m.client(n).Consume(sim.Wants{Selector: "JMSType='" + color + "'",
				From: pick(m, []message.Destination{queue, {Kind: message.Queue, Name: "*"}})})
			homes, list = append(homes, n), append(list, sim.Mail{To: queue, Type: color})
		}
		m.shake(homes, func() { m.sendAtAll(list...) })
		m.wantEachOnce()
	})
}

func TestRepliesFindTheirWayAndLeaveNoMirror(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		ends := []*sim.Node{pick(m, m.Nodes()), pick(m, m.Nodes())}
		server, asker := m.client(ends[0]), m.client(ends[1])
		server.Consume(sim.Wants{From: queue, Handle: func(x *message.Message) {
			server.Send(sim.Mail{To: x.ReplyTo}, func(error) {})
		}})
		m.Run(time.Second)
		temp := asker.Temp()
		replies := asker.Consume(sim.Wants{From: temp})
		for want := 1; want <= 2; want++ {
			asker.Send(sim.Mail{To: queue, ReplyTo: temp}, func(error) {})
			if m.Run(2 * time.Second); replies.Got != want {
				m.t.Fatalf("%d replies to %d requests", replies.Got, want)
			}
			m.shake(ends, func() {})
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
		m, told := newMesh(t, 1, full, n, policy.NewEntry()), 0
		m.Tap(func(_, _ string, cmd any) {
			switch cmd.(type) {
			case *message.Message, *message.MessageDispatch:
				told++
			}
		})
		c := m.client(m.Nodes()[0])
		c.Consume(sim.Wants{From: queue})
		m.Run(stays)
		m.closeAll([]*sim.Client{c})
		if want := 2 * n * (n - 1); told != want {
			t.Errorf("a consumer that stayed %v took %d advisories, want %d: two on each bridge",
				stays, told, want)
		}
	}
}
