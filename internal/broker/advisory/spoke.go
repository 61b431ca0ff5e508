package advisory

import (
	"encoding/json"
	"slices"
	"strconv"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file is a spoke's side of the agreement that hub.go describes.

// The kinds of commands between a spoke and its hub.
const (
	// roleCommand is the first command on a routed link, and is repeated when the role changes.
	roleCommand = "role"
	// askCommand asks a spoke to report its queues from now on.
	askCommand = "queues?"
	// queuesCommand has a JSON list of queue names and patterns.
	queuesCommand = "queues"
	// syncCommand has a number. The hub returns it in a syncedCommand, after the advisories for all
	// queues that were reported before.
	syncCommand   = "sync"
	syncedCommand = "synced"
	// goneCommand has the name of a queue that the spoke has removed.
	goneCommand = "gone"
)

// The bodies of a roleCommand.
const (
	roleRelay = "relay" // the broker has other peers, and needs every route
	roleSpoke = "spoke"
	// roleGuarded is a spoke with authorization. Its producers may lack the permission to create a
	// queue, so it needs the queues that the hub's own consumers create on it.
	roleGuarded = "guarded"
	// roleHub is sent on any link and beside another role. The peer then backs off when the link is
	// lost, so that the spokes do not all return at once.
	roleHub = "hub"
)

// queuesPerCommand keeps a queuesCommand far below the size limit of a frame.
const queuesPerCommand = 100

// pendingSync is a syncCommand that the hub has not answered.
type pendingSync struct {
	queues []*dest.Destination // they wait for their routes
	wait   *channels.Wait      // nil if the link has closed meanwhile
}

// spokeRole is what this broker reports to its peers about itself.
type spokeRole struct {
	askedBy []*channels.Link
	created []*dest.Destination    // queues that are not reported yet
	waiting map[string]pendingSync // by the number of the syncCommand
	syncs   int
}

func (p *Publisher) listenAsSpoke() {
	p.channels.Opened.Add(p.sendRole)
	p.channels.Closed.Add(func(l *channels.Link) {
		p.role.askedBy = slices.DeleteFunc(p.role.askedBy, func(x *channels.Link) bool { return x == l })
	})
	p.channels.Handle(askCommand, p.onAsk)
	p.conns.Opened.Add(func(c *conn.Conn) { p.countBridge(c, 1) })
	p.conns.Closed.Add(func(c *conn.Conn) { p.countBridge(c, -1) })
	p.channels.Handle(syncedCommand, p.onSynced)
	p.dests.Events.Created.Add(p.reportQueueSoon)
	p.dests.Events.Removed.Add(p.reportRemoved)
}

func (p *Publisher) countBridge(c *conn.Conn, by int) {
	if c.IsBridge {
		p.countLink(c.Peer.ID, c.Peer.Name, by)
	}
	if c.IsBridge && !c.Peer.Hopwire {
		p.countActiveMQ(by)
	}
}

// countLink records that a link has started or ended, and reports a change of the role.
func (p *Publisher) countLink(peer message.BrokerID, name string, by int) {
	relayed := p.channels.RelaysRoutes()
	p.channels.CountBridge(peer, name, by)
	if p.channels.RelaysRoutes() != relayed {
		for _, l := range p.channels.All() {
			p.sendRole(l)
		}
	}
}

func (p *Publisher) sendRole(l *channels.Link) {
	isForAbsentPeer := func(s *dest.Durable) bool {
		return s.Metadata.Routed && s.Metadata.PeerName != l.PeerName
	}
	switch {
	case !l.Terms.Routed:
	case p.channels.RelaysRoutes(), slices.ContainsFunc(p.dests.NetworkDurables(), isForAbsentPeer):
		l.Send(roleCommand, roleRelay)
	case p.cfg.Guarded:
		l.Send(roleCommand, roleGuarded)
	default:
		l.Send(roleCommand, roleSpoke)
	}
}

func (p *Publisher) onAsk(l *channels.Link, _ string) (valid bool) {
	p.role.askedBy = lists.AppendOnce(p.role.askedBy, l)
	// A virtual topic feeds only the queues that exist, and it is their routes that create them.
	names := p.dests.Virtual().QueuePatterns()
	for d := range p.dests.Named() {
		if d.Name.Kind == message.Queue {
			names = append(names, d.Name.Name)
		}
	}
	sendQueues(l, names)
	return true
}

func (p *Publisher) reportQueueSoon(d *dest.Destination) {
	r := &p.role
	if d.Name.Kind != message.Queue || d.Durable != nil || !slices.ContainsFunc(r.askedBy,
		func(l *channels.Link) bool { return d.Name.IsPattern() || l.Terms.Permits(d.Name) }) {
		return
	}
	// A local consumer or a wildcard's route could take the messages of an exclusive consumer, of a
	// group or of a higher priority.
	d.Queue.AwaitRoutes(true)
	r.created = append(r.created, d)
	if len(r.created) == 1 {
		p.rt.Soon(p.reportCreated)
	}
}

func (p *Publisher) reportCreated() {
	r := &p.role
	var names []string
	for _, d := range r.created {
		if !d.Gone {
			names = append(names, d.Name.Name)
		}
	}
	p.reportQueues(names)
	r.syncs++
	number := strconv.Itoa(r.syncs)
	pending := pendingSync{queues: r.created}
	r.created = nil
	for _, l := range r.askedBy {
		l.Send(syncCommand, number)
	}
	giveUp := func() { p.onSynced(nil, number) }
	if n := len(r.askedBy); n > 0 {
		pending.wait = r.askedBy[n-1].AwaitForOthers("the routes of a new queue", giveUp)
	} else {
		p.rt.Soon(giveUp)
	}
	r.waiting[number] = pending
}

func (p *Publisher) onSynced(_ *channels.Link, number string) (valid bool) {
	pending := p.role.waiting[number]
	if pending.wait != nil {
		pending.wait.Stop()
	}
	for _, d := range pending.queues {
		if !d.Gone {
			d.Queue.AwaitRoutes(false)
		}
	}
	delete(p.role.waiting, number)
	return true
}

func (p *Publisher) reportRemoved(d *dest.Destination) {
	if d.Name.Kind == message.Queue && d.Durable == nil && !d.Name.IsPattern() {
		for _, l := range p.role.askedBy {
			if l.Terms.Permits(d.Name) {
				l.Send(goneCommand, d.Name.Name)
			}
		}
	}
}

func (p *Publisher) reportQueues(names []string) {
	for _, l := range p.role.askedBy {
		sendQueues(l, names)
	}
}

// sendQueues reports those of the names that the link may carry.
func sendQueues(l *channels.Link, names []string) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		d := message.Destination{Kind: message.Queue, Name: name}
		return !d.IsPattern() && !l.Terms.Permits(d)
	})
	for some := range slices.Chunk(names, queuesPerCommand) {
		body, _ := json.Marshal(some) // it cannot fail for strings
		l.Send(queuesCommand, string(body))
	}
}

// linkChanged counts a link of one of this broker's bridges.
func (p *Publisher) linkChanged(e network.Event) {
	by := -1
	if e.Started {
		by = 1
	}
	p.countLink(e.Peer.ID, e.Peer.Name, by)
	if !e.Hopwire {
		p.countActiveMQ(by)
	}
}
