package session

import (
	"errors"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// onControl handles the text of a ControlCommand.
func (s *Session) onControl(text string) {
	err := network.Dispatch(endpoint{s}, s.hello.HopwireLevel, text)
	switch {
	case errors.Is(err, network.ErrForeignCommand):
		s.ignore(message.NotTarget)
	case errors.Is(err, network.ErrInvalidCommand):
		s.reportInvalid("%v", err)
	case err != nil:
		s.Fail(message.Protocol, "%w", err)
	}
}

// sendText sends a command that does not concern the messages which are on their way to the peer.
func (s *Session) sendText(text string) { s.sendInOrder(text, message.Order{}) }

func (s *Session) sendInOrder(text string, order message.Order) {
	if s.phase != Ended {
		s.send(&message.ControlCommand{Command: text, Order: order})
	}
}

// endpoint implements network.Endpoint.
type endpoint struct{ *Session }

func (s endpoint) Open() bool                      { return s.phase != Ended }
func (s endpoint) SendControl(text string)         { s.sendText(text) }
func (s endpoint) Wall() int64                     { return s.group.env.Wall() }
func (s endpoint) After(d time.Duration, f func()) { s.group.env.After(d, f) }

func (s endpoint) LookUp(ask network.Control, done func(known []bool, seen bool)) {
	from := network.Asker{Peer: s.peer.ID, User: s.hello.As.User, Ours: !s.accepted}
	s.group.local.Known(from, ask.Links, ask.Keys, done)
}

func (s endpoint) Capacity(q network.CapacityQuery, done func(network.CapacityReport)) {
	s.group.local.Capacity(s.peerIdentity(), q, done)
}

func (s endpoint) MaySkip(topics []string) network.SkipVerdict {
	return s.group.local.MaySkip(s.peerIdentity(), topics)
}

func (s endpoint) OnInDoubtAnswer(c network.Control) {
	s.confirmLogin()
	switch {
	case c.Kind != network.Known:
		s.resolution.onLater(c)
	case s.phase == Running && s.reclaim.awaits(c):
		s.reclaim.finish(c)
	default:
		s.resolution.onKnown(c)
	}
}

func (s endpoint) OnInquiry(c network.Control) { s.group.local.OnInquiry(s.channel, c) }

func (s endpoint) OnTime(wall int64) (valid bool) {
	s.clock.onReply(s.Session, wall)
	return true
}

func (s endpoint) OnCapacity(r network.CapacityReport) { s.group.local.OnCapacity(s.peer.ID, r) }

func (s endpoint) OnSkip(a network.SkipAnswer) (valid bool) {
	s.onSkipAnswer(a)
	return true
}

func (s endpoint) OnSurvey(text string) {
	if receive := s.group.onSurvey; receive != nil {
		receive(s.channel, text)
	}
}

func (s endpoint) OnLevel4(text string) (valid bool) {
	return s.group.local.ChannelCommand(s.channel, text)
}
