package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Exit identifies one of this broker's bridges to Backlogs.
type Exit struct {
	// ClientID is the client id of the bridge's subscriptions on this broker. ClientID and Peer are ""
	// if the bridge has not been connected since this broker started.
	ClientID  string
	Peer      message.BrokerID
	Connector string
	Down      bool
	Static    []message.Destination // the connector's staticallyIncludedDestinations
}

// Backlog is the messages that wait for a bridge or for its peer's confirmation.
type Backlog struct {
	Count int64
	// Lag is how long the oldest of them has been on this broker. Messages that are not in memory
	// are not examined.
	Lag time.Duration
}

// BacklogCount counts the backlogs of bridges, which may take several events of the loop.
type BacklogCount struct {
	p          *Peering
	now        time.Duration
	of         []Backlog
	byClientID map[string]int
	byPeer     map[message.BrokerID]int
	unlinked   map[string]int // indexes of the exits that never connected, by connector
	static     []int          // indexes of the exits that are down and have a Static list
	exits      []Exit
	counted    []*dest.Destination // for each exit, the last queue whose pending messages it counted
	examined   int                 // the messages in flight that the current Add has examined
}

// Backlogs returns the backlog of each bridge. It examines each destination once, and of its
// messages only those in flight and the first pending one.
//
// The pending messages of a queue count for a connected bridge, unless the bridge refuses the first
// message for a reason that isDelay does not list. They count for a bridge that is down if nobody
// subscribes to the queue, and the bridge was its last bridge or includes it statically.
func (p *Peering) Backlogs(exits []Exit) []Backlog {
	if len(exits) == 0 {
		return nil
	}
	b := p.CountBacklogs(exits)
	for _, d := range p.dests.All() {
		b.Add(d)
	}
	return b.Result()
}

// CountBacklogs begins an incremental Backlogs. Call Add for each destination, and then Result.
func (p *Peering) CountBacklogs(exits []Exit) *BacklogCount {
	b := &BacklogCount{p: p, now: p.rt.Mono(), exits: exits, of: make([]Backlog, len(exits)),
		counted: make([]*dest.Destination, len(exits)), byClientID: map[string]int{},
		byPeer: map[message.BrokerID]int{}, unlinked: map[string]int{}}
	for i, x := range slices.Backward(exits) {
		if x.ClientID == "" {
			b.unlinked[x.Connector] = i
		} else {
			b.byClientID[x.ClientID], b.byPeer[x.Peer] = i, i
		}
		if x.Down && len(x.Static) > 0 {
			b.static = append(b.static, i)
		}
	}
	return b
}

// Add counts the messages of a destination. It returns how many messages in flight it has examined.
func (b *BacklogCount) Add(d *dest.Destination) (examined int) {
	b.examined = 0
	switch {
	case len(b.exits) == 0 || d.Queue == nil || d.Queue.Len() == 0:
	case d.Durable != nil:
		b.addDurable(d)
	default:
		b.addQueue(d)
	}
	return b.examined
}

// Result adds the messages of topics, and returns the backlog of each bridge.
func (b *BacklogCount) Result() []Backlog {
	for _, n := range b.p.subs.byID {
		if len(n.topics) == 0 || (n.inFlight == 0 && n.backlog.Len() == 0) {
			continue
		}
		if i, ok := b.byClientID[n.sub.Info.ClientID]; ok {
			b.addTopics(i, n)
		}
	}
	return b.of
}

// LastBridge returns the client id of the bridge that was the last to subscribe to a queue, or "".
func (p *Peering) LastBridge(name message.Destination) string {
	if d := p.dests.Find(name); d != nil {
		if st := p.state.Peek(d); st != nil {
			return st.lastBridge
		}
	}
	return ""
}

// QueuesByLastBridge returns the names of the queues that have a LastBridge, by that client id.
func (p *Peering) QueuesByLastBridge() map[string][]string {
	queues := map[string][]string{}
	for d := range p.dests.Named() {
		if st := p.state.Peek(d); st != nil && st.lastBridge != "" && d.IsPlainQueue() {
			queues[st.lastBridge] = append(queues[st.lastBridge], d.Name.Name)
		}
	}
	return queues
}

// RestoreLastBridge sets the LastBridge that a queue had before a restart, if the queue exists.
func (p *Peering) RestoreLastBridge(queue, clientID string) {
	if d := p.dests.Find(message.Destination{Kind: message.Queue, Name: queue}); d != nil {
		p.state.Get(d).lastBridge = clientID
	}
}

