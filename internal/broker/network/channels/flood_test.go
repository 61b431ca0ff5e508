package channels

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// triangle is a broker whose neighbours p and x are directly linked.
type triangle struct {
	*Table
	p, x   *Link
	passed int // the floods of p that have been sent to x later
}

func newTriangle() *triangle {
	env := newTestLink()
	m := &triangle{Table: env.link.table}
	open := func(peer message.BrokerID, list string) *Link {
		c := &network.Channel{Peer: peer, PeerName: string(peer), Dialled: true, Out: env,
			Terms: network.LinkTerms{Routed: true}}
		m.Open(c, nil)
		m.Receive(c, network.Level4(directCommand, list))
		return m.Find(c)
	}
	m.p = open("p", `["x"]`)
	m.x = open("x", `["p"]`)
	return m
}

func (m *triangle) flood() (isKept bool) {
	return len(m.Relay(m.p, func(*Link) { m.passed++ })) > 0
}

func TestOnlyUncheckedFloodsGoAroundALostLink(t *testing.T) {
	losses := map[string]func(*triangle){
		"the sender unlists":   func(m *triangle) { m.onList(m.p, "[]") },
		"the receiver unlists": func(m *triangle) { m.onList(m.x, "[]") },
		"the sender is gone":   func(m *triangle) { m.Close(m.p.Channel) },
	}
	for name, lose := range losses {
		m := newTriangle()
		m.flood()
		m.p.onCheck(1)
		m.flood()
		m.p.onArrived(1)
		lose(m)
		if m.passed != 1 {
			t.Errorf("%s: %d floods are passed on, want only the one after the check", name, m.passed)
		}
		if m.flood() {
			t.Errorf("%s: a later flood still leaves the receiver out", name)
		}
	}
}

func TestAFloodThatCannotBeKeptGoesToAll(t *testing.T) {
	m := newTriangle()
	for i := range maxKept + 1 {
		if got, want := m.flood(), i < maxKept; got != want {
			t.Fatalf("flood %d is kept = %v, want %v", i, got, want)
		}
	}
}
