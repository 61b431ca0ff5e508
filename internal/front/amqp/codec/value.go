package codec

import (
	"encoding/binary"
	"math"
)

// Type is the type of a value, whichever of its encodings was used.
type Type uint8

// The types.
const (
	Invalid Type = iota
	Null
	Boolean
	Ubyte
	Ushort
	Uint
	Ulong
	Byte
	Short
	Int
	Long
	Float
	Double
	Decimal
	Char
	Timestamp
	UUID
	Binary
	String
	Symbol
	ListType
	MapType
	Array
	Described
)

var typeNames = [...]string{"invalid", "null", "boolean", "ubyte", "ushort", "uint", "ulong",
	"byte", "short", "int", "long", "float", "double", "decimal", "char", "timestamp", "uuid",
	"binary", "string", "symbol", "list", "map", "array", "described type"}

// String returns the type's name with its article, for an error message.
func (t Type) String() string {
	if t == Int || t == Array || t == Invalid {
		return "an " + typeNames[t]
	}
	return "a " + typeNames[t]
}

// The format codes. The high four bits of a code give the width of its value or of its size field.
const (
	codeDescribed  = 0x00
	codeNull       = 0x40
	codeTrue       = 0x41
	codeFalse      = 0x42
	codeUint0      = 0x43
	codeUlong0     = 0x44
	codeList0      = 0x45
	codeUbyte      = 0x50
	codeByte       = 0x51
	codeSmallUint  = 0x52
	codeSmallUlong = 0x53
	codeSmallInt   = 0x54
	codeSmallLong  = 0x55
	codeBoolean    = 0x56
	codeUshort     = 0x60
	codeShort      = 0x61
	codeUint       = 0x70
	codeInt        = 0x71
	codeFloat      = 0x72
	codeChar       = 0x73
	codeDecimal32  = 0x74
	codeUlong      = 0x80
	codeLong       = 0x81
	codeDouble     = 0x82
	codeTimestamp  = 0x83
	codeDecimal64  = 0x84
	codeDecimal128 = 0x94
	codeUUID       = 0x98
	codeBinary8    = 0xa0
	codeString8    = 0xa1
	codeSymbol8    = 0xa3
	codeList8      = 0xc0
	codeMap8       = 0xc1
	codeArray8     = 0xe0
	// wide is the bit that turns a code with a one-byte size into the code with a four-byte size.
	wide = 0x10
)

var types = [256]Type{
	codeDescribed: Described, codeNull: Null, codeTrue: Boolean, codeFalse: Boolean,
	codeBoolean: Boolean, codeUbyte: Ubyte, codeUshort: Ushort,
	codeUint0: Uint, codeSmallUint: Uint, codeUint: Uint,
	codeUlong0: Ulong, codeSmallUlong: Ulong, codeUlong: Ulong,
	codeByte: Byte, codeShort: Short, codeSmallInt: Int, codeInt: Int,
	codeSmallLong: Long, codeLong: Long, codeFloat: Float, codeDouble: Double,
	codeDecimal32: Decimal, codeDecimal64: Decimal, codeDecimal128: Decimal,
	codeChar: Char, codeTimestamp: Timestamp, codeUUID: UUID,
	codeBinary8: Binary, codeBinary8 | wide: Binary, codeString8: String, codeString8 | wide: String,
	codeSymbol8: Symbol, codeSymbol8 | wide: Symbol,
	codeList0: ListType, codeList8: ListType, codeList8 | wide: ListType,
	codeMap8: MapType, codeMap8 | wide: MapType, codeArray8: Array, codeArray8 | wide: Array,
}

// fixedWidths holds the value widths for the codes below codeBinary8, by the code's high four bits.
var fixedWidths = [...]int{0x5: 1, 0x6: 2, 0x7: 4, 0x8: 8, 0x9: 16}

