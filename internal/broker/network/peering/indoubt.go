package peering

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Before a stored message goes to a Hopwire peer, the queue's mark for that peer is durably raised
// above it. After a crash, every remaining message below the mark is in doubt, as is every
// unconfirmed forward after a link breaks. Nobody receives such a message until the peer has said
// whether it has it.

// markBlock is how far a mark is raised ahead of the forwarded message.
const markBlock = 1000

// Names of metadata records. Each is a peers.Record.
const (
	metaTimeouts = "inDoubtTimeout" // in nanoseconds
	metaRuns     = "peerRuns"
)

type inDoubt struct {
	// queues has, for each peer, the sorted ids of the queues that may have messages in doubt. Use
	// doubtedQueues, which fills it at first.
	queues   map[message.BrokerID][]store.DestID
	pages    map[message.BrokerID]pageEnd // where each peer's listing continues
	timeouts map[message.BrokerID]time.Duration
	runs     map[message.BrokerID]int64

	timeoutsRecord, runsRecord peers.Record
}

func newInDoubt(s Stored) inDoubt {
	x := inDoubt{pages: map[message.BrokerID]pageEnd{},
		timeouts: map[message.BrokerID]time.Duration{}, runs: map[message.BrokerID]int64{}}
	maps.Copy(x.timeouts, s.InDoubtTimeouts)
	maps.Copy(x.runs, s.PeerRuns)
	return x
}

func (p *Peering) doubtedQueues() map[message.BrokerID][]store.DestID {
	if p.doubts.queues == nil {
		p.doubts.queues = map[message.BrokerID][]store.DestID{}
		for _, d := range p.dests.All() {
			for peer := range d.Forwarding.BootMarks {
				p.doubts.queues[peer] = append(p.doubts.queues[peer], d.ID)
			}
		}
	}
	return p.doubts.queues
}

// noteDoubt records that a queue has a message in doubt toward a peer.
func (p *Peering) noteDoubt(peer message.BrokerID, id store.DestID) {
	queues := p.doubtedQueues()
	if i, found := slices.BinarySearch(queues[peer], id); !found {
		queues[peer] = slices.Insert(queues[peer], i, id)
	}
}

// forgetResolved removes the queues that have no more messages in doubt toward a peer.
func (p *Peering) forgetResolved(peer message.BrokerID) {
	queues := p.doubtedQueues()
	queues[peer] = slices.DeleteFunc(queues[peer], func(id store.DestID) bool {
		d := p.dests.ByID(id)
		return d == nil || d.Queue == nil || d.Forwarding.BootMarks[peer] == nil &&
			len(p.doubtsOf(d, peer, 0, math.MaxUint64, 1)) == 0
	})
	if len(queues[peer]) == 0 {
		delete(queues, peer)
	}
}

// recordExit stores that a bridge may take messages from a queue; see journal.Exit.
func (p *Peering) recordExit(d *dest.Destination, to *network.Subscription) {
	exit := journal.ExitWhenDurable
	if to.ForwardAhead {
		exit = journal.ExitAhead
	}
	if d.IsPlainQueue() {
		p.journal.RaiseExit(&d.State, exit)
	}
}

// RaiseMark implements dest.Bridge.
func (n *subscription) RaiseMark(d *dest.Destination, c *queue.Cursor, seq uint64) {
	p, f, peer := n.p, &d.Forwarding, n.sub.Peer
	if f.Marks == nil {
		f.Marks = map[message.BrokerID]queue.Marks{}
	}
	if !f.Marks[peer].Covers(seq) {
		p.peers.ForwardedTo(peer)
		f.Marks[peer] = f.Marks[peer].With(seq + markBlock)
		p.journal.Touch(&d.State)
	}
	mark := f.Marks[peer].Of(message.BandOf(seq))
	p.journal.WhenDurable(func() { c.SetMark(mark) })
	p.saveRun(n.sub)
}

