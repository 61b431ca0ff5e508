package session

import (
	"cmp"

	"hopwire/internal/domain/message"
)

// carrier is the network.Carrier of a session. It serves the handovers of durable subscriptions,
// which the local broker starts itself, and which may pass through it.
type carrier struct{ *Session }

// maxCarried is the number of unanswered requests at which Carry refuses, because a peer's
// messages could fill the memory.
const maxCarried = 1 << 18

// Refuses implements network.Carrier.
func (s carrier) Refuses(m *message.Message) message.Reason {
	return cmp.Or(s.table.Rules.Refuses(m.Destination), s.cannotCarry(m))
}

// Carry implements network.Carrier.
func (s carrier) Carry(m *message.Message, done func(error)) {
	if s.stopping || len(s.requests) >= maxCarried {
		s.fail(done)
		return
	}
	s.sendRequest(m, m.RedeliveryCounter, request{
		answered: func(refusal *message.Throwable) {
			if refusal != nil {
				done(refusal)
			} else {
				done(nil)
			}
		},
		abandoned: func() { s.fail(done) },
	})
}

func (s carrier) fail(done func(error)) {
	s.group.env.Soon(func() {
		done(message.Errorf(message.Unavailable, "the bridge to %s is down or busy", s.peer.Name))
	})
}
