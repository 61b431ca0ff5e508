package broker

import (
	"time"

	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// Where two one-way bridges join this broker and ActiveMQ, a request takes ours, and the word about
// the consumer of its reply takes theirs. ActiveMQ refuses or drops a reply that is quicker than
// that word. So the request waits until the peer has answered a keep-alive that was sent behind the
// word: it reads a connection in order. A Hopwire peer lets the reply wait instead (reply.go).

// briefingPatience is how long a request waits for the keep-alive.
const briefingPatience = time.Second

// briefing is how far an ActiveMQ peer's bridge has read of the news about temporary destinations,
// which Broker.tempNews counts.
type briefing struct {
	read, asked uint64     // read <= asked; they differ while a keep-alive is on its way
	timer       loop.Timer // nil: nobody waits for that keep-alive
	waiting     []*netSub
}

// noteNews notes that peers are told of a new consumer, or of the destination itself.
func (b *Broker) noteNews(name message.Destination) {
	if !name.IsTemp() {
		return
	}
	if d := b.find(name); d != nil {
		b.tempNews++
		d.news = b.tempNews
	}
}

// hand gives a delivery to the bridge, behind those that wait for a briefing.
func (n *netSub) hand(x network.Delivery) {
	if len(n.early) > 0 || x.Message.ReplyTo.IsTemp() && n.awaitsBriefing(x.Message.ReplyTo) {
		n.early = append(n.early, x)
		return
	}
	n.full = !n.sub.Sink.Deliver(x)
}

// awaitsBriefing reports whether a request has to wait, and sees to the end of that.
func (n *netSub) awaitsBriefing(replyTo message.Destination) bool {
	d := n.b.find(replyTo)
	if n.sub.Hopwire || d == nil {
		return false
	}
	for _, s := range n.b.listeners(advisoryTopic("Consumer." + family(replyTo))) {
		c := s.conn
		if !c.network || c.peer.ID != n.sub.Peer || d.news <= c.briefing.read {
			continue
		}
		r := &c.briefing
		if r.asked == r.read {
			r.asked, r.timer = n.b.tempNews, n.b.env.After(briefingPatience, c.briefingLate)
			c.out.Send(&message.KeepAliveInfo{Header: message.Header{ResponseRequired: true}})
		}
		if r.timer != nil {
			r.waiting = append(r.waiting, n)
			return true
		}
	}
	return false
}

// briefed takes the answer to the keep-alive.
func (c *Connection) briefed() {
	c.briefing.read = c.briefing.asked
	c.briefing.release()
}

// briefingLate gives the keep-alive up: until it is answered no request waits for that connection.
func (c *Connection) briefingLate() {
	c.b.counts.Reasons[message.TempUnseen]++
	c.briefing.release()
}

func (r *briefing) release() {
	if r.timer == nil {
		return
	}
	r.timer.Stop()
	waiting := r.waiting
	r.timer, r.waiting = nil, nil
	for _, n := range waiting {
		early := n.early
		n.early = nil
		for _, x := range early {
			n.hand(x)
		}
	}
}
