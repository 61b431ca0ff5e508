package sessions

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

const (
	// overlap is how long new messages reach the client through its old broker. By then the
	// publishers' brokers are expected to know the new subscriptions.
	overlap = 3 * time.Second
	// A source that reports no progress is probed after each probePause. Later messages overtake it
	// after idleProbes in a row that have each returned within quickProbe. A slower probe has waited
	// behind messages, and the source's next report may be waiting there too.
	probePause = time.Second
	idleProbes = 3
	quickProbe = 250 * time.Millisecond
	// copyPoll is how often a live part looks whether copyBacklog has finished.
	copyPoll = 100 * time.Millisecond
	// drainPoll is how often a part that is being drained looks whether its messages have expired.
	drainPoll = time.Second
	// someStamp is the least value of lineage.Merged after a merge. A native session has no stamp.
	someStamp roaming.Stamp = 1
)

// arrival is the state of a session that takes messages from its earlier brokers.
type arrival struct {
	since   time.Duration
	holders map[message.BrokerID]roaming.Route // the brokers that have made offers
	end     loop.Timer                         // forgets what the successors have had

	keptFirst bool // kept messages belong before the live part; see beginWithKept
	isUnknown bool // other brokers may not know the subscription yet

	// The state of lineage.Sources[0].
	active     bool
	number     uint64 // of its pull
	final      bool   // that pull came after the overlap
	timer      loop.Timer
	progressAt time.Duration   // of its pull or its last report; monotonic
	draining   []*dest.Durable // if it is on this broker
}

// takeOver makes a session that has just got its connection the successor of all others. resumed
// says whether it existed before. The result is the Session Present flag.
func (s *Session) takeOver(x *claim, resumed bool) (present bool) {
	h := &s.header
	before := h.lineage
	offers := s.usableOffers(x)
	s.mergeEnded(offers...)
	s.dropPresumed(offers...)
	own := &offer{Stamp: h.Stamp, Taken: h.Taken}
	// The session's own state competes with the offers by its stamp.
	hasBeenElsewhere := len(offers) > 0 || h.left()
	if resumed && hasBeenElsewhere {
		s.describe(own)
		offers = append(offers, own)
	}
	h.Login = x.Login
	h.Stamp = x.Stamp
	h.Born = x.Born
	h.Native = x.Native
	h.Pinned = x.pinned
	h.ApartUntil = max(h.ApartUntil, s.t.twins[x.ClientID])
	h.Follows = 0
	h.Taken = false
	if !resumed && s.t.network.Joined() {
		h.Created = s.t.rt.Wall()
	}
	s.since = s.t.rt.Mono()
	s.heard = s.t.rt.Mono()
	s.probe = nil
	s.unfinished = nil
	loop.Stop(&s.asking)
	if before.left() {
		s.announceAll()
	}
	defer s.scatterPacketIDs()
	if len(offers) == 0 {
		s.resumeArrival(nil)
		return resumed
	}
	slices.SortStableFunc(offers, compareOffers)
	latest := offers[len(offers)-1]
	if latest == own && !before.left() {
		// The client was here last. The others are older copies, whose messages have no place in the
		// order any more.
		for _, o := range offers[:len(offers)-1] {
			s.merge(o)
		}
		s.resumeArrival(offers)
		return true
	}
	s.endMove()
	s.inherit(offers, own, &before)
	s.arrive()
	s.resumeArrival(offers)
	// If the latest offer is taken, its successor cannot be reached. The client must then forget the
	// packet ids that are not known here, and repeat the subscriptions that it has made there.
	if latest.Taken {
		return !s.hasQoS2() && !s.lacksListedTopic()
	}
	return true
}

// compareOffers orders offers by age. A stand-in comes before the session whose stamp it has.
func compareOffers(a, b *offer) int {
	switch {
	case a.Stamp != b.Stamp || a.Partial == b.Partial:
		return cmp.Compare(a.Stamp, b.Stamp)
	case a.Partial:
		return -1
	}
	return 1
}

