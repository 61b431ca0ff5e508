package groups

import (
	"fmt"
	"maps"
	"slices"

	"github.com/RaduBerinde/btreemap"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// With networkGroupStopWait, a broker that stops cleanly says in a last census which groups still
// have messages in its store. The later messages of those groups wait until it answers again.

// stoppedBroker is a broker that has stopped with messages of one queue.
type stoppedBroker struct {
	id      message.BrokerID
	heardAt orderTime
	// oldest has the oldest message of each group. noGroup stands for all groups, and wholeQueue has
	// the oldest of all messages.
	oldest map[key]orderTime
	timer  loop.Timer
}

// PrepareStop implements dest.MessageGroups.
func (t *Table) PrepareStop() (isReady bool) {
	isReady = true
	for _, d := range t.Dests.All() {
		if announcesStop(d) {
			o := t.open(d)
			o.preparesStop = true
			o.readAhead()
			isReady = isReady && o.scan == nil && o.blockToList() == nil
		}
	}
	return isReady
}

// blockToList returns the next block that a stopping broker reads to learn its groups, or nil.
func (o *order) blockToList() *block {
	if !o.preparesStop || o.isOneGroup {
		return nil
	}
	i := slices.IndexFunc(o.unread, func(b *block) bool { return b.groups == nil })
	// All groups will wait for a block that has too many to list, whatever the later blocks contain.
	if i < 0 || o.unread[i].hasManyGroups {
		return nil
	}
	return o.unread[i]
}

// AnnounceStop implements dest.MessageGroups.
func (t *Table) AnnounceStop(done func()) {
	left := 1
	end := func(*answer) {
		left--
		if left == 0 {
			done()
		}
	}
	for _, d := range t.Dests.All() {
		if !announcesStop(d) {
			continue
		}
		o := t.open(d)
		o.hasAnnouncedStop = true
		left++
		// Send Kept even if it is empty, to replace what other brokers remember of an earlier stop.
		t.beginFlood(d.Name.Name,
			&question{IsOneGroup: o.isOneGroup, Kept: o.keptGroups()}, end)
	}
	end(nil)
}

func announcesStop(d *dest.Destination) bool {
	return d.Policy.NetworkGroupStopWait > 0 && d.IsPlainQueue() && d.LeasesGroups() &&
		(d.StoredCount() > 0 || d.IsOrdered())
}

// keptGroups returns the order time of each group's oldest stored message, for the last census.
func (o *order) keptGroups() []groupTime {
	oldest := map[key]orderTime{}
	note := func(k key, s orderTime) {
		if o.isOneGroup || (oldest[k] == 0 && len(oldest) >= maxAsked) {
			k = noGroup
		}
		if oldest[k] == 0 || s < oldest[k] {
			oldest[k] = s
		}
	}
	o.places.AscendFunc(btreemap.Min[queue.Place](), btreemap.Max[queue.Place](),
		func(p queue.Place, _ struct{}) bool {
			// Leave out forwards, which arrive before this query, and messages that are not stored.
			if e := o.dest.Queue.InMemory(p.Seq); e == nil || (e.Stored && carrierOf(e) == nil) {
				note(p.Group, p.OrderTime)
			}
			return true
		})
	for _, b := range o.unread {
		if b.groups == nil {
			note(noGroup, b.Oldest)
		}
		for _, k := range b.groups {
			note(k, b.Oldest)
		}
	}
	if o.scan != nil { // PrepareStop has not finished indexing, so hold up all groups
		note(noGroup, network.MinOrderTime)
	}
	kept := make([]groupTime, 0, len(oldest))
	for _, k := range slices.Sorted(maps.Keys(oldest)) {
		kept = append(kept, groupTime{Group: k, Time: oldest[k]})
	}
	return kept
}

// hearOfStop handles the announcement that q's asker is stopping: the groups in q.Kept now wait for
// that broker. The queue need not exist yet.
func (t *Table) hearOfStop(name string, q *question) {
	t.endStops(name, func(s *stoppedBroker) bool { return s.id == q.Asker })
	wait := t.Dests.Policies().Find(queueNamed(name)).NetworkGroupStopWait
	if wait <= 0 || len(q.Kept) == 0 {
		return
	}
	s := &stoppedBroker{id: q.Asker, heardAt: t.clock.next(),
		oldest: map[key]orderTime{wholeQueue: never}}
	for _, kept := range q.Kept {
		s.oldest[kept.Group] = kept.Time
		s.oldest[wholeQueue] = min(s.oldest[wholeQueue], kept.Time)
	}
	s.timer = t.Runtime.After(wait, func() {
		t.endStops(name, func(other *stoppedBroker) bool { return other == s })
		if o := t.find(name); o != nil && o.dest.Queue.Pending() > 0 {
			t.Runtime.Emit(event.Event{Kind: event.ConsumerWarning, Dest: o.dest.Name, Count: 1,
				Text: fmt.Sprintf("message groups go on without their earlier messages on broker %.200s,"+
					" which has been stopped for the networkGroupStopWait of %v", t.nameOf(s.id), wait)})
		}
	})
	t.stopped[name] = append(t.stopped[name], s)
	if o := t.find(name); o != nil {
		o.dest.ConsumersChanged()
	}
}

// endStops ends a queue's wait for the stopped brokers that ends selects.
func (t *Table) endStops(name string, ends func(*stoppedBroker) bool) {
	if !slices.ContainsFunc(t.stopped[name], ends) {
		return
	}
	t.stopped[name] = slices.DeleteFunc(t.stopped[name], func(s *stoppedBroker) bool {
		if !ends(s) {
			return false
		}
		loop.Stop(&s.timer)
		return true
	})
	if len(t.stopped[name]) == 0 {
		delete(t.stopped, name)
	}
	if o := t.find(name); o != nil {
		o.voidBefore = t.clock.next() // earlier censuses have missed the stopped brokers
		o.dest.ConsumersChanged()
	}
}

// noteReturns ends the waits for the brokers that have started again, or will never return.
func (o *order) noteReturns(c *census, reports []report) {
	o.t.endStops(o.dest.Name.Name, func(s *stoppedBroker) bool {
		isBack := func(r report) bool { return r.Broker == s.id && !r.IsStopping }
		return (c.askedAt > s.heardAt && slices.ContainsFunc(reports, isBack)) ||
			o.t.Channels.Directory().State(s.id) == network.PeerRetired
	})
}

// stoppedBefore returns a stopped broker that has an earlier message of a group, or "".
func (o *order) stoppedBefore(k key, later orderTime) message.BrokerID {
	for _, s := range o.t.stopped[o.dest.Name.Name] {
		for _, oldest := range [...]orderTime{s.oldest[k], s.oldest[noGroup]} {
			if oldest != 0 && oldest < later {
				return s.id
			}
		}
	}
	return ""
}
