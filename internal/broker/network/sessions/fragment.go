package sessions

import (
	"slices"

	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// fragmentBytes leaves room for base64 within roaming.MaxPayloadBytes.
const fragmentBytes = roaming.MaxPayloadBytes / 2

// fragment is a part of a session message that is too large for one command. The fragments are sent
// in one event and along one path, so no other message of their sender comes between them.
type fragment struct {
	Offset int    `json:"offset,omitempty"`
	Text   []byte `json:"text"`
	Last   bool   `json:"last,omitempty"`
}

func (t *table) sendFragments(to roaming.Route, text []byte) {
	offset := 0
	for piece := range slices.Chunk(text, fragmentBytes) {
		f := &fragment{Offset: offset, Text: piece, Last: offset+len(piece) == len(text)}
		t.network.Send(to, sessionMessage{Fragment: f}.encode())
		offset += len(piece)
	}
}

// onFragment returns the session message that a fragment completes, or nil. A message that lacks a
// fragment is lost, like any session message on a link that breaks.
func (t *table) onFragment(f *fragment, from message.BrokerID) []byte {
	text := t.fragments[from]
	delete(t.fragments, from)
	if f.Offset == 0 {
		text = nil
	}
	if f.Offset != len(text) {
		return nil
	}
	text = append(text, f.Text...)
	if f.Last {
		return text
	}
	total := int64(len(text))
	for _, other := range t.fragments {
		total += int64(len(other))
	}
	if limit := t.dests.Memory.Limit(); limit > 0 && total > limit {
		// Drop all incomplete messages. Some may be left from broken links, and the next claim makes the
		// senders of the rest send them again.
		clear(t.fragments)
		return nil
	}
	t.fragments[from] = text
	return nil
}