func (s *Session) hasQoS2() bool {
	return slices.ContainsFunc(s.Subscriptions(), func(sub *Subscription) bool { return sub.QoS == 2 })
}

// scatterPacketIDs continues at a random packet id. The client may have unreleased ones from a
// broker that cannot be reached, and would take a message with such an id for a duplicate. merge
// reserves them once that broker is back.
func (s *Session) scatterPacketIDs() {
	inNetwork := s.t.network.Joined() || s.header.Merged != 0
	if inNetwork && s.hasQoS2() {
		s.lastID = uint16(s.t.rt.Rand())
	}
}

// usableOffers returns the offers of sessions that still exist and that no clean start has ended.
// It takes the takeoverStreak from all offers.
func (s *Session) usableOffers(x *claim) (usable []*offer) {
	s.streak = takeoverStreak{}
	for _, o := range x.offers {
		if o.Rounds > 0 {
			s.streak = takeoverStreak{o.from.Broker(), o.Rounds}
		}
		if o.Expiry > 0 && o.Stamp >= x.Born && s.accepts(o) {
			usable = append(usable, o)
		}
	}
	return usable
}

// accepts reports whether the bridges' users may read all that an offer and the session have.
func (s *Session) accepts(o *offer) bool {
	if s.jms != nil && !s.subscriberAccepts(o) {
		return false
	}
	return !slices.ContainsFunc(slices.Concat(o.Subscriptions, s.Subscriptions()),
		func(sub *Subscription) bool { return !s.isReadable(sub, o.from) })
}

// inherit gives the session the state of the last of some offers, and the subscriptions and sources
// of those that no successor has taken yet. own describes the session itself.
func (s *Session) inherit(offers []*offer, own *offer, before *lineage) {
	h, latest := &s.header, offers[len(offers)-1]
	h.Expiry = latest.Expiry // the session must be stored, whatever its new connection asks for
	h.Partial = latest.Partial
	s.save()
	if latest != own {
		s.replaceState(latest, own.Taken && !latest.Partial)
	}
	var sources []source
	for _, o := range offers {
		h.Merged = max(h.Merged, latest.Stamp, someStamp)
		s.merge(o)
		// No successor has this older copy among its sources, so its messages go first.
		unclaimed := !o.Taken && !slices.Contains(latest.Sources, o.Sources[0])
		if o == latest || unclaimed {
			sources = append(sources, o.Sources...)
		}
	}
	live := s.t.liveSource()
	if i := slices.Index(sources, live); i >= 0 { // it has everything that the later ones have
		sources = sources[:i]
	}
	sources = sources[:min(len(sources), maxSources)]
	for _, sub := range s.durableSubscriptions() {
		s.makeRoom(sub, before.Stamp)
		// A frozen part that no offer lists must be drained too.
		for _, p := range s.subscriptions[sub.Filter].Parts {
			isListed := slices.ContainsFunc(sources, func(x source) bool {
				return x.Broker == live.Broker && x.Stamp == p.Stamp
			})
			if p.Stamp != livePart && !isListed {
				sources = append(sources, source{Broker: live.Broker, Stamp: p.Stamp})
			}
		}
	}
	h.Sources = slices.Concat(sources, []source{live})
	s.freeze()
	for _, sub := range s.durableSubscriptions() {
		s.durable(sub.Durable).Successor = nil
	}
}

// replaceState gives the session the subscriptions and packet ids of an offer. If outdated is set,
// it loses the subscriptions that the offer does not have.
func (s *Session) replaceState(o *offer, outdated bool) {
	offered := map[string]bool{}
	for _, sub := range o.Subscriptions {
		offered[sub.Filter] = true
		s.adopt(sub)
	}
	for _, sub := range s.Subscriptions() {
		if outdated && !offered[sub.Filter] {
			s.remove(sub)
		}
	}
	s.forgetPacketIDs()
	for _, f := range o.Flights {
		s.addFlight(f)
		s.putFlight(f)
	}
	for _, id := range o.Received {
		s.Receive(id)
	}
}

