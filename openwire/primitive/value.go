package primitive

import "fmt"

// Code is the byte that precedes a value and names its type.
type Code byte

// The value codes of OpenWire primitive maps, lists and streams.
const (
	CodeNull      Code = 0
	CodeBool      Code = 1
	CodeByte      Code = 2
	CodeChar      Code = 3
	CodeShort     Code = 4
	CodeInt       Code = 5
	CodeLong      Code = 6
	CodeDouble    Code = 7
	CodeFloat     Code = 8
	CodeString    Code = 9
	CodeBytes     Code = 10
	CodeMap       Code = 11
	CodeList      Code = 12
	CodeBigString Code = 13
)

const (
	// MaxDepth is how deep maps and lists may nest when reading, as in ActiveMQ 6.3.
	MaxDepth = 127
	// bigStringUnits is the string length in UTF-16 units from which Java writes a big string.
	bigStringUnits = 8191
)

// Char is a Java char, one UTF-16 code unit. It is a type of its own to distinguish it from a
// short.
type Char uint16

// Entry is one key and its value. The value is one of nil, bool, int8, Char, int16, int32, int64,
// float32, float64, string, []byte, Map and List.
type Entry struct {
	Key   string
	Value any
}

// Map is a primitive map in wire order. Keys are unique: a key that is repeated on the wire has the
// position of its first occurrence and the value of its last.
type Map []Entry

// Get returns the value of a key.
func (m Map) Get(key string) (value any, ok bool) {
	for i := range m {
		if m[i].Key == key {
			return m[i].Value, true
		}
	}
	return nil, false
}

// Set replaces the value of a key, or appends the key if it is new.
func (m *Map) Set(key string, value any) {
	for i := range *m {
		if (*m)[i].Key == key {
			(*m)[i].Value = value
			return
		}
	}
	*m = append(*m, Entry{key, value})
}

// List is a list of values of the types that an Entry can have.
type List []any

// Error describes malformed primitive data.
type Error struct {
	Offset int    // byte offset in the data given
	Reason string // one clause
}

// Error returns the offset and the reason in one line.
func (e *Error) Error() string {
	return fmt.Sprintf("primitive data at byte %d: %s", e.Offset, e.Reason)
}

// Limits restricts the data that a reader accepts. A zero field means no limit, but nesting is
// always limited to MaxDepth.
type Limits struct {
	Entries    int  // entries of a map
	ValueBytes int  // encoded bytes of a key, string or byte array
	Flat       bool // no map or list inside
}
