package jmx

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/java/serial"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/mbean"
)

func nameObject(name string) *serial.Object {
	return &serial.Object{Class: objectName, Extra: []serial.Value{name}}
}

// nameOfBean keeps the keys in ActiveMQ's order, from which jconsole builds its tree.
func nameOfBean(b mbean.Bean) serial.Value { return nameObject(b.Name.String()) }

func instanceOf(b mbean.Bean) serial.Value {
	return serial.New(objectInstance, b.Class.Name, nameOfBean(b))
}

// convertAll converts each element of a slice.
func convertAll[T any](elements []T, convert func(T) serial.Value) []serial.Value {
	values := make([]serial.Value, len(elements))
	for i, element := range elements {
		values[i] = convert(element)
	}
	return values
}

// infos has a serial.Encoded for each *mbean.Class, because a scrape asks for each MBean's info.
var infos sync.Map

// infoOf returns the MBeanInfo of an MBean.
func infoOf(b mbean.Bean) serial.Value {
	info, isKnown := infos.Load(b.Class)
	if !isKnown {
		info, _ = infos.LoadOrStore(b.Class, serial.Encode(describe(b)))
	}
	return info
}

func describe(b mbean.Bean) *serial.Object {
	const unknownImpact = 3
	attributes := convertAll(b.Class.Attributes, func(a mbean.Attribute) serial.Value {
		return serial.New(attributeInfo, a.Name, a.Name, a.JavaType == "boolean", true, a.Writable(),
			a.JavaType)
	})
	operations := convertAll(b.Class.Operations, func(o mbean.Operation) serial.Value {
		parameters := convertAll(o.Parameters, func(p mbean.Parameter) serial.Value {
			return serial.New(parameterInfo, p.Name, p.Name, p.JavaType)
		})
		return serial.New(operationInfo, o.Name, o.Name, int32(unknownImpact),
			serial.ArrayOf(parameterInfo.Name, parameters...), o.Returns)
	})
	notifications := serial.ArrayOf(notificationInfo.Name)
	if b.Name.String() == mbean.Delegate {
		notifications.Elements = []serial.Value{serial.New(notificationInfo,
			"An MBean has appeared or disappeared", serverNotification.Name,
			serial.ArrayOf("java.lang.String", unregistered, registered))}
	}
	return serial.New(beanInfo, serial.ArrayOf(attributeInfo.Name, attributes...), b.Class.Name,
		serial.ArrayOf(management+"MBeanConstructorInfo"), b.Class.Description, notifications,
		serial.ArrayOf(operationInfo.Name, operations...))
}

// toJava converts a value of package mbean.
func toJava(value any) serial.Value { return openTypes{}.convert(value) }

// openTypes has the open types that one answer contains, so that each is sent once.
type openTypes map[typeKey]*serial.Object

type typeKey struct {
	class *serial.Class
	name  string
}

func (types openTypes) convert(value any) serial.Value {
	switch value := value.(type) {
	case int:
		return int32(value)
	case mbean.Nullable:
		if value == "" {
			return nil
		}
		return string(value)
	case time.Time:
		return serial.Date(value)
	case []byte:
		return serial.ArrayOf("java.lang.Byte",
			convertAll(value, func(b byte) serial.Value { return int8(b) })...)
	case mbean.ObjectName:
		return nameObject(value.String())
	case []mbean.ObjectName:
		return serial.ArrayOf(objectName.Name,
			convertAll(value, func(n mbean.ObjectName) serial.Value { return nameObject(n.String()) })...)
	case map[string]any:
		return serial.Map(pairsOf(value, func(name string) serial.Value {
			return types.convert(value[name])
		})...)
	case *mbean.Composite:
		return types.composite(value, value.Items)
	case []*mbean.Composite:
		return serial.ArrayOf(open+"CompositeData", convertAll(value,
			func(c *mbean.Composite) serial.Value { return types.composite(c, c.Items) })...)
	case mbean.Table:
		return types.table(value)
	case mbean.HealthList:
		return serial.List(serial.ArrayList, convertAll(value, func(c *mbean.Composite) serial.Value {
			return serial.New(healthStatus, c.Items["healthId"], c.Items["level"], c.Items["message"],
				c.Items["resource"])
		})...)
	}
	return value
}