// adopt adds another broker's subscription. One that exists keeps the place of its messages.
func (s *Session) adopt(offered *Subscription) *Subscription {
	sub := offered.portable()
	old := s.subscriptions[offered.Filter]
	if old != nil && old.KeepsOwn() {
		sub.Topic = old.Topic
		sub.Durable = old.Durable
		sub.Queue = old.Queue
	} else if sub.ownsDurable() {
		sub.Durable = s.createDurable(sub, false)
	}
	if old != nil {
		sub.Stamp = max(sub.Stamp, old.Stamp)
		sub.Presumed = min(sub.Presumed, old.Presumed)
	}
	s.set(sub)
	return s.subscriptions[sub.Filter]
}

// missing returns the subscriptions of an offer that the session lacks and has not ended itself.
func (s *Session) missing(o *offer) []*Subscription {
	// The session descends from such an offer, so the client has unsubscribed whatever it lacks.
	inherited := o.Taken && o.Stamp <= s.header.Merged
	return slices.DeleteFunc(slices.Clone(o.Subscriptions), func(sub *Subscription) bool {
		return inherited || s.subscriptions[sub.Filter] != nil
	})
}

// merge takes from an offer the missing subscriptions, which it returns, the consumed messages, and
// the packet ids that the next connection must release.
func (s *Session) merge(o *offer) (added []*Subscription) {
	for _, sub := range s.missing(o) {
		added = append(added, s.adopt(sub))
	}
	s.header.Merged = max(s.header.Merged, o.Stamp, someStamp)
	s.header.Born = max(s.header.Born, o.Born)
	for _, f := range o.Flights {
		// Until its PUBREL, the client would take another message with this id for a duplicate.
		unreleased := f.QoS == 2 && !o.isOwn() && !s.InFlight(f.ID)
		if unreleased && len(s.flights) < maxFlights {
			s.lastOrder++
			reserved := &Flight{ID: f.ID, QoS: f.QoS, Order: s.lastOrder}
			s.addFlight(reserved)
			s.Release(reserved)
		}
	}
	s.mergeHistories(o.Consumed)
	if s.jms != nil && !o.isOwn() {
		s.jms.forgotten = max(s.jms.forgotten, o.Forgotten)
	}
	s.header.Generation = max(s.header.Generation, o.Generation)
	if !o.Asks { // a released broker ends its session without a word
		s.continueFrom(o.topics())
	}
	return added
}

// acceptLate handles an offer that comes after the connect. New subscriptions need the rights of
// the client, so such an offer is left for the next connect if it is offline.
func (s *Session) acceptLate(o *offer) {
	h := &s.header
	if o.Expiry == 0 || o.Stamp >= h.Stamp || !s.accepts(o) {
		return
	}
	if o.Stamp < h.Born { // a clean start has ended that session, which the claim tells its broker
		s.t.network.Answer(o.from, s.claim())
		return
	}
	if s.jms != nil {
		o.dropForeignEnds(h.User)
	}
	s.dropPresumed(o)
	s.mergeEnded(o)
	if sub := s.subscriptions[jmsFilter]; s.jms != nil && sub != nil {
		s.keepOnly(definitionOf(sub), o)
		s.endGap(o)
	}
	if s.conn == nil && len(s.missing(o)) > 0 {
		s.unsettle()
		s.save()
		return
	}
	added := s.merge(o)
	if s.jms != nil {
		s.applyOffers(o)
		s.placeKept(o)
	}
	s.unsettle()
	s.save()
	s.resumeArrival([]*offer{o})
	for _, sub := range added {
		if s.conn != nil {
			s.front.Added(sub)
		}
	}
}

func (s *Session) arrive() {
	s.arrival = &arrival{since: s.t.rt.Mono(), holders: map[message.BrokerID]roaming.Route{}}
}

