package session

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// On a slow link, one large message would hold up everything behind it for many seconds, including
// the questions that logins and subscriptions wait for. So between Hopwire brokers, such a message
// crosses in pieces, and other commands pass between the pieces.
//
// One message crosses at a time. These commands are held behind it, in their order:
//
//   - further large messages
//   - the messages of a queue that has a held message, and all topics' messages behind one of
// theirs
//   - the commands that say so in their message.Order
//
// The peer receives the message when its last piece has arrived. For the peer, it is therefore as
// if the message had waited in its queue until then, as the rest of a backlog does.

const (
	// largeBudgets is the size from which a message crosses in pieces, in units of Link.ForwardBudget.
	// A smaller one takes less than a tenth of a second, so a fast link hardly ever uses pieces.
	largeBudgets = 4
	// minLargeBytes spares small messages the question about the budget.
	minLargeBytes = 16 << 10
	// headerAllowance is more than a message's frame has beside its body and properties.
	headerAllowance = 64 << 10
	// maxHeldMessages is the number of large messages at which all subscriptions wait, and the number
	// of topics' messages at which those to topics wait. A held message is kept from other consumers.
	maxHeldMessages = 4
	// maxHeld is the number of held commands at which they are all passed to the link, whose limits
	// then deal with a peer that does not read.
	maxHeld = 1 << 12
)

// piecedLink is the Link of a session. It sends large messages in pieces.
type piecedLink struct {
	Link
	session *Session

	crossing  *message.Message // nil if no message is crossing, and nothing is held
	sentBytes int              // of its body
	held      []message.Command
	// subjects has the destinations of the crossing and the held messages, and the
	// message.Order.Follows of those and of the other held commands.
	subjects   map[message.Destination]bool
	largeCount int // how many of those messages are large
	topicCount int // and how many are for topics
	hasBarrier bool
}

// Send implements Link.
func (l *piecedLink) Send(c message.Command) {
	if !l.hold(c) {
		l.Link.Send(c)
	}
}

// Forward implements Link.
func (l *piecedLink) Forward(c message.Command) {
	if !l.hold(c) {
		l.Link.Forward(c)
	}
}

// Close implements Link. What is held has been sent as far as the session knows, so it goes first.
func (l *piecedLink) Close(reason string) {
	l.flush()
	l.Link.Close(reason)
}

func (l *piecedLink) isCrossing() bool { return l.crossing != nil }

// isIdle reports whether nothing keeps the link busy.
func (l *piecedLink) isIdle() bool { return l.crossing == nil && l.MayForward() }

// hold takes a command that must not go to the link yet, and reports whether it has done so.
func (l *piecedLink) hold(c message.Command) bool {
	m, isMessage := c.(*message.Message)
	isLarge := isMessage && len(m.Content) > minLargeBytes && l.needsPieces(m)
	if l.crossing == nil && !isLarge {
		return false
	}
	order := orderOf(c)
	switch {
	case l.crossing == nil:
		l.crossing = m
		l.subjects = map[message.Destination]bool{}
		l.session.group.env.Soon(l.session.onRoom)
	case order.IsIndependent:
		return false
	case !isLarge && !l.hasBarrier && !order.FollowsAll && !l.subjects[order.Follows]:
		return false
	case len(l.held) == maxHeld:
		l.flush()
		l.session.group.env.Soon(l.session.onRoom)
		return false
	default:
		l.held = append(l.held, c)
	}
	if isLarge {
		l.largeCount++
	}
	if isMessage && m.Destination.IsTopic() {
		l.topicCount++
		l.subjects[m.Destination] = true
	}
	if !order.Follows.IsZero() {
		l.subjects[order.Follows] = true
	}
	l.hasBarrier = l.hasBarrier || order.IsBarrier
	return true
}

// needsPieces reports whether a message would hold up the link, and whether the peer can join it.
func (l *piecedLink) needsPieces(m *message.Message) bool {
	hello := &l.session.hello
	if hello.HopwireLevel == 0 || l.session.phase == Ended ||
		m.Destination.IsAdvisory() {
		return false
	}
	// A message near the limit goes whole, so that the link refuses it if its frame is too large.
	frameBytes := int64(len(m.Content) + len(m.Properties) + headerAllowance)
	fits := hello.MaxJoined == 0 || frameBytes <= hello.MaxJoined
	return fits && len(m.Content)/largeBudgets > l.ForwardBudget()
}

// orderOf returns what a command must not pass.
func orderOf(c message.Command) message.Order {
	switch c := c.(type) {
	case *message.ControlCommand:
		return c.Order
	case *message.Message:
		switch {
		case c.Destination.IsAdvisory(): // it already passes the messages that wait in their queues
			return message.Order{IsIndependent: true}
		case c.Destination.IsTopic(), c.Extras().TargetConsumer.Connection != "":
			return message.Order{Follows: message.AllTopics}
		}
		return message.Order{Follows: c.Destination}
	case *message.MessageAck, *message.KeepAliveInfo: // a bridge acknowledges only advisories
		return message.Order{IsIndependent: true}
	case *message.ShutdownInfo:
		return message.Order{FollowsAll: true}
	}
	return message.Order{}
}

// holdsBack reports whether a subscription should leave its messages where they are for now,
// because enough of them are held.
func (l *piecedLink) holdsBack(dest message.Destination) bool {
	switch {
	case l.crossing == nil:
		return false
	case l.hasBarrier, l.largeCount >= maxHeldMessages,
		dest.IsTopic() && l.topicCount >= maxHeldMessages:
		return true
	}
	for subject := range l.subjects {
		if subject != message.AllTopics && policy.Matches(dest, subject) {
			return true
		}
	}
	return false
}

// sendPiece passes the next piece of the crossing message to the link. After the last piece, it
// passes on the held commands, except those that have to wait for the next large message.
// It returns the size of the piece.
func (l *piecedLink) sendPiece() (bytes int) {
	m := l.crossing
	size := max(1, l.ForwardBudget()/2)
	rest := m.Content[l.sentBytes:]
	if len(rest) > size {
		l.Link.Forward(&message.Piece{CommandID: m.CommandID, Data: rest[:size]})
		l.sentBytes += size
		return size
	}
	for _, c := range l.finish() {
		if !l.hold(c) {
			l.release(c)
		}
	}
	return len(rest)
}

// finish sends the crossing message with the rest of its body, and returns the held commands.
func (l *piecedLink) finish() (held []message.Command) {
	last := l.crossing.Clone()
	last.Content = last.Content[l.sentBytes:]
	held = l.held
	*l = piecedLink{Link: l.Link, session: l.session}
	l.Link.Forward(last)
	l.session.turns.rejoin()
	return held
}

// flush passes everything to the link at once.
func (l *piecedLink) flush() {
	if l.crossing != nil {
		for _, c := range l.finish() {
			l.release(c)
		}
	}
}

func (l *piecedLink) release(c message.Command) {
	if _, isMessage := c.(*message.Message); isMessage {
		l.Link.Forward(c)
	} else {
		l.Link.Send(c)
	}
}
