package consumer

import (
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
)

// Set holds the consumers of one connection and executes its consumer commands.
type Set struct {
	m         *Manager
	conn      *conn.Conn
	txs       Transactions
	byID      map[message.ConsumerID]*Consumer
	order     []*Consumer
	lastAcked *Consumer // saves a map lookup per acknowledgement; the consumer may be closed

	watches map[message.ConsumerID]*clientWatch // nil until the client opens a Watcher
}

// NewSet creates the empty set of a new connection.
func (m *Manager) NewSet(c *conn.Conn, txs Transactions) *Set {
	return &Set{m: m, conn: c, txs: txs, byID: map[message.ConsumerID]*Consumer{}}
}

// Open executes a ConsumerInfo. The response precedes the first dispatch, with three exceptions. A
// durable subscriber is answered when its subscription is stored. A client's list of temporary
// destinations (isTempWatch) is answered after its advisories. With roamingClients, some consumers
// are answered when the other brokers know them (awaitsNetwork).
func (s *Set) Open(info *message.ConsumerInfo) { s.open(info, s.conn.ClientID) }

// OpenShared is Open for a consumer of a shared subscription.
func (s *Set) OpenShared(info *message.ConsumerInfo) { s.open(info, message.SharedClientID) }

// open opens a consumer. owner is the client id of its durable subscription, if it has one.
func (s *Set) open(info *message.ConsumerInfo, owner string) {
	if info.SubscriptionName != "" {
		info.ClientID = owner // some clients omit the client id, which bridges need
	}
	if s.byID[info.ID] != nil {
		s.conn.Answer(info, nil)
		return
	}
	if asksToWatch(info) {
		s.conn.Answer(info, s.watch(info))
		return
	}
	c, err := s.newConsumer(info)
	if err != nil {
		s.conn.Answer(info, err)
		return
	}
	s.byID[info.ID] = c
	s.order = append(s.order, c)
	s.m.sets[s.conn] = s
	c.announcePull(info.PrefetchSize) // before the response, which lets the client call receive
	switch c.tempWatch = c.isTempWatch(); {
	case c.awaitsNetwork():
		c.start()
		c.confirmWhenKnown()
	case info.SubscriptionName != "":
		c.start()
		s.m.journal.WhenDurable(func() { s.conn.Answer(info, nil) })
	case c.tempWatch:
		c.start()
		c.unanswered = true
		c.answerTempWatch()
	default:
		s.conn.Answer(info, nil)
		c.start()
	}
}

// CheckSubscriber makes the checks of Open for a ConsumerInfo with a subscription's name. It
// reports whether Open would attach a new consumer to that subscription.
func (s *Set) CheckSubscriber(info *message.ConsumerInfo) (attaches bool, err error) {
	info.ClientID = s.conn.ClientID
	if s.byID[info.ID] != nil || asksToWatch(info) {
		return false, nil
	}
	if err := s.check(info); err != nil {
		return false, err
	}
	if _, err := selector.Parse(info.Selector); err != nil {
		return false, message.Errorf(message.InvalidSelector, "%w", err)
	}
	return !info.Browser, nil
}

func (s *Set) newConsumer(info *message.ConsumerInfo) (*Consumer, error) {
	if err := s.check(info); err != nil {
		return nil, err
	}
	sel, err := selector.Parse(info.Selector)
	if err != nil {
		return nil, message.Errorf(message.InvalidSelector, "%w", err)
	}
	s.m.opened++
	c := &Consumer{m: s.m, number: s.m.opened, set: s, conn: s.conn, info: info, selector: sel,
		members: info.Destination.Split()}
	c.backlog = s.m.dests.NewBacklog(c.backlogLoaded)
	c.mixed = slices.ContainsFunc(c.members, func(m message.Destination) bool {
		return m.IsTopic() != c.members[0].IsTopic()
	})
	if err := c.createDestinations(); err != nil {
		return nil, err
	}
	for _, w := range sel.Warnings() {
		s.m.rt.Emit(event.Event{Kind: event.ConsumerWarning, Dest: info.Destination, Of: w, Text: w})
	}
	return c, nil
}

