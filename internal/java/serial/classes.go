package serial

import (
	"encoding/binary"
	"math"
	"strings"
	"time"
)

// The classes of java.lang and java.util. The variables are initialised by the compiler, so they
// cost a process nothing until it uses them.
var (
	number      = &Class{Name: "java.lang.Number", UID: -8742448824652078965}
	booleanType = &Class{Name: "java.lang.Boolean", UID: -3665804199014368530,
		Fields: []string{"Z value"}}
	byteType = &Class{Name: "java.lang.Byte", UID: -7183698231559129828, Super: number,
		Fields: []string{"B value"}}
	shortType = &Class{Name: "java.lang.Short", UID: 7515723908773894738, Super: number,
		Fields: []string{"S value"}}
	characterType = &Class{Name: "java.lang.Character", UID: 3786198910865385080,
		Fields: []string{"C value"}}
	integerType = &Class{Name: "java.lang.Integer", UID: 1360826667806852920, Super: number,
		Fields: []string{"I value"}}
	longType = &Class{Name: "java.lang.Long", UID: 4290774380558885855, Super: number,
		Fields: []string{"J value"}}
	floatType = &Class{Name: "java.lang.Float", UID: -2671257302660747028, Super: number,
		Fields: []string{"F value"}}
	doubleType = &Class{Name: "java.lang.Double", UID: -9172774392245257468, Super: number,
		Fields: []string{"D value"}}

	date    = &Class{Name: "java.util.Date", UID: 7523967970034938905, Custom: true}
	hashSet = &Class{Name: "java.util.HashSet", UID: -5024744406713321676, Custom: true}
	treeMap = &Class{Name: "java.util.TreeMap", UID: 919286545866124006, Custom: true}
	hashMap = &Class{Name: "java.util.HashMap", UID: 362498820763181265, Custom: true,
		Fields: []string{"F loadFactor", "I threshold"}}
	linkedHashMap = &Class{Name: "java.util.LinkedHashMap", UID: 3801124242820219131, Super: hashMap}

	throwable = &Class{Name: "java.lang.Throwable", UID: -3042686055658047285,
		Fields: []string{"L cause", "L detailMessage", "L stackTrace"}}
)

// Classes that other packages instantiate or extend.
var (
	ArrayList = &Class{Name: "java.util.ArrayList", UID: 8683452581122892189, Custom: true,
		Fields: []string{"I size"}}
	Exception        = &Class{Name: "java.lang.Exception", UID: -3387516993124229948, Super: throwable}
	RuntimeException = &Class{Name: "java.lang.RuntimeException", UID: -7034897190745766939,
		Super: Exception}
)

// BoxOf returns the class of a primitive value's box, or nil for any other value.
func BoxOf(v Value) *Class {
	switch v.(type) {
	case bool:
		return booleanType
	case int8:
		return byteType
	case int16:
		return shortType
	case uint16:
		return characterType
	case int32:
		return integerType
	case int64:
		return longType
	case float32:
		return floatType
	case float64:
		return doubleType
	}
	return nil
}

// unboxed returns the primitive value in a box, or else the object.
func unboxed(o *Object) Value {
	if len(o.Values) == 1 {
		if box := BoxOf(o.Values[0]); box != nil && box.Name == o.Class.Name {
			return o.Values[0]
		}
	}
	return o
}

const loadFactor = 0.75

// withSizes returns a collection's Extra: a block of integers, and then the elements.
func withSizes(elements []Value, integers ...int) []Value {
	var block Block
	for _, n := range integers {
		block = binary.BigEndian.AppendUint32(block, uint32(n))
	}
	return append([]Value{block}, elements...)
}

// List returns an instance of ArrayList, or of a subclass without fields.
func List(c *Class, elements ...Value) *Object {
	return &Object{c, []Value{int32(len(elements))}, withSizes(elements, len(elements))}
}

// Set returns a HashSet.
func Set(elements ...Value) *Object {
	n := len(elements)
	return &Object{hashSet, nil, withSizes(elements, n, int(math.Float32bits(loadFactor)), n)}
}

// Map returns a HashMap of keys and values in turn.
func Map(pairs ...Value) *Object {
	return &Object{hashMap, []Value{float32(loadFactor), int32(0)},
		withSizes(pairs, len(pairs), len(pairs)/2)}
}

// OrderedMap is like Map for a LinkedHashMap.
func OrderedMap(pairs ...Value) *Object {
	m := Map(pairs...)
	m.Class = linkedHashMap
	return m
}

// SortedMap is like Map for a TreeMap. The keys must be in their natural order.
func SortedMap(pairs ...Value) *Object {
	return &Object{treeMap, nil, withSizes(pairs, len(pairs)/2)}
}

// Date returns a java.util.Date.
func Date(t time.Time) *Object {
	return &Object{date, nil, []Value{Block(appendPrimitive(nil, t.UnixMilli()))}}
}

// Throwable returns an exception without a stack trace. more has the fields of its subclasses.
func Throwable(c *Class, text string, more ...Value) *Object {
	return New(c, append([]Value{nil, text, ArrayOf("java.lang.StackTraceElement")}, more...)...)
}

// Elements returns the elements of an array, an ArrayList or a Vector. Null has none.
func Elements(v Value) (elements []Value, ok bool) {
	switch v := v.(type) {
	case nil:
		return nil, true
	case *Array:
		return v.Elements, true
	case *Object:
		if _, isList := v.Field("size").(int32); isList {
			return v.Contents(), true
		}
		data, isVector := v.Field("elementData").(*Array)
		count, _ := v.Field("elementCount").(int32)
		if isVector && count >= 0 && int(count) <= len(data.Elements) {
			return data.Elements[:count], true
		}
	}
	return nil, false
}

// Entries returns the keys and values in turn of one of the maps in java.util.
func Entries(o *Object) (pairs []Value, ok bool) {
	switch strings.TrimPrefix(o.Class.Name, "java.util.") {
	case "HashMap", "LinkedHashMap", "TreeMap", "Hashtable", "Properties", "Collections$EmptyMap":
		pairs = o.Contents()
	case "CollSer": // the result of Map.of, List.of or Set.of
		const immutableMap = 3
		if o.Field("tag") != int32(immutableMap) {
			return nil, false
		}
		pairs = o.Contents()
	case "concurrent.ConcurrentHashMap": // it ends with two nulls
		pairs = o.Contents()
		pairs = pairs[:max(0, len(pairs)-2)]
	case "Collections$SingletonMap":
		pairs = []Value{o.Field("k"), o.Field("v")}
	case "Collections$UnmodifiableMap", "Collections$SynchronizedMap":
		if inner, isObject := o.Field("m").(*Object); isObject {
			return Entries(inner)
		}
		return nil, false
	default:
		return nil, false
	}
	return pairs, len(pairs)%2 == 0
}
