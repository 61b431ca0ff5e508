package dest

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
	"hopwire/internal/store"
)

// Durable is a durable subscription. Its topics add every message that it wants to its queue,
// whether or not its consumer is connected.
//
// A network durable subscription belongs to a bridge and keeps messages for one peer. Its Metadata
// says which, so that it needs no link to know what to keep.
type Durable struct {
	Key network.DurableKey
	// Dest is the subscription's queue. Its Name is the subscribed destination, but Registry.Find
	// does not return it.
	Dest     *Destination
	Metadata network.DurableMetadata // Metadata.Peer is "" for a client's subscription

	// At most one of these is set.
	Consumer Consumer
	Bridge   Bridge
	// Diversion is the cursor through which package topicroutes moves messages to other routes.
	Diversion *queue.Cursor

	Since time.Duration // when the consumer or bridge came or left; monotonic
	// OnlyUseAt is when a client has created it in this run, as long as no client has connected to it
	// again. Otherwise it is 0. It is also 0 for MQTT, whose devices may sleep for long.
	OnlyUseAt time.Duration
	Successor *audit.Succession // nil unless it takes messages that are handed over
	// SeenOn is the name of a neighbour on which the subscriber has had a consumer since its last one
	// here, or "".
	SeenOn string
	// MayBeAbandoned means that the subscriber on SeenOn may be this one, after a restart.
	MayBeAbandoned bool
	History        History // nil unless it follows its subscriber
	// Added, if not nil, is called with each message that is added, while that is being written.
	Added func(*message.Message)
	// Frozen is set while its messages are being put in order. It gets nothing that is published.
	Frozen  bool
	Copying bool // see CopyBacklog
	// IsPart means that it holds messages for another subscription of its client, and ends with that.
	IsPart bool
	// Remote marks a shared subscription that has only ever had members on other brokers. It is not
	// advertised as demand.
	Remote bool
	// Elsewhere marks a shared subscription that has members on other brokers, connected or not.
	Elsewhere bool

	members  []message.Destination
	patterns []message.Destination // the wildcards among members
	scope    []message.Destination // the part of patterns that it is bound to; see durable_scope.go
	selector *selector.Selector
	bindings []*Binding
	others   []Consumer    // of a shared subscription, beside Consumer
	began    instant       // see durable_start.go
	owner    *access.Owner // may be nil; see durable_owner.go
	gap      historyGap    // see durable_gap.go
	spares   spares        // see durable_spare.go
	renamed  bool
	// wasAttached means that it has had a consumer since the broker started.
	wasAttached bool

	takesEarlier bool // see TakeEarlierMessages

	holds        int    // see Hold
	whenReleased func() // may be nil

	local message.ConnectionID // whose messages noLocal excludes, or ""

	remoteMembers int
}

// Durables returns all durable subscriptions in creation order.
func (r *Registry) Durables() []*Durable { return r.durables.list }

// NetworkDurables returns those of Durables that are named like a bridge's.
func (r *Registry) NetworkDurables() []*Durable { return r.durables.ofBridges }

// NetworkDurablesOn returns those of NetworkDurables that overlap a topic or a wildcard.
func (r *Registry) NetworkDurablesOn(topic message.Destination) []*Durable {
	return nameindex.OverlappingExcept(&r.durables.bridgesByName, func(s *Durable) bool {
		return s.Dest.Name != topic && !policy.Overlap(s.Dest.Name, topic)
	}, topic.Split()...)
}

// FindDurable returns a durable subscription, or nil.
func (r *Registry) FindDurable(clientID, name string) *Durable {
	return r.durables.byKey[network.DurableKey{ClientID: clientID, Name: name}]
}

// Number implements lists.Numbered.
func (s *Durable) Number() uint64 { return s.Dest.Number() }

// String names the subscription in logs and errors.
func (s *Durable) String() string { return s.Key.String() }

// InUse reports whether a consumer or a bridge reads from the subscription.
func (s *Durable) InUse() bool { return s.Consumer != nil || s.Bridge != nil }

