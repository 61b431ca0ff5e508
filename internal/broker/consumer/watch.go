package consumer

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// WatchWindowBytes is how far a watcher's reader may fall behind, by message.Message.Size, before
// messages are skipped. The last message may exceed it, so that one of any size can be shown.
const WatchWindowBytes = 8 << 20

const (
	// The unread messages of all watchers share a budget of memoryUsage / watchDivisor, and at least
	// minWatchBudget. One message may exceed the budget.
	watchDivisor   = 8
	minWatchBudget = 2 * WatchWindowBytes
	// The last quarter of the budget is reserved for watchers with at most smallWindowBytes unread, so
	// that readers that keep up still see small messages while other readers have stalled.
	smallWindowBytes = 64 << 10
	// gapDelay is how long a watcher without unread messages collects skipped messages for one report.
	gapDelay = time.Second
)

// Viewer is the reader of a Watcher. Its methods must neither block nor change the broker.
type Viewer interface {
	// MaySee reports whether the reader may know of a message that the watcher selects.
	MaySee(t dest.Target) bool
	// Show passes on a message, which must not be modified. It counts as unread until Watcher.Done.
	Show(t dest.Target)
	// Skipped says that n messages are missing between the last one shown and the next.
	Skipped(n int64)
}

// WatchInfo says who watches what.
type WatchInfo struct {
	Destination message.Destination // a name, a wildcard or a list, which need not exist
	Selector    string
	Conn        *conn.Conn // nil for an operator
	Operator    string
}

// Watcher shows the messages that reach some queues and topics of this broker, for hopwire tail and
// the console. It sees a message when consumers could, so a transacted message at the commit.
//
// A watcher is not a subscriber. No destination, advisory or bridge knows of it, and memoryUsage
// does not count its messages, so it cannot affect any message. For the same reason, other brokers
// forward nothing for it.
type Watcher struct {
	WatchInfo
	all      *watchers
	number   uint64
	members  []message.Destination
	selector *selector.Selector
	viewer   Viewer

	sizes   lists.FIFO[int64] // of the messages that the reader has not finished
	bytes   int64             // the sum of sizes
	skipped int64             // messages that were skipped and not yet reported
	shown   int64
	gapDue  bool // a timer will report the skipped messages
}

type watchers struct {
	m      *Manager
	bytes  int64 // the size of all watchers' unread messages
	index  nameindex.Index[*Watcher]
	open   []*Watcher // in the order of their numbers
	opened uint64     // the latest Watcher.number
}

// Watch starts a watcher, and logs that. sel is the parsed selector, or nil.
func (m *Manager) Watch(info WatchInfo, sel *selector.Selector, v Viewer) (*Watcher, error) {
	name := info.Destination
	if err := dest.CheckName(name); err != nil {
		return nil, err
	}
	members := name.Split()
	if slices.ContainsFunc(members, message.Destination.IsAdvisory) {
		return nil, message.Errorf(message.InvalidDestination, "%s cannot be watched, because"+
			" advisories are made only for subscribers; use hopwire consumer --json", name)
	}
	for _, member := range members {
		if d := m.dests.Find(member); d != nil && d.IsPrivateFrom(info.Conn) {
			return nil, errForeignTemp(member)
		}
	}
	if m.watchers == nil { // listen only from the first watcher on, so that sends cost nothing before
		m.watchers = &watchers{m: m}
		m.dests.Events.Enqueued.Add(m.watchers.enqueued)
	}
	all := m.watchers
	all.opened++
	w := &Watcher{WatchInfo: info, all: all, number: all.opened, members: members, selector: sel,
		viewer: v}
	all.open = append(all.open, w)
	for _, member := range members {
		nameindex.Add(&all.index, member, w)
	}
	w.logStart()
	return w, nil
}

func (w *Watcher) logStart() {
	e := event.Event{Kind: event.WatchStarted, Dest: w.Destination, Of: w.ID(), By: w.Operator}
	if w.Conn != nil {
		e.Client = w.Conn.Identity(w.Conn.ClientID, w.Conn.Principal.User)
	}
	w.all.m.rt.Emit(e)
}

// Watchers returns the open watchers, oldest first.
func (m *Manager) Watchers() []*Watcher {
	if m.watchers == nil {
		return nil
	}
	return m.watchers.open
}

// ID identifies the watcher within one run of its broker.
func (w *Watcher) ID() string { return fmt.Sprint("watcher:", w.number) }

// Counts returns how many messages were shown, and how many of those are still in the window.
func (w *Watcher) Counts() (shown, unread int64) { return w.shown, int64(w.sizes.Len()) }

func (all *watchers) enqueued(e dest.Enqueued) {
	if len(all.open) == 0 {
		return
	}
	var few [8]*Watcher
	for _, w := range nameindex.Into(&all.index, few[:], e.Dest.Name) {
		if w.selects(e.Target) && !e.Dest.IsPrivateFrom(w.Conn) && w.viewer.MaySee(e.Target) {
			w.offer(e.Target)
		}
	}
}

// WatchBytes returns the size of the messages in the windows of all watchers.
func (m *Manager) WatchBytes() int64 {
	if m.watchers == nil {
		return 0
	}
	return m.watchers.bytes
}

// allows reports whether the watchers' shared budget lets one watcher have windowBytes unread.
func (all *watchers) allows(windowBytes int64) bool {
	budget := max(all.m.dests.Memory.Limit()/watchDivisor, minWatchBudget)
	if windowBytes > smallWindowBytes {
		budget -= budget / 4
	}
	return all.bytes < budget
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
	size := t.Message.Size()
	// Skip until the window is half empty, so that a slow reader sees runs of consecutive messages.
	inGap := w.skipped > 0 && w.bytes > WatchWindowBytes/2
	if inGap || w.bytes >= WatchWindowBytes || !w.all.allows(w.bytes+size) {
		w.skip()
		return
	}
	w.reportGap()
	w.sizes.Push(size)
	w.bytes += size
	w.all.bytes += size
	w.shown++
	w.viewer.Show(t)
}

func (w *Watcher) skip() {
	w.skipped++
	if w.bytes > 0 || w.gapDue {
		return
	}
	// Other watchers hold the budget. This reader will not call Done, so a timer reports the gap.
	w.gapDue = true
	w.all.m.rt.After(gapDelay, func() {
		w.gapDue = false
		w.reportGap()
	})
}

// reportGap tells the reader how many messages were skipped, unless it is still far behind.
func (w *Watcher) reportGap() {
	if w.skipped > 0 && w.bytes <= WatchWindowBytes/2 {
		w.viewer.Skipped(w.skipped)
		w.skipped = 0
	}
}

// Done says that the reader has finished the oldest n messages in the window.
func (w *Watcher) Done(n int) {
	for range min(n, w.sizes.Len()) {
		size := w.sizes.Pop()
		w.bytes -= size
		w.all.bytes -= size
	}
	w.reportGap()
}

// Close ends the watcher. It must be called once.
func (w *Watcher) Close() {
	for _, member := range w.members {
		nameindex.Remove(&w.all.index, member, w)
	}
	lists.Delete(&w.all.open, w)
	w.all.bytes -= w.bytes
	w.bytes = 0
	w.sizes = lists.FIFO[int64]{}
	w.skipped = 0
}
