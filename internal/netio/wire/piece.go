package wire

import (
	"math"
	"slices"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/openwire"
)

// partialBody holds the pieces of one message's body that have arrived; see message.Piece.
type partialBody struct {
	commandID int32
	// blocks has the bytes. Small pieces are appended to the last block, so that a peer cannot make
	// the list itself large.
	blocks [][]byte
	size   int
}

// addPiece stores the piece in a frame. The body counts against the same limits as a whole frame.
func (r *reader) addPiece(frame []byte) error {
	x, err := r.decoder.d.Decode(frame)
	if err != nil {
		return err
	}
	piece := x.(*openwire.PartialCommand)
	if r.body == nil || r.body.commandID != piece.CommandID {
		// The pieces of another message are left over if the peer could not encode that message.
		r.body = &partialBody{commandID: piece.CommandID}
	}
	body := r.body
	body.size += len(piece.Data)
	if limit := r.bodyLimit(); int64(body.size) > limit {
		return &openwire.FrameTooBigError{Size: int64(body.size), Limit: limit}
	}
	if err := r.stream.KeepPieces(body.size); err != nil {
		return err
	}
	switch last := len(body.blocks) - 1; {
	case len(frame) > openwire.LargeFrame: // such a frame has its own memory
		body.blocks = append(body.blocks, slices.Clip(piece.Data))
	case last >= 0 && len(body.blocks[last]) < openwire.LargeFrame:
		body.blocks[last] = append(body.blocks[last], piece.Data...)
	default:
		body.blocks = append(body.blocks, stepwise.Clone(piece.Data))
	}
	return nil
}

// bodyLimit returns the most bytes that the pieces of one message may have.
func (r *reader) bodyLimit() int64 {
	switch {
	case !r.noticeLogin(): // a bridge does not wait for the answer to its login
		return openwire.HelloLimit
	case r.frameLimit <= 0:
		return math.MaxInt32
	}
	return min(r.frameLimit, math.MaxInt32)
}

// joinBody puts the pieces before the end of the body, which has come with the message.
func (r *reader) joinBody(m *message.Message) {
	m.Content = stepwise.Join(append(r.body.blocks, m.Content)...)
	r.body = nil
	r.stream.ReleasePieces()
}
