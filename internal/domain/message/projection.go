package message

import (
	"encoding/binary"
	"math"

	"hopwire/openwire/primitive"
)

// This file reads the fields of one selector from many messages. A CachedView does more for each
// message, because it serves many selectors: it notes every property, and keeps what it decodes.

// Field is a header or a property in a FieldSet.
type Field struct {
	Name string
	kind fieldKind
}

// fieldKind says how a Projection reads a field.
type fieldKind uint8

const (
	cachedField   fieldKind = iota // by CachedView.Value
	cheapHeader                    // from the message, each time that it is used
	asciiProperty                  // from the candidates that Projection.locate has found
)

// FieldSet is the fields that one selector reads. The zero value is empty.
type FieldSet struct {
	filter uint64 // has the nameBit of each asciiProperty
}

// Add adds a field to the set.
func (s *FieldSet) Add(name string) Field {
	_, isHeader := View{Message: &Message{}}.header(name)
	switch {
	case isHeader && !isBuiltOnDemand(name):
		return Field{Name: name, kind: cheapHeader}
	case !isHeader && name != "" && primitive.ASCII(name):
		s.filter |= nameBit(uint(len(name)), name[0])
		return Field{Name: name, kind: asciiProperty}
	}
	return Field{Name: name, kind: cachedField}
}

// isBuiltOnDemand reports whether reading a header allocates its text.
func isBuiltOnDemand(header string) bool {
	switch header {
	case "JMSDestination", "JMSReplyTo", "JMSMessageID", "JMSXProducerTXID", "JMSActiveMQBrokerPath":
		return true
	}
	return false
}

// nameBit hashes the name of a property to one bit, by its length and its first byte.
func nameBit(length uint, first byte) uint64 { return 1 << ((length + uint(first)) % 64) }

// maxCandidates limits the properties that a Projection notes for one message.
const maxCandidates = 32

// Projection is a view of a message for the fields of one FieldSet. It walks the encoded properties
// once, when the first of them is needed.
type Projection struct {
	CachedView
	set   FieldSet
	state walkState
	// candidates[:found] are the properties whose names pass the filter of the set.
	found      uint
	candidates [maxCandidates]propertyOffsets
}

// walkState is how far a Projection has got with the properties of its message.
type walkState uint8

const (
	notWalked walkState = iota
	located
	notLocated // the CachedView must read the properties
)

// Show makes the projection show another message. With the zero View, it keeps no message alive.
func (p *Projection) Show(v View, set FieldSet) {
	p.Reset(v)
	p.set = set
	p.state = notWalked
}

// Read is View.Value for a field of the projection's set.
func (p *Projection) Read(f *Field) Value {
	if f.kind == cheapHeader {
		value, _ := p.header(f.Name)
		return value
	}
	if f.kind == asciiProperty && p.state == notWalked {
		p.state = p.locate()
	}
	if f.kind == asciiProperty && p.state == located {
		value, isUsual := findUsual(p.Properties, p.candidates[:p.found], f.Name)
		if isUsual {
			return value
		}
	}
	return p.Value(f.Name)
}

// locate finds the candidates, if the properties are a well-formed map of numbers, booleans and
// short strings. A scan of a backlog spends more time here than anywhere else, so the loop makes no
// call.
func (p *Projection) locate() walkState {
	const countBytes, lengthBytes = 4, 2
	raw, filter := p.Properties, p.set.filter
	size := uint(len(raw))
	if size == 0 {
		p.found = 0
		return located
	}
	if size < countBytes || size > math.MaxUint16 {
		return notLocated
	}
	at, found := uint(countBytes), uint(0)
	for left := binary.BigEndian.Uint32(raw); left > 0; left-- {
		nameAt := at + lengthBytes
		if at >= size || nameAt >= size {
			return notLocated
		}
		length := uint(raw[at])<<8 | uint(raw[at+1])
		codeAt := nameAt + length
		if codeAt >= size {
			return notLocated
		}
		if filter&nameBit(length, raw[nameAt]) != 0 {
			if found >= maxCandidates {
				return notLocated
			}
			p.candidates[found] = propertyOffsets{name: uint16(nameAt), code: uint16(codeAt)}
			found++
		}
		// Each position depends on the last one. With branches in place of scalarBytes, the processor
		// predicts the size of a value from earlier messages, and need not wait for its code.
		at = codeAt + 1
		switch code := primitive.Code(raw[codeAt]); {
		case code == primitive.CodeString && at+1 < size:
			at += lengthBytes + (uint(raw[at])<<8 | uint(raw[at+1]))
		case code == primitive.CodeInt:
			at += uint(scalarBytes[primitive.CodeInt])
		case code == primitive.CodeLong || code == primitive.CodeDouble:
			at += uint(scalarBytes[primitive.CodeLong])
		case int(code) < len(scalarBytes):
			at += uint(scalarBytes[code])
		default:
			return notLocated
		}
	}
	if at > size {
		return notLocated
	}
	p.found = found
	return located
}