func (b *BacklogCount) add(i int, count int64, arrived time.Duration) {
	if count > 0 {
		b.of[i].Count += count
		b.of[i].Lag = max(b.of[i].Lag, b.now-arrived)
	}
}

func (b *BacklogCount) addPending(i int, d *dest.Destination) {
	if b.counted[i] == d {
		return
	}
	b.counted[i] = d
	arrived := b.now
	if d.Counts.Enqueued < d.Queue.Pending() { // some messages are from before the broker's start
		arrived = b.p.rt.Started
	}
	d.Queue.Oldest(1, func(e *queue.Entry) { arrived = min(arrived, e.Arrived) })
	b.add(i, d.Queue.Pending(), arrived)
}

func (b *BacklogCount) addDurable(d *dest.Destination) {
	s := d.Durable
	i, ok := b.byClientID[s.Key.ClientID]
	if !ok && s.Metadata.Peer != "" && s.Bridge == nil {
		i, ok = b.unlinked[s.Metadata.Connector]
	}
	if ok {
		b.addPending(i, d)
		d.Queue.EachHeld(func(e *queue.Entry) { b.add(i, 1, e.Arrived) })
		b.examined = d.Queue.HeldCount()
	}
}

func (b *BacklogCount) addQueue(d *dest.Destination) {
	var last string
	if st := b.p.state.Peek(d); st != nil {
		last = st.lastBridge
	}
	if len(d.Bridges) > 0 || last != "" {
		d.Queue.EachHeld(b.addHeld)
		b.examined = d.Queue.HeldCount()
	}
	if len(d.Bridges) > 0 {
		b.addSubscribed(d)
	}
	if len(d.Queue.Cursors()) > 0 {
		return
	}
	if i, ok := b.byClientID[last]; ok && b.exits[i].Down {
		b.addPending(i, d)
	}
	for _, i := range b.static {
		if slices.ContainsFunc(b.exits[i].Static, func(pattern message.Destination) bool {
			return policy.Covers(pattern, d.Name)
		}) {
			b.addPending(i, d)
		}
	}
}

func (b *BacklogCount) addHeld(e *queue.Entry) {
	i, ok := 0, false
	if n, forwarded := e.Owner.(*subscription); forwarded {
		i, ok = b.byClientID[n.sub.Info.ClientID]
	} else if e.InDoubt() {
		i, ok = b.byPeer[e.InDoubtPeers[0]]
	}
	if ok {
		b.add(i, 1, e.Arrived)
	}
}

// addSubscribed adds the pending messages of a queue to the bridges that are going to take them.
func (b *BacklogCount) addSubscribed(d *dest.Destination) {
	waitsFor := func(n *subscription) {
		if i, ok := b.byClientID[n.sub.Info.ClientID]; ok {
			b.addPending(i, d)
		}
	}
	if d.Queue.Pending() == d.Queue.PagedOut() {
		for _, x := range d.Bridges {
			if n := x.(*subscription); !n.hasCapacity() || n.inFlight >= n.window() {
				waitsFor(n)
			}
		}
		return
	}
	d.Queue.Oldest(1, func(e *queue.Entry) {
		d.Queue.Explain(e, func(c *queue.Cursor, v message.Decision) {
			if n, ok := c.Sub.(*subscription); ok && isDelay(v) {
				waitsFor(n)
			}
		})
	})
}

// isDelay reports whether a bridge's decision accepts a message, or refuses it only for now.
func isDelay(v message.Decision) bool {
	switch v.Reason {
	case message.RemoteWindowFull, message.RemoteSilent, message.RemoteDenied, message.LinkFull,
		message.Committing, message.RateLimit, message.RemoteBusy:
		return true
	}
	return v.Outcome == message.Deliver
}

func (b *BacklogCount) addTopics(i int, n *subscription) {
	arrived := b.now
	if n.inFlight > 0 {
		arrived = n.lastSettled
	}
	if first, ok := n.backlog.First(); ok && first.Dest != nil {
		arrived = b.p.dests.ArrivalTime(first.Message)
	}
	count := int64(n.backlog.Len())
	for _, unconfirmed := range n.topicInFlight {
		count += unconfirmed
	}
	b.add(i, count, arrived)
}
