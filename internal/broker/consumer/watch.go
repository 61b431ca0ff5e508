package consumer

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// WatchWindowBytes is how far a watcher's reader may fall behind, by message.Message.Size, before
// messages are skipped. The last message may exceed it, so that one of any size can be shown.
const WatchWindowBytes = 8 << 20

// Viewer is the reader of a Watcher. Its methods must neither block nor change the broker.
type Viewer interface {
	// MaySee reports whether the reader may know of a message that the watcher selects.
	MaySee(t dest.Target) bool
	// Show passes on a message, which must not be modified. It occupies the window until Watcher.Done.
	Show(t dest.Target)
	// Skipped says that n messages are missing between the last one shown and the next.
	Skipped(n int64)
}

// Watcher shows the messages that reach some queues and topics of this broker, for hopwire tail and
// the console. It sees a message when consumers could, so that of a transaction at the commit.
//
// A watcher is not a subscriber. No destination, advisory or bridge knows of it, and no memory
// limit counts its messages, so it cannot change what becomes of any. For the same reason it draws
// nothing from other brokers.
type Watcher struct {
	all      *watchers
	number   uint64
	members  []message.Destination
	selector *selector.Selector
	viewer   Viewer

	sizes   lists.FIFO[int64] // of the messages in the window
	bytes   int64             // their sum
	skipped int64             // and not yet reported
}

// watchers are the watchers of one broker.
type watchers struct {
	index  nameindex.Index[*Watcher]
	open   int
	opened uint64 // the latest Watcher.number
}

// Watch starts a watcher of a name, a wildcard or a list, which need not exist. sel may be nil.
func (m *Manager) Watch(name message.Destination, sel *selector.Selector, v Viewer,
) (*Watcher, error) {
	if err := dest.CheckName(name); err != nil {
		return nil, err
	}
	members := name.Split()
	if slices.ContainsFunc(members, message.Destination.IsAdvisory) {
		return nil, message.Errorf(message.InvalidDestination, "%s cannot be watched, because"+
			" advisories are made only for subscribers; use hopwire consumer --json", name)
	}
	if m.watchers == nil { // until now, messages have not paid for a listener
		m.watchers = &watchers{}
		m.dests.Events.Enqueued.Add(m.watchers.enqueued)
	}
	all := m.watchers
	all.open++
	all.opened++
	w := &Watcher{all: all, number: all.opened, members: members, selector: sel, viewer: v}
	for _, member := range members {
		all.index.Add(member, w)
	}
	return w, nil
}

func (all *watchers) enqueued(e dest.Enqueued) {
	if all.open == 0 {
		return
	}
	var few [8]*Watcher
	for _, w := range all.index.Into(few[:], e.Dest.Name) {
		if w.selects(e.Target) && w.viewer.MaySee(e.Target) {
			w.offer(e.Target)
		}
	}
}

// Number implements lists.Numbered.
func (w *Watcher) Number() uint64 { return w.number }

func (w *Watcher) selects(t dest.Target) bool {
	named := slices.ContainsFunc(w.members, func(member message.Destination) bool {
		return member == t.Dest.Name || policy.Matches(member, t.Dest.Name)
	})
	view := message.View{Message: t.Message, Redelivery: t.Message.RedeliveryCounter}
	return named && (w.selector == nil || w.selector.Matches(view))
}

func (w *Watcher) offer(t dest.Target) {
	// A gap lasts until Done has reported it, so that the report is at its place in the stream.
	if w.skipped > 0 || w.bytes >= WatchWindowBytes {
		w.skipped++
		return
	}
	size := t.Message.Size()
	w.sizes.Push(size)
	w.bytes += size
	w.viewer.Show(t)
}

// Done says that the reader has finished the oldest n messages in the window.
func (w *Watcher) Done(n int) {
	for range min(n, w.sizes.Len()) {
		w.bytes -= w.sizes.Pop()
	}
	// Waiting for half of the window gives a slow reader runs of messages, not a gap after each.
	if w.skipped > 0 && w.bytes <= WatchWindowBytes/2 {
		w.viewer.Skipped(w.skipped)
		w.skipped = 0
	}
}

// Close ends the watcher. It must be called once.
func (w *Watcher) Close() {
	for _, member := range w.members {
		w.all.index.Remove(member, w)
	}
	w.all.open--
	w.skipped = 0
}