// User returns the address of the consumer or the label of the bridge, or "".
func (s *Durable) User() string {
	switch {
	case s.Consumer != nil:
		return s.Consumer.Conn().Remote.Address
	case s.Bridge != nil:
		return s.Bridge.Label()
	}
	return ""
}

// Size returns the number of messages, including those that prepared transactions hold.
func (s *Durable) Size() int64 { return s.Dest.Queue.Len() + s.Dest.Queue.Withheld() }

// HasPage reports whether the subscription has at least a page of messages in memory.
func (s *Durable) HasPage() bool { return s.Dest.Queue.ResidentBytes() >= queue.PageBytes }

// HandingOver reports whether a bridge is forwarding the subscription to its successor.
func (s *Durable) HandingOver() bool {
	return s.Bridge != nil && s.Bridge.Subscription().Successor != 0
}

// Matches reports whether a consumer asks for the same destination, selector and noLocal.
func (s *Durable) Matches(c *message.ConsumerInfo) bool {
	rec := s.Dest.Record
	return s.Dest.Name == c.Destination && rec.Selector == c.Selector && rec.NoLocal == c.NoLocal
}

// Refuses returns why the subscription does not want a message, or "". noLocal applies to the
// connection of its latest consumer, also after that consumer has closed.
func (s *Durable) Refuses(m *message.Message) message.Reason {
	s.Dest.r.comparisons++
	if s.local != "" && m.ID.Producer.Connection == s.local {
		return message.NoLocal
	}
	if s.selector != nil && !s.selector.Matches(message.View{Message: m}) {
		return message.SelectorNoMatch
	}
	if why := s.Denies(m); why != "" {
		return why
	}
	if s.Metadata.Peer != "" {
		return s.notForPeer(m)
	}
	return ""
}

// Denies returns why permissions or the dispatchPolicy keep a message from the subscription, or "".
func (s *Durable) Denies(m *message.Message) message.Reason {
	// A wildcard may match unreadable topics.
	if !s.keeps(m.Destination) {
		return message.AccessDenied
	}
	if s.Dest.r.Find(m.Destination).Withholds(m, s.Key.ClientID) {
		return message.NotTarget
	}
	return ""
}

// CheckFree returns ActiveMQ's error for a second consumer if the subscription is in use. A
// handover does not count, because the returning subscriber ends it.
func (s *Durable) CheckFree() error {
	if !s.InUse() || s.HandingOver() {
		return nil
	}
	return message.Errorf(message.NotFound, "Durable consumer is in use for client: %s and "+
		"subscriptionName: %s; it is connected from %s since %v", s.Key.ClientID, s.Key.Name,
		s.User(), (s.Dest.r.rt.Mono() - s.Since).Round(time.Second))
}

// Subscribe attaches a consumer to its durable subscription. It creates the subscription if there
// is none, and replaces one with a different destination or selector.
func (r *Registry) Subscribe(c Consumer, sel *selector.Selector) (s *Durable, isNew bool) {
	info := c.Info()
	s = r.FindDurable(info.ClientID, info.SubscriptionName)
	if s != nil && s.Consumer != nil { // it is shared
		s.others = append(s.others, c)
		return s, false
	}
	if s != nil && s.HandingOver() {
		s.Bridge.Close("the subscriber has reconnected here")
	}
	if s != nil && !s.Matches(info) {
		s.report(message.Unsubscribed, "was recreated because its selector or destination changed")
		change := ""
		if old := s.Dest.Record.Selector; old != info.Selector {
			change = fmt.Sprintf(" when its selector changed from %.100q to %.100q", old, info.Selector)
		}
		s.CountRecreation(change)
		s.delete()
		if s.Dest.Name != info.Destination { // a bridge may get no advisory of the new one
			r.Events.Unsubscribed.Notify(s)
		}
		s = nil
	}
	if isNew = s == nil; isNew {
		s = r.addDurable(info.Destination, store.Subscription{ClientID: info.ClientID,
			Name: info.SubscriptionName, Selector: info.Selector, NoLocal: info.NoLocal}, sel,
			r.journal.NewID())
		r.journal.Touch(&s.Dest.State)
		s.begin(info)
	}
	s.EndDiversion()
	if perms := c.Conn().Permissions; perms == nil { // an operator does not become the owner
		s.updateScope()
	} else if isNew || !s.Key.IsProxy() { // a bridge's subscription stays the bridge's
		s.SetPermissions(perms)
	}
	s.Consumer, s.Since = c, r.rt.Mono()
	s.wasAttached = true
	s.OnlyUseAt = 0
	if isNew && c.Conn().Remote.Protocol != conn.MQTT {
		s.OnlyUseAt = s.Since
	}
	s.SeenOn = ""
	s.MayBeAbandoned = false
	if info.NoLocal {
		s.local = c.Conn().ID
	}
	return s, isNew
}

