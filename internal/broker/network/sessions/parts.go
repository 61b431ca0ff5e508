package sessions

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// partPrefix begins the name of a part, or of a durable subscription whose usual name is in use.
const partPrefix = network.PartPrefix

// livePart is the ConnectTime of the part or source that is not frozen, and gets what is published.
const livePart roaming.ConnectTime = 0

// part is a durable subscription whose messages belong behind those of Subscription.Durable.
type part struct {
	Name string `json:"name"`
	// ConnectTime is livePart for the part that gets what is published in place of Durable. Any other
	// part is frozen, and was Durable during the connection made at this time.
	ConnectTime roaming.ConnectTime `json:"stamp,omitempty"`
	// AwaitsCopy marks a live part that waits until a neighbour's kept messages have been copied.
	// Releases before 0.7.0 copied those messages straight into Durable.
	AwaitsCopy bool `json:"awaitsCopy,omitempty"`
	// IsMarked means that the part has kept messages, and that those which the subscriber may have
	// received already have the redelivered flag.
	IsMarked bool `json:"isMarked,omitempty"`
}

func (s *Subscription) ownsDurable() bool { return s.Durable != "" && !s.Shared }

func (s *Subscription) part(at roaming.ConnectTime) (name string) {
	if i := slices.IndexFunc(s.Parts, func(p part) bool { return p.ConnectTime == at }); i >= 0 {
		return s.Parts[i].Name
	}
	return ""
}

func (s *session) durable(name string) *dest.Durable {
	return s.t.dests.FindDurable(s.owner, name)
}

func (s *session) durableSubscriptions() []*Subscription {
	return slices.DeleteFunc(s.Subscriptions(), func(x *Subscription) bool { return !x.ownsDurable() })
}

// durablesOf returns a subscription's Durable and parts, and the source.ConnectTime of each.
func (s *session) durablesOf(sub *Subscription) (all []*dest.Durable, times []roaming.ConnectTime) {
	own := part{Name: sub.Durable}
	if sub.part(livePart) != "" {
		own.ConnectTime = s.header.ConnectTime
	}
	for _, p := range append([]part{own}, sub.Parts...) {
		if d := s.durable(p.Name); d != nil {
			all = append(all, d)
			times = append(times, p.ConnectTime)
		}
	}
	return all, times
}

// freeze lets only one durable subscription of each filter get what is published, and says which of
// them may make dead letters of expired messages.
func (s *session) freeze() {
	h := &s.header
	// If this broker's sessions no longer move, no message could be handed over to the successor,
	// which collects new messages itself.
	isSuperseded := h.left() && h.Taken && s.hasStoppedMoving()
	isEnding := s.departure != nil && s.departure.isEnding
	var spareAfter int64
	if h.left() && h.Taken {
		spareAfter = h.LeftAt
	}
	for _, sub := range s.durableSubscriptions() {
		all, times := s.durablesOf(sub)
		for i, d := range all {
			d.Frozen = times[i] != livePart || isSuperseded || (isEnding && s.departure.moves(sub))
			d.IsPart = d.Key.Name != sub.Durable
			d.SetSpareAfter(spareAfter)
			if h.left() {
				d.DeferExpiry(s.departure != nil && s.departure.expectsPull)
			} else {
				d.DeferExpiry(d.IsPart)
			}
		}
	}
}

// makeRoom gives a subscription an empty Durable for the messages that come first, and a live part.
// An old Durable with messages becomes a part: the live one if there was none, and else a frozen
// one whose connect time is before.
func (s *session) makeRoom(old *Subscription, before roaming.ConnectTime) {
	sub := new(*old)
	switch d := s.durable(sub.Durable); {
	case d == nil:
		sub.Durable = s.client.createDurable(sub, false)
	case d.Size() > 0:
		if sub.part(livePart) == "" { // the old Durable gets what is published, and goes on doing so
			before = livePart
		}
		d.Successor = nil
		older := part{Name: s.client.setAside(sub, d), ConnectTime: before}
		sub.Parts = slices.Insert(slices.Clip(sub.Parts), 0, older)
	}
	s.addLivePart(sub, part{})
}

// addLivePart stores a subscription with a part that gets what is published in place of Durable.
// If the subscription has no such part yet, live gets a name and becomes that part.
func (s *session) addLivePart(old *Subscription, live part) {
	sub := new(*old)
	if sub.part(livePart) == "" {
		live.Name = s.client.createDurable(sub, true)
		sub.Parts = append(slices.Clip(sub.Parts), live)
	}
	s.store(sub)
}

func (s *session) dropPart(filter, name string) {
	sub := s.subscriptions[filter]
	if sub == nil {
		return
	}
	sub = new(*sub)
	sub.Parts = slices.DeleteFunc(slices.Clone(sub.Parts), func(p part) bool { return p.Name == name })
	s.store(sub)
	if d := s.durable(name); d != nil && !d.InUse() {
		d.Delete()
	}
	if d := s.durable(sub.Durable); d != nil && sub.part(livePart) == "" {
		d.Frozen = false
	}
}

// deleteParts deletes the parts of a subscription that has ended.
func (s *session) deleteParts(sub *Subscription) {
	for _, p := range sub.Parts {
		d := s.durable(p.Name)
		if d != nil && d.HandingOver() {
			d.Bridge.Close("the subscriber has unsubscribed")
		}
		if d != nil && !d.InUse() {
			d.Remove(message.Unsubscribed, s.t.whyRemoved)
		}
	}
}

// isEmpty reports whether the session's durable subscriptions have no messages. The filters that
// stay behind in a divided session do not count.
func (s *session) isEmpty() bool {
	for _, sub := range s.durableSubscriptions() {
		if d := s.departure; d != nil && d.pull != nil && !d.moves(sub) {
			continue
		}
		all, _ := s.durablesOf(sub)
		if slices.ContainsFunc(all, func(d *dest.Durable) bool { return !isDrained(d) }) {
			return false
		}
	}
	return true
}

// isDrained reports whether a durable subscription has no message, and is not about to get some.
func isDrained(d *dest.Durable) bool { return d.Size() == 0 && !d.IsFilling() }
