package broker

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/virtual"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// A send to a virtual destination is that destination's: it has the receipt and the producer's
// number, and there the send waits for the room that any of its copies lacks. The copies are made
// in one unit (resolve.go).

// fanOut is where the messages of a virtual destination may go.
type fanOut struct {
	copies []virtual.Target
	at     uint64 // the Version of the table that gave them
}

// joinVirtual lets a new destination take its part in the virtual ones.
func (b *Broker) joinVirtual(d *destination) {
	b.virtual.Add(d.name)
	if b.virtual.Forwards(d.name) {
		d.fanOut = &fanOut{}
	}
}

// leaveVirtual is for a destination that goes.
func (b *Broker) leaveVirtual(d *destination) {
	b.virtual.Remove(d.name)
	b.forgetSelectors(d.name)
	for _, name := range b.virtual.Mirrors(d.name) {
		b.env.Soon(func() { b.removeMirror(name, d.name) }) // somebody may walk the destinations
	}
}

// removeMirror removes the topic that mirrored a queue that is gone, unless it is subscribed to;
// that of a temporary queue also from under consumers that are not durable.
func (b *Broker) removeMirror(name, queue message.Destination) {
	switch t := b.find(name); {
	case t == nil || len(t.shares) > 0 || b.find(queue) != nil || b.stopping():
	case t.commits > 0 || t.parkedCount() > 0 || t.usage.Used() > 0 && t.memory == nil:
		b.env.After(time.Second, func() { b.removeMirror(name, queue) })
	default:
		_ = b.removeDestination(t, queue.IsTemp()) // one that is in use stays
	}
}

// reachOf gives where a virtual destination's messages may stay, whatever selectors say.
func (b *Broker) reachOf(d *destination) []virtual.Target {
	if f := d.fanOut; f.at != b.virtual.Version() {
		f.copies, f.at = b.virtual.Reach(d.name), b.virtual.Version()
	}
	return d.fanOut.copies
}

// places gives the names under which something that is sent to a name on the wire may stay.
func (b *Broker) places(wire message.Destination) (names []message.Destination) {
	for _, name := range wire.Split() {
		var copies []virtual.Target
		switch d := b.find(name); {
		case d == nil:
			copies = b.virtual.Reach(name)
		case d.fanOut != nil:
			copies = b.reachOf(d)
		default:
			names = append(names, name)
		}
		for _, c := range copies {
			names = append(names, c.To)
		}
	}
	return names
}

// storesAt reports whether a persistent message that stays under a name goes to the store.
func (b *Broker) storesAt(name message.Destination) bool {
	if name.Kind != message.Topic {
		return name.Kind == message.Queue
	}
	d := b.find(name)
	return d != nil && len(d.shares) > 0
}

// fansToStore reports whether a destination is virtual, and a copy may go to the store.
func (b *Broker) fansToStore(d *destination) bool {
	return d.fanOut != nil &&
		slices.ContainsFunc(b.reachOf(d), func(c virtual.Target) bool { return b.storesAt(c.To) })
}

// tightest tells what room the sends of a class lack, and where.
func (b *Broker) tightest(d *destination, k class) (*destination, message.Reason) {
	if d.fanOut == nil {
		return d, b.lacksAt(d, k)
	}
	return b.tightestBut(d, k, nil)
}

// tightestBut is tightest of a virtual destination, where one place is not looked at.
func (b *Broker) tightestBut(d *destination, k class,
	but *destination) (*destination, message.Reason) {
	if k&(transacted|ahead) != 0 { // these are charged where they were sent
		if reason := b.lacksAt(d, k); reason != "" {
			return d, reason
		}
	}
	for _, c := range b.reachOf(d) {
		to := b.find(c.To)
		switch {
		case to == nil:
			to = d // for the limits of the whole broker
		case to.queue == nil && to.nobodyTakes(), b.sheds(c.By, to, k) != "":
			continue
		}
		if reason := b.lacksAt(to, k); reason != "" && to != but {
			return to, reason
		}
	}
	return d, ""
}

// sheds tells why a virtual topic leaves out a queue that is at a limit; "" if it does not. It does
// not for what ends by itself: a slow disk, commits that take turns, memory that is being spooled.
func (b *Broker) sheds(by *policy.VirtualTopic, q *destination, k class) message.Reason {
	if by == nil || !by.DropOnResourceLimit || !b.failsForSpace(q) {
		return ""
	}
	if k&stored != 0 {
		if b.storeLacks(q) {
			return message.StoreFull
		}
		return ""
	}
	reason := b.lacksAt(q, 0)
	if reason == message.MemoryFull && b.spool.makesRoom(q) {
		return ""
	}
	return reason
}

