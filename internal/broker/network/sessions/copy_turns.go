package sessions

import (
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// The namesakes of a new subscription often have the same backlog. So the session asks them in
// turn, and tells each which messages have arrived. A namesake's turn ends when it has sent the
// messages that it has now; its copy then stays open for late messages.

// turnSilence ends the turn of a namesake that sends nothing, for example because its link has
// failed. Its copy goes on, so the price of a mistake is only that messages cross a link twice.
const turnSilence = copyMargin

// copyTurns is the order in which a session asks its namesakes for their backlogs.
type copyTurns struct {
	waiting []copyTurn
	asked   message.BrokerID // the broker whose turn it is, or ""
	silence loop.Timer
}

// copyTurn is a namesake that has a backlog for the session.
type copyTurn struct {
	broker message.BrokerID
	// ask sends the request, and reports whether the backlog was still needed.
	ask func() bool
}

// askInTurn asks a namesake for its backlog when its turn has come.
func (s *session) askInTurn(turn copyTurn) {
	if s.turns == nil {
		s.turns = &copyTurns{}
	}
	turns := s.turns
	isOfSameBroker := func(x copyTurn) bool { return x.broker == turn.broker }
	switch i := slices.IndexFunc(turns.waiting, isOfSameBroker); {
	case turns.asked == "" || turns.asked == turn.broker:
		s.beginTurn(turn)
	case i >= 0:
		turns.waiting[i] = turn // the route may have changed
	case len(turns.waiting) == maxNamesakes: // it is asked at once, which only costs traffic
		s.beginTurn(turn)
	default:
		turns.waiting = append(turns.waiting, turn)
	}
}

func (s *session) beginTurn(turn copyTurn) {
	if turn.ask() {
		s.turns.asked = turn.broker
		s.watchTurn()
	}
}

func (s *session) watchTurn() {
	turns, offered := s.turns, s.offeredCopies()
	loop.Stop(&turns.silence)
	turns.silence = s.t.rt.After(turnSilence, func() {
		if s.offeredCopies() != offered {
			s.watchTurn()
		} else {
			s.endTurn(turns.asked)
		}
	})
}

// offeredCopies returns a number that changes whenever a copy arrives for the session.
func (s *session) offeredCopies() (n uint64) {
	for _, sub := range s.durableSubscriptions() {
		if d := s.durable(sub.Durable); d != nil && d.Successor != nil {
			n += d.Successor.Offered
		}
	}
	return n
}

// endTurn asks the next namesake, if it is the turn of the given broker.
func (s *session) endTurn(broker message.BrokerID) {
	turns := s.turns
	if turns == nil || turns.asked != broker {
		return
	}
	loop.Stop(&turns.silence)
	turns.asked = ""
	if s.t.byClientID[s.header.ClientID] != s || s.header.left() || s.t.rt.Stopping() {
		turns.waiting = nil
	}
	for turns.asked == "" && len(turns.waiting) > 0 {
		next := turns.waiting[0]
		turns.waiting = turns.waiting[1:]
		s.beginTurn(next)
	}
}
