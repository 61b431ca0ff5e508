package session

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// onMessage handles a message sent by the peer. On a duplex link, both forwarded messages and
// advisories arrive this way.
func (s *Session) onMessage(m *message.Message) {
	if m.Destination.IsAdvisory() && m.Data != nil {
		if m.Destination.Name == connectionTopic {
			s.probe.onConnection(s, m)
			if !s.table.Rules.Static.Matches(m.Destination) {
				return
			}
		}
		if network.IsBridgeAdvisory(m.Destination) || s.isFollowedAdvisory(m) {
			s.onAdvisory(m)
			return
		}
	}
	if !s.duplex {
		s.report(Event{Kind: Dropped, Reason: message.NotTarget})
		return
	}
	if s.withdrawn.Has(m, s.self.ID) {
		s.Fail(message.Unavailable, "the peer has reconnected and no longer uses this connection")
		return
	}
	ask, id := m.ResponseRequired, m.CommandID
	if r := s.table.Rules.Refuses(m.Destination); r != "" {
		s.refuseExcluded(m, r, ask)
		return
	}
	m.Producer = message.ProducerID{Connection: s.inboundConn, Session: 1, Value: 1}
	m.ResponseRequired = false
	s.group.local.Receive(m, s.peerIdentity(), func(err error) {
		if err == nil {
			s.counters.received++
		}
		if ask && s.phase != Ended {
			s.send(responseTo(id, err))
		}
	})
}

// peerIdentity describes the peer to the local broker.
func (s *Session) peerIdentity() network.Peer {
	return network.Peer{HasLoggedIn: s.accepted, ID: s.peer.ID, Name: s.peer.Name,
		Hopwire:  s.hello.HopwireLevel > 0,
		Prefetch: int(s.opts.PrefetchSize), PerConsumer: !s.opts.ConduitSubscriptions, As: s.principal}
}

// refuseExcluded refuses a message that the destination lists exclude. An ActiveMQ peer would
// restart its bridge on every exception, so it gets no response and keeps the message, as it would
// with another ActiveMQ broker.
func (s *Session) refuseExcluded(m *message.Message, r message.Reason, ask bool) {
	s.counters.Add(r)
	if ask && s.hello.HopwireLevel > 0 {
		s.send(responseTo(m.CommandID, message.Errorf(message.Denied,
			"%v is not forwarded by bridge %s (%s)", m.Destination, s.opts.Name, r)))
	}
}

// onOversized refuses a message above the local frame limit. A Hopwire peer always learns the
// reason: it holds back a synchronous message and counts an asynchronous one as lost. An ActiveMQ
// peer closes its bridge on any error, so it gets one only if it is waiting for a response.
func (s *Session) onOversized(m *message.Oversized) {
	x := message.Exception(m.Err())
	if s.hello.HopwireLevel > 0 {
		x.Class = message.FrameTooBig.Class()
	}
	text := x.Message
	if m.ResponseRequired {
		s.send(&message.Response{Correlation: m.CommandID, Exception: x})
	} else {
		text += "; the message is lost, because the peer sent it asynchronously"
		if s.hello.HopwireLevel > 0 {
			s.send(&message.ConnectionError{Exception: x})
		}
	}
	s.report(Event{Kind: ArrivalRefused, Destination: m.Destination, Reason: message.FrameTooBig,
		Text: text})
}

func responseTo(id int32, err error) *message.Response {
	r := &message.Response{Correlation: id}
	if err != nil {
		r.Exception = message.Exception(err)
	}
	return r
}
