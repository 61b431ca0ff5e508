package ingress

import (
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// After a reconnect, a failover client replays its state in this order, and sends nothing new
// meanwhile (ConnectionStateTracker.restore and FailoverTransport.restoreTransport in ActiveMQ):
//
//  1. its open producers;
//  2. its open transactions, each with the producers that were closed during the transaction;
//  3. its unanswered sends and, with trackMessages, its latest answered sends.
//
// A replay can stall for any time, so only the order of the commands proves that a send is new.
// This file finds two such proofs: that a producer was opened after the replay, and how far each
// client has got when this broker stops.

// connectionReplay is what a connection's commands show about its client's replay.
type connectionReplay struct {
	// hasRestoredProducers means that the client is past steps 1 and 2.
	hasRestoredProducers bool
	highest              network.ProducerNumber // of the producers that it has opened
	// hasForeignIDs means that the id of one of its messages did not name the message's producer.
	hasForeignIDs bool
}

// replayState is the same for one producer.
type replayState struct {
	// isNew means that the producer has not existed before this connection.
	isNew bool
	// isCaughtUp means that the producer has sent a message that this broker did not know. Its earlier
	// connections to this broker have therefore not got further than lastSequence.
	isCaughtUp   bool
	lastSequence int64
}

// opensOnlyNewProducers reports whether the client has no producer left to restore.
func (sd *Sender) opensOnlyNewProducers() bool {
	return !sd.conn.Info.FailoverReconnect || sd.replay.hasRestoredProducers
}

func (sd *Sender) noteOpened(p *Producer) {
	p.replay.isNew = sd.opensOnlyNewProducers()
	if number := network.NumberOf(p.Info.ID); number.Compare(sd.replay.highest) > 0 {
		sd.replay.highest = number
	}
}

// noteSent is called for each message of a failover client.
func (sd *Sender) noteSent(p *Producer, m *message.Message) {
	if m.Transaction.IsZero() { // it belongs to step 3, or is new
		sd.replay.hasRestoredProducers = true
	}
	if m.ID.Producer != p.Info.ID {
		sd.replay.hasForeignIDs = true
	}
	p.replay.lastSequence = max(p.replay.lastSequence, m.ID.Sequence)
}

// NoteRemoval is called for each RemoveInfo. No client keeps a removal that needs no response for
// its replay. The removals of step 2 are made for the replay, and have no command id.
func (sd *Sender) NoteRemoval(cmd *message.RemoveInfo) {
	if cmd.CommandID != 0 && !cmd.ResponseRequired {
		sd.replay.hasRestoredProducers = true
	}
}

// noteUnknownHere is called for a client's message that is no duplicate on this broker. A flagged
// message proves nothing, because this broker may have lost it in a crash.
func (s *Send) noteUnknownHere() {
	if s.producer != nil && s.Message.RedeliveryCounter == 0 {
		s.producer.replay.isCaughtUp = true
	}
}

// followsReplay reports whether a message of the producer has certainly never been sent before.
func (p *Producer) followsReplay(m *message.Message) bool {
	return p.replay.isNew && m.ID.Producer == p.Info.ID
}

// noteLastSends is called when a connection gets no more responses. During a stop, it records how
// far a failover client has got.
func (sd *Sender) noteLastSends() {
	in, c := sd.in, sd.conn
	if !in.rt.Stopping() || !c.Opened || !c.FailsOver() {
		return
	}
	_, isNoted := in.lastSends[c.ID]
	if isNoted || sd.replay.hasForeignIDs || !sd.opensOnlyNewProducers() {
		return
	}
	last := network.LastSends{Connection: c.ID, Highest: sd.replay.highest}
	for _, p := range sd.sorted() {
		if p.replay.isNew || p.replay.isCaughtUp {
			last.Open = append(last.Open,
				network.LastSend{Producer: network.NumberOf(p.Info.ID), Sequence: p.replay.lastSequence})
		}
	}
	if in.lastSends == nil {
		in.lastSends = map[message.ConnectionID]network.LastSends{}
	}
	in.lastSends[c.ID] = last
}

// LastSends returns how far the failover clients have got that a stop has finished.
func (in *Ingress) LastSends() []network.LastSends {
	all := make([]network.LastSends, 0, len(in.lastSends))
	for _, id := range slices.Sorted(maps.Keys(in.lastSends)) {
		all = append(all, in.lastSends[id])
	}
	return all
}

// mayBeTakenLate reports whether TakesLate may have been true for the send on another broker.
func (s *Send) mayBeTakenLate() bool {
	return unconfirmed(s.header) && s.tx == nil && s.Message.Persistent
}