// ClearMarks deletes, at a clean stop, the marks for peers with which nothing is in doubt.
func (p *Peering) ClearMarks() {
	for _, d := range p.dests.All() {
		f := &d.Forwarding
		if d.Queue == nil || len(f.Marks) == 0 {
			continue
		}
		doubted := map[message.BrokerID]bool{}
		d.Queue.EachHeld(func(e *queue.Entry) {
			for _, peer := range e.InDoubtPeers {
				doubted[peer] = true
			}
			if n, ok := e.Owner.(*subscription); ok { // the bridge has not settled it
				doubted[n.sub.Peer] = true
			}
		})
		for peer := range f.Marks {
			if !doubted[peer] && f.BootMarks[peer] == nil {
				delete(f.Marks, peer)
				p.journal.Touch(&d.State)
			}
		}
	}
}

// InDoubtPeers returns the peers that may have received messages in the previous run, sorted.
func (p *Peering) InDoubtPeers() []message.BrokerID {
	all := map[message.BrokerID]bool{}
	for _, d := range p.dests.All() {
		for peer := range d.Forwarding.BootMarks {
			all[peer] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// pageEnd is the last message of a page of InDoubt. The id shows where to continue even if the
// destination has been removed or replaced since.
type pageEnd struct {
	ref message.EntryRef
	id  store.DestID
}

// resumeAfter returns the destination and sequence after which InDoubt continues. For an unknown
// reference it starts over, which is harmless: messages already resolved are no longer listed.
func (p *Peering) resumeAfter(peer message.BrokerID,
	after message.EntryRef) (store.DestID, uint64) {
	switch end, d := p.doubts.pages[peer], p.dests.Find(after.Destination); {
	case after.Destination.IsZero():
		return 0, 0
	case end.ref == after:
		return end.id, after.Seq
	case d != nil:
		return d.ID, after.Seq
	}
	return 0, 0
}

// InDoubt implements bridge.Local.
func (p *Peering) InDoubt(peer message.BrokerID, after message.EntryRef, limit int,
	done func([]network.InDoubtEntry)) {
	id, start := p.resumeAfter(peer, after)
	ids := p.doubtedQueues()[peer]
	from, _ := slices.BinarySearch(ids, id)
	for _, next := range ids[from:] {
		d := p.dests.ByID(next)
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
		if page := p.doubtsOf(d, peer, seq, below, limit); len(page) > 0 {
			last := page[len(page)-1].Ref
			if marks != nil {
				f.BootAsked[peer] = last.Seq + 1
			}
			p.doubts.pages[peer] = pageEnd{last, d.ID}
			done(page)
			return
		}
		if pagedOut {
			d.WhenPageLoaded(func() { p.InDoubt(peer, after, limit, done) })
			d.Queue.RequestPage(first)
			return
		}
		delete(f.BootMarks, peer)
	}
	delete(p.doubts.pages, peer)
	p.wakeGroups(peer) // an operator may have removed what they wait for
	p.forgetResolved(peer)
	p.dropMarksIfRetired(peer)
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
func (p *Peering) doubtsOf(d *dest.Destination, peer message.BrokerID, after, below uint64,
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
			Key: network.KeyAt(peer, d.Name, e.Message, p.rt.ID)}
		if d.Forwarding.BootMarks[peer].Covers(e.Seq) {
			out[i].Run = p.cfg.PeerRuns[peer]
		}
	}
	return out
}

// Resolve implements bridge.Local.
func (p *Peering) Resolve(peer message.BrokerID, refs []message.EntryRef, how network.Resolution) {
	for _, ref := range refs {
		d := p.dests.Find(ref.Destination)
		if d == nil {
			continue
		}
		e := d.Queue.HeldEntry(ref.Seq)
		if e == nil || !slices.Contains(e.InDoubtPeers, peer) {
			continue
		}
		p.wakeGroupsOf(d)
		switch how {
		case network.WasTaken:
			p.removeForwarded(d, e, peer)
			continue
		case network.MaybeSeen:
			d.MarkRedelivered(e)
		case network.Unconfirmed:
			d.MarkRedelivered(e)
			p.rt.Report(event.Event{Kind: event.DoubtReleased, Reason: message.InDoubt, Dest: d.Name,
				Of: string(peer), Message: e.Message.ID,
				Text: e.Message.ID.String() + " was forwarded to " + string(peer), Count: 1})
		}
		d.Queue.ClearDoubt(e, peer)
	}
	p.ingress.SpaceFreed()
}

// InDoubtTimeout returns the in-doubt timeout that a peer last asked for, or 0.
func (p *Peering) InDoubtTimeout(peer message.BrokerID) time.Duration {
	return p.doubts.timeouts[peer]
}

// saveTimeout stores the longest in-doubt timeout of a peer's subscriptions, before the first mark
// for that peer. It forgets the peers that have neither subscriptions nor marks.
func (p *Peering) saveTimeout(s *network.Subscription) {
	timeouts, longest := p.doubts.timeouts, s.InDoubtTimeout
	for t := range p.subs.timeouts[s.Peer] {
		longest = network.LongerTimeout(longest, t)
	}
	if s.InDoubtTimeout == 0 || !s.Hopwire || timeouts[s.Peer] == longest {
		return
	}
	var marked map[message.BrokerID]bool
	gone := func(peer message.BrokerID) bool {
		if p.subs.timeouts[peer] != nil {
			return false
		}
		if marked == nil {
			marked = p.markedPeers()
		}
		return !marked[peer]
	}
	timeouts[s.Peer] = longest
	writeByPeer(p.journal, metaTimeouts, &p.doubts.timeoutsRecord, timeouts, s.Peer, gone)
}

func (p *Peering) markedPeers() map[message.BrokerID]bool {
	marked := map[message.BrokerID]bool{}
	for _, d := range p.dests.All() {
		for peer := range d.Forwarding.Marks {
			marked[peer] = true
		}
	}
	return marked
}

// saveRun stores which run of a peer's process is being forwarded to. If that run ends, its clients
// may have seen messages that it never stored. Nothing waits for this write, because a stale value
// only marks more messages as redelivered.
func (p *Peering) saveRun(s *network.Subscription) {
	runs := p.doubts.runs
	if runs[s.Peer] == s.Run {
		return
	}
	gone := func(peer message.BrokerID) bool { return !p.peers.Has(peer) }
	runs[s.Peer] = s.Run
	writeByPeer(p.journal, metaRuns, &p.doubts.runsRecord, runs, s.Peer, gone)
}

// writeByPeer stores the value of a peer that has changed. When the record is rewritten, it first
// forgets the other peers that are gone.
func writeByPeer[T ~int64](j *journal.Journal, name string, r *peers.Record,
	values map[message.BrokerID]T, changed message.BrokerID, gone func(message.BrokerID) bool) {
	if !r.Append(changed, int64(values[changed])) {
		maps.DeleteFunc(values, func(peer message.BrokerID, _ T) bool {
			return peer != changed && gone(peer)
		})
		r.Rewrite(slices.Sorted(maps.Keys(values)), func(peer message.BrokerID) int64 {
			return int64(values[peer])
		})
	}
	j.PutMeta(name, r.Text)
}

func readByPeer[T ~int64](st journal.MetaReader, name string) (map[message.BrokerID]T, error) {
	text, err := st.Meta(name)
	if err != nil {
		return nil, err
	}
	values := map[message.BrokerID]T{}
	for line := range bytes.Lines(text) {
		number, id, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
		n, err := strconv.ParseInt(number, 10, 64)
		if err == nil {
			id, err = strconv.Unquote(id)
		}
		if err != nil {
			return nil, message.Errorf(message.Corrupt, "the store's %s record has the invalid line"+
				" %q: %w", name, line, err)
		}
		values[message.BrokerID(id)] = T(n)
	}
	return values, nil
}