func (s *Set) check(info *message.ConsumerInfo) error {
	if err := s.conn.CheckSession(info.ID.SessionID()); err != nil {
		return err
	}
	if q := s.conn.Remote.Quota; q != nil && !info.Destination.IsAdvisory() &&
		len(s.byID)+len(s.watches) >= q.Consumers {
		return s.conn.QuotaError(s.m.rt, "Consumers", q.Consumers)
	}
	if err := dest.CheckName(info.Destination); err != nil {
		return err
	}
	if err := s.conn.Permissions.Check(access.Consume, info.Destination); err != nil {
		return err
	}
	if info.SubscriptionName != "" {
		return s.checkDurable(info)
	}
	return nil
}

func (s *Set) checkDurable(info *message.ConsumerInfo) error {
	for _, m := range info.Destination.Split() {
		switch {
		case m.IsAdvisory():
			return message.Errorf(message.NotFound,
				"Cannot create a durable subscription for an advisory Topic")
		case m.Kind != message.Topic:
			return message.Errorf(message.InvalidDestination,
				"a durable subscription needs a topic, and %s is not one", m)
		}
	}
	shared := network.JMSSubscriptionOf(info.SubscriptionName)
	endsWithMembers := info.ClientID == message.SharedClientID && shared != "" && !shared.IsDurable()
	switch {
	case s.m.rejectDurable && !endsWithMembers:
		return message.Errorf(message.NotFound,
			"Durable consumers are refused by this broker (rejectDurableConsumers)")
	case info.Browser && !s.drainsSubscription(info):
		return message.Errorf(message.InvalidDestination, "a queue browser cannot have a durable"+
			" subscription")
	}
	if err := s.m.dests.CheckMember(info, s.conn.Permissions); err != nil {
		return err
	}
	sub := s.m.dests.FindDurable(info.ClientID, info.SubscriptionName)
	if sub == nil {
		return s.checkDurableName(info)
	}
	if !sub.Matches(info) {
		if err := sub.CheckDelete(s.conn.Permissions); err != nil {
			return err
		}
		return sub.CheckFree()
	}
	err := sub.CheckResume(s.conn.Permissions)
	if err != nil || (sub.IsShared() && sub.Consumer != nil) {
		return err
	}
	return sub.CheckFree()
}

// checkDurableName keeps a client from creating a subscription under a name reserved for bridges.
// Only an admin of the topic may do so, and only the subscription that a bridge would create.
func (s *Set) checkDurableName(info *message.ConsumerInfo) error {
	r, topic := s.conn.Permissions, info.Destination
	key := network.DurableKey{ClientID: info.ClientID, Name: info.SubscriptionName}
	if r == nil || !key.IsProxy() {
		return nil
	}
	all := []string{topic.Name}
	if strings.HasSuffix(key.Name, "_"+topic.Name) && !topic.IsComposite() && info.Selector == "" &&
		r.HasAll(access.Read, all) && r.HasAll(access.Admin, all) {
		return nil
	}
	return r.DenyStored("create durable subscription "+key.String(), topic,
		"names that begin with "+network.DurablePrefix+" are for bridges; choose another")
}

// createDestinations creates all the destinations that the consumer names, or none. A member of a
// composite that the user may not create is left out.
func (c *Consumer) createDestinations() error {
	dests := c.m.dests
	var named []message.Destination
	for _, m := range c.members {
		creates := !m.IsPattern() || !c.info.Browser && dests.IsWildcardQueue(m)
		if !creates || m.IsAdvisory() || len(c.members) > 1 && !c.conn.Permissions.MayAutoCreate(m) {
			continue
		}
		if err := dests.CheckUse(c.conn, m); err != nil {
			return err
		}
		if dests.Steals(c.conn, m, dest.ByName) {
			return errForeignTemp(m)
		}
		named = append(named, m)
	}
	for _, m := range named {
		if _, err := dests.Use(c.conn, m); err != nil {
			return err
		}
	}
	return nil
}

func errForeignTemp(name message.Destination) error {
	return message.Errorf(message.InvalidDestination, "%s belongs to another connection or user,"+
		" and its policy does not set allowTempDestinationStealing", name)
}