// resumeArrival answers offers, and goes on with the sources.
func (s *Session) resumeArrival(offers []*offer) {
	offers = slices.DeleteFunc(slices.Clone(offers), (*offer).isOwn)
	if s.arrival == nil && len(offers) == 0 {
		return
	}
	if s.arrival == nil {
		s.arrive()
	}
	a := s.arrival
	s.successors()
	for _, o := range offers {
		a.holders[o.from.Broker()] = o.from
	}
	s.t.rt.Soon(func() { // after the caller has stored the session
		s.WhenStored(func() {
			if s.arrival != a { // the session has left or ended during the write
				return
			}
			for _, o := range offers {
				s.answer(o)
			}
			s.advance()
		})
	})
}

// answer sends the pull for an offer, unless it is that of the first source, which advance pulls.
func (s *Session) answer(o *offer) {
	a, sources := s.arrival, s.header.Sources
	switch {
	case len(sources) == 0:
		s.pull(o.from, &pull{All: true})
	case sources[0].Broker != o.from.Broker():
		s.pull(o.from, &pull{}) // it is not that broker's turn yet
	case a.active: // the new offer means that the handover may have stopped
		s.stopSource()
	}
}

// successors makes the session's durable subscriptions take messages that are handed over, and
// returns the value of pull.To.
func (s *Session) successors() map[string]successor {
	a, all := s.arrival, map[string]successor{}
	for _, sub := range s.Subscriptions() {
		all[sub.Filter] = successor{}
		d := s.durable(sub.Durable)
		if d == nil || !sub.ownsDurable() {
			continue
		}
		if d.Successor == nil || d.Successor.Key == 0 {
			key := int64(s.t.rt.Rand()>>1 | 1) // positive, because 0 is no key
			d.BeginSuccession(key)
			d.Successor.Consumed(s.historyOf(sub.Filter).Encode())
		}
		all[sub.Filter] = successor{d.Dest.ID, d.Successor.Key, s.definition(sub)}
	}
	loop.Stop(&a.end)
	a.end = s.t.rt.After(2*s.t.cfg.FollowTimeout, s.endArrival)
	return all
}

// endArrival frees the memory of the successors. A broker that still forwards is refused, and makes
// a new offer.
func (s *Session) endArrival() {
	if len(s.header.Sources) > 0 {
		return
	}
	s.arrival = nil
	for _, sub := range s.durableSubscriptions() {
		if d := s.durable(sub.Durable); d != nil {
			d.Successor = nil
		}
	}
}

func (s *Session) pull(from roaming.Route, p *pull) {
	p.Stamp = s.header.Stamp
	p.To = s.successors()
	if s.jms != nil {
		p.Forgotten = s.forgottenForPull()
	}
	if s.jms != nil && s.jms.gap != nil {
		p.Gap = s.gapForPull()
		s.jms.gap.addFollower(from)
	}
	p.Ended = map[string]roaming.Stamp{}
	for filter := range p.To {
		if stamp := s.ended[filter]; stamp != 0 {
			p.Ended[filter] = stamp
		}
	}
	s.send(from, note{Pull: p})
}

// advance starts on the first source. One that cannot be reached is skipped if the client is
// waiting.
func (s *Session) advance() {
	a, h := s.arrival, &s.header
	if a.active || len(h.Sources) == 0 {
		return
	}
	from, reached := a.holders[h.Sources[0].Broker]
	next := h.Sources[0]
	isKeptElsewhere := next.Kept && next.Broker != s.t.rt.ID
	switch {
	case a.isUnknown && (isKeptElsewhere || next == s.t.liveSource()):
		// Until they know the subscription, other brokers keep messages that the live part does not get.
	case next.Broker == s.t.rt.ID:
		s.drain(next.Stamp)
	case reached:
		a.active = true
		a.number = s.t.rt.Rand()
		// A frozen source gets nothing more. A live one needs a last pull after the overlap.
		a.final = next.Stamp != livePart || s.t.rt.Mono() >= a.since+overlap
		s.pull(from, &pull{Only: &next, Number: a.number})
		s.awaitProgress()
	case s.conn != nil, s.t.network.Scope() == roaming.Alone:
		s.nextSource()
	}
}

