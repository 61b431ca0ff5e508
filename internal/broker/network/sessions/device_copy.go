package sessions

import (
	"errors"
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A filter of a marked MQTT session gets a copy of that filter's backlog in each namesake, as a
// durable subscription does (subscriber_copy.go). Here the session on b has just subscribed:
//
//	b -> all  claim
//	a -> b    report   offers the filter
//	b -> a    request  in a's turn. a stores the time, because later messages reach b directly
//	a -> b    copies   as soon as a's session has no connection
//
// The copy has no end. Its position is stored, and it continues from there whenever an old enough
// message arrives late. After a failure or a restart, the report offers the filter again.

// filterCopies is the part of a Subscription that exists only in a marked session.
type filterCopies struct {
	// Began is the time before which the subscription may lack messages. It identifies its copies.
	Began roaming.ConnectTime `json:"began"`
	// MadeAt is when the subscription was made, in ms since the epoch, or 0 if it predates the mark.
	MadeAt int64 `json:"madeAt,omitempty"`
	// Sent has the copies of this subscription's backlog, one for each broker at most.
	Sent []copyProgress `json:"sent,omitempty"`
}

type copyKey struct {
	broker message.BrokerID // of the namesake
	filter string
}

// deviceCopy is a copy that has not failed since the namesake has asked for it.
type deviceCopy struct {
	copyKey
	s        *Device
	to       roaming.Route
	progress copyProgress
	copier   roaming.Copier
	// isRunning means that a round is running. isDue means that a message has arrived since it began.
	isRunning, isDue bool
	hasCaughtUp      bool // the first round has ended
}

// awaitCopies makes a subscription ask each namesake for its backlog.
func (s *Device) awaitCopies(old *Subscription, madeAt int64) {
	sub := new(*old)
	sub.Copies = &filterCopies{Began: s.now(), MadeAt: madeAt}
	s.store(sub)
}

// isKnownToOlder reports whether a message is itself a copy that an older namesake does not
// need. That namesake has collected the message too, or asks the message's source itself.
func (f *filterCopies) isKnownToOlder(m *message.Message, began roaming.ConnectTime) bool {
	return began < f.Began && m.RedeliveryCounter > 0 && f.MadeAt != 0 && isFromBefore(m, f.MadeAt)
}

// progressFor returns the stored state of the copy for a broker, or the zero value.
func (f *filterCopies) progressFor(broker message.BrokerID) copyProgress {
	for _, p := range f.Sent {
		if p.Broker == broker {
			return p
		}
	}
	return copyProgress{}
}

// offersTo returns the namesakeReport.Offers for a broker.
func (s *Device) offersTo(broker message.BrokerID) map[string]roaming.ConnectTime {
	offers := map[string]roaming.ConnectTime{}
	for filter, sub := range s.subscriptions {
		switch {
		case sub.Copies == nil:
		case s.conn != nil || s.marking.copies[copyKey{broker, filter}] != nil:
			offers[filter] = sub.Copies.progressFor(broker).Began
		default:
			offers[filter] = 0
		}
	}
	return offers
}

// askForCopies answers a namesake's offers when its turn has come.
func (s *Device) askForCopies(offers map[string]roaming.ConnectTime, from roaming.Route) {
	wanted := s.lackingCopies(offers)
	for _, sub := range wanted {
		s.durable(sub.Durable).TakeEarlierMessages()
	}
	if len(wanted) > 0 {
		s.askInTurn(copyTurn{from.Broker(), func() bool { return s.requestCopies(offers, from) }})
	}
}

// lackingCopies returns the subscriptions for which a namesake's offers need a request.
func (s *Device) lackingCopies(offers map[string]roaming.ConnectTime) []*Subscription {
	return slices.DeleteFunc(s.durableSubscriptions(), func(sub *Subscription) bool {
		served, isOffered := offers[sub.Filter]
		return !isOffered || sub.Copies == nil || served == sub.Copies.Began ||
			s.durable(sub.Durable) == nil
	})
}

func (s *Device) requestCopies(offers map[string]roaming.ConnectTime, from roaming.Route) bool {
	wanted := s.lackingCopies(offers)
	if len(wanted) == 0 || !s.header.isMarked() {
		return false
	}
	to, peers := s.arrive().successors(), s.t.peersInReach(from)
	requests := map[string]copyRequest{}
	for _, sub := range wanted {
		d := s.durable(sub.Durable)
		d.TakeEarlierMessages()
		d.Successor.TakesCopies = true
		requests[sub.Filter] = copyRequest{Began: sub.Copies.Began, To: to[sub.Filter], Peers: peers,
			Arrived: d.Successor.Arrived()}
	}
	// The subscription may have the same messages already. The history then drops the second one.
	s.header.HasRepeats = true
	s.history.unsettle()
	s.save()
	s.send(from, sessionMessage{Copies: requests})
	return true
}

func (s *Device) onCopyRequests(requests map[string]copyRequest, from roaming.Route) {
	for _, sub := range s.durableSubscriptions() {
		request, isWanted := requests[sub.Filter]
		if isWanted && s.header.isMarked() && sub.Copies != nil && s.durable(sub.Durable) != nil {
			s.beginCopy(sub, &request, from)
		}
	}
	s.reportCaughtUp(from)
}

// reportCaughtUp lets a namesake ask the next one, unless a copy for it is in its first round.
func (s *Device) reportCaughtUp(to roaming.Route) {
	for filter := range s.subscriptions {
		if c := s.marking.copies[copyKey{to.Broker(), filter}]; c != nil && !c.hasCaughtUp {
			return
		}
	}
	s.send(to, sessionMessage{CopiedSoFar: true})
}

func (s *Device) beginCopy(sub *Subscription, request *copyRequest, to roaming.Route) {
	m, d := &s.marking, s.durable(sub.Durable)
	c := &deviceCopy{copyKey: copyKey{to.Broker(), sub.Filter}, s: s, to: to,
		progress: sub.Copies.progressFor(to.Broker())}
	p := &c.progress
	isKnown := p.Began == request.Began && p.From == d.Dest.ID && p.Into == request.To.ID
	if old := m.copies[c.copyKey]; old != nil {
		if isKnown { // the namesake has answered two reports
			return
		}
		old.stop()
	}
	if !isKnown {
		*p = copyProgress{Broker: c.broker, Began: request.Began, From: d.Dest.ID, Into: request.To.ID,
			Until: s.t.rt.Wall() + copyMargin.Milliseconds()}
		c.storeProgress()
	}
	if s.conn != nil { // the filter is offered again when the connection has closed
		return
	}
	arrived := audit.ArrivedDigest(request.Arrived)
	wanted := func(x *message.Message) bool {
		isNeedless := arrived.Has(x) || sub.Copies.isKnownToOlder(x, request.Began)
		return !isNeedless && isFromBefore(x, p.Until) && request.isInReach(x, to)
	}
	c.copier = s.t.handovers.Copy(d, s.t.network, to.Path, request.To.ID, request.To.Key, p.Position,
		wanted)
	if m.copies == nil {
		m.copies = map[copyKey]*deviceCopy{}
	}
	m.copies[c.copyKey] = c
	s.watchBacklog(sub)
	c.round()
}

// watchBacklog makes the copies of a subscription continue when a message for them arrives late.
func (s *Device) watchBacklog(sub *Subscription) {
	s.durable(sub.Durable).Added = func(m *message.Message) {
		for _, p := range s.sentCopies(sub.Filter) {
			c := s.marking.copies[copyKey{p.Broker, sub.Filter}]
			if c != nil && isFromBefore(m, p.Until) {
				c.round()
			}
		}
	}
}

func (s *Device) sentCopies(filter string) []copyProgress {
	if sub := s.subscriptions[filter]; sub != nil && sub.Copies != nil {
		return sub.Copies.Sent
	}
	return nil
}

// round copies what has arrived since the last round.
func (c *deviceCopy) round() {
	c.isDue = c.isRunning
	if c.isRunning {
		return
	}
	c.isRunning = true
	c.copier.Round(func(err error) {
		c.isRunning = false
		if position := c.copier.Position(); position != c.progress.Position {
			c.progress.Position = position
			c.storeProgress()
		}
		if !c.hasCaughtUp {
			c.hasCaughtUp = true
			c.s.reportCaughtUp(c.to)
		}
		if err != nil {
			c.fail(err)
		} else if c.isDue {
			c.round()
		}
	})
}

// fail ends the copy, and offers it again later. If no link could carry it, that is left to the
// claims which are repeated when a link opens.
func (c *deviceCopy) fail(err error) {
	m := &c.s.marking
	c.stop()
	isHopeless := m.retry == lastSearch && !c.s.t.network.Forwards(c.to.Path[0])
	if !errors.Is(err, roaming.ErrNoCarrier) && !isHopeless && m.telling == nil {
		m.retry = min(max(2*m.retry, firstSearch), lastSearch)
		c.s.tellNamesakes(m.retry)
	}
}

func (c *deviceCopy) stop() {
	c.copier.Stop()
	delete(c.s.marking.copies, c.copyKey)
}

func (c *deviceCopy) storeProgress() {
	old := c.s.subscriptions[c.filter]
	if old == nil || old.Copies == nil {
		return
	}
	sent := slices.DeleteFunc(slices.Clone(old.Copies.Sent), func(p copyProgress) bool {
		return p.Broker == c.broker
	})
	sent = append(sent[max(0, len(sent)+1-maxNamesakes):], c.progress)
	sub := new(*old)
	sub.Copies = new(*old.Copies)
	sub.Copies.Sent = sent
	c.s.store(sub)
}

// isFromBefore reports whether a message arrived or was sent before a time in ms since the epoch.
func isFromBefore(m *message.Message, until int64) bool {
	return m.BrokerInTime < until || (len(m.BrokerPath) > 0 && network.SentAt(m) < until)
}

// peersInReach returns the copyRequest.Peers for a route.
func (t *table) peersInReach(r roaming.Route) (all []message.BrokerID) {
	if r.HasTTL() {
		for _, p := range t.network.Directory().Peers(network.PeerLinked, network.PeerAway) {
			all = append(all, p.ID)
		}
	}
	return all
}
