package message

import (
	"encoding/binary"
	"math"
	"slices"
	"unsafe"

	"hopwire/openwire/primitive"
)

// ValueKind is the type of a Value. The numbers are in the order from narrow to wide.
type ValueKind uint8

// The kinds of value.
const (
	NullValue  ValueKind = iota
	OtherValue           // of a type without operators, such as bytes
	BoolValue
	StringValue
	ByteValue
	ShortValue
	IntValue
	LongValue
	BigValue // an integer beyond 64 bits, which only a selector's text can contain
	FloatValue
	DoubleValue
)

// Value is a header or a property as a selector sees it. Unlike an interface, it needs no
// allocation. The zero Value is NULL.
type Value struct {
	Kind ValueKind
	// Bits is an integer, 1 for true, or the bits of a float64. Of a BigValue it has the lowest 64.
	Bits int64
	// Text is a string, or the digits of a BigValue. It may share the memory of a message.
	Text string
}

// ValueOf converts a result of View.Field.
func ValueOf(v any) Value {
	switch v := v.(type) {
	case nil:
		return Value{}
	case bool:
		return Bool(v)
	case string:
		return Value{Kind: StringValue, Text: v}
	case int8:
		return Value{Kind: ByteValue, Bits: int64(v)}
	case int16:
		return Value{Kind: ShortValue, Bits: int64(v)}
	case int32:
		return Value{Kind: IntValue, Bits: int64(v)}
	case int64:
		return Value{Kind: LongValue, Bits: v}
	case float32:
		return Floating(FloatValue, float64(v))
	case float64:
		return Floating(DoubleValue, v)
	}
	return Value{Kind: OtherValue}
}

// Bool returns a BoolValue.
func Bool(b bool) Value {
	if b {
		return Value{Kind: BoolValue, Bits: 1}
	}
	return Value{Kind: BoolValue}
}

// Floating returns a FloatValue or a DoubleValue.
func Floating(kind ValueKind, f float64) Value {
	return Value{Kind: kind, Bits: int64(math.Float64bits(f))}
}

// Float returns the number in a FloatValue or a DoubleValue.
func (v Value) Float() float64 { return math.Float64frombits(uint64(v.Bits)) }

// IsInteger reports whether the value is an integer of at most 64 bits.
func (v Value) IsInteger() bool { return v.Kind >= ByteValue && v.Kind <= LongValue }

// Value is Field as a Value. It allocates nothing for the usual properties and headers.
func (v View) Value(name string) Value {
	var buffer [maxUsualProperties]propertyOffsets
	value, _ := v.valueWith(buffer[:0], name)
	return value
}

// valueWith is Value for a caller that keeps the offsets of the message's properties. If offsets is
// empty and name is a property, it finds the offsets first. It returns them for the next call.
func (v View) valueWith(offsets []propertyOffsets, name string) (Value, []propertyOffsets) {
	if len(name) > 3 && name[:3] == "JMS" {
		if value, isHeader := v.header(name); isHeader {
			return value, offsets
		}
	}
	if len(offsets) == 0 {
		offsets = appendOffsets(offsets, v.Properties)
	}
	value, isUsual := usualProperty(v.Properties, offsets, name)
	if !isUsual {
		value = ValueOf(v.Field(name))
	}
	return value, offsets
}

// propertyOffsets says where the name and the primitive.Code of an encoded property begin.
type propertyOffsets struct{ name, code uint16 }

// maxUsualProperties limits the memory for the offsets of one message.
const maxUsualProperties = 256

// scalarBytes is the size of the values that have a fixed one, by their primitive.Code.
var scalarBytes = [...]uint8{primitive.CodeNull: 0, primitive.CodeBool: 1, primitive.CodeByte: 1,
	primitive.CodeChar: 2, primitive.CodeShort: 2, primitive.CodeInt: 4, primitive.CodeLong: 8,
	primitive.CodeDouble: 8, primitive.CodeFloat: 4}

// appendOffsets appends the offsets of all entries of a well-formed map of numbers, booleans and
// short strings. For any other map, and for a very large one, it appends nothing, but the result
// keeps the capacity that it has gained.
func appendOffsets(to []propertyOffsets, raw []byte) []propertyOffsets {
	const countBytes = 4
	if len(raw) < countBytes || len(raw) > math.MaxUint16 {
		return to
	}
	count := binary.BigEndian.Uint32(raw)
	if count > maxUsualProperties {
		return to
	}
	all := slices.Grow(to, int(count))[:len(to)+int(count)]
	if !findOffsets(all[len(to):], raw, countBytes) {
		return all[:len(to)]
	}
	return all
}

