package peering

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// If two one-way bridges connect this broker and ActiveMQ, a request crosses this broker's bridge
// while the advisory of its reply consumer crosses ActiveMQ's. ActiveMQ refuses or drops a reply
// that overtakes that advisory. The request therefore waits until the peer has answered a
// keep-alive sent after the advisory. A Hopwire peer makes the reply wait instead (package
// ingress).

// barrierTimeout is how long a request waits for the keep-alive's answer.
const barrierTimeout = time.Second

// barrier tracks how far an ActiveMQ peer has read the advisories of temporary destinations, in
// units of dest.Registry.TempGeneration.
type barrier struct {
	read, asked uint64     // generations confirmed and requested; equal unless a keep-alive is open
	timer       loop.Timer // nil unless requests wait for the answer to a keep-alive
	waiting     []*subscription
}

// forward passes a delivery to the bridge, unless it or an earlier delivery must wait until
// ActiveMQ knows the consumer of its JMSReplyTo.
func (n *subscription) forward(x network.Delivery) {
	if x.Message.Data != nil && !x.Message.Destination.IsAdvisory() { // an advisory in a queue
		x.Message = n.p.advisories.ScreenForBridge(n.sub, x.Message)
	}
	if x.Message.ReplyTo.IsTemp() {
		n.p.advisories.RequestLeaves(x.Message.ReplyTo, n.sub)
	}
	if len(n.delayed) > 0 || x.Message.ReplyTo.IsTemp() && n.awaitBarrier(x.Message.ReplyTo) {
		n.delayed = append(n.delayed, x)
		return
	}
	if t := n.p.rt.Trace; t.Follows(x.Message) {
		t.Finish(x.Message, n.step(trace.Forwarded, x.Message.Destination))
	}
	n.linkFull = !n.sub.Sink.Deliver(x)
}

// awaitBarrier reports whether a request must wait, and if so arranges for its release.
func (n *subscription) awaitBarrier(replyTo message.Destination) bool {
	p := n.p
	d := p.dests.Find(replyTo)
	if n.sub.Hopwire || d == nil {
		return false
	}
	for _, c := range p.advisories.Consumers(dest.ConsumerAdvisory(replyTo)) {
		in := p.inbound[c.Conn()]
		if in == nil || in.conn.Peer.ID != n.sub.Peer || d.Temp.Generation <= in.barrier.read {
			continue
		}
		b := &in.barrier
		if b.asked == b.read {
			b.asked, b.timer = p.dests.TempGeneration(), p.rt.After(barrierTimeout, in.barrierTimedOut)
			in.conn.Out.Send(&message.KeepAliveInfo{ResponseRequired: true})
		}
		if b.timer != nil {
			b.waiting = append(b.waiting, n)
			return true
		}
	}
	return false
}

// KeepAliveAnswered is called for a KeepAliveInfo that does not ask for a response.
func (b *Inbound) KeepAliveAnswered() {
	b.barrier.read = b.barrier.asked
	b.barrier.release()
}

// barrierTimedOut releases the waiting requests. No more wait until the keep-alive is answered.
func (b *Inbound) barrierTimedOut() {
	b.p.rt.Count(message.TempUnseen)
	b.barrier.release()
}

func (b *barrier) release() {
	if b.timer == nil {
		return
	}
	b.timer.Stop()
	waiting := b.waiting
	b.timer, b.waiting = nil, nil
	for _, n := range waiting {
		delayed := n.delayed
		n.delayed = nil
		for _, x := range delayed {
			n.forward(x)
		}
	}
}
