package indoubt

import (
	"maps"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// markBlock is how far a mark is raised ahead of the forwarded message.
const markBlock = 1000

// RaiseMark raises a queue's mark for a peer above seq, and tells the cursor when that is durable.
func (t *Table) RaiseMark(to *network.Subscription, d *dest.Destination, c *queue.Cursor,
	seq uint64) {
	f := &d.Forwarding
	peer := to.Peer
	if f.Marks == nil {
		f.Marks = map[message.BrokerID]queue.Marks{}
	}
	if !f.Marks[peer].Covers(seq) {
		t.peers.ForwardedTo(peer)
		f.Marks[peer] = f.Marks[peer].With(seq + markBlock)
		t.journal.Touch(&d.State)
	}
	mark := f.Marks[peer].Of(message.BandOf(seq))
	t.journal.WhenDurable(func() { c.SetMark(mark) })
	t.saveRun(to)
}

// ClearMarks deletes, at a clean stop, the marks for peers with which nothing is in doubt.
func (t *Table) ClearMarks() {
	for _, d := range t.dests.All() {
		f := &d.Forwarding
		if d.Queue == nil || len(f.Marks) == 0 {
			continue
		}
		doubted := map[message.BrokerID]bool{}
		d.Queue.EachHeld(func(e *queue.Entry) {
			for _, peer := range e.InDoubtPeers {
				doubted[peer] = true
			}
			if b, ok := e.Owner.(dest.Bridge); ok { // the bridge has not settled it
				doubted[b.Subscription().Peer] = true
			}
		})
		for peer := range f.Marks {
			if !doubted[peer] && f.BootMarks[peer] == nil {
				delete(f.Marks, peer)
				t.journal.Touch(&d.State)
			}
		}
	}
}

// BootPeers returns the peers that may have received messages in the previous run, sorted.
func (t *Table) BootPeers() []message.BrokerID {
	all := map[message.BrokerID]bool{}
	for _, d := range t.dests.All() {
		for peer := range d.Forwarding.BootMarks {
			all[peer] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func (t *Table) markedPeers() map[message.BrokerID]bool {
	marked := map[message.BrokerID]bool{}
	for _, d := range t.dests.All() {
		for peer := range d.Forwarding.Marks {
			marked[peer] = true
		}
	}
	return marked
}

// dropMarksIfRetired is called when nothing is in doubt toward a peer. A mark is ahead of the last
// forward, so after a crash it would put messages in doubt that the peer has never been offered.
func (t *Table) dropMarksIfRetired(peer message.BrokerID) {
	if t.peers.State(peer) != network.PeerRetired || len(t.doubtedQueues()[peer]) > 0 {
		return
	}
	for _, d := range t.dests.All() {
		if _, isMarked := d.Forwarding.Marks[peer]; isMarked {
			delete(d.Forwarding.Marks, peer)
			t.journal.Touch(&d.State)
		}
	}
}
