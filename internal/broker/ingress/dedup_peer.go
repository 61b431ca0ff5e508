package ingress

import (
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Bounds of the number of duplicate-detection records per peer and destination. The upper one takes
// about 40 MB.
const (
	MinDedupRecords = 2000
	maxDedupRecords = 1 << 18
)

// MaxPeerPrefetch caps the prefetch that a peer claims to use.
const MaxPeerPrefetch = 1 << 16

// checkPeerDuplicate is checkDuplicate for a peer's message. It drops and confirms a duplicate, and
// writes the duplicate-detection record of a new message. Peering.Route does the same for routed
// topic messages, which have records of their own.
func (in *Ingress) checkPeerDuplicate(d *dest.Destination, s *Send) outcome {
	in.peers.ReceivedFrom(s.Peer.ID)
	if in.peering.Route(d, s) {
		return finished
	}
	state := s.lookup(d)
	if state == audit.Unknown {
		in.addRecord(d, s)
		in.checkSentHereToo(d, s)
		if d.Name.IsTopic() {
			in.checkForgotten(d, s)
			d.Dedup.SetAdmitted(s.key, in.rt.Sequence()+1)
		}
		return proceed
	}
	if !in.offerToNewSubscribers(d, s) {
		s.CountDuplicate(d)
		in.deadLetterDuplicate(d, s.Message)
	}
	if d.IsPlainQueue() && !s.Peer.Hopwire {
		in.stateOf(d).lastResend = in.rt.Mono()
	}
	in.peering.RouteDuplicate(d, s)
	if state == audit.Durable && in.recordCoversCopies(d, s) {
		s.Answer(nil)
	} else {
		s.ConfirmDuplicate()
	}
	return finished
}

// DedupKey returns the key of the message's duplicate-detection record on this broker.
func (s *Send) DedupKey() message.DedupKey {
	return message.NewDedupKey(s.Message, s.Name, s.Message.BrokerPath, s.in.rt.ID)
}

// IsPeerDuplicate reports whether a peer's message has arrived at d before.
func (s *Send) IsPeerDuplicate(d *dest.Destination) bool { return s.lookup(d) != audit.Unknown }

// lookup returns what is known of a peer's message, and sets s.key and s.pathHash.
func (s *Send) lookup(d *dest.Destination) audit.State {
	m := s.Message
	s.key = s.DedupKey()
	if !d.Name.IsTopic() {
		s.pathHash = pathHash(m.BrokerPath, s.Peer)
	}
	switch {
	case d.Dedup.Lookup(s.key) != audit.Unknown:
		return d.Dedup.Covers(s.key, s.pathHash)
	case s.wasSentHere(d), d.WasFed(s.Peer.ID, m):
		return audit.Pending
	}
	return audit.Unknown
}

// wasSentHere reports whether d has a peer's message from that message's producer too.
func (s *Send) wasSentHere(d *dest.Destination) bool {
	m := s.Message
	return !message.Visited(m.BrokerPath, s.in.rt.ID) && (hasLocalCopy(d, m.ID) || d.HasClientCopy(m))
}

// recordCoversCopies reports whether a durable record proves that the message's copies are durable.
// A topic's record may be in memory only, while its durable subscriptions or other members of a
// composite are still being written.
func (in *Ingress) recordCoversCopies(d *dest.Destination, s *Send) bool {
	return d.IsPlainQueue() || !slices.ContainsFunc(s.Name.Split(), func(to message.Destination) bool {
		d := in.dests.Find(to)
		return d != nil && d.Stores(s.Message)
	})
}

// addRecord adds the record of a new message. It is stored if the message is.
func (in *Ingress) addRecord(d *dest.Destination, s *Send) {
	peer := s.Peer.ID
	key := audit.WithPath(s.key, s.pathHash)
	if d.Name.IsTopic() {
		key = audit.WithHops(s.key, len(s.Message.BrokerPath))
	}
	if !s.storesRecord(d) {
		d.Dedup.Remember(peer, key)
	} else {
		in.storeRecord(d, peer, key)
		s.recordPending = true
		in.journal.WhenDurable(func() {
			d.Dedup.Confirm(key)
			s.recordPending = false
			s.ConfirmWhenSafe()
		})
	}
	in.keepForDetours(d, s)
	in.pruneRecords(d, peer)
}

func (in *Ingress) pruneRecords(d *dest.Destination, peer message.BrokerID) {
	if below, ok := d.Dedup.Prune(peer); ok {
		in.dropRecords(d, peer, below)
	}
}

// RecordRelay adds a record for relaying m, a clone of the send's message, to some target brokers.
// It reports false if there already is one.
func (s *Send) RecordRelay(d *dest.Destination, m *message.Message, to []message.BrokerID) bool {
	key := message.NewDedupKey(m, s.Name, m.BrokerPath, s.in.rt.ID).ForTargets(to)
	if d.Dedup.Lookup(key) != audit.Unknown {
		return false
	}
	d.Dedup.RaiseLimit(s.Peer.ID, 2*recordLimit(d, s.Peer))
	s.in.addRecord(d, &Send{Peer: s.Peer, Message: m, key: key, answered: true})
	return true
}

func (in *Ingress) storeRecord(d *dest.Destination, peer message.BrokerID, key message.DedupKey) {
	in.journal.Add(store.Op{Kind: store.PutDedup, Dest: d.ID, Peer: peer,
		Dedup: store.DedupRecord{N: d.Dedup.AddPending(peer, key), Key: key}})
	in.journal.Touch(&d.State)
}

func (in *Ingress) dropRecords(d *dest.Destination, peer message.BrokerID, below uint64) {
	if in.rt.Persistent && !d.Name.IsTemp() {
		in.journal.Add(store.Op{Kind: store.DropDedup, Dest: d.ID, Peer: peer,
			Dedup: store.DedupRecord{N: below}})
	}
}

// recordLimit returns how many records to keep for a peer: twice the number of messages that it can
// have in doubt. It has one window for this broker, one for each broker beyond, and one for each
// consumer if it does not use conduit subscriptions. A limit is never lowered, because messages for
// consumers that have left may still be in doubt.
func recordLimit(d *dest.Destination, peer *network.Peer) int {
	windows := 1 + len(d.Bridges)
	if peer.PerConsumer {
		windows += len(d.Consumers)
	}
	return min(maxDedupRecords, max(MinDedupRecords, 2*min(peer.Prefetch, MaxPeerPrefetch)*windows))
}

// offerToNewSubscribers publishes a duplicate topic message to the subscribers that have come since
// the original, and reports whether there are any. A peer resends it for a retroactive consumer.
func (in *Ingress) offerToNewSubscribers(d *dest.Destination, s *Send) (offered bool) {
	m := s.Message
	isRetained := m.Arrival != 0 // package retained serves the new subscribers
	if !d.Name.IsTopic() || s.purpose != Now || isRetained || m.Expired(in.rt.Wall()) {
		return false
	}
	if s.wasSentHere(d) { // without a record, all subscribers would count as new
		return false
	}
	sequence := d.Dedup.Admitted(s.key)
	stampOnce := func() {
		if !offered {
			in.stamp(s)
		}
		offered = true
	}
	for _, c := range d.Consumers {
		if c.Missed(m.ID, sequence) {
			stampOnce()
			c.Publish(d, m)
		}
	}
	for _, b := range d.Bridges {
		if b.Missed(sequence) {
			stampOnce()
			b.Republish(d, m)
		}
	}
	if offered {
		d.Dedup.SetAdmitted(s.key, in.rt.Sequence())
	}
	return offered
}

// LastResend returns when an ActiveMQ peer last sent a duplicate to a queue, or 0. A message that
// is replayed to that peer too soon afterwards would be deleted by the peer's late acknowledgement.
func (in *Ingress) LastResend(d *dest.Destination) time.Duration {
	if st := in.state.Peek(d); st != nil {
		return st.lastResend
	}
	return 0
}

// Known answers a peer's question which of its in-doubt messages have arrived. The answer rests on
// durable records only, so it waits for records that are being written. seen says that clients may
// have received the unknown messages from a previous run of this broker.
func (in *Ingress) Known(peer message.BrokerID, keys []network.InDoubtKey,
	done func(known []bool, seen bool)) {
	asker := &network.Peer{ID: peer, Hopwire: true}
	for _, k := range keys {
		d := in.dests.Find(k.Destination)
		if d == nil {
			continue
		}
		d.MarkUsed()
		if !in.LoadDedup(d, func() { in.Known(peer, keys, done) }) {
			return
		}
		d.Dedup.RaiseLimit(peer, recordLimit(d, asker))
	}
	in.dropAskedForwards(peer, keys)
	answer := func() {
		known := make([]bool, len(keys))
		for i, k := range keys {
			known[i] = in.recordState(k) == audit.Durable || in.endedTemps.has(peer, k)
		}
		done(known, !in.peers.HasReceivedFrom(peer) || slices.ContainsFunc(keys, in.mayHaveLostReply))
	}
	pending := func(k network.InDoubtKey) bool { return in.recordState(k) == audit.Pending }
	if slices.ContainsFunc(keys, pending) {
		in.journal.WhenAllDurable(answer)
	} else {
		answer()
	}
}

// mayHaveLostReply reports whether a temporary queue may have ended, with its records, since a
// message was forwarded to it. Its owner creates it again after a failover.
func (in *Ingress) mayHaveLostReply(k network.InDoubtKey) bool {
	if !k.Destination.IsTemp() {
		return false
	}
	d := in.dests.Find(k.Destination)
	return d == nil || d.Temp.Owner == nil || d.Temp.Owner.Info.FailoverReconnect
}

func (in *Ingress) recordState(k network.InDoubtKey) audit.State {
	if d := in.dests.Find(k.Destination); d != nil && d.Dedup != nil {
		return d.Dedup.Covers(k.Key, k.PathHash)
	}
	return audit.Unknown
}

// dropAskedForwards drops the blocked sends that a peer asks about. The peer learns that they have
// not arrived, and may deliver them elsewhere.
func (in *Ingress) dropAskedForwards(peer message.BrokerID, keys []network.InDoubtKey) {
	if !in.AnyBlocked() {
		return
	}
	asked := make(map[network.InDoubtKey]bool, len(keys))
	for _, k := range keys {
		asked[k] = true
	}
	for _, q := range in.flow.blocked {
		for _, s := range q.sends {
			if !q.has(s) || s.Peer == nil || s.Peer.ID != peer {
				continue
			}
			k := network.InDoubtKey{Destination: s.Name, Key: s.DedupKey()}
			byAnyPath := asked[k]
			k.PathHash = pathHash(s.Message.BrokerPath, s.Peer)
			if byAnyPath || asked[k] {
				q.remove(s)
				s.confirmTakenBack()
				q.dest.CountReason(message.TakenBack, 1)
				in.rt.Emit(event.Event{Kind: event.ForwardReclaimed, Reason: message.TakenBack,
					Dest: q.dest.Name, Text: s.Message.ID.String(), Count: 1})
			}
		}
	}
}

// confirmTakenBack tells a peer at once that its query has dropped the send. The answer to the
// query may wait for other messages' records, for as long as the disk is full. This is no refusal,
// so it is not counted as one.
func (s *Send) confirmTakenBack() {
	x := &message.Throwable{Class: message.TakenBack.Class(), Kind: message.Limit,
		Message: "the message was blocked by flow control, and its sender has taken it back"}
	c := s.Conn
	if c == nil {
		s.Answer(x)
		return
	}
	s.Abandon()
	if !c.Closed && s.header.ResponseRequired {
		c.SendError(&s.header, x)
	}
}