// BeginSuccession makes the subscription a successor that knows its messages in memory.
func (s *Durable) BeginSuccession(key int64) {
	s.Successor = &audit.Succession{Key: key}
	s.Dest.Queue.EachHeld(func(e *queue.Entry) { s.notePublished(e.Message) })
	s.Dest.Queue.EachPending(func(e *queue.Entry) bool {
		s.notePublished(e.Message)
		return true
	})
}

func (s *Durable) notePublished(m *message.Message) {
	s.Successor.Published(m, recovery.IsImage(m))
}

// AdmitHandedOver records a message that is handed over to a successor, and reports whether the
// successor has not had it.
func (s *Durable) AdmitHandedOver(m *message.Message) bool {
	return s.Successor.Admit(m, recovery.IsImage(m))
}

// AttachBridge makes a bridge the reader of the subscription. A subscription that is being handed
// over is not a successor itself.
func (s *Durable) AttachBridge(b Bridge) {
	s.EndDiversion()
	if b.Subscription().Successor != 0 {
		s.Successor = nil
	}
	s.Bridge, s.Since = b, s.Dest.r.rt.Mono()
}

// Detach records that the consumer or bridge has left.
func (s *Durable) Detach() {
	s.Consumer, s.Bridge, s.Since = nil, nil, s.Dest.r.rt.Mono()
	s.confirmOwner()
}

// BeginDiversion attaches the reader of Diversion, which lasts until the subscription is used
// again.
func (s *Durable) BeginDiversion(reader queue.Subscriber) *queue.Cursor {
	s.Diversion = s.Dest.Queue.Attach(reader, queue.Traits{Network: true, ForwardAhead: true})
	s.Diversion.Ungrouped = true
	return s.Diversion
}

// EndDiversion detaches the reader of Diversion, if there is one.
func (s *Durable) EndDiversion() {
	if s.Diversion != nil {
		s.Dest.Queue.Detach(s.Diversion)
		s.Diversion = nil
	}
}

// CreateDurable creates and stores a subscription that has no selector, and no reader yet.
func (r *Registry) CreateDurable(name message.Destination, rec store.Subscription) *Durable {
	return r.CreateSelective(name, rec, nil)
}

// CreateSelective is CreateDurable with the parsed selector of rec, which may be nil.
func (r *Registry) CreateSelective(name message.Destination, rec store.Subscription,
	sel *selector.Selector) *Durable {
	s := r.addDurable(name, rec, sel, r.journal.NewID())
	r.journal.Touch(&s.Dest.State)
	s.updateScope()
	return s
}

// CreateDurableFor is CreateDurable with a user as the owner. A selector that cannot be parsed
// keeps every message.
func (r *Registry) CreateDurableFor(user *access.Permissions, name message.Destination,
	rec store.Subscription) {
	sel, _ := selector.Parse(rec.Selector)
	s := r.addDurable(name, rec, sel, r.journal.NewID())
	r.journal.Touch(&s.Dest.State)
	s.SetPermissions(user)
}

