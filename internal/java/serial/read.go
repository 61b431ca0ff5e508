package serial

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"hopwire/openwire/primitive"
)

// The limits of a stream, beside Reader.MaxBytes.
const (
	// MaxDepth limits the nesting of objects, and the superclasses of a class.
	MaxDepth = 40
	// MaxValues limits the objects, references, fields and elements together.
	MaxValues = 20_000
	// bytesPerValue lowers MaxValues for a small MaxBytes. A value can take one byte in the stream,
	// and many times that in memory.
	bytesPerValue = 32
)

// Reader reads one stream. After an error, all methods return zero values, and Err reports it.
type Reader struct {
	// MaxBytes limits the stream from its beginning. It may be raised between two reads.
	MaxBytes int

	in      *bufio.Reader
	err     error
	bytes   int
	values  int
	depth   int
	handles []Value // strings, classes, arrays and objects; nil while one is being read
	block   []byte  // the unread part of the current block
}

// NewReader reads the header of a stream. The Reader takes only the stream's own bytes from in.
func NewReader(in *bufio.Reader, maxBytes int) *Reader {
	r := &Reader{in: in, MaxBytes: maxBytes}
	if string(r.take(uint64(len(header)))) != header {
		r.fail("this is not a stream of Java objects")
	}
	return r
}

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

func (r *Reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
}

// spend counts bytes against MaxBytes, and reports whether they may be read.
func (r *Reader) spend(n uint64) bool {
	if n > uint64(r.MaxBytes-r.bytes) {
		r.fail("the stream is longer than %d bytes", r.MaxBytes)
	}
	if r.err == nil {
		r.bytes += int(n)
	}
	return r.err == nil
}

// count counts a value against MaxValues, and reports whether it may be read.
func (r *Reader) count() bool {
	r.values++
	if limit := min(MaxValues, r.MaxBytes/bytesPerValue); r.values > limit {
		r.fail("the stream has more than %d values", limit)
	}
	return r.err == nil
}

// take reads n bytes. It allocates as they arrive, so a length alone costs no memory.
func (r *Reader) take(n uint64) []byte {
	const step = 32 << 10
	p := []byte{}
	for ok := r.spend(n); ok && len(p) < int(n); ok = r.err == nil {
		more := min(int(n)-len(p), step)
		p = slices.Grow(p, more)[:len(p)+more]
		_, r.err = io.ReadFull(r.in, p[len(p)-more:])
	}
	if r.err != nil {
		return nil
	}
	return p
}

// unsigned reads a number of 1 to 8 bytes.
func (r *Reader) unsigned(size int) (n uint64) {
	if !r.spend(uint64(size)) {
		return 0
	}
	for range size {
		var b byte
		if b, r.err = r.in.ReadByte(); r.err != nil {
			return 0
		}
		n = n<<8 | uint64(b)
	}
	return n
}

func (r *Reader) text(lengthSize int) string {
	s, err := primitive.UTF8(r.take(r.unsigned(lengthSize)))
	if err != nil {
		r.fail("a string is not valid: %w", err)
	}
	return s
}

// Data fills p with primitive data from the blocks between the stream's objects.
func (r *Reader) Data(p []byte) {
	for len(p) > 0 && r.count() {
		if len(r.block) == 0 {
			r.block = r.blockAfter(byte(r.unsigned(1)))
		}
		n := copy(p, r.block)
		p = p[n:]
		r.block = r.block[n:]
	}
}

func (r *Reader) blockAfter(tag byte) Block {
	switch tag {
	case tagBlock:
		return r.take(r.unsigned(1))
	case tagLongBlock:
		return r.take(r.unsigned(4))
	}
	r.fail("primitive data is missing")
	return nil
}

// Read reads an object if code is L or [, and otherwise a primitive value with that type code.
func (r *Reader) Read(code byte) Value {
	if isPrimitive(code) {
		var p [8]byte
		r.Data(p[len(p)-r.sizeOf(code):])
		return primitiveOf(code, binary.BigEndian.Uint64(p[:]))
	}
	if len(r.block) > 0 {
		r.fail("there is primitive data in place of an object")
	}
	return r.field(code)
}

func (r *Reader) sizeOf(code byte) int {
	switch code {
	case 'Z', 'B':
		return 1
	case 'S', 'C':
		return 2
	case 'I', 'F':
		return 4
	case 'J', 'D':
		return 8
	}
	r.fail("%q is not the code of a type", code)
	return 0
}

func primitiveOf(code byte, bits uint64) Value {
	switch code {
	case 'Z':
		return bits != 0
	case 'B':
		return int8(bits)
	case 'S':
		return int16(bits)
	case 'C':
		return uint16(bits)
	case 'I':
		return int32(bits)
	case 'F':
		return math.Float32frombits(uint32(bits))
	case 'D':
		return math.Float64frombits(bits)
	}
	return int64(bits)
}

