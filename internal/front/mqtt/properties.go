package mqtt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"
)

// fields reads the fields of one packet. After the first error it returns zero values.
type fields struct {
	rest []byte
	err  *refusal
	// lenient accepts what ActiveMQ accepts: any bytes in a string, packet id 0, and bytes at the end.
	lenient bool
}

func (f *fields) fail(c code, format string, args ...any) {
	if f.err == nil {
		f.err = refuse(c, format, args...)
	}
	f.rest = nil
}

// take returns the next n bytes without copying them.
func (f *fields) take(n int) []byte {
	if n > len(f.rest) {
		f.fail(malformed, "it ends inside a field")
		return nil
	}
	b := f.rest[:n]
	f.rest = f.rest[n:]
	return b
}

// number reads a number of n bytes.
func (f *fields) number(n int) (value uint32) {
	for _, b := range f.take(n) {
		value = value<<8 | uint32(b)
	}
	return value
}

// varint decodes a Variable Byte Integer. n is 0 if it is incomplete, and -1 if it is too long.
func varint(b []byte) (value, n int) {
	const maxBytes = 4
	for i, c := range b[:min(len(b), maxBytes)] {
		value |= int(c&0x7f) << (7 * i)
		if c < 0x80 {
			return value, i + 1
		}
	}
	if len(b) >= maxBytes {
		return 0, -1
	}
	return 0, 0
}

func (f *fields) varint() int {
	value, n := varint(f.rest)
	if n <= 0 {
		f.fail(malformed, "a variable byte integer is incomplete or has more than 4 bytes")
		return 0
	}
	f.take(n)
	return value
}

func (f *fields) binary() []byte { return f.take(int(f.number(2))) }

func (f *fields) text() string {
	b := f.binary()
	if utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 {
		return string(b)
	}
	if !f.lenient {
		f.fail(malformed, "the string %.40q is not UTF-8, or contains NUL", b)
		return ""
	}
	return strings.Map(func(r rune) rune { return cmp.Or(r, utf8.RuneError) }, string(b))
}

// printable reads a string that is passed on to other clients. It rejects control characters and
// non-characters, because those clients may treat them as a malformed packet.
func (f *fields) printable() string {
	text := f.text()
	if !f.lenient && !isPrintable(text) {
		f.fail(malformed, "the string %.40q contains a control character or a non-character", text)
	}
	return text
}

func (f *fields) id() uint16 {
	id := f.number(2)
	if id == 0 && !f.lenient {
		f.fail(protocolError, "its packet id is 0")
	}
	return uint16(id)
}

// end returns the first error. Unread bytes at the end of the packet are also an error.
func (f *fields) end() *refusal {
	if len(f.rest) > 0 && !f.lenient {
		f.fail(malformed, "it has %d bytes too many", len(f.rest))
	}
	return f.err
}

// property is the identifier of a property of MQTT 5.
type property uint8

const (
	payloadFormat    property = 0x01
	messageExpiry    property = 0x02
	contentType      property = 0x03
	responseTopic    property = 0x08
	correlationData  property = 0x09
	subscriptionID   property = 0x0b
	sessionExpiry    property = 0x11
	assignedClientID property = 0x12
	serverKeepAlive  property = 0x13
	authMethod       property = 0x15
	authData         property = 0x16
	wantsProblems    property = 0x17
	willDelay        property = 0x18
	wantsResponse    property = 0x19
	serverReference  property = 0x1c
	reasonString     property = 0x1f
	receiveMax       property = 0x21
	aliasMax         property = 0x22
	topicAlias       property = 0x23
	userProperty     property = 0x26
	packetMax        property = 0x27
	propertyEnd      property = 0x28
)

// The properties that a client may send in each place, beside user properties.
var (
	connectProperties = []property{sessionExpiry, authMethod, authData, wantsProblems, wantsResponse,
		receiveMax, aliasMax, packetMax}
	willProperties = []property{payloadFormat, messageExpiry, contentType, responseTopic,
		correlationData, willDelay}
	publishProperties = []property{payloadFormat, messageExpiry, contentType, responseTopic,
		correlationData, topicAlias}
	subscribeProperties  = []property{subscriptionID}
	ackProperties        = []property{reasonString}
	disconnectProperties = []property{sessionExpiry, reasonString, serverReference}
)

// properties holds the MQTT 5 properties of one packet.
type properties struct {
	present                    uint64 // one bit for each property
	numbers                    [propertyEnd]uint32
	contentType, responseTopic string
	correlation                []byte // aliases the read buffer
	user                       [][2]string
}

func (p *properties) has(id property) bool { return p.present&(1<<id) != 0 }

// noProperties is shared by all packets that have no properties.
var noProperties = &properties{}

// properties reads the properties of a packet, if its version has any.
func (f *fields) properties(v version, allowed []property) *properties {
	if v < v5 {
		return noProperties
	}
	size := f.varint()
	if size > maxPropertyBytes {
		f.fail(tooLarge, "its properties have %d bytes, and the limit is %d", size, maxPropertyBytes)
	}
	in := fields{rest: f.take(size)}
	if len(in.rest) == 0 {
		return noProperties
	}
	p := &properties{}
	for len(in.rest) > 0 {
		switch id := property(in.number(1)); {
		case id != userProperty && !slices.Contains(allowed, id):
			in.fail(malformed, "it must not have the property %#02x", id)
		case id != userProperty && p.has(id):
			in.fail(protocolError, "it has the property %#02x twice", id)
		default:
			p.present |= 1 << id
			p.read(&in, id)
		}
	}
	if in.err != nil {
		f.fail(in.err.code, "%s", in.err.text)
	}
	return p
}

func (p *properties) read(in *fields, id property) {
	switch id {
	case payloadFormat, wantsProblems, wantsResponse:
		if p.numbers[id] = in.number(1); p.numbers[id] > 1 {
			in.fail(protocolError, "the property %#02x is neither 0 nor 1", id)
		}
	case receiveMax, aliasMax, topicAlias:
		p.numbers[id] = in.number(2)
	case messageExpiry, sessionExpiry, willDelay, packetMax:
		p.numbers[id] = in.number(4)
	case subscriptionID:
		p.numbers[id] = uint32(in.varint())
	case contentType:
		p.contentType = in.printable()
	case responseTopic:
		p.responseTopic = in.printable()
	case correlationData:
		p.correlation = in.binary()
	case authData:
		in.binary()
	case userProperty:
		p.user = append(p.user, [2]string{in.printable(), in.printable()})
		if len(p.user) > maxUserProperties {
			in.fail(implementationLimit, "it has more than %d user properties", maxUserProperties)
		}
	default:
		in.text()
	}
	if (id == receiveMax || id == packetMax || id == subscriptionID) && p.numbers[id] == 0 {
		in.fail(protocolError, "the property %#02x is 0", id)
	}
}

func appendString[T string | []byte](b []byte, s T) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func appendTextProperty(b []byte, id property, text string) []byte {
	return appendString(append(b, byte(id)), text)
}

func appendShortProperty(b []byte, id property, n int) []byte {
	return binary.BigEndian.AppendUint16(append(b, byte(id)), uint16(n))
}

func appendLongProperty(b []byte, id property, n uint32) []byte {
	return binary.BigEndian.AppendUint32(append(b, byte(id)), n)
}