// pairsOf returns the sorted keys of a map, each followed by a value.
func pairsOf(items map[string]any, value func(name string) serial.Value) (pairs []serial.Value) {
	for _, name := range slices.Sorted(maps.Keys(items)) {
		pairs = append(pairs, name, value(name))
	}
	return pairs
}

// composite returns a CompositeData of the example's type.
func (types openTypes) composite(example *mbean.Composite, items map[string]any) *serial.Object {
	return serial.New(compositeData, types.of(example), serial.SortedMap(pairsOf(example.Items,
		func(name string) serial.Value { return types.convert(items[name]) })...))
}

func (types openTypes) table(t mbean.Table) *serial.Object {
	var pairs []serial.Value
	for _, row := range t.Rows {
		key := convertAll(t.Index, func(name string) serial.Value { return types.convert(row[name]) })
		pairs = append(pairs, serial.List(serial.ArrayList, key...), types.composite(t.Columns, row))
	}
	return serial.New(tabularData, serial.OrderedMap(pairs...), types.of(t))
}

// of returns the open type of a value.
func (types openTypes) of(value any) *serial.Object {
	switch value := value.(type) {
	case *mbean.Composite:
		return types.named(compositeType, open+"CompositeData", value.Type, func() []serial.Value {
			descriptions := pairsOf(value.Items, func(name string) serial.Value { return name })
			items := pairsOf(value.Items,
				func(name string) serial.Value { return types.of(value.Items[name]) })
			return []serial.Value{serial.SortedMap(descriptions...), serial.SortedMap(items...)}
		})
	case mbean.Table:
		return types.named(tabularType, open+"TabularData", value.Type, func() []serial.Value {
			index := convertAll(value.Index, func(name string) serial.Value { return name })
			return []serial.Value{serial.List(serial.ArrayList, index...), types.of(value.Columns)}
		})
	case []byte:
		const name = "[Ljava.lang.Byte;"
		return types.named(arrayType, name, name,
			func() []serial.Value { return []serial.Value{int32(1), types.of(int8(0))} })
	case string, mbean.Nullable:
		return types.simple("java.lang.String")
	case time.Time:
		return types.simple("java.util.Date")
	}
	return types.simple(serial.BoxOf(types.convert(value)).Name)
}

func (types openTypes) simple(name string) *serial.Object {
	return types.named(simpleType, name, name, func() []serial.Value { return nil })
}

// named returns the open type with a name. fields returns those of the subclass of OpenType.
func (types openTypes) named(c *serial.Class, classOfValues, name string,
	fields func() []serial.Value) *serial.Object {
	key := typeKey{c, name}
	if types[key] == nil {
		types[key] = serial.New(c, append([]serial.Value{classOfValues, name, name}, fields()...)...)
	}
	return types[key]
}

// fromJava converts an argument of an operation. Package mbean checks its type.
func fromJava(v serial.Value) (any, error) {
	o, isObject := v.(*serial.Object)
	if !isObject {
		return v, nil
	}
	pairs, isMap := serial.Entries(o)
	if !isMap {
		return nil, throw(illegalArgument, "an argument of the class %.100s is not supported; pass a"+
			" string, a number, a boolean or a HashMap", o.Class.Name)
	}
	headers, size := mbean.Headers{}, 0
	for pair := range slices.Chunk(pairs, 2) {
		name, isText := pair[0].(string)
		kind := propertyType(pair[1])
		if !isText || kind == "" {
			return nil, throw(illegalArgument, "a map must have strings as keys, and strings, numbers or"+
				" booleans as values")
		}
		text := message.FormatValue(pair[1])
		// A stream can refer to one long string many times.
		if size += len(name) + len(text); size > MaxCallBytes {
			return nil, throw(illegalArgument, "a map may have at most %d bytes", MaxCallBytes)
		}
		headers[name] = operate.Property{Name: name, Type: kind, Value: text}
	}
	return headers, nil
}

// propertyType returns the operate.Property.Type for a value, or "" if no property can have it.
func propertyType(v serial.Value) string {
	switch v.(type) {
	case string:
		return "string"
	case int32:
		return "int"
	case bool, int8, int16, int64, float32, float64:
		return strings.ToLower(strings.TrimPrefix(serial.BoxOf(v).Name, "java.lang."))
	}
	return ""
}