// awaitProgress gives up on the first source if its route breaks, or if it sends nothing although
// its route is free.
func (s *Session) awaitProgress() {
	s.arrival.progressAt = s.t.rt.Mono()
	s.probeSource(idleProbes)
}

// probeSource waits for a number of further quick probes.
func (s *Session) probeSource(left int) {
	a, rt := s.arrival, s.t.rt
	loop.Stop(&a.timer)
	a.timer = rt.After(probePause, func() {
		timer := a.timer
		sentAt := rt.Mono()
		s.t.network.Probe(a.holders[s.header.Sources[0].Broker], func(incomplete bool) {
			switch {
			case s.arrival != a || a.timer != timer: // another timer means another state
			case incomplete:
				s.skipSource()
			case rt.Mono()-sentAt > quickProbe && rt.Mono()-a.progressAt < channels.MaxWait:
				s.probeSource(idleProbes)
			case left > 1:
				s.probeSource(left - 1)
			default:
				rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.NoAnswer,
					Of: s.header.ClientID, Text: "the previous broker of " + s.label() +
						" has stopped handing over its messages, which may now arrive out of order"})
				s.skipSource()
			}
		})
	})
}

// skipSource takes the first source for unreachable.
func (s *Session) skipSource() {
	delete(s.arrival.holders, s.header.Sources[0].Broker)
	s.stopSource()
	s.advance()
}

func (s *Session) onProgress(p *progress) {
	switch a := s.arrival; {
	case a == nil || a.timer == nil || a.number != p.Number: // it answers an earlier pull
	case !p.Done:
		s.awaitProgress()
	case a.final:
		s.nextSource()
	default: // pull the same source once more, when the overlap is over
		loop.Stop(&a.timer)
		a.timer = s.t.rt.After(max(0, a.since+overlap-s.t.rt.Mono()), func() {
			s.stopSource()
			s.advance()
		})
	}
}

func (s *Session) stopSource() {
	a := s.arrival
	loop.Stop(&a.timer)
	for _, d := range a.draining {
		d.EndDiversion()
	}
	a.active = false
	a.number = 0
	a.draining = nil
}

func (s *Session) nextSource() {
	a, h := s.arrival, &s.header
	s.stopSource()
	h.Sources = h.Sources[1:]
	s.save()
	s.advance()
	if len(h.Sources) == 0 && s.arrival == a {
		// The order is complete. Whatever the earlier brokers still get may come as it arrives.
		for _, id := range slices.Sorted(maps.Keys(a.holders)) {
			s.pull(a.holders[id], &pull{All: true})
		}
		clear(a.holders)
		s.t.rt.Soon(s.correctName)
	}
}

// drain moves the session's parts with a stamp into its durable subscriptions, and deletes each as
// soon as it is empty. It polls too, because a part also empties when its messages expire.
func (s *Session) drain(stamp roaming.Stamp) {
	a := s.arrival
	s.stopSource()
	s.successors()
	a.active = true
	again := func(after time.Duration) {
		loop.Stop(&a.timer)
		a.timer = s.t.rt.After(after, func() { s.drain(stamp) })
	}
	copying := false
	for _, sub := range s.durableSubscriptions() {
		name := sub.part(stamp)
		switch from, to := s.durable(name), s.durable(sub.Durable); {
		case name == "": // this filter has no such part
		case to != nil && to.Copying, from != nil && from.Copying && from.Size() == 0:
			copying = true
		case from == nil || to == nil || from.Size() == 0:
			s.dropPart(sub.Filter, name)
			copying = copying || s.subscriptions[sub.Filter].part(stamp) != "" // it was copied again
		default:
			a.draining = append(a.draining, from)
			s.t.handovers.HandOverLocally(from, to, func() {
				if stamp == livePart { // switch at once, or the part would fill again
					from.Frozen = true
					to.Frozen = false
				}
				again(0)
			})
		}
	}
	switch {
	case copying:
		again(copyPoll)
	case len(a.draining) > 0:
		again(drainPoll)
	default:
		s.nextSource()
	}
}
