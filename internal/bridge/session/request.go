package session

import (
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// request is a message that the local broker sends itself: a loan to a shared subscription, or a
// part of an MQTT session's backlog. It is not among the pending forwards, because its response may
// take as long as a client or a distant broker does.
type request struct {
	answered  func(refusal *message.Throwable) // nil means that the peer has taken it
	abandoned func()                           // the link has ended first; may be nil
}

func (s *Session) sendRequest(m *message.Message, redelivery int32, r request) {
	m = s.outgoing(network.Delivery{Message: m, Redelivery: redelivery})
	m.ResponseRequired = true
	s.requests[s.send(m)] = r
}

// onRequestAnswered reports whether a response belongs to a request, and passes it on if so.
func (s *Session) onRequestAnswered(response *message.Response) bool {
	r, ok := s.requests[response.Correlation]
	if !ok {
		return false
	}
	delete(s.requests, response.Correlation)
	if response.Exception == nil {
		s.counters.forwarded++
	}
	r.answered(response.Exception)
	return true
}

func (s *Session) abandonRequests() {
	for _, id := range slices.Sorted(maps.Keys(s.requests)) {
		if r := s.requests[id]; r.abandoned != nil {
			r.abandoned()
		}
	}
	clear(s.requests)
}
