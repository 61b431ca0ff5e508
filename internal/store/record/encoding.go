package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"hopwire/internal/domain/message"
)

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendProducer(b []byte, p message.ProducerID) []byte {
	b = appendText(b, string(p.Connection))
	return binary.AppendVarint(binary.AppendVarint(b, p.Session), p.Value)
}

func appendDestination(b []byte, d message.Destination) []byte {
	return appendText(append(b, byte(d.Kind)), d.Name)
}

func appendTransaction(b []byte, t message.TransactionID) []byte {
	if !t.XA {
		b = appendText(append(b, 0), string(t.Connection))
		return binary.AppendVarint(b, t.Value)
	}
	b = binary.AppendVarint(append(b, 1), int64(t.FormatID))
	return appendText(appendText(b, t.Global), t.Branch)
}

func appendPath(b []byte, path []message.BrokerID) []byte {
	b = binary.AppendUvarint(b, uint64(len(path)))
	for _, id := range path {
		b = appendText(b, string(id))
	}
	return b
}

func errVersion(rec []byte, known int) error {
	if len(rec) == 0 {
		return ErrMalformed
	}
	return fmt.Errorf("it has version %d, but this Hopwire reads version %d", rec[0], known)
}

// ErrMalformed is returned for a record that cannot be decoded.
var ErrMalformed = errors.New("it cannot be decoded")

// reader decodes the values of a record in order. The first malformed value sets err, and all later
// ones are zero. Strings share the memory of s.
type reader struct {
	s   string
	at  int
	err error
}

func (r *reader) fail() {
	r.err = ErrMalformed
	r.at = len(r.s)
}

// end returns an error unless the record was read exactly to its end.
func (r *reader) end() error {
	if r.err == nil && r.at != len(r.s) {
		r.fail()
	}
	return r.err
}

func (r *reader) byte() byte {
	if r.at >= len(r.s) {
		r.fail()
		return 0
	}
	r.at++
	return r.s[r.at-1]
}

func (r *reader) bool() bool { return r.byte() != 0 }

func (r *reader) uvarint() uint64 {
	var v uint64
	for shift := uint(0); shift < 64; shift += 7 {
		b := r.byte()
		if shift == 63 && b > 1 {
			break
		}
		v |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return v
		}
	}
	r.fail()
	return 0
}

func (r *reader) varint() int64 {
	u := r.uvarint()
	v := int64(u >> 1)
	if u&1 != 0 {
		v = ^v
	}
	return v
}

func (r *reader) int32() int32 {
	v := r.varint()
	if v < math.MinInt32 || v > math.MaxInt32 {
		r.fail()
		return 0
	}
	return int32(v)
}

// count reads the length of a list whose elements take at least one byte each.
func (r *reader) count() int {
	n := r.uvarint()
	if n > uint64(len(r.s)-r.at) {
		r.fail()
		return 0
	}
	return int(n)
}

func (r *reader) text() string {
	n := r.count()
	r.at += n
	return r.s[r.at-n : r.at]
}

func (r *reader) producer() message.ProducerID {
	return message.ProducerID{Connection: message.ConnectionID(r.text()),
		Session: r.varint(), Value: r.varint()}
}

func (r *reader) destination() message.Destination {
	kind := message.Kind(r.byte())
	if kind > message.TempTopic {
		r.fail()
	}
	return message.Destination{Kind: kind, Name: r.text()}
}

func (r *reader) transaction() message.TransactionID {
	if !r.bool() {
		return message.TransactionID{Connection: message.ConnectionID(r.text()),
			Value: r.varint()}
	}
	return message.TransactionID{XA: true, FormatID: r.int32(), Global: r.text(),
		Branch: r.text()}
}

func (r *reader) path() []message.BrokerID {
	n := r.count()
	path := make([]message.BrokerID, 0, n)
	for range n {
		path = append(path, message.BrokerID(r.text()))
	}
	return path
}

// DecodeUvarint decodes a record that consists of one uvarint.
func DecodeUvarint(b []byte) (uint64, error) {
	v, n := binary.Uvarint(b)
	if n <= 0 || n != len(b) {
		return 0, ErrMalformed
	}
	return v, nil
}

// cutUvarint removes a uvarint from the front of b.
func cutUvarint(b *[]byte) (uint64, bool) {
	v, n := binary.Uvarint(*b)
	if n <= 0 {
		return 0, false
	}
	*b = (*b)[n:]
	return v, true
}
