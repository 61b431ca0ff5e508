package upgrade

import (
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
)

func TestADurableSubscriberRoamsAcrossVersionsAndThroughAnUpgrade(t *testing.T) {
	t.Parallel()
	inBothRoles(t, roaming, func(t *testing.T, p *pair) {
		s, topic := &stream{name: "prices"}, client.Topic("prices")
		s.receive(t, p.released.URL(), topic)()
		p.awaitSubscription(p.current, s.name)
		visit := func(b *broker.Broker) {
			s.send(t, p.current.URL(), topic)
			leave := s.receive(t, b.URL(), topic)
			s.expectEachOnce(t)
			leave()
		}
		visit(p.current)
		visit(p.released)

		t.Log("the release is upgraded in the middle of a move from it")
		s.send(t, p.current.URL(), topic)
		leave := s.receive(t, p.current.URL(), topic)
		p.upgrade()
		p.awaitLink()
		s.expectEachOnce(t)
		leave()
		visit(p.released)
	})
}
