package backup

import (
	"encoding/binary"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/record"
)

// fields builds the content of a frame.
type fields []byte

func (b fields) begin(k kind) fields    { return append(b[:0], byte(k)) }
func (b fields) number(n uint64) fields { return binary.AppendUvarint(b, n) }
func (b fields) signed(n int64) fields  { return binary.AppendVarint(b, n) }
func (b fields) bytes(p []byte) fields  { return append(b.number(uint64(len(p))), p...) }
func (b fields) text(s string) fields   { return append(b.number(uint64(len(s))), s...) }

// parser reads the fields of a frame. After the first error it returns zero values.
type parser struct {
	b   []byte
	err error
}

func (p *parser) fail(err error) {
	if p.err == nil && err != nil {
		p.b, p.err = nil, err
	}
}

func (p *parser) more() bool { return len(p.b) > 0 }

// take returns the next n bytes, or nil if there are fewer.
func (p *parser) take(n uint64) (b []byte) {
	if n > uint64(len(p.b)) {
		p.fail(record.ErrMalformed)
		return nil
	}
	b, p.b = p.b[:n:n], p.b[n:]
	return b
}

func (p *parser) number() uint64 {
	n, size := binary.Uvarint(p.b)
	if size <= 0 {
		p.fail(record.ErrMalformed)
		return 0
	}
	p.b = p.b[size:]
	return n
}

// signed undoes the zigzag encoding of binary.AppendVarint.
func (p *parser) signed() int64 {
	n := p.number()
	return int64(n>>1) ^ -int64(n&1)
}

func (p *parser) bytes() []byte { return p.take(p.number()) }
func (p *parser) text() string  { return string(p.bytes()) }
func (p *parser) rest() []byte  { return p.take(uint64(len(p.b))) }

// message decodes a message record with an inline body. After an error it returns an empty message.
func (p *parser) message(rec []byte) *message.Message {
	m, err := record.DecodeMessage(rec,
		func(uint64) ([]byte, error) { return nil, record.ErrMalformed })
	p.fail(err)
	if err != nil {
		return &message.Message{}
	}
	return m
}

// failed reports whether the frame is malformed. The reader reports that after the frame.
func (p *parser) failed() bool { return p.err != nil }
