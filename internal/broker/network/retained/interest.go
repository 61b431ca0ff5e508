package retained

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// interest is a filter of this broker's subscribers. It outlasts them by one or two sweeps, so that
// devices that reconnect cost the peer nothing.
type interest struct {
	filter      message.Destination
	number      uint64
	subscribers int
	onQueues    []*subscriber // the subscribers whose consumer reads a queue of a virtual topic
	used        bool          // it has had a subscriber since the last sweep
	unanswered  int           // the number of links whose answer is outstanding
	waits       []*wait
}

// Number implements lists.Numbered.
func (i *interest) Number() uint64 { return i.number }

// isFilter reports whether a topic or wildcard can match shared retained messages.
func isFilter(d message.Destination) bool {
	return d.Kind == message.Topic && !d.IsComposite() && !d.IsAdvisory() && dest.CheckName(d) == nil
}

// readableParts returns filters that match what a user may read of a filter's retained messages.
func readableParts(filter message.Destination,
	user *access.Permissions) (parts []message.Destination) {
	if !isFilter(filter) {
		return nil
	}
	if user == nil {
		return []message.Destination{filter}
	}
	for _, name := range user.Readable(filter) {
		if part := topicNamed(name); isFilter(part) {
			parts = append(parts, part)
		}
	}
	return parts
}

// interest returns the interest in a filter. If that is new, a spoke asks its peer for the filter.
func (t *Table) interest(filter message.Destination) *interest {
	i := t.interests[filter.Name]
	if i == nil {
		i = &interest{filter: filter, number: t.nextNumber()}
		t.interests[filter.Name] = i
		t.interestOrder = append(t.interestOrder, i)
		if filter.IsPattern() {
			nameindex.Add(&t.interestIndex, filter, i)
		}
		if !t.storesAll() {
			for _, l := range t.links {
				l.ask(i)
				l.flush() // ahead of the consumer's advisory, so that the answer precedes live messages
			}
		}
		t.scheduleSweep()
	}
	i.used = true
	return i
}

// sweepInterests withdraws the unused interests, and reports whether there were any.
func (t *Table) sweepInterests() bool {
	before := len(t.interests)
	t.interestOrder = slices.DeleteFunc(t.interestOrder, func(i *interest) bool {
		if i.used || i.subscribers > 0 || i.unanswered > 0 {
			i.used = i.subscribers > 0
			return false
		}
		delete(t.interests, i.filter.Name)
		nameindex.Remove(&t.interestIndex, i.filter, i)
		if !t.storesAll() {
			for _, l := range t.links {
				l.withdraw(i)
			}
		}
		return true
	})
	return len(t.interests) < before
}

// wait is a call of Await that has not ended.
type wait struct {
	left    int // the number of interests that are not answered yet
	onLinks []*channels.Wait
	done    func()
}

// Await asks a spoke's peer for the retained messages of those filters that a user may read. If
// they are all here already, it returns false. Otherwise it calls done later, when they have
// arrived or the peer is unresponsive.
func (t *Table) Await(filters []message.Destination, user *access.Permissions,
	done func()) (waits bool) {
	if t.storesAll() || len(t.links) == 0 {
		return false
	}
	w := &wait{done: done}
	for _, filter := range filters {
		for _, part := range readableParts(filter, user) {
			if i := t.interest(part); i.unanswered > 0 {
				i.waits = append(i.waits, w)
				w.left++
			}
		}
	}
	for _, l := range t.links {
		if w.left > 0 && len(l.unanswered) > 0 {
			w.onLinks = append(w.onLinks, l.AwaitForOthers("retained messages", w.giveUp))
		}
	}
	return w.left > 0
}

func (w *wait) stop() {
	for _, onLink := range w.onLinks {
		onLink.Stop()
	}
}

func (w *wait) giveUp() {
	w.stop()
	w.left = 0
	w.done()
}

// answered records that one link has answered for an interest, or never will.
func (t *Table) answered(i *interest) {
	i.unanswered--
	if i.unanswered > 0 {
		return
	}
	for _, w := range i.waits {
		w.left--
		if w.left == 0 {
			w.stop()
			t.Runtime.Soon(w.done)
		}
	}
	i.waits = nil
}
