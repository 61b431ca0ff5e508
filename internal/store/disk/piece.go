package disk

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unsafe"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// Pebble holds several copies of a value in memory while it writes and reads tables, so a body of
// 100 MiB in one value takes another 400 MiB. Large bodies are therefore split into pieces. The
// pieces of a body have almost equal sizes: a small last piece would share a block with the next
// message, and damage to that block would take both messages.

// putPieces writes the properties and content of a message in pieces of at most PieceBytes, and a
// record with the number of pieces.
func (a *applier) putPieces(w *destWrite, op *store.Op, size int) {
	w.d.pieces.add(op.Seq)
	limit := a.s.opts.PieceBytes
	count := (size + limit - 1) / limit
	limit = (size + count - 1) / count
	n := uint64(0)
	props, content := op.Message.Properties, op.Message.Content
	for left := size; left > 0; n++ {
		ofProps := min(len(props), limit)
		ofContent := min(len(content), limit-ofProps)
		a.key = keys.Piece(a.key[:0], op.Dest, op.Seq, n)
		a.setBlobValue(props[:ofProps], content[:ofContent])
		props, content = props[ofProps:], content[ofContent:]
		left -= ofProps + ofContent
	}
	if w.pieces == nil {
		w.pieces = map[store.Seq]uint64{}
	}
	w.pieces[op.Seq] = n
	a.key = keys.Seq(a.key[:0], keys.KindPieceCount, op.Dest, op.Seq)
	a.value = binary.AppendUvarint(a.value[:0], n)
	a.set(a.key, a.value)
}

// mayHavePieces reports whether the store has ever held a body in pieces.
func (a *applier) mayHavePieces() bool { return max(a.s.format, a.format) >= formatPieces }

// removePieces deletes the pieces of a message, if it has any.
func (a *applier) removePieces(w *destWrite, seq store.Seq) error {
	n, here := w.pieces[seq]
	if !here {
		var err error
		switch n, err = a.s.countPieces(w.id, seq); {
		case message.KindOf(err) == message.Corrupt: // the count is lost: delete by range
			for _, kind := range []byte{keys.KindPiece, keys.KindOldPiece, keys.KindPieceCount} {
				a.key, a.stop = keys.Seq(a.key[:0], kind, w.id, seq), keys.Seq(a.stop[:0], kind, w.id, seq+1)
				a.rangeDelete(a.key, a.stop)
			}
			return nil
		case err != nil || n == 0:
			return err
		}
	}
	for i := range n {
		a.key = keys.Piece(a.key[:0], w.id, seq, i)
		a.delete(a.key)
		if w.d.oldPieces {
			a.delete(keys.Old(a.key))
		}
	}
	a.key = keys.Seq(a.key[:0], keys.KindPieceCount, w.id, seq)
	a.delete(a.key)
	return nil
}

// countPieces returns the number of pieces of a message, 0 if it has none.
func (s *Store) countPieces(id store.DestID, seq store.Seq) (uint64, error) {
	rec, err := s.get(s.db, keys.Seq(nil, keys.KindPieceCount, id, seq))
	if err != nil || rec == nil {
		return 0, err
	}
	n, ok := record.DecodePieceCount(rec)
	if !ok {
		return 0, s.corrupt(fmt.Sprintf("the fragments of message %d of destination %d", seq, id),
			record.ErrMalformed)
	}
	return n, nil
}

// maxUnprovenBytes is the largest body for which memory is allocated before its last piece is
// found.
const maxUnprovenBytes = 64 << 20

// pieces reads a body that is stored in pieces, and copies each byte once. It returns nil if a
// piece is missing. The size want comes from a record that may be damaged, so it is trusted only if
// it fits the number and the size of the pieces.
func (p *pager) pieces(id store.DestID, seq store.Seq, want uint64) ([]byte, error) {
	rec, err := p.s.get(p.snap, keys.Seq(nil, keys.KindPieceCount, id, seq))
	if err != nil || rec == nil {
		return nil, err
	}
	n, ok := record.DecodePieceCount(rec)
	if !ok {
		return nil, nil
	}
	if want > maxUnprovenBytes {
		found, err := p.s.viewBody(p.snap, keys.Piece(nil, id, seq, n-1), func([]byte) {})
		if !found {
			return nil, err
		}
	}
	var body strings.Builder // Unlike make, its Grow does not clear the memory first.
	add := func(piece []byte) {
		// No piece is larger than the first.
		if body.Len() == 0 && want <= n*uint64(len(piece)) {
			body.Grow(int(want))
		}
		body.Write(piece)
	}
	for i := range n {
		if found, err := p.s.viewBody(p.snap, keys.Piece(nil, id, seq, i), add); !found {
			return nil, err
		}
	}
	// Nothing else refers to the builder's memory.
	return unsafe.Slice(unsafe.StringData(body.String()), body.Len()), nil
}
