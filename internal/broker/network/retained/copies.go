package retained

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// A copy is a retained message that was published to another broker. When memory is short, copies
// are evicted, oldest first, before anything of this broker's own. The entry keeps its version, and
// the message is fetched again for each subscriber or peer that needs it.

// fetch is a request for an evicted message. It lasts until the message or a newer version arrives.
type fetch struct {
	asked   []*link             // the links over which this broker has requested the message
	waiting []*link             // the links whose peers have requested it from this broker
	owedTo  []*dest.Destination // includes the queues and durable subscriptions that wait for it
}

func (e *entry) isCopy() bool      { return len(e.path) > 0 }
func (e *entry) isEvicted() bool   { return e.evictedAt != 0 }
func (e *entry) isTombstone() bool { return e.message == nil && !e.isEvicted() }

// setMessage replaces an entry's message. The entry's header must be set first. m may be nil.
func (t *Table) setMessage(e *entry, m *message.Message) {
	if e.inCopies != nil {
		t.copies.Remove(e.inCopies)
		e.inCopies = nil
	}
	if e.isEvicted() {
		for _, q := range e.takeOwed() {
			q.ForgoRetained(e.name) // it gets a later version as an ordinary message
		}
		t.evicted--
		e.evictedAt = 0
		e.fetch = nil
	}
	e.message = m
	if m != nil && e.isCopy() && !e.isPagedOut() {
		e.inCopies = t.copies.PushBack(e)
	}
}

// EvictOldestCopy implements dest.Retainer.
func (t *Table) EvictOldestCopy() bool {
	oldest := t.copies.Front()
	if oldest != nil {
		t.evict(oldest.Value.(*entry))
	}
	return oldest != nil
}

// EvictCopy implements dest.Retainer.
func (t *Table) EvictCopy(topic message.Destination) {
	if e := t.entries[topic.Name]; e != nil && e.inCopies != nil && e.name == topic {
		t.evict(e)
	}
}

func (t *Table) evict(e *entry) {
	t.setMessage(e, nil)
	e.evictedAt = t.nextNumber()
	t.evicted++
	t.store(e)
	if d := t.Dests.Find(e.name); d != nil {
		d.ClearRetained()
	}
	if !e.cached && !t.warnedOfMemory {
		t.warnedOfMemory = true
		t.Runtime.Emit(event.Event{Kind: event.PeerWarning, Reason: message.MemoryFull,
			Text: "the retained messages of the network need more than half of memoryUsage, so some are" +
				" fetched for each subscriber, and are missing while their broker is away; raise memoryUsage"})
	}
}

// fetchEvicted requests the evicted messages of one of a subscriber's filters.
func (t *Table) fetchEvicted(s *subscriber, filter message.Destination) {
	if t.evicted == 0 {
		return
	}
	for _, e := range t.candidates(filter) {
		if !e.isEvicted() || !policy.Matches(filter, e.name) {
			continue
		}
		if q := s.QueueOfRetained(e.name); q != nil {
			q.ExpectRetained(e.name)
			t.fetchOwed(e, q)
		} else {
			t.fetchFor(e, nil)
		}
	}
}

// fetchFor requests an evicted message for a peer or, if peer is nil, for this broker's
// subscribers.
func (t *Table) fetchFor(e *entry, peer *link) {
	if e.fetch == nil {
		e.fetch = &fetch{}
		t.fetching = append(t.fetching, e)
	}
	if peer != nil && !slices.Contains(e.fetch.waiting, peer) {
		e.fetch.waiting = append(withoutClosed(e.fetch.waiting), peer)
	}
	t.askSources(e)
}

// askSources requests an evicted message from the peer that it came from. If that peer is away, or
// needs the message itself, askSources asks all peers that may have it.
func (t *Table) askSources(e *entry) {
	f := e.fetch
	cameFrom := func(l *link) bool { return l.Receives && l.Peer == e.source() }
	askAll := !slices.ContainsFunc(t.links, cameFrom) ||
		slices.ContainsFunc(f.waiting, func(l *link) bool { return !l.Closed && cameFrom(l) })
	for _, l := range t.links {
		mayHaveCopy := l.Receives && (l.peerIsHub || l.Peer == e.origin)
		worthAsking := cameFrom(l) || (askAll && mayHaveCopy)
		if worthAsking && !slices.Contains(f.asked, l) {
			f.asked = append(withoutClosed(f.asked), l)
			l.request(e.name)
		}
	}
}

func (e *entry) source() message.BrokerID { return e.path[len(e.path)-1] }

func withoutClosed(links []*link) []*link {
	return slices.DeleteFunc(links, func(l *link) bool { return l.Closed })
}

// repeatFetches repeats the open fetches after a change of the links, which may bring new sources.
func (t *Table) repeatFetches() {
	t.pruneFetches()
	for _, e := range t.fetching {
		t.askSources(e)
	}
}

// pruneFetches removes from Table.fetching the duplicates, and the entries without a fetch.
func (t *Table) pruneFetches() {
	seen := map[*entry]bool{}
	t.fetching = slices.DeleteFunc(t.fetching, func(e *entry) bool {
		repeated := seen[e]
		seen[e] = true
		return repeated || e.fetch == nil
	})
}

// refill stores an evicted message that has been fetched, and passes it to the subscribers and
// peers that wait for it.
func (t *Table) refill(e *entry, a *arrival) {
	evictedAt := e.evictedAt // setMessage resets evictedAt and fetch
	f := e.fetch
	owedTo := e.takeOwed()
	// Do not take a path through this broker, or two brokers would fetch the message from each other.
	if !message.Visited(a.path, t.Runtime.ID) {
		e.path = a.path
	}
	t.Ingress.Stamp(a.message, false)
	t.setMessage(e, a.message)
	t.store(e)
	d := t.Dests.Get(e.name)
	t.giveRefilled(d, e, evictedAt)
	for _, q := range owedTo {
		if q.ExpectsRetained(e.name) { // its subscriber has left, or has come back since
			q.FeedRetained(dest.Target{Dest: d, Message: e.message})
		}
	}
	if f != nil {
		for _, l := range f.waiting {
			l.queueMessage(e)
		}
	}
	d.SetRetained(e.message) // this may evict the message again
}