// fixedLengths holds the encoded length, including the code, for each fixed-width format code. It
// is 0 for other codes.
var fixedLengths = func() (lengths [256]uint8) {
	for code := codeNull; code < codeBinary8; code++ {
		if types[code] != Invalid {
			lengths[code] = uint8(1 + fixedWidths[code>>4])
		}
	}
	return lengths
}()

// sizeWidth returns the width of the size that follows a code, and of a compound's count.
func sizeWidth(code byte) int {
	switch {
	case code < codeBinary8:
		return 0
	case code&wide == 0:
		return 1
	}
	return 4
}

// MaxDepth limits the nesting of descriptors, and of the lists and maps that are traversed.
const MaxDepth = 32

// Value is exactly one encoded value, as Split returns it. The elements of a compound have not been
// checked yet. The nil Value is null.
type Value []byte

// Split returns the first value of b, and the bytes after it.
func Split(b []byte) (v Value, rest []byte, err error) {
	if len(b) > 0 {
		if n := int(fixedLengths[b[0]]); n > 0 && n <= len(b) {
			return b[:n:n], b[n:], nil
		}
	}
	n, err := valueLength(b, 0)
	if err != nil {
		return nil, nil, err
	}
	return b[:n:n], b[n:], nil
}

func valueLength(b []byte, depth int) (int, error) {
	switch {
	case len(b) == 0:
		return 0, malformed("a value is missing")
	case b[0] != codeDescribed:
		n, err := dataLength(b[0], b[1:])
		return 1 + n, err
	case depth == 0 && len(b) > 3 && b[1] == codeSmallUlong && b[3] != codeDescribed: // the usual form
		n, err := dataLength(b[3], b[4:])
		return 4 + n, err
	case depth == MaxDepth:
		return 0, malformed("described types are nested more than %d deep", MaxDepth)
	}
	descriptor, err := valueLength(b[1:], depth+1)
	if err != nil {
		return 0, err
	}
	n, err := valueLength(b[1+descriptor:], depth+1)
	return 1 + descriptor + n, err
}

// dataLength returns the length of the data at the start of b, which follows the given format code.
func dataLength(code byte, b []byte) (int, error) {
	if types[code] == Invalid {
		return 0, malformed("0x%02x is not a format code", code)
	}
	width := sizeWidth(code)
	n := uint64(width)
	if width == 0 {
		n = uint64(fixedWidths[code>>4])
	} else if len(b) >= width {
		n += bigEndian(b[:width])
	}
	if n > uint64(len(b)) {
		return 0, malformed("%s needs %d bytes, but only %d are left", types[code], n, len(b))
	}
	return int(n), nil
}

func bigEndian(b []byte) (n uint64) {
	for _, x := range b {
		n = n<<8 | uint64(x)
	}
	return n
}

// Type returns the value's type.
func (v Value) Type() Type {
	if len(v) == 0 {
		return Null
	}
	return types[v[0]]
}

// IsNull reports whether the value is null or absent.
func (v Value) IsNull() bool { return v.Type() == Null }

// Bool returns a Boolean.
func (v Value) Bool() bool { return v[0] == codeTrue || v[0] == codeBoolean && v[1] != 0 }

// Uint returns a Ubyte, Ushort, Uint, Ulong or Char.
func (v Value) Uint() uint64 { return bigEndian(v[1:]) }

// Int returns a Byte, Short, Int, Long or Timestamp.
func (v Value) Int() int64 {
	unused := 64 - 8*len(v[1:])
	return int64(v.Uint()<<unused) >> unused
}

// Float returns a Float.
func (v Value) Float() float32 { return math.Float32frombits(binary.BigEndian.Uint32(v[1:])) }

// Double returns a Double.
func (v Value) Double() float64 { return math.Float64frombits(v.Uint()) }

// Bytes returns the bytes of a Binary, String, Symbol or UUID, without a copy.
func (v Value) Bytes() []byte { return v[1+sizeWidth(v[0]):] }

// IsText reports whether the value is a String or a Symbol.
func (v Value) IsText() bool { return v.Type() == String || v.Type() == Symbol }