// addDurable leaves the wildcards unbound until updateScope, when the owner is known.
func (r *Registry) addDurable(name message.Destination, rec store.Subscription,
	sel *selector.Selector, id store.DestID) *Durable {
	s := &Durable{Key: network.DurableKey{ClientID: rec.ClientID, Name: rec.Name},
		members: name.Split(), selector: sel, Since: r.rt.Mono()}
	for _, m := range s.members {
		if m.IsPattern() {
			s.patterns = append(s.patterns, m)
		}
	}
	s.Dest = r.newDestination(name, id, r.cfg.Policies.Find(s.members[0]))
	s.Dest.Durable, s.Dest.Record = s, &rec
	s.Dest.createQueue(1)
	r.order = append(r.order, s.Dest)
	r.durables.add(s)
	s.joinNamedTopics()
	return s
}

func (r *Registry) restoreDurable(h *store.Header) *Durable {
	sel, err := selector.Parse(h.Subscription.Selector)
	s := r.addDurable(h.Destination, *h.Subscription, sel, h.ID)
	if err != nil { // another version accepted it; keeping too much is better than losing messages
		r.rt.Emit(event.Event{Kind: event.ConsumerWarning, Dest: h.Destination,
			Text: "the selector of durable subscription " + s.String() + " cannot be parsed, so the" +
				" subscription keeps every message: " + err.Error()})
	}
	s.Metadata = r.cfg.NetworkDurables[h.ID]
	if s.Key.IsProxy() {
		// The order of a topic's PeerBindings decides which one stores a message, and must be that of
		// the last run. The others wait for their owners, until Start.
		s.updateScope()
	} else {
		r.durables.restored = true
	}
	return s
}

// createSubscribedTopics creates the topics that restored subscriptions name, and trims the logs.
func (r *Registry) createSubscribedTopics() {
	for _, s := range r.durables.list {
		for name := range s.topicNames() {
			r.Get(name)
		}
		r.journal.RetainRestored(&s.Dest.State)
		s.doubtRestoredShares()
	}
	for d := range r.Named() {
		if d.Name.Kind == message.Topic {
			r.journal.TouchLog(&d.State)
		}
	}
}

// Remove logs the removal of the subscription and deletes it. why completes the sentence "durable
// subscription NAME ...".
func (s *Durable) Remove(reason message.Reason, why string) {
	s.report(reason, why)
	s.Delete()
}

// Delete deletes the subscription and its messages without logging.
func (s *Durable) Delete() {
	s.delete()
	s.Dest.r.Events.Unsubscribed.Notify(s)
}

// report counts and logs a removal. The ordinary unsubscribe of an empty subscription is not
// logged.
func (s *Durable) report(reason message.Reason, why string) {
	rt, n := s.Dest.r.rt, s.Size()
	if n > 0 {
		rt.Counts.Reasons[reason] += n
	}
	if n == 0 && reason == message.Unsubscribed {
		return
	}
	text := "durable subscription " + s.String() + " " + why + "; " + plural.Of(n, "message") +
		" pending for it " + plural.Form(n, "is", "are") + " deleted"
	if remark := s.PreparedRemark(); remark != "" {
		text += "; " + remark
	}
	rt.Emit(event.Event{Kind: event.SubscriptionRemoved, Reason: reason, Count: n, Dest: s.Dest.Name,
		Of: s.String(), Text: text})
}

// CountRecreation makes a finding of a backlog that is deleted because the subscriber has changed
// its selector or its topic. That repeats if two versions of an application take turns. change
// ends the sentence, and may be "".
func (s *Durable) CountRecreation(change string) {
	if s.Size() == 0 || s.Key.IsProxy() {
		return
	}
	text := "durable subscription " + s.String() + " lost " + plural.Of(s.Size(), "message") + change
	s.Dest.r.rt.Fail(failure.Failure{Reason: message.Unsubscribed, Dest: s.Dest.Name,
		Source: s.String(), IsOfSubject: true, IsLoss: true, Text: text,
		Summary: "a backlog was deleted because its durable subscriber changed the selector or the topic",
		Fix: "give all instances of the subscriber the same selector and topic, or give each version" +
			" its own subscription name"})
}