// Close closes one consumer. lastDelivered is the field of the client's RemoveInfo.
func (s *Set) Close(id message.ConsumerID, lastDelivered int64) {
	if c := s.byID[id]; c != nil {
		c.close(lastSeen{sequence: lastDelivered})
	}
	s.closeWatch(id)
}

// CountInSession returns the number of a session's consumers.
func (s *Set) CountInSession(id message.SessionID) (n int) {
	for _, c := range s.order {
		if c.info.ID.SessionID() == id {
			n++
		}
	}
	return n
}

// CloseSession closes the consumers of a session.
func (s *Set) CloseSession(id message.SessionID, lastDelivered int64) {
	for _, c := range slices.Clone(s.order) {
		if c.info.ID.SessionID() == id {
			c.close(lastSeen{sequence: lastDelivered, ofAny: true})
		}
	}
	for watch := range s.watches { // in any order, because closing a watcher has no visible effect
		if watch.SessionID() == id {
			s.closeWatch(watch)
		}
	}
}

// CloseAll closes all consumers.
func (s *Set) CloseAll(lastDelivered int64) {
	for _, c := range slices.Clone(s.order) {
		c.close(lastSeen{sequence: lastDelivered, ofAny: true})
	}
	for watch := range s.watches {
		s.closeWatch(watch)
	}
}

func (s *Set) remove(c *Consumer) {
	delete(s.byID, c.info.ID)
	lists.Delete(&s.order, c)
	lists.Remove(&s.m.expendables.list, c)
	if len(s.order) == 0 {
		delete(s.m.sets, s.conn)
	}
}

// Unsubscribe executes a RemoveSubscriptionInfo and answers when the removal is durable.
func (s *Set) Unsubscribe(cmd *message.RemoveSubscriptionInfo) {
	if err := s.unsubscribe(cmd.SubscriptionName); err != nil {
		s.conn.Answer(cmd, err)
		return
	}
	s.m.journal.WhenDurable(func() { s.conn.Answer(cmd, nil) })
}

func (s *Set) unsubscribe(name string) error {
	if err := s.conn.CheckOpen(s.conn.ID); err != nil {
		return err
	}
	sub := s.m.dests.FindDurable(s.conn.ClientID, name)
	if sub == nil {
		return message.Errorf(message.InvalidDestination,
			"No durable subscription exists for clientID: %s and subscriptionName: %s",
			s.conn.ClientID, name)
	}
	if err := sub.CheckDelete(s.conn.Permissions); err != nil {
		return err
	}
	if sub.HandingOver() {
		sub.Bridge.Close("the subscriber has unsubscribed")
	}
	if sub.InUse() {
		return message.Errorf(message.NotFound, "Durable consumer is in use")
	}
	sub.Remove(message.Unsubscribed, "was unsubscribed by its client")
	return nil
}

// SetPrefetch executes a ConsumerControl.
func (s *Set) SetPrefetch(cmd *message.ConsumerControl) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.window == nil {
		return
	}
	c.announcePull(cmd.Prefetch)
	c.window.SetPrefetch(c.prefetchFor(cmd.Prefetch))
	c.topicPrefetch = c.window.Prefetch()
	c.resumeOrBrowse()
}

// Resume continues deliveries after the connection's output has drained.
func (s *Set) Resume() {
	for _, c := range slices.Clone(s.order) {
		if c.closed {
			continue
		}
		if c.credit != nil {
			c.credit.choked = false
		}
		c.resumeOrBrowse()
		if c.credit != nil && c.pull != nil {
			c.pull.answerEmpty()
		}
	}
}

// MayFreeSpace reports whether the connection can free memory or store space by acknowledging, now
// or after a pull.
func (s *Set) MayFreeSpace() bool {
	return slices.ContainsFunc(s.order, func(c *Consumer) bool {
		return c.topicInFlight > 0 || c.window != nil && c.window.Len() > 0 || c.couldPull()
	})
}

// HasUnacknowledged reports whether a queue message that was written to the socket is still
// unacknowledged.
func (s *Set) HasUnacknowledged() bool {
	written := s.conn.Out.Written()
	return slices.ContainsFunc(s.order, func(c *Consumer) bool {
		return c.browser == nil && c.window.Any(func(x *delivery) bool {
			return x.Ref != nil && x.Number <= written
		})
	})
}
