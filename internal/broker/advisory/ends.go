package advisory

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/domain/message"
)

// A write to a peer costs both brokers far more than the advisory in it. So the removal of a
// temporary destination, which ends a request, waits for the next advisory to the same peer. That
// is often the beginning of the next request. The advisory of a consumer that has closed
// while it was deferred waits too.
//
// The end of a known consumer leaves at once, or it would draw messages away from the next one.
// Only spared peers (neighbours.go) wait, and no advisory or broadcast passes an end.

// maxEndDelay is how long an end waits for another advisory.
const maxEndDelay = 5 * time.Millisecond

// ends has the advisories that wait.
type ends struct {
	byPeer map[message.BrokerID][]end // oldest first
	peers  []message.BrokerID         // at least the keys of byPeer, in the order of their first ends
	timer  loop.Timer                 // nil while nothing waits
}

// end is a waiting advisory for either a peer's consumer or one of this broker's bridges.
type end struct {
	consumer *consumer.Consumer
	bridge   Bridge
	advisory *message.Message
}

// delay makes an end wait if its peer allows that, and reports whether it has done so.
func (p *Publisher) delay(peer message.BrokerID, x end) bool {
	if !p.neighbours.isSpared(peer) || p.rt.Stopping() {
		return false
	}
	e := &p.ends
	if len(e.byPeer[peer]) == 0 {
		e.peers = append(e.peers, peer)
	}
	e.byPeer[peer] = append(e.byPeer[peer], x)
	if e.timer == nil {
		e.timer = p.rt.After(maxEndDelay, p.sendAllEnds)
	}
	return true
}

// sendEnds sends the ends that wait for a peer.
func (p *Publisher) sendEnds(peer message.BrokerID) {
	e := &p.ends
	waiting, hasEnds := e.byPeer[peer]
	if !hasEnds {
		return
	}
	delete(e.byPeer, peer)
	if len(e.byPeer) == 0 {
		e.peers = nil
		loop.Stop(&e.timer)
	}
	for _, x := range waiting {
		if x.bridge != nil {
			p.toBridge(x.bridge, x.advisory)
		} else {
			p.toConsumer(x.consumer, x.advisory)
		}
	}
}

func (p *Publisher) sendAllEnds() {
	peers := p.ends.peers
	p.ends.peers = nil // Sending may close a connection, whose ends then need a new timer.
	loop.Stop(&p.ends.timer)
	for _, peer := range peers {
		p.sendEnds(peer)
	}
}

// forget drops the ends for a peer's subscriber that has closed. Either c or b is nil.
func (e *ends) forget(peer message.BrokerID, c *consumer.Consumer, b Bridge) {
	if waiting, hasEnds := e.byPeer[peer]; hasEnds {
		e.byPeer[peer] = slices.DeleteFunc(waiting, func(x end) bool {
			return x.consumer == c && x.bridge == b
		})
	}
}
