package broker

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// The time limits of an evacuation.
const (
	// evacuationTime limits all of it. The part of a grace period that clients use is added.
	evacuationTime = 5 * time.Second
	// failoverTime is how long consumers may take to appear on another broker, how long producers
	// wait for their earlier messages to leave, and how long a peer may confirm nothing.
	failoverTime = 2 * time.Second
	// announceTime limits the announcement that follows it.
	announceTime = 2 * time.Second
	// arrivalTime is how long messages may still come for consumers that have closed, because the
	// peers have not heard of that yet.
	arrivalTime = 100 * time.Millisecond
)

// evacuation is the first part of a clean stop in a network. The clients are finished as in any
// stop, but the bridges go on and forward what the clients have left.
type evacuation struct {
	done    func()        // nil once it has been called
	settled time.Duration // when the last client was finished; monotonic, 0 before
	// left has the queues whose consumers will fail over, and may ask for the rest from elsewhere.
	left []*dest.Destination
	// fed has the queues that had consumers, and messages from peers.
	fed []*dest.Destination
	// arrivals counts those messages. lastArrival is when it last rose, or a consumer was last open.
	arrivals    int64
	lastArrival time.Duration
	// producers are the failover clients without consumers. Their sockets stay open for a moment, or
	// their next messages would overtake those that are still here.
	producers map[*Connection]bool
}

// Evacuate takes no more sends, lets the clients fail over, and calls done when the bridges have
// forwarded what they can, or after evacuationTime. The caller then stops the bridges, and calls
// Stop. Without a link, Evacuate only calls done.
func (b *Broker) Evacuate(done func()) {
	if len(b.peers.Links()) == 0 {
		done()
		return
	}
	e := &evacuation{done: done, producers: map[*Connection]bool{}}
	isBridge := func(c *conn.Conn) bool { return c.IsBridge }
	clients := slices.DeleteFunc(slices.Clone(b.conns.All()), isBridge)
	for _, c := range clients {
		e.producers[b.connections[c]] = c.FailsOver()
	}
	for _, d := range b.dests.All() {
		willMove := false
		for _, x := range d.Consumers {
			if c, ok := x.(*consumer.Consumer); ok {
				delete(e.producers, b.connections[c.Conn()])
				willMove = willMove || c.Conn().FailsOver()
			}
		}
		if willMove && d.Name.IsQueue() {
			e.left = append(e.left, d)
		}
		if d.Name.IsQueue() && len(d.Consumers) > 0 && d.Counts.Received > 0 {
			e.fed = append(e.fed, d)
		}
	}
	b.subscribers.BeginEvacuation()
	b.beginStop(&stop{evacuation: e, tick: true}, clients)
}

// holds reports whether the socket of a finished connection stays open. e may be nil.
func (e *evacuation) holds(c *Connection) bool { return e != nil && e.producers[c] }

// releaseUnlessResent lets a held client go when it asks for anything but a send that it repeats.
func (c *Connection) releaseUnlessResent(ignored message.Command) {
	m, isSend := ignored.(*message.Message)
	if !isSend || !m.ResponseRequired || m.NeverResent {
		c.releaseProducer()
	}
}

func (c *Connection) releaseProducer() {
	e := c.b.stop.evacuation
	if !e.holds(c) {
		return
	}
	delete(e.producers, c)
	if !slices.Contains(c.b.stop.unsettled, c) { // otherwise settle ends it
		c.b.journal.WhenAllDurable(c.conn.Out.Finish)
	}
}

func (b *Broker) advanceEvacuation() {
	s, e, now := b.stop, b.stop.evacuation, b.rt.Mono()
	if !s.tick || e.done == nil {
		return
	}
	s.tick = false
	s.unsettled = slices.DeleteFunc(s.unsettled, (*Connection).settle)
	if len(s.unsettled) == 0 && e.settled == 0 {
		e.settled = now
	}
	e.noteArrivals(now)
	hasForwarded := len(s.unsettled) == 0 && !b.hasMoreToForward()
	knowsGroups := b.dests.PrepareStop()
	graceUsed := min(b.gracePeriod, cmp.Or(e.settled, now)-s.began)
	isOver := now-s.began >= evacuationTime+graceUsed ||
		(hasForwarded && knowsGroups && !b.isHandingOver())
	if hasForwarded || now-s.began >= failoverTime {
		for _, c := range b.conns.All() {
			b.connections[c].releaseProducer()
		}
	}
	if isOver {
		b.announceStop(e.done)
		e.done = nil
	}
}

// announceStop calls done when the other brokers know which message groups stay here, or after
// announceTime.
func (b *Broker) announceStop(done func()) {
	end := func() {
		if done != nil {
			b.rt.Soon(done)
			done = nil
		}
	}
	b.dests.AnnounceStop(end)
	if done != nil {
		b.rt.After(announceTime, end)
	}
}

func (e *evacuation) noteArrivals(now time.Duration) {
	var arrivals int64
	for _, d := range e.fed {
		arrivals += d.Counts.Received
		if len(d.Consumers) > 0 {
			e.lastArrival = now
		}
	}
	if arrivals != e.arrivals {
		e.arrivals = arrivals
		e.lastArrival = now
	}
}

// isHandingOver reports whether waiting may let a durable subscription follow its subscriber.
func (b *Broker) isHandingOver() bool {
	awaitsClaims := b.rt.Mono()-b.stop.evacuation.settled < failoverTime
	return len(b.peers.Links()) > 0 && b.subscribers.IsHandingOver(awaitsClaims)
}

// hasMoreToForward reports whether waiting may move more messages to other brokers.
func (b *Broker) hasMoreToForward() bool {
	e, now := b.stop.evacuation, b.rt.Mono()
	if len(b.peers.Links()) == 0 {
		return false
	}
	if now-e.settled >= failoverTime {
		return b.Forwarding(now - failoverTime)
	}
	if b.advisories.AwaitsDeferred() {
		return true
	}
	if len(e.fed) > 0 && now-e.lastArrival < arrivalTime {
		return true
	}
	hasMessages := func(d *dest.Destination) bool { return !d.Gone && d.Queue.Len() > 0 }
	// A consumer gives back what it has prefetched only when its socket has closed.
	willGetBack := func(d *dest.Destination) bool {
		return d.Name.IsQueue() && len(d.Consumers) > 0 && len(d.Bridges) > 0 && hasMessages(d)
	}
	return slices.ContainsFunc(e.left, hasMessages) || b.Forwarding(0) ||
		slices.ContainsFunc(b.dests.All(), willGetBack)
}
