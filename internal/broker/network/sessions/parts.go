package sessions

import (
	"slices"
	"strconv"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// partPrefix begins the name of a durable subscription for which ActiveMQ's name is in use.
const partPrefix = network.PartPrefix

// livePart is the stamp of the part, or source, that gets what is published.
const livePart roaming.Stamp = 0

// part is a durable subscription whose messages belong behind those of Subscription.Durable.
type part struct {
	Name string `json:"name"`
	// Stamp is livePart for the part that gets what is published in place of Durable. Any other part
	// is frozen, and was Durable during the connection with this stamp.
	Stamp roaming.Stamp `json:"stamp,omitempty"`
	// AwaitsCopy means that Durable is still getting a neighbour's backlog; see copyBacklog.
	AwaitsCopy bool `json:"awaitsCopy,omitempty"`
	// IsMarked means that it has kept messages, of which those that the subscriber may have had are
	// marked already.
	IsMarked bool `json:"isMarked,omitempty"`
}

func (s *Subscription) ownsDurable() bool { return s.Durable != "" && !s.Shared }

func (s *Subscription) part(stamp roaming.Stamp) (name string) {
	if i := slices.IndexFunc(s.Parts, func(p part) bool { return p.Stamp == stamp }); i >= 0 {
		return s.Parts[i].Name
	}
	return ""
}

// durable returns one of the client's durable subscriptions, or nil.
func (s *Session) durable(name string) *dest.Durable {
	return s.t.dests.FindDurable(s.owner(), name)
}

// owner returns the client id of the session's durable subscriptions.
func (s *Session) owner() string {
	if s.jms != nil {
		return s.jms.key.ClientID
	}
	return s.header.ClientID
}

// durableSubscriptions returns the subscriptions that have a durable subscription of their own.
func (s *Session) durableSubscriptions() []*Subscription {
	return slices.DeleteFunc(s.Subscriptions(), func(x *Subscription) bool { return !x.ownsDurable() })
}

// durablesOf returns the durable subscriptions of a subscription, by their stamps as sources.
func (s *Session) durablesOf(sub *Subscription) (all []*dest.Durable, stamps []roaming.Stamp) {
	own := part{Name: sub.Durable}
	if sub.part(livePart) != "" {
		own.Stamp = s.header.Stamp
	}
	for _, p := range append([]part{own}, sub.Parts...) {
		if d := s.durable(p.Name); d != nil {
			all = append(all, d)
			stamps = append(stamps, p.Stamp)
		}
	}
	return all, stamps
}

// freeze lets only one durable subscription of each filter get what is published, and says which of
// them may make dead letters of expired messages.
func (s *Session) freeze() {
	h := &s.header
	// Without the setting, no message can follow. The successor collects the new ones.
	isSuperseded := h.left() && h.Taken && s.t.network.Scope() == roaming.Alone
	isEnding := s.departure != nil && s.departure.isEnding
	var spareAfter int64
	if h.left() && h.Taken {
		spareAfter = h.LeftAt
	}
	for _, sub := range s.durableSubscriptions() {
		all, stamps := s.durablesOf(sub)
		for i, d := range all {
			d.Frozen = stamps[i] != livePart || isSuperseded || isEnding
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

// createDurable creates a durable subscription for a filter, and returns its name.
func (s *Session) createDurable(sub *Subscription, isPart bool) string {
	if s.jms != nil {
		return s.createForSubscriber(sub, isPart)
	}
	name := DurableName(sub.Filter, max(1, sub.QoS))
	unusable := isPart || s.durable(name) != nil
	for n := 1; unusable; n++ {
		name = partPrefix + strconv.Itoa(n) + ":" + sub.Filter
		unusable = s.durable(name) != nil
	}
	s.t.dests.CreateDurableFor(s.rights, sub.topic(),
		store.Subscription{ClientID: s.header.ClientID, Name: name})
	return name
}

// createForSubscriber is createDurable in Subscribers. A part's name is never used twice, because
// the store may still know the subscription by it; see setAside.
func (s *Session) createForSubscriber(sub *Subscription, isPart bool) string {
	name := s.jms.key.Name
	if isPart {
		name = partPrefix + strconv.FormatUint(uint64(s.t.journal.NextID()), 10) + ":" + name
	}
	if s.durable(name) != nil {
		return name
	}
	owner := s.jms.owner
	if main := s.durable(s.jms.key.Name); main != nil {
		owner = main.Owner()
	}
	s.t.dests.CreateDurableFor(s.rights, sub.topic(), store.Subscription{ClientID: s.owner(),
		Name: name, Selector: sub.Selector, NoLocal: sub.NoLocal})
	if s.rights == nil { // the subscriber has not been here since the start
		s.durable(name).ContinueOwner(owner)
	}
	return name
}

// setAside gives a subscription an empty Durable in place of d, and returns the name that d has
// afterwards. The client of Subscribers knows the name of its Durable, so that name must stay.
func (s *Session) setAside(sub *Subscription, d *dest.Durable) (name string) {
	d.Successor = nil
	if s.jms == nil {
		sub.Durable = s.createDurable(sub, false)
	} else {
		d.History = nil
		d.SwapNames(s.durable(s.createDurable(sub, true)))
	}
	return d.Key.Name
}

// correctName moves the messages of an idle subscription that setAside has renamed into one whose
// header has its name. Releases before 0.5.0 find a subscription only by its header.
func (s *Session) correctName() {
	t, h := s.t, &s.header
	if s.jms == nil || t.byClientID[h.ClientID] != s || t.claims[h.ClientID] != nil {
		return
	}
	old, d := s.subscriptions[jmsFilter], s.durable(s.jms.key.Name)
	if old == nil || d == nil || !d.IsRenamed() || d.InUse() {
		return
	}
	isMoving := h.left() || len(h.Sources) > 0 || len(old.Parts) > 0
	inTransaction := d.Dest.Queue.Withheld() > 0
	d.Dest.Queue.EachHeld(func(*queue.Entry) { inTransaction = true })
	if isMoving || inTransaction || (t.rt.Stopping() && d.Size() > 0) {
		return
	}
	defer t.journal.End(t.journal.Begin())
	s.jms.owner = d.Owner()
	d.History = nil
	d.Successor = nil
	d.RevertName()
	sub := new(*old)
	sub.Parts = []part{{Name: d.Key.Name, Stamp: livePart}}
	s.createDurable(sub, false)
	s.store(sub)
	h.Sources = []source{t.liveSource()}
	s.save()
	s.freeze()
	// The new durable subscription must mark the same late arrivals as the one that it replaces.
	s.applyGap()
	s.applyOffers()
	if s.arrival == nil {
		s.arrive()
	} else {
		t.network.Flood(s.claim(), nil) // the earlier brokers need the new address
	}
	s.resumeArrival(nil)
}

// makeRoom gives a subscription an empty Durable for the messages that come first, and a live part.
// before is the stamp of the connection for which it has had its Durable.
func (s *Session) makeRoom(old *Subscription, before roaming.Stamp) {
	sub := new(*old)
	switch d := s.durable(sub.Durable); {
	case d == nil:
		sub.Durable = s.createDurable(sub, false)
	case d.Size() > 0:
		if sub.part(livePart) == "" { // Durable gets what is published, and goes on doing so
			before = livePart
		}
		older := part{Name: s.setAside(sub, d), Stamp: before}
		sub.Parts = slices.Insert(slices.Clip(sub.Parts), 0, older)
	}
	if sub.part(livePart) == "" {
		sub.Parts = append(slices.Clip(sub.Parts), part{Name: s.createDurable(sub, true)})
	}
	s.store(sub)
}

// dropPart deletes a part that is empty.
func (s *Session) dropPart(filter, name string) {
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
func (s *Session) deleteParts(sub *Subscription) {
	for _, p := range sub.Parts {
		d := s.durable(p.Name)
		if d != nil && d.HandingOver() {
			d.Bridge.Close("the subscriber has unsubscribed")
		}
		if d != nil && !d.InUse() {
			d.Remove(message.Unsubscribed, s.whyRemoved())
		}
	}
}
