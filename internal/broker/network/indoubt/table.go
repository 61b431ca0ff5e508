package indoubt

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/advisory"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/inquiry"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Bridges are the bridges' subscriptions. Package peering implements it.
type Bridges interface {
	// InDoubtTimeouts counts a peer's subscriptions by their timeout. It is nil if there are none.
	InDoubtTimeouts(peer message.BrokerID) map[time.Duration]int
	// RemoveForwarded removes and counts a message that a peer has taken.
	RemoveForwarded(d *dest.Destination, e *queue.Entry, to message.BrokerID)
}

// Deps are the parts of the core that the Table uses.
type Deps struct {
	Runtime    *core.Runtime
	Journal    *journal.Journal
	Dests      *dest.Registry
	Peers      *peers.Directory
	Ingress    *ingress.Ingress
	Advisories *advisory.Publisher
	Channels   *channels.Table
	Inquiries  *inquiry.Exchange
	Bridges    Bridges
}

// Table knows which messages of one broker are in doubt, and toward which peers.
type Table struct {
	rt         *core.Runtime
	journal    *journal.Journal
	dests      *dest.Registry
	peers      *peers.Directory
	ingress    *ingress.Ingress
	advisories *advisory.Publisher
	channels   *channels.Table
	inquiries  *inquiry.Exchange
	bridges    Bridges

	// queues has, for each peer, the sorted ids of the queues that may have messages in doubt. Use
	// doubtedQueues, which fills it at first.
	queues   map[message.BrokerID][]store.DestID
	pages    map[message.BrokerID]pageEnd // where each peer's listing continues
	timeouts map[message.BrokerID]time.Duration
	runs     map[message.BrokerID]int64
	bootRuns map[message.BrokerID]int64 // runs, as it was at the start
	detours  map[message.BrokerID]*detour

	timeoutsRecord, runsRecord peers.Record
}

// New returns a Table that continues from the previous run.
func New(d Deps, s Stored) *Table {
	t := &Table{
		rt:         d.Runtime,
		journal:    d.Journal,
		dests:      d.Dests,
		peers:      d.Peers,
		ingress:    d.Ingress,
		advisories: d.Advisories,
		channels:   d.Channels,
		inquiries:  d.Inquiries,
		bridges:    d.Bridges,
		pages:      map[message.BrokerID]pageEnd{},
		timeouts:   map[message.BrokerID]time.Duration{},
		runs:       map[message.BrokerID]int64{},
		bootRuns:   s.PeerRuns,
		detours:    map[message.BrokerID]*detour{},
	}
	maps.Copy(t.timeouts, s.Timeouts)
	maps.Copy(t.runs, s.PeerRuns)
	return t
}

func (t *Table) doubtedQueues() map[message.BrokerID][]store.DestID {
	if t.queues == nil {
		t.queues = map[message.BrokerID][]store.DestID{}
		for _, d := range t.dests.All() {
			for peer := range d.Forwarding.BootMarks {
				t.queues[peer] = append(t.queues[peer], d.ID)
			}
		}
	}
	return t.queues
}

// Note records that a queue has a message in doubt toward a peer.
func (t *Table) Note(peer message.BrokerID, id store.DestID) {
	queues := t.doubtedQueues()
	if i, found := slices.BinarySearch(queues[peer], id); !found {
		queues[peer] = slices.Insert(queues[peer], i, id)
	}
}

// forgetResolved removes the queues that have no more messages in doubt toward a peer.
func (t *Table) forgetResolved(peer message.BrokerID) {
	queues := t.doubtedQueues()
	queues[peer] = slices.DeleteFunc(queues[peer], func(id store.DestID) bool {
		d := t.dests.ByID(id)
		return d == nil || d.Queue == nil || d.Forwarding.BootMarks[peer] == nil &&
			len(t.doubtsOf(d, peer, 0, math.MaxUint64, 1)) == 0
	})
	if len(queues[peer]) == 0 {
		delete(queues, peer)
	}
}

// pageEnd is the last message of a page of List. The id shows where to continue even if the
// destination has been removed or replaced since.
type pageEnd struct {
	ref message.EntryRef
	id  store.DestID
}

// resumeAfter returns the destination and sequence after which List continues. For an unknown
// reference it starts over, which is harmless: messages already resolved are no longer listed.
func (t *Table) resumeAfter(peer message.BrokerID,
	after message.EntryRef) (store.DestID, uint64) {
	switch end, d := t.pages[peer], t.dests.Find(after.Destination); {
	case after.Destination.IsZero():
		return 0, 0
	case end.ref == after:
		return end.id, after.Seq
	case d != nil:
		return d.ID, after.Seq
	}
	return 0, 0
}

