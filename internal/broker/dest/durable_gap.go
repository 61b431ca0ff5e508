package dest

import (
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A subscriber may have had some of a subscription's messages on a broker that cannot be asked.
// Those are marked as redelivered. A mark uses up a delivery, so no other message gets one.

// historyGap says which of a subscription's messages its subscriber may have had on another broker.
type historyGap struct {
	pendingUpTo uint64 // the entries up to this position are marked, whatever their age
	// The entries up to unclaimedUpTo are marked, unless they are known to be from after
	// unclaimedUntil, which is in ms since the epoch.
	unclaimedUpTo  uint64
	unclaimedUntil int64

	// left, if not zero, is when the subscriber has left that broker. Older messages are marked when
	// they arrive, because they may have waited on that side of a partition.
	left instant
	// latest is for the latest gap, and earlier for those before it. A later gap or move says nothing
	// about what the subscriber has had during an earlier gap.
	latest, earlier olderEntries

	// marksHandovers means that a broker which hands messages over does not mark them itself.
	marksHandovers bool
	// sentBefore marks a peer's messages that have an earlier timestamp. EndGap does not end that.
	sentBefore int64
	leadMs     int64 // see MarkArrivalsBefore

	sharedUntil  int64 // see MarkSharedUntil
	sharedBefore int64 // see MarkSentBefore
}

// olderEntries selects the entries that a subscription had when a gap began. They are marked when
// they leave.
type olderEntries struct {
	// The entries up to upTo are selected if they are from before until, in ms since the epoch.
	upTo  uint64
	until int64
	// The entries between handedUpTo and leftAt were here before the subscriber left, and have not
	// followed it.
	handedUpTo, leftAt uint64
	// sparesLocal means that no peer can have had the messages that were published on this broker.
	sparesLocal bool
}

func (o *olderEntries) has(e *queue.Entry) bool {
	m, position := e.Message, message.Position(e.Seq)
	isOlder := position <= o.upTo && (m.BrokerInTime <= o.until || wasSentBefore(m, o.until))
	neverLeft := (o.handedUpTo < position && position <= o.leftAt) ||
		(o.sparesLocal && len(m.BrokerPath) == 0)
	return isOlder && !neverLeft
}

// add widens the selection, so that it has at least the entries of other too.
func (o *olderEntries) add(other olderEntries) {
	switch {
	case other.upTo == 0:
	case o.upTo == 0:
		*o = other
	default:
		o.upTo = max(o.upTo, other.upTo)
		o.until = max(o.until, other.until)
		o.handedUpTo = max(o.handedUpTo, other.handedUpTo)
		o.leftAt = min(o.leftAt, other.leftAt)
		o.sparesLocal = o.sparesLocal && other.sparesLocal
	}
}

// setGapAside makes the latest gap an earlier one, so that its entries are still marked.
func (s *Durable) setGapAside() {
	g := &s.gap
	g.earlier.add(g.latest)
	g.latest.upTo = 0
	if s.Size() == 0 { // the entries of all gaps have left
		g.earlier = olderEntries{}
	}
}

// MarkPending marks the messages that the subscription has now as redelivered.
func (s *Durable) MarkPending() { s.gap.pendingUpTo = uint64(s.Dest.r.rt.Sequence()) }

// MarkPendingUntil is like MarkPending, but spares the messages that both their timestamp and their
// arrival show to be from after a time, in ms since the epoch.
func (s *Durable) MarkPendingUntil(wall int64) {
	s.gap.unclaimedUpTo = uint64(s.Dest.r.rt.Sequence())
	s.gap.unclaimedUntil = max(s.gap.unclaimedUntil, wall)
}

// BeginGap marks the messages that the subscription has, if they are at least sinceLost old.
// Until EndGap, it marks those that peers forward, if they are at least sinceLeft old now.
// The messages of an earlier gap stay marked.
func (s *Durable) BeginGap(sinceLost, sinceLeft time.Duration) {
	rt := s.Dest.r.rt
	left := instant{mono: rt.Mono() - sinceLeft, wall: rt.Wall() - sinceLeft.Milliseconds()}
	if open := s.gap.left; open != (instant{}) {
		left = instant{mono: max(left.mono, open.mono), wall: max(left.wall, open.wall)}
	}
	s.gap.left = left
	s.setGapAside()
	s.gap.latest.upTo = uint64(rt.Sequence())
	s.gap.latest.until = rt.Wall() - sinceLost.Milliseconds()
	s.gap.latest.sparesLocal = false
}

// SpareLocal may follow BeginGap if the subscription has handed no message over. Those that were
// published on this broker are then not marked, unless their topics store messages for a peer too.
func (s *Durable) SpareLocal() {
	isForPeer := func(h *Binding) bool { return h.Sub.Metadata.Peer != "" }
	s.gap.latest.sparesLocal = true
	for _, h := range s.bindings {
		if slices.ContainsFunc(h.Topic.Bindings, isForPeer) {
			s.gap.latest.sparesLocal = false
		}
	}
}

// MarkHandovers marks all messages that are handed over, between BeginGap and EndGap.
func (s *Durable) MarkHandovers() { s.gap.marksHandovers = true }

// MarkArrivalsBefore marks the messages that peers forward from now on, if they were sent before a
// time in ms since the epoch. Messages that are handed over have their own marks. leadMs is how
// far the clock of that time may be ahead of this broker's clock.
func (s *Durable) MarkArrivalsBefore(wall, leadMs int64) {
	s.gap.sentBefore = wall
	s.gap.leadMs = leadMs
}

// MarkSharedUntil says that the subscriber may have used another subscription up to a time, in ms
// since the epoch. A message that was sent or has arrived by then is marked when it is delivered.
func (s *Durable) MarkSharedUntil(wall int64) { s.gap.sharedUntil = wall }

// MarkSentBefore is MarkSharedUntil for the messages of peers only. A time of 0 ends the marking.
func (s *Durable) MarkSentBefore(wall int64) { s.gap.sharedBefore = wall }

// EndGap stops the marking of messages that arrive. The earlier ones are still marked, because a
// history does not have the messages that were delivered and not acknowledged.
func (s *Durable) EndGap() {
	s.gap.left = instant{}
	s.gap.marksHandovers = false
}

// SubscriberLeft records that the subscriber has gone to another broker. It can get the messages
// that are here now only by a handover.
func (s *Durable) SubscriberLeft() {
	s.setGapAside()
	s.gap.latest.handedUpTo = 0
	s.gap.latest.leftAt = uint64(s.Dest.r.rt.Sequence())
}

// MissedMove withdraws SubscriberLeft, because the subscriber had been on another broker before.
// It may have received the subscription's messages there without a handover.
func (s *Durable) MissedMove() { s.gap.latest.leftAt = 0 }

// HandsOver must be called before an entry is sent to a successor on another broker.
func (s *Durable) HandsOver(e *queue.Entry) {
	s.MarkIfInGap(e)
	s.gap.latest.handedUpTo = max(s.gap.latest.handedUpTo, message.Position(e.Seq))
}

// MarkIfInGap must be called before an entry is delivered or moved. Marking it only then spares
// reading a backlog from the store.
func (s *Durable) MarkIfInGap(e *queue.Entry) {
	d, m := &s.gap, e.Message
	position := message.Position(e.Seq)
	isOlder := d.latest.has(e) || d.earlier.has(e)
	isShared := d.sharedUntil != 0 &&
		(m.BrokerInTime <= d.sharedUntil || wasSentBefore(m, d.sharedUntil+1))
	isShared = isShared || (d.sharedBefore != 0 && wasSentBefore(m, d.sharedBefore))
	isUnclaimed := position <= d.unclaimedUpTo &&
		min(m.BrokerInTime, network.SentAt(m)) <= d.unclaimedUntil
	if position <= d.pendingUpTo || isOlder || isShared || isUnclaimed {
		s.Dest.MarkRedelivered(e)
	}
}

// wasSentBefore reports whether a peer's message is older than a time, by its producer's clock. If
// that clock is behind, some messages are marked needlessly.
func wasSentBefore(m *message.Message, wall int64) bool {
	sent := network.SentAt(m)
	return len(m.BrokerPath) > 0 && sent != 0 && sent < wall
}

// isDepositInGap reports whether a peer's message may have been published in time for the
// subscriber to get it on the other broker.
func (s *Durable) isDepositInGap(k *Deposit) bool {
	m, left := k.Message, s.gap.left
	if len(m.BrokerPath) == 0 {
		return false
	}
	if network.SentAt(m) == 0 && k.age() > 0 {
		published := s.Dest.r.rt.Wall() - k.age().Milliseconds()
		if published+s.gap.leadMs < s.gap.sentBefore {
			return true
		}
	}
	// A broker that restarts takes its messages for younger than they are, so the producer's clock
	// counts too.
	isOldByAge := left != instant{} && k.age() > 0 && s.Dest.r.rt.Look()-k.age() < left.mono
	return isOldByAge || wasSentBefore(m, max(left.wall, s.gap.sentBefore))
}

// Marked returns a message that another broker has handed over as the subscription must store it.
func (s *Durable) Marked(m *message.Message) *message.Message {
	if !s.gap.marksHandovers {
		return m
	}
	return redelivered(m)
}

// redelivered returns a message with the mark.
func redelivered(m *message.Message) *message.Message {
	if m.RedeliveryCounter == 0 {
		m = m.Clone()
		m.RedeliveryCounter = 1
	}
	return m
}
