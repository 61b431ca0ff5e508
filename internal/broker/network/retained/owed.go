package retained

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Package dest stores which retained messages a durable subscription or a queue has yet to get.
// This file says which version those are, and fetches the ones that are only on other brokers.

// Version implements dest.Retainer.
func (t *Table) Version(topic message.Destination) []byte { return t.entries[topic.Name].encode() }

// RestoreOwed continues to give subscriptions the retained messages that they are owed. Call it
// when the subscriptions know what they keep.
func (t *Table) RestoreOwed(records []store.Record) { t.Dests.RestoreOwed(records, t.resumeOwed) }

func (t *Table) resumeOwed(to *dest.Destination, topic message.Destination, version []byte) {
	h, isValid := decodeHeader(version)
	e := t.entries[topic.Name]
	if isValid && e == nil && len(h.path) > 0 { // an evicted copy has no record of its own
		t.joinNetwork()
		e = t.entry(topic)
		e.header = h
		e.since = -sweepPeriod // so old that no live copy is expected any more
		e.cached = !t.storesAll()
		e.evictedAt = t.nextNumber()
		t.evicted++
	}
	switch {
	case !isValid || e == nil || e.version != h.version || e.isTombstone():
		to.ForgoRetained(topic) // the subscription gets a later version as an ordinary message
	case e.isEvicted():
		t.fetchOwed(e, to)
	default:
		to.FeedRetained(dest.Target{Dest: t.Dests.Get(topic), Message: e.message})
	}
}

// fetchOwed requests an evicted message for a durable subscription or a queue, which gets it even
// if the subscriber has left by then.
func (t *Table) fetchOwed(e *entry, to *dest.Destination) {
	t.fetchFor(e, nil)
	isDone := func(d *dest.Destination) bool { return d == to || !d.ExpectsRetained(e.name) }
	e.fetch.owedTo = append(slices.DeleteFunc(e.fetch.owedTo, isDone), to)
}

// isOwed reports whether a durable subscription or a queue waits for an entry's evicted message.
func (e *entry) isOwed() bool {
	expects := func(d *dest.Destination) bool { return d.ExpectsRetained(e.name) }
	return e.fetch != nil && slices.ContainsFunc(e.fetch.owedTo, expects)
}

// takeOwed returns the queues that wait for an entry's evicted message, and forgets them.
func (e *entry) takeOwed() (queues []*dest.Destination) {
	if e.fetch != nil {
		queues = e.fetch.owedTo
		e.fetch.owedTo = nil
	}
	return queues
}
