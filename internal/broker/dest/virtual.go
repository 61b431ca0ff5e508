package dest

import (
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// A send to a virtual destination belongs to that destination: its duplicate-detection record is
// kept there, and the send is blocked there while any of its targets lacks space. All copies are
// made in one write group.

type virtualState struct {
	table *virtual.Table
	// selectors lets a selectorAware virtual topic fill a queue whose consumers are offline
	// (virtualSelectorCacheBrokerPlugin).
	selectors virtual.Cache
	unsaved   bool
	// fedByPeers remembers which queues got a copy of which peer's message, and fedFromAfar the same
	// for messages that crossed several bridges. See virtual_network.go.
	fedByPeers, fedFromAfar audit.Digest
	fedByClients            audit.Digest // see NoteClientCopy

	sharesQueue func(peer message.BrokerID, queue message.Destination) bool // or nil
}

// fanOut caches the targets of a virtual destination.
type fanOut struct {
	targets []virtual.Target
	version uint64 // of the table
	matched int64  // the messages that it has passed on to some target
}

// Virtual returns the current virtual destination rules.
func (r *Registry) Virtual() *virtual.Table { return r.virtual.table }

// SetVirtual replaces the virtual topics, composite destinations and mirrored queues.
func (r *Registry) SetVirtual(rules policy.Virtual) {
	r.virtual.table = virtual.New(rules)
	for d := range r.Named() {
		d.fanOut = nil
		r.joinVirtual(d)
	}
}

func (r *Registry) joinVirtual(d *Destination) {
	r.virtual.table.Add(d.Name)
	if r.virtual.table.Forwards(d.Name) {
		d.fanOut = &fanOut{}
	}
}

func (r *Registry) leaveVirtual(d *Destination) {
	r.virtual.table.Remove(d.Name)
	r.forgetSelectors(d.Name)
	for _, name := range r.virtual.table.Mirrors(d.Name) {
		r.rt.Soon(func() { r.removeMirror(name, d.Name) }) // the caller may be iterating r.order
	}
}

// removeMirror removes the mirror topic of a removed queue, unless the topic has subscribers. For a
// temporary queue only durable subscribers count.
func (r *Registry) removeMirror(name, mirrored message.Destination) {
	switch t := r.Find(name); {
	case t == nil || len(t.Bindings) > 0 || r.Exists(mirrored) || r.rt.Stopping():
	case t.Pinned() || r.hooks.Flow.HasBlocked(t) || t.Usage.Used() > 0 && t.recovery == nil:
		r.rt.After(time.Second, func() { r.removeMirror(name, mirrored) })
	default:
		_ = t.Remove(mirrored.IsTemp()) // the error means that it is in use
	}
}

// IsVirtual reports whether the destination forwards messages to other destinations.
func (d *Destination) IsVirtual() bool { return d.fanOut != nil }

// VirtualTargets returns every destination in which a message to a virtual destination may end up,
// regardless of selectors.
func (d *Destination) VirtualTargets() []virtual.Target {
	if f, table := d.fanOut, d.r.virtual.table; f.version != table.Version() {
		f.targets, f.version = table.Reach(d.Name), table.Version()
	}
	return d.fanOut.targets
}

// passesOn reports whether a topic offers a message to other destinations. If a virtual topic's
// queue then skips the message, Feeds counts that on the queue.
func (d *Destination) passesOn(m *message.Message) bool {
	if d.fanOut == nil || len(d.VirtualTargets()) < 2 { // the topic itself is a target
		return false
	}
	if slices.ContainsFunc(d.VirtualTargets(), func(t virtual.Target) bool { return t.By != nil }) {
		return true
	}
	// It is a composite, whose selectors decide.
	all := func(virtual.Target) bool { return true }
	return len(d.r.virtual.table.Resolve(m, []virtual.Target{{To: d.Name}}, all)) > 1
}

// Expand returns every name under which a message that is sent to name may end up.
func (r *Registry) Expand(name message.Destination) (names []message.Destination) {
	for _, member := range name.Split() {
		var targets []virtual.Target
		switch d := r.Find(member); {
		case d == nil:
			targets = r.virtual.table.Reach(member)
		case d.fanOut != nil:
			targets = d.VirtualTargets()
		default:
			names = append(names, member)
		}
		for _, t := range targets {
			names = append(names, t.To)
		}
	}
	return names
}

// StoresAt reports whether a persistent message that ends up under name goes to the store.
func (r *Registry) StoresAt(name message.Destination) bool {
	if name.Kind != message.Topic {
		return name.Kind == message.Queue
	}
	d := r.Find(name)
	return d != nil && len(d.Bindings) > 0
}

func (d *Destination) fansOutToStore() bool {
	return d.fanOut != nil &&
		slices.ContainsFunc(d.VirtualTargets(), func(t virtual.Target) bool { return d.r.StoresAt(t.To) })
}

// IsWildcardQueue reports whether a wildcard is itself a virtual topic's queue, as
// Consumer.A.VirtualTopic.> is.
func (r *Registry) IsWildcardQueue(name message.Destination) bool {
	return name.IsPattern() && r.virtual.table.Feeder(name) != nil
}

// IsVirtualTopic reports whether the messages of a topic are copied to consumer queues.
func (r *Registry) IsVirtualTopic(name message.Destination) bool {
	return r.virtual.table.IsVirtualTopic(name)
}

// WildcardMatches reports whether a consumer's wildcard matches a destination. A wildcard queue
// matches only its own name, because other consumers have their own copies of its messages.
func (r *Registry) WildcardMatches(pattern, name message.Destination) bool {
	r.comparisons++
	return pattern == name || policy.Matches(pattern, name) && !r.IsWildcardQueue(name)
}

// Resolve calls f for each destination that gets a copy of a message, and creates destinations as
// needed. Virtual topics fill only queues whose id is below before, so that a transaction does not
// reach a queue that was created after the send.
func (r *Registry) Resolve(m *message.Message, before store.DestID, f func(Target)) {
	if m.Destination.IsAdvisory() {
		r.rt.Report(event.Event{Kind: event.MessageDropped, Reason: message.AdvisoryTopic, Count: 1,
			Dest: m.Destination, Text: m.ID.String() + ": only the broker can publish to advisory topics"})
		return
	}
	d := r.Find(m.Destination)
	if d == nil && !m.Destination.IsComposite() && r.CheckReachable(m.Destination) == nil {
		d = r.Get(m.Destination)
	}
	if d != nil && d.fanOut == nil {
		f(Target{d, m})
		return
	}
	fed := r.newFeeding(m)
	copies := r.copiesOf(m, before, &fed)
	targets := make([]Target, len(copies)) // create all destinations before the first gets its copy
	for i, c := range copies {
		own := m.Clone()
		if i > 0 { // one consumer may get several copies, and reports its progress by this number
			own.BrokerSequence = r.rt.NextSequence()
		}
		own.Destination, own.OriginalDestination = c.To, c.Original
		if fed.mayBeFedTwice(c) {
			own.RedeliveryCounter = max(own.RedeliveryCounter, 1)
		}
		targets[i] = Target{r.Get(c.To), own}
		if p := targets[i].Dest.Policy; len(p.Headers) > 0 && c.To != m.Destination {
			p.RewriteHeaders(own, r.rt.Wall())
		}
		fed.annotate(targets[i], copies)
	}
	for _, t := range targets {
		if t.Dest.Name != m.Destination {
			t.Readdress(m.Destination.IsQueue())
		}
		f(t)
	}
}

// copiesOf lists the copies of a message to a composite or virtual destination.
func (r *Registry) copiesOf(m *message.Message, before store.DestID,
	fed *feeding) (copies []virtual.Target) {
	original := m.OriginalDestination
	if original.IsZero() && m.Destination.IsComposite() {
		original = m.Destination
	}
	var forwarder *Destination
	for _, name := range m.Destination.Split() {
		if r.CheckReachable(name) != nil {
			r.dropUnreachable(name, m)
			continue
		}
		if d := r.Get(name); d.fanOut != nil {
			d.MarkUsed() // it may never hold a message
			forwarder = d
		}
		copies = append(copies, virtual.Target{To: name, Original: original})
	}
	if forwarder == nil {
		return copies
	}
	copies = r.virtual.table.Resolve(m, copies, func(c virtual.Target) bool {
		isTooNew := c.By != nil && r.Find(c.To).ID >= before
		isAdmitted := !isTooNew && fed.admits(c)
		fed.isRefused = fed.isRefused || (!isAdmitted && !r.Get(c.To).IsOrphanedCopy)
		return isAdmitted
	})
	if len(copies) == 0 && !fed.skipped {
		forwarder.dropUnmatched(m)
		return nil
	}
	forwarder.fanOut.matched++
	if !fed.skipped && !fed.isRefused {
		forwarder.countIfUntaken(m, copies)
	}
	return copies
}

// dropUnmatched reports a message that no target of a composite destination selects.
func (d *Destination) dropUnmatched(m *message.Message) {
	d.ReportDrops(message.SelectorNoMatch, m.ID.String()+": it matches no forwardTo destination;"+
		" set sendWhenNotMatched to keep such messages", 1)
	d.r.rt.Fail(failure.Failure{Reason: message.SelectorNoMatch, Dest: d.Name, IsOfSubject: true,
		Successes: d.fanOut.matched, Text: "message " + m.ID.String(),
		Summary: "messages were deleted because no filteredDestination selects them",
		Fix: "compare the selectors with the messages' headers and properties, and set" +
			` sendWhenNotMatched="true" to keep such messages`})
}

// Feeds reports whether the target of a rule gets its copy of a message, and counts it if not.
func (r *Registry) Feeds(c virtual.Target, m *message.Message) bool {
	switch reason := r.skipReason(c, m); reason {
	case "":
		return true
	case message.SelectorNoMatch:
		r.Find(c.To).CountReason(reason, 1)
		r.Find(c.To).countIfUnattended(m)
	case message.NoConsumer:
		r.Find(c.To).CountReason(reason, 1)
	default:
		r.Find(c.To).ReportDrops(reason, m.ID.String()+": the queue is full and its virtual topic"+
			" has dropOnResourceLimit", 1)
	}
	return false
}

// Selects reports whether a queue or a subscriber would get a message that is sent to d now. A
// subscriber on another broker counts if it is known to select the message. With trustsBridges,
// each bridge counts unless it knows that nobody on or behind its peer selects the message.
func (d *Destination) Selects(m *message.Message, trustsBridges bool) bool {
	r := d.r
	copies := []virtual.Target{{To: d.Name}}
	if d.IsVirtual() {
		copies = r.virtual.table.Resolve(m, copies, func(c virtual.Target) bool {
			why := r.skipReason(c, m)
			return why != message.SelectorNoMatch && why != message.NoConsumer
		})
	}
	return slices.ContainsFunc(copies, func(c virtual.Target) bool {
		if c.To.IsQueue() {
			return true
		}
		topic := r.Get(c.To) // which binds the subscribers of wildcards
		own := m.Clone()
		own.Destination = c.To
		isKept := topic.recovery != nil || recovery.Marked(own)
		isForDurable := topic.DurableWants(own) && topic.mayHaveDurableFor(own)
		mayBeWanted := isForDurable || topic.hasSubscriberFor(own)
		return isKept || (mayBeWanted && (trustsBridges || topic.hasKnownSubscriberFor(own)))
	})
}

// hasKnownSubscriberFor reports whether a client on this broker or on a linked neighbour selects a
// topic's message.
func (d *Destination) hasKnownSubscriberFor(m *message.Message) bool {
	isOnPeer := func(sub *network.Subscription) bool {
		subscribers, isKnown := sub.Sink.(network.SubscriberSet)
		return isKnown && subscribers.HasSubscriberFor(m)
	}
	isDurable := func(h *Binding) bool {
		if h.Sub.Metadata.Peer == "" {
			return h.Sub.Refuses(m) == ""
		}
		return h.Sub.Bridge != nil && isOnPeer(h.Sub.Bridge.Subscription())
	}
	return d.hasConsumerFor(m) || slices.ContainsFunc(d.Bindings, isDurable) ||
		slices.ContainsFunc(d.Bridges, func(b Bridge) bool { return isOnPeer(b.Subscription()) })
}

// skipReason returns why a virtual topic's rule gives a queue no copy of a message, or "".
func (r *Registry) skipReason(c virtual.Target, m *message.Message) message.Reason {
	if c.By == nil {
		return ""
	}
	q := r.Find(c.To)
	if q.IsOrphanedCopy && len(q.Consumers)+len(q.Bridges) == 0 {
		return message.NoConsumer
	}
	if c.By.SelectorAware && !q.hasSubscriberFor(m) && !r.virtual.selectors.Takes(c.To.Name, m) {
		return message.SelectorNoMatch
	}
	if !c.By.DropOnResourceLimit {
		return ""
	}
	return r.hooks.Flow.DropReason(q, q.Stores(m))
}

// hasSubscriberFor reports whether a consumer of the queue, local or remote, wants a message.
func (d *Destination) hasSubscriberFor(m *message.Message) bool {
	if d.hasConsumerFor(m) {
		return true
	}
	return slices.ContainsFunc(d.Bridges, func(b Bridge) bool {
		own, now := m.Clone(), d.r.rt.Mono()
		own.Destination = d.Name
		return !b.Subscription().Offloads && !IsFinalRefusal(b.Decide(d, own, 0, now, now))
	})
}

// HasConsumersAnywhere reports whether a queue has a consumer, or a bridge other than one that only
// offloads it.
func (d *Destination) HasConsumersAnywhere() bool {
	return len(d.Consumers) > 0 ||
		slices.ContainsFunc(d.Bridges, func(b Bridge) bool { return !b.Subscription().Offloads })
}

// hasConsumerFor reports whether a local consumer of the queue wants a message.
func (d *Destination) hasConsumerFor(m *message.Message) bool {
	return slices.ContainsFunc(d.Consumers, func(c Consumer) bool {
		return c.Decide(m, 0).Outcome == message.Deliver
	})
}

// IsFinalRefusal reports whether a dispatch decision is a refusal that will never be retried.
func IsFinalRefusal(v message.Decision) bool {
	return v.Outcome != message.Deliver && v.Wake == message.WakeNever
}
