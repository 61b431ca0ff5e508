// Package serial reads and writes Java's object serialization streams, as the Java Object
// Serialization Specification defines them in chapter 6.
//
// The Reader builds inert values: a class is only a name and a list of fields, so no input can
// load or run anything. The values have no cycles, and their size is limited.
package serial

import "slices"

// Value is a Java value. It is one of:
//
//   - nil or a string;
//   - bool, int8, int16, uint16, int32, int64, float32 or float64, which stand for the primitive
//     types and, where an object is expected, for their boxes;
//   - *Object, *Array, or []byte for an array of bytes;
//   - a Block, but only in Object.Extra;
//   - an Encoded, but only as the one object of a stream.
type Value any

// Block is primitive data that a class has written itself.
type Block []byte

// Class describes a serializable class.
type Class struct {
	Name  string
	UID   int64  // the serialVersionUID
	Super *Class // nil unless the superclass is serializable
	// Fields has a type code, a space and a name for each field, such as "I size". The code of all
	// objects and arrays is L. The primitive fields come first.
	Fields []string
	// Custom means that the class writes data of its own after its fields.
	Custom bool
}

// Object is an instance of a class.
type Object struct {
	Class *Class
	// Values has the value of each field, beginning with the topmost superclass.
	Values []Value
	// Extra is the data of the Custom class. An object that is written has at most one such class.
	Extra []Value
}

// New returns an object with the values of its fields.
func New(c *Class, values ...Value) *Object { return &Object{Class: c, Values: values} }

// Field returns the value of a field, or nil if the object has no such field.
func (o *Object) Field(name string) Value {
	end := len(o.Values)
	for c := o.Class; c != nil; c = c.Super {
		end -= len(c.Fields)
		if i := slices.IndexFunc(c.Fields, func(f string) bool { return f[2:] == name }); i >= 0 {
			return o.Values[end+i]
		}
	}
	return nil
}

// Contents returns Extra without its blocks. For most collections, those are the elements.
func (o *Object) Contents() []Value {
	return slices.DeleteFunc(slices.Clone(o.Extra), func(v Value) bool {
		_, isBlock := v.(Block)
		return isBlock
	})
}

// Array is an array of anything but bytes.
type Array struct {
	Class    string // as Class.getName returns it, such as "[Ljava.lang.String;"
	Elements []Value
}

// ArrayOf returns an array whose elements are of the named class.
func ArrayOf(class string, elements ...Value) *Array {
	return &Array{Class: "[L" + class + ";", Elements: elements}
}

const (
	header      = "\xac\xed\x00\x05"
	firstHandle = 0x7e0000
)

// The tags of a stream's elements.
const (
	tagNull       = 0x70
	tagReference  = 0x71
	tagClass      = 0x72
	tagObject     = 0x73
	tagString     = 0x74
	tagArray      = 0x75
	tagBlock      = 0x77
	tagEnd        = 0x78
	tagLongBlock  = 0x7a
	tagLongString = 0x7c
)

// The flags of a class.
const (
	flagCustom       = 0x01
	flagSerializable = 0x02
)
