package sessions

import (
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
	// overlap is how long after a move new messages still reach the client through its old broker. By
	// then the publishers' brokers are expected to know the successor's subscriptions.
	overlap = 3 * time.Second
	// The route to a source that reports no progress is probed after each probePause. The source is
	// skipped after idleProbes probes in a row that have each returned within quickProbe. A slower
	// probe has waited behind messages, and the source's next report may be waiting there too.
	probePause = time.Second
	idleProbes = 3
	quickProbe = 250 * time.Millisecond
	// copyPoll is how often a session checks whether kept messages have been copied for it.
	copyPoll = 100 * time.Millisecond
	// drainPoll is how often a durable subscription that is being emptied is checked, because its
	// messages may expire.
	drainPoll = time.Second
)

// arrival is the state of a session that takes messages from its earlier brokers.
type arrival struct {
	s       *session
	since   time.Duration
	holders map[message.BrokerID]roaming.Route // the brokers that have sent session states
	// onlyKept has the holders whose session states were all about kept messages.
	onlyKept map[message.BrokerID]bool
	end      loop.Timer // ends the detection of duplicate handovers
	// stored is the session's latest connect time that is known to be durable.
	stored roaming.ConnectTime

	keptFirst bool // kept messages may still be made sources before the live part
	isUnknown bool // other brokers may not know the subscription yet

	// These fields are the state of the first source, whose messages are being taken.
	active     bool
	number     uint64 // identifies the pull that was sent to the source
	final      bool   // no further pull is needed when the source is done
	timer      loop.Timer
	progressAt time.Duration   // time of the pull or of the last progress report; monotonic
	draining   []*dest.Durable // the source's parts, if the source is on this broker
}

func (s *session) arrive() *arrival {
	if s.arrival == nil {
		s.arrival = &arrival{s: s, since: s.t.rt.Mono(), holders: map[message.BrokerID]roaming.Route{},
			onlyKept: map[message.BrokerID]bool{}}
	}
	return s.arrival
}

// resumeArrival answers each session state with a pull, and continues with the session's sources.
func (s *session) resumeArrival(states []*sessionState) {
	states = slices.DeleteFunc(slices.Clone(states), (*sessionState).isOwn)
	if s.arrival == nil && len(states) == 0 {
		return
	}
	a := s.arrive()
	a.successors()
	for _, st := range states {
		from := st.from.Broker()
		wasOnlyKept, isKnown := a.onlyKept[from]
		a.onlyKept[from] = st.isKept() && (wasOnlyKept || !isKnown)
		a.holders[from] = st.from
	}
	s.t.rt.Soon(func() { // after the caller has stored the session
		a.whenStored(func() {
			for _, st := range states {
				a.answer(st)
			}
			a.advance()
		})
	})
}

// whenStored calls f once the session is durable, unless it leaves or ends during the write.
func (a *arrival) whenStored(f func()) {
	s := a.s
	at := s.header.ConnectTime
	s.WhenStored(func() {
		if s.arrival == a {
			a.stored = max(a.stored, at)
			f()
		}
	})
}

// answer sends the pull that answers a session state. If the state's broker is the first source,
// advance sends that pull instead.
func (a *arrival) answer(st *sessionState) {
	sources := a.s.header.Sources
	switch {
	case len(sources) == 0:
		a.pull(st.from, &pull{All: true})
	case sources[0].Broker != st.from.Broker():
		a.pull(st.from, &pull{}) // an empty pull tells that broker to wait for its turn
	case a.active: // the new session state means that the handover may have stopped
		a.stopSource()
	}
}

// successors prepares the session's durable subscriptions for messages that are handed over, and
// returns their addresses for pull.To.
func (a *arrival) successors() map[string]successor {
	s := a.s
	all := map[string]successor{}
	for _, sub := range s.Subscriptions() {
		all[sub.Filter] = successor{}
		d := s.durable(sub.Durable)
		if d == nil || !sub.ownsDurable() {
			continue
		}
		s.beginSuccession(d, sub.Filter)
		all[sub.Filter] = successor{ID: d.Dest.ID, Key: d.Successor.Key}
	}
	loop.Stop(&a.end)
	a.end = s.t.rt.After(2*s.t.cfg.FollowTimeout, a.finish)
	return all
}

// beginSuccession lets the durable subscription of a filter take messages that are handed over.
func (s *session) beginSuccession(d *dest.Durable, filter string) {
	if d.Successor == nil || d.Successor.Key == 0 {
		key := int64(s.t.rt.Rand()>>1 | 1) // positive, because 0 is no key
		d.BeginSuccession(key)
		d.Successor.Consumed(s.history.of(filter).Encode())
	}
}

