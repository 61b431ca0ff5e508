package script

import (
	"strings"

	"hopwire/internal/broker"
	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim"
)

// unsubscribe disconnects an application and removes its durable subscription from a broker.
func (s *Script) unsubscribe(l line, n *sim.Node) error {
	x, err := s.consumer(l.as())
	if err != nil {
		return err
	}
	name, tries := l.option("durable", ""), l.has("tries")
	x.leave()
	if group := l.option("shared", ""); group != "" {
		x.c.UnsubscribeShared(n, network.NewJMSSubscription("", group, true), func(err error) {
			if err != nil {
				s.printf("%s: unsubscribing: %v", x.c.Name(), err)
			}
		})
		return nil
	}
	x.c.Unsubscribe(n, name, func(err error) {
		switch {
		case err == nil && x.spec.Durable == name:
			x.spec.Durable = "" // so that settle does not create it again
		case err != nil && !tries:
			s.printf("%s: unsubscribing %s: %v", x.c.Name(), name, err)
		}
	})
	return nil
}

// unlink removes all connectors from a broker's configuration.
func (s *Script) unlink(l line) error { return s.at(l, (*sim.Node).Unlink) }

// networkDurables prints how many network durables each running broker has, optionally for one
// topic.
func (s *Script) networkDurables(l line) error {
	topic := l.word(0)
	s.printPerBroker(strings.TrimSpace("networkDurables "+topic), func(b *broker.Broker) any {
		count := 0
		for _, p := range b.NetworkDurables() {
			if topic == "" || p.Topic == destination(topic) {
				count++
			}
		}
		return count
	})
	return nil
}

// durables lists a broker's durable subscriptions and orphans, and optionally its memory use.
func (s *Script) durables(l line, n *sim.Node) error {
	st := n.Core().Status()
	for _, x := range st.Subscriptions {
		state := "in use"
		if x.Consumer == "" {
			state = "away"
		}
		s.printf("%s: %s of %s keeps %d, %s", n.Name(), x.Name, x.ClientID, x.Size, state)
	}
	for _, o := range n.Bridges().Orphans() {
		s.printf("%s: orphan of %s: %s", n.Name(), o.ClientID, o.Why)
	}
	if l.has("memory") {
		s.printf("%s: %d bytes in memory", n.Name(), st.MemoryBytes)
	}
	return nil
}

// orphan adopts or drops an orphan, as an operator does.
func (s *Script) orphan(l line, n *sim.Node) error {
	report := func(_ admin.Removed, err error) {
		if err != nil {
			s.printf("refused: %v", err)
		}
	}
	k, peer := network.DurableKey{ClientID: l.word(1), Name: l.word(2)}, l.option("peer", "")
	n.Operate(func() {
		if l.cmd == "drop" {
			n.Core().RemoveSubscription(k.ClientID, k.Name, "", report)
			return
		}
		_, err := n.Bridges().Adopt(k, peer)
		report(admin.Removed{}, err)
	})
	return nil
}