// feeds reports whether a queue of a virtual topic gets its copy, and counts it if not.
func (b *Broker) feeds(c virtual.Target, m *message.Message) bool {
	switch reason := b.starves(c, m); reason {
	case "":
		return true
	case message.SelectorNoMatch:
		b.countDropped(b.find(c.To), reason, 1)
	default:
		b.dropMany(b.find(c.To), reason, m.ID.String()+": the queue is full and its virtual topic"+
			" has dropOnResourceLimit", 1)
	}
	return false
}

// starves tells why the rule of a virtual topic gives a queue no copy; "" when it does.
func (b *Broker) starves(c virtual.Target, m *message.Message) message.Reason {
	q, k := b.find(c.To), class(0)
	if c.By.SelectorAware && !q.selects(m) && !b.selectors.Takes(c.To.Name, m) {
		return message.SelectorNoMatch
	}
	if b.isStored(q, m) {
		k = stored
	}
	return b.sheds(c.By, q, k)
}

// forwardAdvisory gives an advisory to the targets of a composite topic that names it. Nobody can
// wait for room, so a target that has none goes without.
func (b *Broker) forwardAdvisory(name string, data message.Command, props []message.Property) {
	if !b.virtual.ForwardsAdvisories() || !b.virtual.ForwardsAdvisory(advisoryTopic(name)) {
		return
	}
	m := b.advisory(advisoryTopic(name), data, props)
	b.env.Soon(func() { // what it tells of is not finished
		sent := []virtual.Target{{To: m.Destination}}
		for _, c := range b.virtual.Resolve(m, sent, func(c virtual.Target) bool { return b.feeds(c, m) }) {
			if c.To.IsAdvisory() || b.stopping() {
				continue
			}
			d, own := b.destination(c.To), m.Clone()
			b.sequence++
			own.Destination, own.OriginalDestination, own.BrokerSequence = c.To, m.Destination, b.sequence
			if reason := b.lacksAt(d, 0); reason != "" {
				b.drop(d, reason, own)
			} else {
				b.put(d, own, nil)
			}
		}
	})
}

// selects reports whether a consumer of the queue, here or behind a bridge, wants a message.
func (d *destination) selects(m *message.Message) bool {
	if slices.ContainsFunc(d.consumers, func(s *consumer) bool {
		return s.verdict(m, 0).Outcome == message.Deliver
	}) {
		return true
	}
	return slices.ContainsFunc(d.nets, func(n *netSub) bool {
		c, now := m.Clone(), n.b.env.Mono()
		c.Destination = d.name
		v := n.verdict(d, c, 0, now, now)
		return v.Outcome == message.Deliver || v.Wake != message.WakeNever
	})
}

// isWildQueue reports whether a name is a pattern that is itself a queue of virtual topics, as
// Consumer.A.VirtualTopic.> is. Its consumer makes it.
func (b *Broker) isWildQueue(name message.Destination) bool {
	return name.IsPattern() && b.virtual.Feeder(name) != nil
}

// makeWildQueue does that for consumers behind a bridge.
func (n *netSub) makeWildQueue() {
	name := n.sub.Info.Destination
	if s, ok := n.sub.Sink.(network.Namer); ok && n.b.isWildQueue(name) && s.Named() &&
		n.rights.allowMaking(name) == nil {
		n.b.destination(name)
	}
}

// takes reports whether a consumer's pattern takes a destination. A wild queue is for those alone
// who name it: others have their own copies of its messages.
func (b *Broker) takes(pattern, name message.Destination) bool {
	return pattern == name || policy.Matches(pattern, name) && !b.isWildQueue(name)
}

// fewOf shortens a list for a remark.
func fewOf(all []string) []string {
	const most = 10
	if len(all) <= most {
		return all
	}
	return append(all[:most], "and "+strconv.Itoa(len(all)-most)+" more")
}

// remarkOn is what an explanation says about a destination as a whole; "" for nothing.
func (b *Broker) remarkOn(d *destination) string {
	var says []string
	if f := b.virtual.Feeder(d.name); f != nil && f.SelectorAware {
		says = append(says, "a virtual topic fills this queue only with messages that match a"+
			" connected consumer (selectorAware)"+b.selectors.remarkOn(d.name.Name))
	} else if f != nil {
		says = append(says, "a virtual topic fills this queue")
	}
	if d.fanOut == nil {
		return strings.Join(says, "; ")
	}
	var others []string
	for _, c := range b.reachOf(d) {
		if c.To != d.name {
			others = append(others, c.To.String())
		}
	}
	if len(others) == 0 {
		others = []string{"no queue yet (a virtual topic fills only queues that exist)"}
	}
	says = append(says, "virtual destinations may forward its messages to "+
		strings.Join(fewOf(others), ", "))
	for k := range class(classes) {
		if at, reason := b.tightest(d, k); d.parkedOf[k] > 0 && at != d {
			says = append(says, "sends are blocked by "+at.name.String()+" ("+string(reason)+
				")")
		}
	}
	return strings.Join(says, "; ")
}