// finish frees the memory with which the durable subscriptions detect duplicate handovers. A broker
// that still hands messages over is then refused, and sends its session state again.
func (a *arrival) finish() {
	s := a.s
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

func (a *arrival) pull(from roaming.Route, p *pull) {
	s := a.s
	p.ConnectTime = s.header.ConnectTime
	p.To = a.successors()
	p.IsForKept = s.t.isMQTT() && a.onlyKept[from.Broker()]
	p.Ended = map[string]roaming.ConnectTime{}
	s.client.completePull(p, from)
	for filter := range p.To {
		if at := s.history.ended[filter]; at != 0 {
			p.Ended[filter] = at
		}
	}
	send := func() { s.send(from, sessionMessage{Pull: p}) }
	if a.stored == p.ConnectTime {
		send()
		return
	}
	// The client has connected again during the arrival. The pull makes the earlier broker give up its
	// history to that connection, which a crash of this broker must not be able to undo.
	a.whenStored(send)
}

// advance starts to take the messages of the first source. A source that cannot be reached is
// skipped if the client is connected.
func (a *arrival) advance() {
	s := a.s
	h := &s.header
	if a.active || len(h.Sources) == 0 {
		return
	}
	from, reached := a.holders[h.Sources[0].Broker]
	next := h.Sources[0]
	isKeptElsewhere := next.Kept && next.Broker != s.t.rt.ID
	switch {
	case a.isUnknown && (isKeptElsewhere || next == s.t.liveSource()):
		// Wait. Until other brokers know the subscription, they keep messages that the live part misses.
	case next.Broker == s.t.rt.ID:
		a.drain(next.ConnectTime)
	case reached:
		a.active = true
		a.number = s.t.rt.Rand()
		// A frozen source gets no new messages, so one pull is enough. A live source still gets messages
		// during the overlap time, and needs a last pull after it.
		a.final = next.ConnectTime != livePart || s.t.rt.Mono() >= a.since+overlap
		a.pull(from, &pull{Only: &next, Number: a.number})
		a.awaitProgress()
	case s.conn != nil, s.hasStoppedMoving():
		a.nextSource()
	}
}

// awaitProgress gives up on the first source if its route breaks, or if it sends nothing although
// its route is free.
func (a *arrival) awaitProgress() {
	a.progressAt = a.s.t.rt.Mono()
	a.probeSource(idleProbes)
}

// probeSource probes the route to the first source. It skips the source if no progress is reported
// during left more probes that return quickly.
func (a *arrival) probeSource(left int) {
	s := a.s
	rt := s.t.rt
	loop.Stop(&a.timer)
	a.timer = rt.After(probePause, func() {
		timer := a.timer
		sentAt := rt.Mono()
		s.t.network.Probe(a.holders[s.header.Sources[0].Broker], func(incomplete bool) {
			switch {
			case s.arrival != a || a.timer != timer: // the arrival has moved on since the probe was sent
			case incomplete:
				a.skipSource()
			case rt.Mono()-sentAt > quickProbe && rt.Mono()-a.progressAt < channels.MaxWait:
				a.probeSource(idleProbes)
			case left > 1:
				a.probeSource(left - 1)
			default:
				rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.NoAnswer,
					Of: s.header.ClientID, Text: "the previous broker of " + s.client.label() +
						" has stopped handing over its messages, which may now arrive out of order"})
				a.skipSource()
			}
		})
	})
}

// skipSource treats the first source as unreachable, and goes on to the next.
func (a *arrival) skipSource() {
	delete(a.holders, a.s.header.Sources[0].Broker)
	a.stopSource()
	a.advance()
}

func (a *arrival) onProgress(p *progress) {
	switch {
	case a.timer == nil || a.number != p.Number: // the report answers an earlier pull
	case !p.Done:
		a.awaitProgress()
	case a.final:
		a.nextSource()
	default: // the source is done for now; pull it once more when the overlap time is over
		loop.Stop(&a.timer)
		a.timer = a.s.t.rt.After(max(0, a.since+overlap-a.s.t.rt.Mono()), func() {
			a.stopSource()
			a.advance()
		})
	}
}

func (a *arrival) stopSource() {
	loop.Stop(&a.timer)
	for _, d := range a.draining {
		d.EndDiversion()
	}
	a.active = false
	a.number = 0
	a.draining = nil
}

func (a *arrival) nextSource() {
	s := a.s
	h := &s.header
	a.stopSource()
	h.Sources = h.Sources[1:]
	s.save()
	a.advance()
	if len(h.Sources) == 0 && s.arrival == a {
		// All sources are done. The order no longer matters for what the earlier brokers still receive.
		for _, id := range slices.Sorted(maps.Keys(a.holders)) {
			a.pull(a.holders[id], &pull{All: true})
		}
		clear(a.holders)
	}
}

// drain moves the session's parts with a given connect time into its durable subscriptions, and
// deletes each as soon as it is empty. It polls too, because a part also empties when its messages
// expire.
func (a *arrival) drain(at roaming.ConnectTime) {
	s := a.s
	a.stopSource()
	a.successors()
	a.active = true
	again := func(after time.Duration) {
		loop.Stop(&a.timer)
		a.timer = s.t.rt.After(after, func() { a.drain(at) })
	}
	copying := false
	for _, sub := range s.durableSubscriptions() {
		name := sub.part(at)
		switch from, to := s.durable(name), s.durable(sub.Durable); {
		case name == "": // this filter has no such part
		case from != nil && from.IsFilling() && from.Size() == 0:
			copying = true
		case from == nil || to == nil || from.Size() == 0:
			s.dropPart(sub.Filter, name)
			copying = copying || s.subscriptions[sub.Filter].part(at) != "" // a further copy has begun
		default:
			a.draining = append(a.draining, from)
			s.t.handovers.HandOverLocally(from, to, func() {
				if at == livePart { // unfreeze to at once, or the live part would fill again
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
		a.nextSource()
	}
}
