package sim

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// DiskLoss is the ledger's record of a disk that was replaced, restored or discarded.
type DiskLoss struct {
	Node     *Node
	ID       message.BrokerID // that the broker had with it
	At       time.Duration
	Backlogs []Backlog // what the disk had
}

// DiskLosses returns the lost disks, oldest first.
func (l *Ledger) DiskLosses() []DiskLoss { return l.diskLosses }

// loseDisk records that nobody will read the broker's disk again.
func (n *Node) loseDisk() {
	if n.group != nil {
		return
	}
	ledger := n.w.ledger
	loss := DiskLoss{Node: n, ID: n.ID(), At: n.w.now, Backlogs: n.Backlogs()}
	ledger.diskLosses = append(ledger.diskLosses, loss)
	for _, h := range ledger.historiesIn(loss.Backlogs) {
		h.OnLostDisk = true
	}
	// A transaction manager takes a prepared branch that its broker no longer knows for committed.
	for _, m := range n.preparedSends() {
		if h := ledger.sends[m.ID]; h != nil {
			h.OnLostDisk = true
		}
	}
}

// historiesIn returns the history of each message of some backlogs that an application has sent.
func (l *Ledger) historiesIn(backlogs []Backlog) (all []*History) {
	for _, b := range backlogs {
		for _, m := range b.Messages {
			if h := l.sends[m.ID]; h != nil {
				all = append(all, h)
			}
		}
	}
	return all
}

// LostDiskSince reports whether the broker has lost a disk at or after t.
func (n *Node) LostDiskSince(t time.Duration) bool {
	return slices.ContainsFunc(n.w.ledger.diskLosses, func(loss DiskLoss) bool {
		return loss.Node == n && loss.At >= t
	})
}

// Discard crashes a broker for good, with its disk. Its peers learn nothing of that.
func (n *Node) Discard() {
	if n.isGone {
		return
	}
	n.w.trace("%s: is gone", n.cfg.Name)
	n.wentWithNews = n.hasNewLink() || n.w.now-n.lastVisit < n.w.Slowed(newsTime)
	n.Crash(false, 0)
	n.loseDisk()
	n.isGone = true
}

// newsTime is how long a broker may need to name a subscription to its peers.
const newsTime = time.Second

// hasNewLink reports whether the broker may still be telling a peer about its subscriptions.
func (n *Node) hasNewLink() bool {
	return slices.ContainsFunc(n.w.Links(), func(l Link) bool {
		isOwn := l.To != nil && (l.From == n || l.To == n)
		return isOwn && n.w.now-n.w.cable(l.From.Name(), l.To.Name()).lastOpened < n.w.Slowed(newsTime)
	})
}

// WentWithNews reports whether the broker was discarded just after a link or a subscriber came.
func (n *Node) WentWithNews() bool { return n.wentWithNews }

// IsGone reports whether the broker has been discarded.
func (n *Node) IsGone() bool { return n.isGone }

// BornBefore returns when, up to t, the broker last started with a new or restored store.
func (n *Node) BornBefore(t time.Duration) (born time.Duration) {
	for _, at := range n.births {
		if at <= t {
			born = at
		}
	}
	return born
}
