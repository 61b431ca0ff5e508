package retained

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/channels"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	// Await gives up on a peer that is silent for maxSilence, and on any after maxWait.
	maxSilence = 2 * time.Second
	maxWait    = 5 * time.Second
)

// interest is a filter of this broker's subscribers. It outlasts them by one or two sweeps, so that
// devices that reconnect cost the peer nothing.
type interest struct {
	filter      message.Destination
	number      uint64
	subscribers int
	used        bool // since the last sweep
	unanswered  int  // links
	waits       []*wait
}

// Number implements lists.Numbered.
func (i *interest) Number() uint64 { return i.number }

// isFilter reports whether a topic or wildcard can match shared retained messages.
func isFilter(d message.Destination) bool {
	return d.Kind == message.Topic && !d.IsComposite() && !d.IsAdvisory() && dest.CheckName(d) == nil
}

// interest returns the interest in a filter. A spoke asks its peer for a new one.
func (t *Table) interest(filter message.Destination) *interest {
	i := t.interests[filter.Name]
	if i == nil {
		i = &interest{filter: filter, number: t.nextNumber()}
		t.interests[filter.Name], t.interestOrder = i, append(t.interestOrder, i)
		if filter.IsPattern() {
			t.interestIndex.Add(filter, i)
		}
		if !t.hub {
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
		t.interestIndex.Remove(i.filter, i)
		if !t.hub {
			for _, l := range t.links {
				l.withdraw(i)
			}
		}
		return true
	})
	return len(t.interests) < before
}

// LinkChanged must be called when a link of one of this broker's bridges starts or stops.
func (t *Table) LinkChanged(network.Event) { t.updateRole(nil) }

// updateRole decides whether this broker is a hub, and informs the peers of a change. closing is a
// link that has just closed, or nil.
func (t *Table) updateRole(closing *channels.Link) {
	hub := t.Channels.StoresAllRetained(t.Runtime.Mono(), closing)
	if hub == t.hub {
		return
	}
	t.hub = hub
	t.scheduleSweep()
	for _, e := range t.order {
		if e.cached && t.has(e) {
			e.cached = false
			t.store(e)
		}
	}
	for _, l := range t.links {
		l.introduce()
	}
}

// wait is a call of Await that has not ended.
type wait struct {
	left  int // interests
	until time.Duration
	timer loop.Timer
	done  func()
}

// Await asks a spoke's peer for the retained messages of those filters that a user may read. If
// they are all here already, it returns false. Otherwise it calls done later, when they have
// arrived or the peer is too slow.
func (t *Table) Await(filters []message.Destination, user *access.Rights,
	done func()) (waits bool) {
	if t.hub || len(t.links) == 0 {
		return false
	}
	w := &wait{until: t.Runtime.Mono() + maxWait, done: done}
	silenceLeft := t.silenceLeft()
	for _, filter := range filters {
		if !isFilter(filter) || !user.Has(access.Read, filter) {
			continue
		}
		if i := t.interest(filter); i.unanswered > 0 && silenceLeft > 0 {
			i.waits = append(i.waits, w)
			w.left++
		}
	}
	if w.left > 0 {
		t.checkWait(w)
	}
	return w.left > 0
}

// silenceLeft returns how much longer the peer may be silent.
func (t *Table) silenceLeft() time.Duration {
	left := maxSilence
	for _, l := range t.links {
		if len(l.unanswered) > 0 {
			left = min(left, l.heard+maxSilence-t.Runtime.Mono())
		}
	}
	return left
}

func (t *Table) checkWait(w *wait) {
	if left := min(t.silenceLeft(), w.until-t.Runtime.Mono()); left > 0 {
		w.timer = t.Runtime.After(left, func() { t.checkWait(w) })
		return
	}
	w.left = 0
	w.done()
}

// answered notes that one link has answered for an interest, or never will.
func (t *Table) answered(i *interest) {
	i.unanswered--
	if i.unanswered > 0 {
		return
	}
	for _, w := range i.waits {
		w.left--
		if w.left == 0 {
			w.timer.Stop()
			t.Runtime.Soon(w.done)
		}
	}
	i.waits = nil
}