// List calls done with the next page of at most limit messages in doubt toward a peer. A page is of
// one queue, and may have to be read from the store first. An empty page ends the listing.
func (t *Table) List(peer message.BrokerID, after message.EntryRef, limit int,
	done func([]network.InDoubtEntry)) {
	id, start := t.resumeAfter(peer, after)
	ids := t.doubtedQueues()[peer]
	from, _ := slices.BinarySearch(ids, id)
	for _, next := range ids[from:] {
		d := t.dests.ByID(next)
		if d == nil || d.Queue == nil || d.Gone {
			continue
		}
		seq, f := uint64(0), &d.Forwarding
		if d.ID == id {
			seq = start
		}
		// The listing is in sequence order, so it stops at the first in-doubt message not in memory.
		marks, below := f.BootMarks[peer], uint64(math.MaxUint64)
		first, pagedOut := firstPagedOutBelow(marks, d.Queue, max(seq+1, f.BootAsked[peer]))
		if pagedOut {
			below = first
		}
		if page := t.doubtsOf(d, peer, seq, below, limit); len(page) > 0 {
			last := page[len(page)-1].Ref
			if marks != nil {
				f.BootAsked[peer] = last.Seq + 1
			}
			t.pages[peer] = pageEnd{last, d.ID}
			done(page)
			return
		}
		if pagedOut {
			d.WhenPageLoaded(func() { t.List(peer, after, limit, done) })
			d.Queue.RequestPage(first)
			return
		}
		delete(f.BootMarks, peer)
	}
	delete(t.pages, peer)
	t.forgetResolved(peer)
	t.dropMarksIfRetired(peer)
	done(nil)
}

// firstPagedOutBelow returns the first paged-out sequence, from a given one on, that marks cover.
func firstPagedOutBelow(marks queue.Marks, q *queue.Queue, from uint64) (uint64, bool) {
	for b := message.BandOf(from); b < len(marks); b++ {
		if first, ok := q.NextPagedOut(max(from, message.BandStart(b))); ok && first < marks[b] {
			return first, true
		}
	}
	return 0, false
}

// doubtsOf returns up to limit of a queue's in-doubt entries with after < sequence < below.
func (t *Table) doubtsOf(d *dest.Destination, peer message.BrokerID, after, below uint64,
	limit int) []network.InDoubtEntry {
	var entries []*queue.Entry
	d.Queue.EachHeld(func(e *queue.Entry) {
		if e.Seq > after && e.Seq < below && slices.Contains(e.InDoubtPeers, peer) {
			entries = append(entries, e)
		}
	})
	slices.SortFunc(entries, func(x, y *queue.Entry) int { return cmp.Compare(x.Seq, y.Seq) })
	entries = entries[:min(limit, len(entries))]
	out := make([]network.InDoubtEntry, len(entries))
	for i, e := range entries {
		out[i] = network.InDoubtEntry{Ref: message.EntryRef{Destination: d.Name, Seq: e.Seq},
			Key: network.KeyAt(peer, d.Name, e.Message, t.rt.ID)}
		if d.Forwarding.BootMarks[peer].Covers(e.Seq) {
			out[i].Run = t.bootRuns[peer]
		}
	}
	return out
}

// Resolve ends the doubt about messages toward a peer. It ignores those that are not in doubt.
func (t *Table) Resolve(peer message.BrokerID, refs []message.EntryRef, how network.Resolution) {
	for _, ref := range refs {
		d := t.dests.Find(ref.Destination)
		if d == nil {
			continue
		}
		e := d.Queue.HeldEntry(ref.Seq)
		if e == nil || !slices.Contains(e.InDoubtPeers, peer) {
			continue
		}
		switch how {
		case network.WasTaken:
			t.bridges.RemoveForwarded(d, e, peer)
			continue
		case network.MaybeSeen:
			d.MarkRedelivered(e)
		case network.Unconfirmed:
			d.MarkRedelivered(e)
			t.rt.Report(event.Event{Kind: event.DoubtReleased, Reason: message.InDoubt, Dest: d.Name,
				Of: string(peer), Message: e.Message.ID,
				Text: e.Message.ID.String() + " was forwarded to " + string(peer), Count: 1})
		}
		d.Queue.ClearDoubt(e, peer)
	}
	t.ingress.SpaceFreed()
}

// CountByPeer counts the messages in doubt that a queue has in memory, or with the zero value those
// of all queues.
func (t *Table) CountByPeer(of message.Destination) map[message.BrokerID]int64 {
	all := map[message.BrokerID]int64{}
	for peer, ids := range t.doubtedQueues() {
		var count int64
		for _, id := range ids {
			if d := t.dests.ByID(id); d != nil && d.Queue != nil && (of.IsZero() || d.Name == of) {
				count += int64(len(t.doubtsOf(d, peer, 0, math.MaxUint64, math.MaxInt)))
			}
		}
		all[peer] = count
	}
	return all
}