// PreparedRemark returns a warning for the removal of a subscription of which prepared transactions
// have acknowledged messages, or "".
func (s *Durable) PreparedRemark() string {
	by, n := s.Dest.r.hooks.Transactions.Holding(s.Dest)
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("prepared transactions, for example %s, have acknowledged %d of them, and"+
		" a rollback will not restore those", by, n)
}

func (s *Durable) delete() {
	d, r := s.Dest, s.Dest.r
	s.EndDiversion()
	r.journal.DropDestination(d.ID)
	r.journal.ForgetRecords(&d.State)
	d.endFeed()
	s.setOwner(nil)
	s.forgetName()
	if s.Metadata.Peer != "" {
		r.journal.PutMeta(networkDurableMetaName(d.ID), nil)
	}
	r.Temp.drop(d)
	r.Memory.Add(-d.Usage.Used())
	d.Gone = true
	lists.Delete(&r.order, d)
	r.durables.remove(s)
	for _, h := range s.bindings {
		h.leaveTopic()
	}
	r.journal.ReleaseLogs(&d.State)
	if s.Metadata.Routed {
		r.hooks.Router.RoutesChanged(d.Name)
	}
}

// removeDurables removes the subscriptions of a topic that is being removed, and unlinks those that
// have other topics too. It fails if one is in use, or if one of the latter is not empty.
func (d *Destination) removeDurables() error {
	for _, h := range d.Bindings {
		s := h.Sub
		if s.InUse() {
			return message.Errorf(message.IllegalState,
				"Destination still has an active subscription: %s (durable subscription %s)", d.Name, s)
		}
		if s.Dest.Name != d.Name && (s.Size() > 0 || d.r.journal.HoldsMessagesOf(&s.Dest.State)) {
			return message.Errorf(message.IllegalState, "cannot delete %s: durable subscription %s of"+
				" %s has pending messages that may be from it", d.Name, s, s.Dest.Name)
		}
	}
	for _, h := range slices.Clone(d.Bindings) {
		if h.Sub.Dest.Name == d.Name {
			h.Sub.Remove(message.Unsubscribed, "was removed with its topic")
		} else {
			h.unbind()
		}
	}
	return nil
}

// scheduleOfflineCheck implements offlineDurableSubscriberTimeout.
func (r *Registry) scheduleOfflineCheck() {
	if r.cfg.OfflineTimeout <= 0 || r.cfg.OfflineCheck <= 0 {
		return
	}
	r.rt.After(r.cfg.OfflineCheck, func() {
		if r.rt.Stopping() {
			return
		}
		for _, s := range slices.Clone(r.durables.list) {
			offline := r.rt.Mono() - s.Since
			if s.IsOffline() && !s.IsPart && offline >= r.cfg.OfflineTimeout {
				s.Remove(message.OfflineTimeout, "was removed because its subscriber has been offline"+
					" for "+offline.Round(time.Second).String()+" (offlineDurableSubscriberTimeout)")
			}
		}
		r.scheduleOfflineCheck()
	})
}

// offlinePrefetch is the prefetch that ActiveMQ advertises for an offline durable subscription.
const offlinePrefetch = 100

// ConsumerInfo returns the info of the subscription's reader, or a stand-in if it has none. The
// stand-in of a network durable subscription has its path, so that TTLs hold across restarts.
func (s *Durable) ConsumerInfo() *message.ConsumerInfo {
	switch {
	case s.Consumer != nil:
		return s.Consumer.Info()
	case s.Bridge != nil:
		return s.Bridge.Subscription().Info
	}
	d := s.Dest
	info := &message.ConsumerInfo{
		ID:               network.OfflineConsumer(d.r.rt.ID, int64(d.ID)),
		Destination:      d.Name,
		ClientID:         s.Key.ClientID,
		SubscriptionName: s.Key.Name,
		Selector:         d.Record.Selector,
		NoLocal:          d.Record.NoLocal,
		PrefetchSize:     offlinePrefetch,
	}
	if t := &s.Metadata; t.Peer != "" {
		info.NetworkSubscription, info.BrokerPath = true, message.AppendPath(t.Path, t.Peer)
	}
	return info
}
