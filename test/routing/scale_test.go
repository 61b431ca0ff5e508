package routing

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
	"hopwire/test/kit/need"
)

// plainMesh returns a full mesh. attributes holds the connectors' attribute names and values,
// alternating.
func plainMesh(t *testing.T, n int, attributes ...string) *mesh {
	m, o := &mesh{World: sim.New(1, sim.Options{}), t: t}, options.Default(5)
	for i := 0; i < len(attributes); i += 2 {
		if known, err := o.Set(attributes[i], attributes[i+1]); !known || err != nil {
			t.Fatalf("%s: known %v, %v", attributes[i], known, err)
		}
	}
	p := policy.NewEntry()
	p.Memory.LimitBytes = 1 << 20
	for j := range n {
		b := m.Broker(sim.NodeConfig{Name: fmt.Sprint("b", j), Policies: &policy.Map{Default: p}})
		for _, a := range m.Nodes()[:j] {
			connect(a, b, o)
			if !o.Duplex {
				connect(b, a, o)
			}
		}
	}
	m.Run(5 * time.Second)
	return m
}

func (m *mesh) wantNetworks(n *sim.Node, d message.Destination, want int) {
	m.t.Helper()
	if got := status(n, d).Networks; got != want {
		m.t.Errorf("%s has %d network subscriptions to %v, want %d", n.Name(), got, d, want)
	}
}

func (m *mesh) wantGot(want int, consumers ...*sim.Consumer) {
	m.t.Helper()
	for i, s := range consumers {
		if s.Got != want {
			m.t.Errorf("consumer %d got %d, want %d", i, s.Got, want)
		}
	}
}

func (m *mesh) send(at *sim.Node, list []sim.MessageSpec) {
	c := m.client(at)
	for _, mail := range list {
		c.Send(mail, func(error) {})
	}
}

func numbered(i int) message.Destination {
	return message.Destination{Kind: message.Queue, Name: fmt.Sprint("Q", i)}
}

func TestRelaysKeepMovingAndInOrder(t *testing.T) {
	m, got := plainMesh(t, 4, "prefetchSize", "1"), 0
	for i, n := range m.Nodes() {
		c := m.client(n)
		c.Consume(sim.ConsumerSpec{From: numbered(i), Handle: func(x *message.Message) {
			if i < 3 {
				c.Send(sim.MessageSpec{To: numbered(i + 1), Volatile: true, Body: x.Content, Type: x.Type}, nil)
			} else if got++; x.Type != fmt.Sprint(got) {
				t.Fatalf("message %s came as number %d", x.Type, got)
			}
		}})
	}
	producer, sent := m.client(m.Nodes()[3]), 0
	for sample := range 12 {
		for range 600 { // more than fit in a queue's memory
			sent++
			producer.Send(sim.MessageSpec{To: numbered(0), Volatile: true, Body: make([]byte, 2048),
				Type: fmt.Sprint(sent)}, nil)
		}
		m.Run(5 * time.Second)
		if got != sent {
			t.Fatalf("sample %d: %d of %d came", sample, got, sent)
		}
	}
}

func TestSubscribersLeaveNoDemand(t *testing.T) {
	m := plainMesh(t, 2, "dynamicOnly", "true")
	var stays *sim.Client
	for i := range 100 {
		c := m.client(m.Nodes()[1])
		s := c.Consume(sim.ConsumerSpec{From: topic})
		m.Run(10 * time.Millisecond)
		if i == 50 {
			stays = c
			continue
		}
		[]func(){s.Close, c.Close, func() { c.Crash(0) }}[i%3]()
	}
	m.Run(time.Second)
	m.wantNetworks(m.Nodes()[0], topic, 1)
	m.closeAll([]*sim.Client{stays})
}

func TestSixBrokersWith25ConsumersEach(t *testing.T) {
	for _, d := range []message.Destination{topic, queue} {
		m := plainMesh(t, 6)
		var all []*sim.Consumer
		for i := range 6 * 25 {
			all = append(all, m.client(m.Nodes()[i%6]).Consume(sim.ConsumerSpec{From: d}))
		}
		m.Run(time.Second)
		for range 3 {
			m.sendAtAll(messages(d, 20)...)
		}
		m.Run(5 * time.Second)
		for _, n := range m.Nodes() {
			m.wantNetworks(n, d, 5)
		}
		if d == topic {
			m.wantGot(360, all...)
		} else {
			m.wantEachOnce()
		}
	}
}

func TestSelectiveSubscribersOfManyProducers(t *testing.T) {
	rounds, colors := 1, []string{"RED", "BLUE"}
	if need.FullSoak() {
		rounds = 100
	}
	for _, conduit := range []string{"true", "false"} {
		m := plainMesh(t, 2, "conduitSubscriptions", conduit)
		var all []*sim.Consumer
		var producers []*sim.Client
		for i := range 20 {
			producers = append(producers, m.client(m.Nodes()[0]))
			all = append(all, m.client(m.Nodes()[1]).Consume(sim.ConsumerSpec{From: topic,
				Selector: "JMSType='" + colors[i%2] + "'"}))
		}
		m.Run(time.Second)
		for range rounds {
			for i := range 1000 {
				producers[i%20].Send(sim.MessageSpec{To: topic, Volatile: true, Type: colors[i/20%2]}, nil)
			}
			m.Run(time.Second)
		}
		m.wantNetworks(m.Nodes()[0], topic, 1)
		m.wantGot(500*rounds, all...)
	}
}

func TestAConsumerForEachMessageLeavesNoDemand(t *testing.T) {
	m := plainMesh(t, 2)
	c := m.client(m.Nodes()[1])
	for range 100 {
		m.send(m.Nodes()[0], messages(queue, 1))
		s := c.Consume(sim.ConsumerSpec{From: queue})
		m.Run(50 * time.Millisecond)
		m.wantGot(1, s)
		s.Close()
	}
	m.closeAll(nil)
}

func TestAStormOfConsumersEndsInTheRightDemand(t *testing.T) {
	m := plainMesh(t, 2, "duplex", "true")
	a, b := m.Nodes()[0], m.Nodes()[1]
	clients := []*sim.Client{m.client(a), m.client(b)}
	for i := range 2 * 2000 {
		s := clients[i%2].Consume(sim.ConsumerSpec{From: queue})
		m.After(time.Duration(m.Rand().IntN(10))*time.Millisecond, s.Close)
		m.Run(2 * time.Millisecond)
	}
	last := clients[1].Consume(sim.ConsumerSpec{From: queue})
	m.Run(time.Second)
	m.wantNetworks(a, queue, 1)
	m.wantNetworks(b, queue, 0)
	m.send(a, messages(queue, 100))
	m.Run(time.Second)
	m.wantGot(100, last)
	m.closeAll(clients)
}

func TestTenThousandTemporaryDestinationsGoWithTheirPeer(t *testing.T) {
	m := plainMesh(t, 2)
	a, c := m.Nodes()[0], m.client(m.Nodes()[1])
	for range 10_000 {
		c.Temp()
	}
	s := c.Consume(sim.ConsumerSpec{From: queue})
	m.send(a, messages(queue, 10))
	m.Run(5 * time.Second)
	m.wantGot(10, s)
	most := len(a.Core().Status().Destinations)
	m.Nodes()[1].Crash(true, time.Second)
	m.Run(70 * time.Second)
	if left := len(a.Core().Status().Destinations); most != 10_001 || left != 1 {
		t.Errorf("%d destinations with the peer, %d without", most, left)
	}
}