// field reads the value of a field or an element.
func (r *Reader) field(code byte) Value {
	switch {
	case !r.count():
		return nil
	case isPrimitive(code):
		return primitiveOf(code, r.unsigned(r.sizeOf(code)))
	}
	return r.valueAfter(byte(r.unsigned(1)))
}

func (r *Reader) valueAfter(tag byte) Value {
	v := r.elementAfter(tag)
	if _, isClass := v.(*Class); isClass {
		r.fail("there is a class in place of an object")
	}
	if r.err != nil {
		return nil
	}
	return v
}

// elementAfter reads a value or a *Class.
func (r *Reader) elementAfter(tag byte) Value {
	r.depth++
	defer func() { r.depth-- }()
	if r.depth > MaxDepth {
		r.fail("the objects are nested more than %d deep", MaxDepth)
	}
	if r.err != nil {
		return nil
	}
	switch tag {
	case tagNull:
		return nil
	case tagReference:
		i := r.unsigned(4) - firstHandle
		if i >= uint64(len(r.handles)) || r.handles[i] == nil {
			r.fail("a reference is unknown or circular")
			return nil
		}
		return r.handles[i]
	case tagString:
		return r.withHandle(func() Value { return r.text(2) })
	case tagLongString:
		return r.withHandle(func() Value { return r.text(8) })
	case tagClass:
		return r.withHandle(r.newClass)
	case tagObject, tagArray:
		c := r.class()
		if c == nil {
			r.fail("an object has no class")
			return nil
		}
		if tag == tagArray {
			return r.withHandle(func() Value { return r.array(c.Name) })
		}
		return r.withHandle(func() Value {
			o := &Object{Class: c}
			r.data(o, c)
			return unboxed(o)
		})
	}
	r.fail("the tag %#x is not supported: a call cannot contain proxies, enums or classes", tag)
	return nil
}

// withHandle assigns the next handle to the result of read. Until then the handle cannot be
// referred to, which rules out cycles.
func (r *Reader) withHandle(read func() Value) Value {
	i := len(r.handles)
	r.handles = append(r.handles, nil)
	v := read()
	r.handles[i] = v
	return v
}

// class reads a class, or returns nil for null.
func (r *Reader) class() *Class {
	if !r.count() {
		return nil
	}
	v := r.elementAfter(byte(r.unsigned(1)))
	c, isClass := v.(*Class)
	if v != nil && !isClass {
		r.fail("there is an object in place of a class")
	}
	return c
}

func (r *Reader) newClass() Value {
	c := &Class{Name: r.text(2), UID: int64(r.unsigned(8))}
	flags := r.unsigned(1)
	if flags&^flagCustom != flagSerializable {
		r.fail("%.100q is not an ordinary serializable class", c.Name)
	}
	c.Custom = flags&flagCustom != 0
	for n := r.unsigned(2); n > 0 && r.count(); n-- {
		code := byte(r.unsigned(1))
		c.Fields = append(c.Fields, string([]byte{code, ' '})+r.text(2))
		if !isPrimitive(code) {
			r.field(code) // the name of its type
		}
	}
	r.extra(nil) // RMI's codebase, which is never used
	c.Super = r.class()
	supers := 0
	for s := c.Super; s != nil; s = s.Super {
		supers++
	}
	if supers > MaxDepth {
		r.fail("%.100q has more than %d superclasses", c.Name, MaxDepth)
	}
	return c
}

// extra appends blocks and objects up to their end mark.
func (r *Reader) extra(values []Value) []Value {
	for r.count() {
		switch tag := byte(r.unsigned(1)); tag {
		case tagEnd:
			return values
		case tagBlock, tagLongBlock:
			values = append(values, r.blockAfter(tag))
		default:
			values = append(values, r.valueAfter(tag))
		}
	}
	return nil
}

// data reads the part of an object that belongs to c and its superclasses.
func (r *Reader) data(o *Object, c *Class) {
	if c == nil {
		return
	}
	r.data(o, c.Super)
	for i := 0; i < len(c.Fields) && r.err == nil; i++ {
		o.Values = append(o.Values, r.field(c.Fields[i][0]))
	}
	if c.Custom {
		o.Extra = r.extra(o.Extra)
	}
}

func (r *Reader) array(class string) Value {
	n := r.unsigned(4)
	if class == "[B" {
		return r.take(n)
	}
	if len(class) < 2 || !strings.HasPrefix(class, "[") {
		r.fail("%.100q is not the class of an array", class)
	}
	a := &Array{Class: class}
	for ; n > 0 && r.err == nil; n-- {
		a.Elements = append(a.Elements, r.field(class[1]))
	}
	return a
}
