package codec

import "encoding/binary"

// The protocol headers, with which each side begins a layer.
const (
	AMQPHeader = "AMQP\x00\x01\x00\x00"
	SASLHeader = "AMQP\x03\x01\x00\x00"
)

const (
	// FrameHeaderBytes is the size of a frame without a body, and of a protocol header.
	FrameHeaderBytes = 8
	// MinMaxFrameSize is the frame size that every peer must accept.
	MinMaxFrameSize = 512
)

// EmptyFrame keeps a connection alive.
const EmptyFrame = "\x00\x00\x00\x08\x02\x00\x00\x00"

// Frame is a frame whose body has not been parsed.
type Frame struct {
	SASL    bool
	Channel uint16
	Body    []byte // empty in a keep-alive
}

// SplitFrame returns the frame at the start of buf, and its size. If size exceeds len(buf), the
// frame is not complete yet. A frame larger than limit is an error as soon as its header is in buf.
func SplitFrame(buf []byte, limit int) (f Frame, size int, err error) {
	if len(buf) < FrameHeaderBytes {
		return f, FrameHeaderBytes, nil
	}
	claimed, offset := int64(binary.BigEndian.Uint32(buf)), 4*int64(buf[4])
	switch {
	case claimed > int64(limit):
		return f, 0, Errorf(FramingError, "a frame of %d bytes exceeds the limit of %d", claimed, limit)
	case offset < FrameHeaderBytes || offset > claimed:
		return f, 0, Errorf(FramingError, "a frame of %d bytes has its body at offset %d", claimed,
			offset)
	case buf[5] > 1:
		return f, 0, Errorf(FramingError, "the frame type %d is neither AMQP nor SASL", buf[5])
	}
	if size = int(claimed); size <= len(buf) {
		f = Frame{SASL: buf[5] == 1, Channel: binary.BigEndian.Uint16(buf[6:]), Body: buf[offset:size]}
	}
	return f, size, nil
}

// Performative is the body of a frame: a pointer to one of this package's structs.
type Performative interface {
	// Descriptor identifies the performative.
	Descriptor() Descriptor
	read(f Fields) error
	write(b []byte) []byte
}

// Parse returns the frame's performative, and the payload after it. Both may refer to f.Body.
func (f Frame) Parse() (p Performative, payload []byte, err error) { return f.ParseInto(nil) }

// Scratch is reusable memory for the Transfer and Disposition that come with every message.
type Scratch struct {
	transfer    Transfer
	disposition Disposition
}

// ParseInto is like Parse, but decodes a Transfer or a Disposition into s instead of allocating it.
// s may be nil.
func (f Frame) ParseInto(s *Scratch) (p Performative, payload []byte, err error) {
	v, payload, err := Split(f.Body)
	if err != nil {
		return nil, nil, err
	}
	d, list := v.Described()
	switch {
	case s != nil && d == descTransfer:
		p = &s.transfer
	case s != nil && d == descDisposition:
		p = &s.disposition
	default:
		p = newPerformative(d)
	}
	if p == nil {
		return nil, nil, malformed("a frame begins with %s, which is not a performative", d)
	}
	if f.SASL != isSASL(d) {
		return nil, nil, Errorf(FramingError, "%s has the wrong frame type", d)
	}
	return p, payload, p.read(FieldsOf(d, list))
}

func isSASL(d Descriptor) bool { return d >= descSASLMechanisms }

func newPerformative(d Descriptor) Performative {
	switch d {
	case descTransfer:
		return new(Transfer)
	case descDisposition:
		return new(Disposition)
	case descFlow:
		return new(Flow)
	case descOpen:
		return new(Open)
	case descBegin:
		return new(Begin)
	case descAttach:
		return new(Attach)
	case descDetach:
		return new(Detach)
	case descEnd:
		return new(End)
	case descClose:
		return new(Close)
	case descSASLMechanisms:
		return new(SASLMechanisms)
	case descSASLInit:
		return new(SASLInit)
	case descSASLChallenge:
		return new(SASLChallenge)
	case descSASLResponse:
		return new(SASLResponse)
	case descSASLOutcome:
		return new(SASLOutcome)
	}
	return nil
}

// AppendFrame appends a frame without its payload. The caller must append payloadBytes of payload.
func AppendFrame(b []byte, channel uint16, p Performative, payloadBytes int) []byte {
	start, frameType := len(b), byte(0)
	if isSASL(p.Descriptor()) {
		frameType = 1
	}
	b = p.write(append(b, 0, 0, 0, 0, FrameHeaderBytes/4, frameType, byte(channel>>8), byte(channel)))
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start+payloadBytes))
	return b
}
