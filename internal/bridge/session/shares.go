package session

import (
	"slices"

	"hopwire/internal/domain/message"
)

// This file divides the bytes of a busy link by start-time fair queueing. Each backlog has a
// position, which advances by the bytes of each turn, and the lowest position goes next. The pieces
// of large messages (pieces.go) have one position together, which advances more slowly if several
// subscriptions wait for them.
//
// That is not enough for the subscriptions that a crossing message holds back: other topics, and
// those whose messages are large too. They would get one turn for each large message, whatever its
// size. These subscriptions are rivals until their backlogs end. After a message in pieces, its
// sender yields until the other rivals have sent as many bytes.

// headerBytes is about what a forwarded message takes beside its body and properties.
const headerBytes = 200

// shares is a session's account of who has used the link.
type shares struct {
	position  int64 // of the latest turn
	nextPiece int64 // the position at which the next piece is due
	// newcomerFilled means that the last to fill the link was a subscription that had never done so.
	newcomerFilled bool

	sender    *demandSub // of the latest message
	turnBytes int64      // what sender has sent in its turn, without the messages in pieces

	rivalBytes int64 // the share.rivalBytes at which the latest message in pieces began
	yielding   int   // how many subscriptions have yielded in the latest choice of a turn
}

// share is a subscription's part of shares.
type share struct {
	nextTurn   int64 // the position at which its next turn is due; 0 until it has filled the link
	isRival    bool
	rivalBytes int64 // what it has sent, counted from shares.rivalBytes when it became a rival
	sentPieces bool  // its latest message was large enough to cross in pieces
}

func (s *shares) beginTurn(d *demandSub) {
	s.position = max(s.position, d.share.nextTurn)
	s.sender = nil
}

// countMessage is called for each message that takes turns.
func (s *shares) countMessage(d *demandSub, m *message.Message, isInPieces bool) {
	if s.sender != d {
		s.sender = d
		s.turnBytes = 0
	}
	bytes := int64(headerBytes + len(m.Properties) + len(m.Content))
	if isInPieces {
		s.addRival(d)
		s.rivalBytes = d.share.rivalBytes
	} else {
		s.turnBytes += bytes
	}
	d.share.rivalBytes += bytes
	d.share.sentPieces = isInPieces
}

// endTurn charges the turn of a subscription that has filled the link. A turn that leaves room is
// free, so that a quiet queue stays ahead of all backlogs.
func (s *shares) endTurn(d *demandSub) {
	s.newcomerFilled = d.share.nextTurn == 0
	if d.share.isRival { // it also uses the shares of the rivals that yield to it
		s.turnBytes /= int64(1 + s.yielding)
	}
	d.share.nextTurn = max(d.share.nextTurn, s.position) + max(1, s.turnBytes)
	s.sender = nil
}

// countPiece charges a piece, for which a number of subscriptions have waited.
func (s *shares) countPiece(bytes, senders int) {
	s.position = max(s.position, s.nextPiece)
	s.nextPiece = s.position + int64(max(1, bytes/senders))
	s.newcomerFilled = false
}

func (s *shares) addRival(d *demandSub) {
	if !d.share.isRival {
		d.share.isRival = true
		d.share.rivalBytes = s.rivalBytes
	}
}

// yieldsToRival reports whether a subscription must let another rival catch up. The rival that has
// sent least never yields, and a follower (topic_order.go) does not count, so the link stays busy.
func (t *turns) yieldsToRival(d *demandSub) bool {
	if !d.share.isRival || !d.share.sentPieces {
		return false
	}
	hasSentLess := func(x *demandSub) bool {
		return x.share.isRival && x.share.rivalBytes < d.share.rivalBytes
	}
	return slices.ContainsFunc(t.behindPieces, hasSentLess) ||
		slices.ContainsFunc(t.waiting, hasSentLess)
}
