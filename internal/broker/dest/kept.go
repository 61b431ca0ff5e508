package dest

import (
	"slices"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Archive holds the consumed messages that a queue keeps (keepConsumed), in the order of their
// consumption.
//
// Its Dest is a queue that is in no list of the Registry, so no consumer, bridge, expiry scan or
// statistic can find it. All its messages are paged out from the start, and only an operator's scan
// and the trimming in kept_trim.go read them.
type Archive struct {
	Dest *Destination

	of       *Destination
	state    journal.KeptState
	added    int64 // since the start
	evicted  int64 // see KeptStatus
	replays  int   // see BeginReplay
	oldestMs int64 // no message was consumed earlier; 0 if that is unknown

	isDue     bool // it is in archives.due
	readCount int  // the size of the next page that is read to trim it
}

// KeptStatus describes the consumed messages that a queue keeps.
type KeptStatus struct {
	Period     time.Duration // keepConsumed; 0 if the queue keeps none
	LimitBytes int64
	Messages   int64
	Bytes      int64
	OldestMs   int64 // when the oldest was consumed, since 1970; 0 if there is none or it is unknown
	// Omitted counts the messages for whose copy there was no room, and Evicted those that were
	// deleted before their time.
	Omitted, Evicted int64
}

// KeepsConsumed reports whether the destination is a queue that keeps its consumed messages.
func (d *Destination) KeepsConsumed() bool {
	return d.Policy.KeepConsumed > 0 && d.IsPlainQueue() && d.r.rt.Persistent
}

// HasKept reports whether the queue has any consumed message.
func (d *Destination) HasKept() bool { return d.archive != nil && d.archive.Dest.StoredCount() > 0 }

// KeptStatus returns the zero value for a destination that keeps nothing.
func (d *Destination) KeptStatus() (s KeptStatus) {
	if !d.KeepsConsumed() {
		return s
	}
	s = KeptStatus{Period: d.Policy.KeepConsumed, LimitBytes: d.Policy.KeepConsumedLimitBytes}
	if a := d.archive; a != nil {
		s.Messages = a.Dest.StoredCount()
		s.Bytes = a.Dest.StoredBytes()
		s.Omitted = a.state.Omitted
		s.Evicted = a.evicted
	}
	if s.Messages > 0 {
		s.OldestMs = d.archive.oldestMs
	}
	return s
}

// KeptCutoff is Registry.Cutoff for the consumed messages. d may be nil.
func (d *Destination) KeptCutoff() Cutoff {
	if d == nil || !d.KeepsConsumed() {
		return Cutoff{}
	}
	return d.r.Cutoff(d.Archive().Dest)
}

// Archive returns the consumed messages of a queue that KeepsConsumed.
func (d *Destination) Archive() *Archive {
	if d.archive == nil {
		d.attachArchive(d.r.journal.NewID())
		d.r.archives.start()
	}
	return d.archive
}

func (d *Destination) attachArchive(id store.DestID) {
	r := d.r
	a := &Archive{Dest: r.newDestination(d.Name, id, policy.Unconfigured()), of: d,
		state: journal.KeptState{StoredAs: store.KeptName(d.Name)}}
	a.Dest.Kept = &a.state
	a.Dest.Queue = queue.New(d.Name, r.rt.Env, archiveHost{(*queueHost)(a.Dest)}, 1)
	d.archive = a
	r.archives.all = append(r.archives.all, a)
}

// archiveHost is the queue.Host of an Archive, which never dispatches.
type archiveHost struct{ *queueHost }

// Wake implements queue.Host.
func (archiveHost) Wake(*queue.Queue) {}

// restoreArchives runs after the queues have been restored. A repair may have lost one of those.
func (r *Registry) restoreArchives(headers []store.Header) {
	for i := range headers {
		name, isKept := headers[i].KeptOf()
		if !isKept {
			continue
		}
		d := r.Find(name)
		if d == nil {
			d = r.register(name, r.journal.NewID())
		}
		d.attachArchive(headers[i].ID)
		r.journal.Restore(&d.archive.Dest.State, &headers[i], nil) // it has no forwarding marks
	}
}

// dropArchive deletes the consumed messages of a queue, if it has any.
func (d *Destination) dropArchive() {
	a, all := d.archive, &d.r.archives
	if a == nil {
		return
	}
	if a.Dest.Reserved() > 0 {
		d.r.journal.DropDestination(a.Dest.ID)
	}
	all.deleted(a.Dest.StoredBytes())
	lists.Remove(&all.all, a)
	a.Dest.Gone = true
	d.archive = nil
}

// Keep stores a copy of a message that a client has consumed, if the queue KeepsConsumed. Call it
// in the event, and in the write group, that deletes the message.
func (d *Destination) Keep(m *message.Message, redelivery int32, clientID string) {
	if !m.Persistent || !d.KeepsConsumed() {
		return
	}
	a, r := d.Archive(), d.r
	bytes, limit := journal.KeptBytes(m), d.Policy.KeepConsumedLimitBytes
	// A message that is too large by itself must not push out all the others.
	fits := bytes <= r.archives.roomBytes && (limit == 0 || bytes <= limit)
	if !fits || !r.journal.PutKept(&a.Dest.State, a.pack(m, redelivery, clientID), a.added) {
		a.state.Omitted++
		return
	}
	a.added++
	if a.Dest.StoredCount() == 1 {
		a.oldestMs = r.rt.Wall()
	}
	r.archives.added(a, bytes)
}

// pack returns the stored form of a consumed message, which has no field that 0.9.0 lacks:
//
//	Destination     store.KeptName, so that a repair that has lost the header makes no queue of it
//	BrokerInTime    the time of consumption, and BrokerSequence its order
//	Producer        its Connection is the consumer's client id
//	BrokerOutTime   the Expiration, which would otherwise enter the store's index of expirations
func (a *Archive) pack(m *message.Message, redelivery int32, clientID string) *message.Message {
	rt, kept := a.Dest.r.rt, m.Clone()
	kept.Destination = a.state.StoredAs
	kept.BrokerInTime = rt.Wall()
	kept.BrokerSequence = rt.NextSequence()
	kept.Producer = message.ProducerID{Connection: message.ConnectionID(clientID)}
	kept.BrokerOutTime = m.Expiration
	kept.Expiration = 0
	kept.Transaction = message.TransactionID{}
	kept.RedeliveryCounter = redelivery
	kept.Properties = slices.Clip(m.Properties) // spare capacity would count in its Size
	kept.Content = slices.Clip(m.Content)
	return kept
}

// Entries converts a page from the store. It leaves out the unreadable elements, and counts them.
func (a *Archive) Entries(page []store.Stored) (entries []*queue.Entry, unreadable int64) {
	for i := range page {
		if page[i].Message == nil {
			unreadable++
			continue
		}
		m := page[i].Message.Clone()
		m.Destination = a.of.Name
		m.Expiration = m.BrokerOutTime
		m.BrokerOutTime = 0
		entries = append(entries,
			&queue.Entry{Seq: uint64(page[i].Seq), Message: m, Redelivery: m.RedeliveryCounter})
	}
	return entries, unreadable
}

// ConsumerOf returns the id of the client that has consumed a message of Archive.Entries.
func ConsumerOf(m *message.Message) string { return string(m.Producer.Connection) }

// BeginReplay keeps the messages beyond their time and their limit until end is called. A slow
// replay would otherwise lose those that it has not reached, and its own copies would push them
// out. They still give way when the store runs short; end then reports true.
func (a *Archive) BeginReplay() (end func() (anyEvicted bool)) {
	a.replays++
	before := a.evicted
	return func() bool {
		a.replays--
		return a.evicted > before
	}
}
