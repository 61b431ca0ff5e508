package routing

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// subscribers holds one durable subscriber on each of several brokers.
type subscribers struct {
	*mesh
	homes   []*sim.Node
	clients []*sim.Client
	names   []message.Destination
}

// subscribe connects the durable subscribers, and a few non-durable ones.
func (m *mesh) subscribe(homes []*sim.Node) *subscribers {
	s := &subscribers{mesh: m, homes: homes}
	for _, n := range homes {
		s.clients = append(s.clients, m.Client("at "+n.Name()).WithFixedID())
		s.names = append(s.names,
			pick(m, []message.Destination{topic, topic, {Kind: message.Topic, Name: "T.>"}}))
	}
	s.connect()
	m.consumeAt(m.some(3)[1:], topic)
	return s
}

func (s *subscribers) connect() {
	for i, c := range s.clients {
		c.Connect(s.homes[i])
		c.Consume(sim.ConsumerSpec{From: s.names[i], Durable: "s"})
	}
	s.Run(2 * time.Second)
}

func (s *subscribers) publish() { s.sendAtAll(messages(topic, 2)...) }

// wantOnce fails if a subscriber received a message twice, or lacks one that is due.
func (s *subscribers) wantOnce(due func(f *sim.History, at *sim.Node) bool) {
	for _, f := range s.Ledger().Order {
		got := map[*sim.Node]int{}
		for _, d := range f.Deliveries {
			if d.Durable != "" {
				got[d.Node]++
			}
		}
		for _, n := range s.homes {
			if got[n] > 1 || got[n] == 0 && f.Confirmed && due(f, n) {
				s.t.Fatalf("%v of %s came to %s %d times", f.ID, f.At.Name(), n.Name(), got[n])
			}
		}
	}
}

func always(*sim.History, *sim.Node) bool { return true }

func TestDurableSubscribersMissNothingAndGetNothingTwice(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		s := m.subscribe(m.some(4))
		m.injectFaults(s.homes, s.publish)
		s.wantOnce(always)
		for _, c := range s.clients {
			c.Close()
		}
		m.Run(time.Second)
		m.injectFaults(nil, s.publish)
		s.connect()
		crossed := map[[2]any]bool{}
		m.Tap(func(_, to string, cmd any) {
			if x, ok := cmd.(*message.Message); ok && x.Destination == topic {
				if crossed[[2]any{to, x.ID}] {
					m.t.Errorf("%v came to %s twice", x.ID, to)
				}
				crossed[[2]any{to, x.ID}] = true
			}
		})
		for _, f := range m.sendWithoutFaults(topic) {
			m.wantShortest(f)
		}
		s.wantOnce(always)
	})
}

func TestDurableSubscribersAreReachedRoundABrokerThatStaysDown(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		homes := m.some(4)
		dead, s := homes[0], m.subscribe(homes[1:])
		dead.Crash(false, 0)
		m.Run(50 * time.Millisecond) // its neighbours have noticed, but have no other route yet
		s.publish()
		m.Run(10 * time.Second)
		s.wantOnce(func(f *sim.History, at *sim.Node) bool {
			_, reachable := m.distances(at)[f.At]
			return reachable
		})
		dead.Start()
		m.Run(10 * time.Second)
		s.wantOnce(always)
	})
}

func TestNothingIsKeptForSubscribersThatLeftAmidFaults(t *testing.T) {
	eachMesh(t, policy.NewEntry(), func(m *mesh) {
		s, round := m.subscribe(m.some(3)), 0
		m.injectFaults(s.homes, func() {
			if round++; round > 4 && round-5 < len(s.homes) {
				s.clients[round-5].Close()
				m.Run(100 * time.Millisecond)
				s.clients[round-5].Unsubscribe(s.homes[round-5], "s", func(error) {})
			}
			s.publish()
		})
		for _, n := range m.Nodes() {
			if left := n.Core().Status().Subscriptions; len(left) > 0 {
				m.t.Errorf("%s still has %+v", n.Name(), left)
			}
		}
	})
}