// Described returns the two parts of a described type. The Descriptor is 0 for any other value,
// and for a descriptor that is an unknown symbol.
func (v Value) Described() (Descriptor, Value) {
	if v.Type() != Described {
		return 0, v
	}
	if v[1] == codeSmallUlong {
		return Descriptor(v[2]), v[3:]
	}
	descriptor, inner, _ := Split(v[1:]) // v has been checked
	if descriptor.Type() == Ulong {
		return Descriptor(descriptor.Uint()), inner
	}
	if descriptor.Type() == Symbol {
		return descriptorsByName[string(descriptor.Bytes())], inner
	}
	return 0, inner
}

// Elements iterates over a list, or over the keys and values of a map.
type Elements struct {
	rest []byte
	left int
}

// Elements returns the elements of a ListType or MapType.
func (v Value) Elements() (Elements, error) {
	t := v.Type()
	if t != ListType && t != MapType {
		return Elements{}, malformed("%s stands where a list or map must be", t)
	}
	if v[0] == codeList0 {
		return Elements{}, nil
	}
	count, rest, err := v.counted()
	if err == nil && t == MapType && count%2 != 0 {
		return Elements{}, malformed("a map has an odd number of elements")
	}
	return Elements{rest, count}, err
}

// counted returns the element count of a compound or array, and the bytes after the count. It
// requires at least one byte per element, which rules out huge arrays of zero-width elements.
func (v Value) counted() (count int, rest []byte, err error) {
	width, data := sizeWidth(v[0]), v.Bytes()
	if len(data) < width {
		return 0, nil, malformed("%s has no count", v.Type())
	}
	n, rest := bigEndian(data[:width]), data[width:]
	if n > uint64(len(rest)) {
		return 0, nil, malformed("%s claims %d elements in %d bytes", v.Type(), n, len(rest))
	}
	return int(n), rest, nil
}

// Len returns the number of elements that Next has not returned yet.
func (e *Elements) Len() int { return e.left }

// Next returns the next element, or null after the last one and after an error.
func (e *Elements) Next() (v Value, err error) {
	if e.left == 0 {
		return nil, nil
	}
	e.left--
	if v, e.rest, err = Split(e.rest); err != nil {
		e.left = 0
	}
	return v, err
}

// EachEntry calls f for the entries of a map, until f fails. Null is an empty map.
func (v Value) EachEntry(f func(key, value Value) error) error {
	if v.IsNull() {
		return nil
	}
	if v.Type() != MapType {
		return malformed("%s stands where a map must be", v.Type())
	}
	e, err := v.Elements()
	for err == nil && e.Len() > 0 {
		var key, value Value
		if key, err = e.Next(); err != nil {
			break
		}
		if value, err = e.Next(); err == nil {
			err = f(key, value)
		}
	}
	return err
}

// maxSymbols limits a list of capabilities, outcomes or mechanisms.
const maxSymbols = 256

// symbols returns a field with multiple="true": null, one symbol, or an array of symbols.
func (v Value) symbols() ([]string, error) {
	switch {
	case v.IsNull():
		return nil, nil
	case v.IsText():
		return []string{string(v.Bytes())}, nil
	case v.Type() != Array:
		return nil, malformed("%s stands where symbols must be", v.Type())
	}
	count, rest, err := v.counted()
	switch {
	case err != nil || count == 0:
		return nil, err
	case types[rest[0]] != Symbol && types[rest[0]] != String:
		return nil, malformed("an array that holds %s stands where symbols must be", types[rest[0]])
	case count > maxSymbols:
		return nil, malformed("an array has %d symbols; the limit is %d", count, maxSymbols)
	}
	code, rest := rest[0], rest[1:]
	out := make([]string, count)
	for i := range out {
		n, err := dataLength(code, rest)
		if err != nil {
			return nil, err
		}
		out[i], rest = string(rest[sizeWidth(code):n]), rest[n:]
	}
	return out, nil
}
