package serial

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"hopwire/openwire/primitive"
)

// Writer writes one stream. It reports no errors, because a bufio.Writer keeps the first one for
// Flush. As RMI requires, each class is followed by a codebase, which is always null.
type Writer struct {
	out     *bufio.Writer
	handles uint32 // how many have been assigned
	classes map[string]uint32
	objects map[*Object]uint32
}

// NewWriter begins a stream.
func NewWriter(out *bufio.Writer) *Writer {
	w := &Writer{out: out, classes: map[string]uint32{}, objects: map[*Object]uint32{}}
	w.put(append(w.buffer(), header...))
	return w
}

// Encoded is an object that has been written once, for many streams. Its references are valid only
// in a stream that has no other object.
type Encoded []byte

// Encode writes an object in advance.
func Encode(v Value) Encoded {
	var stream bytes.Buffer
	out := bufio.NewWriter(&stream)
	NewWriter(out).Write(v)
	_ = out.Flush() // a buffer takes everything
	return stream.Bytes()[len(header):]
}

func (w *Writer) buffer() []byte { return w.out.AvailableBuffer() }
func (w *Writer) put(p []byte)   { _, _ = w.out.Write(p) }
func (w *Writer) tag(tag byte)   { _ = w.out.WriteByte(tag) }

func (w *Writer) newHandle() uint32 {
	w.handles++
	return firstHandle + w.handles - 1
}

func (w *Writer) reference(handle uint32) {
	w.put(binary.BigEndian.AppendUint32(append(w.buffer(), tagReference), handle))
}

// Write writes a value as an object, or a Block. An *Object that the stream already contains is
// written as a reference. It panics if v is no Value.
func (w *Writer) Write(v Value) {
	switch v := v.(type) {
	case nil:
		w.tag(tagNull)
	case string:
		w.string(v)
	case Block:
		if len(v) <= math.MaxUint8 {
			w.put(append(w.buffer(), tagBlock, byte(len(v))))
		} else {
			w.put(appendPrimitive(append(w.buffer(), tagLongBlock), int32(len(v))))
		}
		w.put(v)
	case Encoded:
		w.put(v)
	case []byte:
		w.beginArray("[B", len(v))
		w.put(v)
	case *Array:
		w.beginArray(v.Class, len(v.Elements))
		for _, element := range v.Elements {
			w.field(v.Class[1], element)
		}
	case *Object:
		if handle, known := w.objects[v]; known {
			w.reference(handle)
			return
		}
		w.objects[v] = w.beginObject(v.Class)
		w.data(v, v.Class)
	default:
		box := BoxOf(v)
		if box == nil {
			panic(fmt.Sprintf("serial: %T is not a Java value", v))
		}
		w.beginObject(box)
		w.put(appendPrimitive(w.buffer(), v))
	}
}

func (w *Writer) string(s string) {
	w.newHandle()
	if n := primitive.ModifiedLen(s); n > math.MaxUint16 {
		w.put(primitive.AppendModified(appendPrimitive(append(w.buffer(), tagLongString), int64(n)), s))
		return
	}
	w.put(AppendUTF(append(w.buffer(), tagString), s))
}

func (w *Writer) beginObject(c *Class) (handle uint32) {
	w.tag(tagObject)
	w.class(c)
	return w.newHandle()
}

func (w *Writer) beginArray(class string, length int) {
	w.tag(tagArray)
	w.class(&Class{Name: class}) // Java does not check the UID of an array
	w.newHandle()
	w.put(appendPrimitive(w.buffer(), int32(length)))
}

func (w *Writer) class(c *Class) {
	if c == nil {
		w.tag(tagNull)
		return
	}
	if handle, known := w.classes[c.Name]; known {
		w.reference(handle)
		return
	}
	w.classes[c.Name] = w.newHandle()
	flags := byte(flagSerializable)
	if c.Custom {
		flags |= flagCustom
	}
	p := appendPrimitive(AppendUTF(append(w.buffer(), tagClass), c.Name), c.UID)
	w.put(appendPrimitive(append(p, flags), int16(len(c.Fields))))
	for _, f := range c.Fields {
		w.put(AppendUTF(append(w.buffer(), f[0]), f[2:]))
		if !isPrimitive(f[0]) {
			w.string("Ljava/lang/Object;") // Java checks the value, and not the declared type
		}
	}
	w.put(append(w.buffer(), tagNull, tagEnd))
	w.class(c.Super)
}

// data writes the part of an object that belongs to c and its superclasses, and returns the values
// that are left.
func (w *Writer) data(o *Object, c *Class) []Value {
	if c == nil {
		return o.Values
	}
	values := w.data(o, c.Super)
	for i, f := range c.Fields {
		w.field(f[0], values[i])
	}
	if c.Custom {
		for _, v := range o.Extra {
			w.Write(v)
		}
		w.tag(tagEnd)
	}
	return values[len(c.Fields):]
}

func (w *Writer) field(code byte, v Value) {
	if isPrimitive(code) {
		w.put(appendPrimitive(w.buffer(), v))
		return
	}
	w.Write(v)
}

func isPrimitive(code byte) bool { return code != 'L' && code != '[' }

func appendPrimitive(p []byte, v Value) []byte {
	p, err := binary.Append(p, binary.BigEndian, v)
	if err != nil {
		panic(fmt.Sprintf("serial: %T is not a primitive type", v))
	}
	return p
}

// AppendUTF appends a text of at most 65,535 bytes as DataOutput.writeUTF does.
func AppendUTF(p []byte, s string) []byte {
	p = binary.BigEndian.AppendUint16(p, uint16(primitive.ModifiedLen(s)))
	return primitive.AppendModified(p, s)
}
