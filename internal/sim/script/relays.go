package script

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/sim"
)

// maxRelaySends limits the messages that a relay sends to a destination for each that it receives.
const maxRelaySends = 100

// relay starts an application whose transactions receive and send.
func (s *Script) relay(l line) error {
	brokers, err := s.nodes(l.word(0))
	if err != nil {
		return err
	}
	spec := sim.RelaySpec{Brokers: brokers, From: destination(l.word(1)),
		Prefetch: l.number("prefetch", 1000), Batch: max(1, l.amount("batch", 1, maxMessages)),
		Work: l.time("work", 0), Failover: l.has("failover")}
	for word := range strings.SplitSeq(l.option("ends", "commit"), ",") {
		if !slices.Contains(sim.Endings, sim.Ending(word)) {
			return fmt.Errorf("%q is not one of the ends %v", word, sim.Endings)
		}
		spec.Endings = append(spec.Endings, sim.Ending(word))
	}
	name := l.as()
	if s.clients[name] != nil {
		return fmt.Errorf("there is already an application %q; give the relay its own name", name)
	}
	x := &client{c: s.w.Client(name)}
	x.s = x.c.Consume(sim.ConsumerSpec{}) // closed, so that ack and its like do nothing
	s.clients[name] = x
	targets := destination(l.word(2)).Split()
	count := max(1, l.amount("n", 1, maxRelaySends))
	body := make([]byte, l.amount("body", 0, maxBodyBytes))
	spec.Handle = func(d *sim.Delivery) {
		x.got = append(x.got, received{d.History.ID, s.w.Now(), d.Redelivery > 0, len(d.Path)})
		for _, to := range targets {
			s.sendNext(x.c, sim.MessageSpec{To: to, Body: body}, count, 0)
		}
	}
	x.relay = x.c.Relay(spec)
	return nil
}
