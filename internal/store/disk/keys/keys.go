package keys

import (
	"bytes"
	"encoding/binary"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The first byte of a key is the kind of its record. The package comment lists the kinds.
const (
	KindBody       = 'x'
	KindOldBody    = 'b'
	KindPieceCount = 'c'
	KindRedelivery = 'd'
	KindExpiry     = 'e'
	KindHeader     = 'h'
	KindMessage    = 'm'
	KindPiece      = 'y'
	KindOldPiece   = 'p'
	KindDedupLow   = 'q'
	KindWindow     = 'n'
	KindDedup      = 'R'
	KindDefinition = 's'
	KindRecord     = 'r'
	KindMeta       = 'M'
	DestSize       = 9
	SeqSize        = 17
	PieceSize      = 21
	expirySize     = 25
)

// Dest appends the key of a destination's record, which is also the prefix of its per-message and
// per-peer keys.
func Dest(buf []byte, kind byte, id store.DestID) []byte {
	buf = append(buf, kind)
	return binary.BigEndian.AppendUint64(buf, uint64(id))
}

// Seq appends the key of a per-message record.
func Seq(buf []byte, kind byte, id store.DestID, seq store.Seq) []byte {
	return binary.BigEndian.AppendUint64(Dest(buf, kind, id), uint64(seq))
}

// SeqOf returns the sequence of a key made by Seq, and 0 for any other key.
func SeqOf(key []byte) store.Seq {
	if len(key) != SeqSize {
		return 0
	}
	return store.Seq(binary.BigEndian.Uint64(key[DestSize:]))
}

// Piece appends the key of piece n of a body.
func Piece(buf []byte, id store.DestID, seq store.Seq, n uint64) []byte {
	return binary.BigEndian.AppendUint32(Seq(buf, KindPiece, id, seq), uint32(n))
}

// OfBlobValue returns the key with which the value of a body or a piece begins, or nil if it does
// not begin with one.
func OfBlobValue(value []byte) []byte {
	switch {
	case len(value) >= SeqSize && value[0] == KindBody:
		return value[:SeqSize]
	case len(value) >= PieceSize && value[0] == KindPiece:
		return value[:PieceSize]
	}
	return nil
}

// Old returns the key that a body or a piece has in a store format below 11.
func Old(key []byte) []byte {
	if key[0] == KindBody {
		return append([]byte{KindOldBody}, key[1:]...)
	}
	return append([]byte{KindOldPiece}, key[1:]...)
}

// Expiry appends an expiry key. These keys sort by time: the sign bit is inverted so that times
// before 1970 come first.
func Expiry(buf []byte, r store.ExpiredRef) []byte {
	buf = append(buf, KindExpiry)
	buf = binary.BigEndian.AppendUint64(buf, uint64(r.Expiration)^1<<63)
	buf = binary.BigEndian.AppendUint64(buf, uint64(r.Dest))
	return binary.BigEndian.AppendUint64(buf, uint64(r.Seq))
}

// ParseExpiry is the inverse of Expiry.
func ParseExpiry(key []byte) (r store.ExpiredRef, ok bool) {
	if len(key) != expirySize {
		return r, false
	}
	r.Expiration = int64(binary.BigEndian.Uint64(key[1:]) ^ 1<<63)
	r.Dest = store.DestID(binary.BigEndian.Uint64(key[9:]))
	r.Seq = store.Seq(binary.BigEndian.Uint64(key[17:]))
	return r, true
}

// Peer appends the prefix of a peer's dedup records in a destination or, with KindDedupLow, the key
// of their low-water mark. The name has a length prefix, so that the keys of two peers never
// interleave.
func Peer(buf []byte, kind byte, id store.DestID, peer message.BrokerID) []byte {
	buf = Dest(buf, kind, id)
	buf = binary.AppendUvarint(buf, uint64(len(peer)))
	return append(buf, peer...)
}

// PastPeer returns a key above all keys of a peer.
func PastPeer(kind byte, id store.DestID, peer message.BrokerID) []byte {
	return append(Peer(nil, kind, id, peer), bytes.Repeat([]byte{0xff}, 9)...)
}

// Dedup appends the key of a peer's dedup record number n.
func Dedup(buf []byte, id store.DestID, peer message.BrokerID, n uint64) []byte {
	return binary.BigEndian.AppendUint64(Peer(buf, KindDedup, id, peer), n)
}

// PeerOf returns the peer of a key made by Peer or Dedup.
func PeerOf(key []byte) (message.BrokerID, bool) {
	if len(key) < DestSize {
		return "", false
	}
	n, size := binary.Uvarint(key[DestSize:])
	name := key[min(len(key), DestSize+max(0, size)):]
	if size <= 0 || n > uint64(len(name)) {
		return "", false
	}
	return message.BrokerID(name[:n]), true
}

// Window appends the key of a producer's sequence window.
func Window(buf []byte, id store.DestID, p message.ProducerID) []byte {
	buf = Peer(buf, KindWindow, id, message.BrokerID(p.Connection))
	buf = binary.BigEndian.AppendUint64(buf, uint64(p.Session))
	return binary.BigEndian.AppendUint64(buf, uint64(p.Value))
}

// ProducerOf returns the producer of a key made by Window.
func ProducerOf(key []byte) (p message.ProducerID, ok bool) {
	name, ok := PeerOf(key)
	if rest := len(key) - len(Peer(nil, KindWindow, 0, name)); !ok || rest != 16 {
		return p, false
	}
	rest := key[len(key)-16:]
	return message.ProducerID{Connection: message.ConnectionID(name),
		Session: int64(binary.BigEndian.Uint64(rest)),
		Value:   int64(binary.BigEndian.Uint64(rest[8:]))}, true
}

// Meta returns the key of a metadata entry.
func Meta(name string) []byte { return append([]byte{KindMeta}, name...) }

// Record appends the key of a store.Record.
func Record(buf []byte, key string) []byte { return append(append(buf, KindRecord), key...) }

// ExpiryTime returns the time of a key that starts like one made by Expiry.
func ExpiryTime(key []byte) int64 { return int64(binary.BigEndian.Uint64(key[1:]) ^ 1<<63) }