// findOffsets fills in the offsets of the entries from a position on, and reports whether those are
// all usual and complete. The selectors of a topic spend much of their time here, so the loop
// neither appends nor makes slices.
func findOffsets(offsets []propertyOffsets, raw []byte, at uint) bool {
	const lengthBytes = 2
	size := uint(len(raw))
	for i := range offsets {
		nameAt := at + lengthBytes
		if nameAt > size {
			return false
		}
		codeAt := nameAt + (uint(raw[at])<<8 | uint(raw[at+1]))
		if codeAt >= size {
			return false
		}
		offsets[i] = propertyOffsets{name: uint16(nameAt), code: uint16(codeAt)}
		at = codeAt + 1
		switch code := primitive.Code(raw[codeAt]); {
		case int(code) < len(scalarBytes):
			at += uint(scalarBytes[code])
		case code == primitive.CodeString && at+lengthBytes <= size:
			at += lengthBytes + (uint(raw[at])<<8 | uint(raw[at+1]))
		default:
			return false
		}
	}
	return at <= size
}

// usualProperty is a quick primitive.LookupProperty. isUsual is false without offsets, and for a
// name or a text beyond ASCII.
func usualProperty(raw []byte, offsets []propertyOffsets, name string) (v Value, isUsual bool) {
	if len(offsets) == 0 || name == "" || !primitive.ASCII(name) {
		return v, false
	}
	return findUsual(raw, offsets, name)
}

// findUsual decodes the property with a name of ASCII, or returns NULL if no offsets have the name.
func findUsual(raw []byte, offsets []propertyOffsets, name string) (v Value, isUsual bool) {
	for i := range offsets {
		at := offsets[len(offsets)-1-i] // the last entry with a name counts
		// Comparing the first byte saves most calls for the comparison of the rest.
		isSimilar := int(at.code-at.name) == len(name) && raw[at.name] == name[0]
		if isSimilar && string(raw[at.name:at.code]) == name {
			return decodeUsual(primitive.Code(raw[at.code]), raw[at.code+1:])
		}
	}
	return Value{}, true
}

func decodeUsual(code primitive.Code, data []byte) (v Value, isUsual bool) {
	switch order := binary.BigEndian; code {
	case primitive.CodeBool:
		return Bool(data[0] != 0), true
	case primitive.CodeByte:
		return Value{Kind: ByteValue, Bits: int64(int8(data[0]))}, true
	case primitive.CodeShort:
		return Value{Kind: ShortValue, Bits: int64(int16(order.Uint16(data)))}, true
	case primitive.CodeInt:
		return Value{Kind: IntValue, Bits: int64(int32(order.Uint32(data)))}, true
	case primitive.CodeLong:
		return Value{Kind: LongValue, Bits: int64(order.Uint64(data))}, true
	case primitive.CodeFloat:
		return Floating(FloatValue, float64(math.Float32frombits(order.Uint32(data)))), true
	case primitive.CodeDouble:
		return Value{Kind: DoubleValue, Bits: int64(order.Uint64(data))}, true
	case primitive.CodeString:
		// The encoded properties of a message are replaced, but never changed in place.
		text := unsafe.String(unsafe.SliceData(data), 2+int(order.Uint16(data)))[2:]
		return Value{Kind: StringValue, Text: text}, primitive.ASCII(text)
	default:
		return v, false
	}
}

// maxCachedFields limits the search in a CachedView.
const maxCachedFields = 16

// CachedView is a View that walks the encoded properties only once, and decodes each field only
// once, for all the selectors that read one message.
type CachedView struct {
	View
	offsets []propertyOffsets
	count   int
	names   [maxCachedFields]string
	values  [maxCachedFields]Value
}

// Reset makes the view show another message. With the zero View, it keeps no message alive.
func (c *CachedView) Reset(v View) {
	c.View = v
	for i := range c.count {
		c.values[i].Text = ""
	}
	c.count = 0
	c.offsets = c.offsets[:0]
}

// Value is View.Value.
func (c *CachedView) Value(name string) Value {
	for i, cached := range c.names[:c.count] {
		if cached == name {
			return c.values[i]
		}
	}
	v, offsets := c.valueWith(c.offsets, name)
	c.offsets = offsets
	if c.count < maxCachedFields {
		c.names[c.count] = name
		c.values[c.count] = v
		c.count++
	}
	return v
}

// Any is the reverse of ValueOf. It returns an empty struct for an OtherValue and a BigValue.
func (v Value) Any() any {
	switch v.Kind {
	case NullValue:
		return nil
	case BoolValue:
		return v.Bits != 0
	case StringValue:
		return v.Text
	case ByteValue:
		return int8(v.Bits)
	case ShortValue:
		return int16(v.Bits)
	case IntValue:
		return int32(v.Bits)
	case LongValue:
		return v.Bits
	case FloatValue:
		return float32(v.Float())
	case DoubleValue:
		return v.Float()
	default:
		return struct{}{}
	}
}
