package mbean

import (
	"encoding/json"
	"fmt"
)

// The value of an attribute or the result of an operation is nil, or has one of the types in
// javaType. The items of a Composite may also be int16, int32, float32, time.Time for a Date, and
// []byte for an array of Byte.

// object is a Java map with strings as keys.
type object = map[string]any

// void is the result of an operation that has none.
type void struct{}

// Nullable is a Java string for which "" stands for null.
type Nullable string

// MarshalJSON implements json.Marshaler.
func (s Nullable) MarshalJSON() ([]byte, error) {
	if s == "" {
		return []byte("null"), nil
	}
	return json.Marshal(string(s))
}

// Composite is JMX's CompositeData. The Go type of each item determines its open type, so an item
// is never nil.
type Composite struct {
	Type  string // the name of its CompositeType
	Items map[string]any
}

// HealthList is a list of instances of ActiveMQ's class HealthStatus. Items has their fields.
type HealthList []*Composite

// Table is JMX's TabularData.
type Table struct {
	Type string // the name of its TabularType
	// Columns is an example of a row, from which the type of the rows follows.
	Columns *Composite
	Index   []string // the columns that identify a row
	// Rows may have more items than there are columns. Only Jolokia shows those.
	Rows []map[string]any
}

// javaType names the Java type for the Go type V.
func javaType[V any]() string {
	var zero V
	switch any(zero).(type) {
	case void:
		return "void"
	case bool:
		return "boolean"
	case int8:
		return "byte"
	case int:
		return "int"
	case int64:
		return "long"
	case float32:
		return "float"
	case float64:
		return "double"
	case string, Nullable:
		return "java.lang.String"
	case ObjectName, *ObjectName:
		return "javax.management.ObjectName"
	case []ObjectName:
		return "[Ljavax.management.ObjectName;"
	case object:
		return "java.util.Map"
	case HealthList:
		return "java.util.List"
	case *Composite:
		return "javax.management.openmbean.CompositeData"
	case []*Composite:
		return "[Ljavax.management.openmbean.CompositeData;"
	case Table:
		return "javax.management.openmbean.TabularData"
	}
	panic(fmt.Sprintf("mbean: %T has no Java type", zero))
}

// normal turns each form of null into nil, and a pointer to a name into the name.
func normal(value any) any {
	switch value := value.(type) {
	case void:
		return nil
	case *ObjectName:
		if value == nil {
			return nil
		}
		return *value
	case *Composite:
		if value == nil {
			return nil
		}
	}
	return value
}
