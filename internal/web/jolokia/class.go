package jolokia

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// bean is an MBean: a name, a class, and the snapshot that the class's functions receive.
type bean struct {
	name  objectName
	class *class
	state any
}

// class is the management interface of a kind of MBean.
type class struct {
	name        string // of ActiveMQ's Java class
	description string
	attributes  []attribute
	operations  []operation
	// omitted are the attributes that ActiveMQ has and Hopwire has no true value for. A request for
	// several attributes skips them instead of failing.
	omitted []string
}

type attribute struct {
	name     string
	javaType string
	get      func(state any) any
	set      func(state any, value int64) error // nil unless it is writable
}

type operation struct {
	name       string
	parameters []parameter
	returns    string
	run        func(state any, a arguments) (any, error)
}

type parameter struct{ name, javaType string }

// arguments are the values of an operation's parameters, converted to their types. Those that
// only another overload has read as zero.
type arguments map[string]any

func (a arguments) text(name string) string {
	s, _ := a[name].(string)
	return s
}

func (a arguments) number(name string) int64 {
	n, _ := a[name].(int64)
	return n
}

func (a arguments) table(name string) map[string]string {
	t, _ := a[name].(map[string]string)
	return t
}

// Results of operations that have no Go type of their own.
type (
	void       struct{}
	composite  object
	composites []any
	table      object
)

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
	case float64:
		return "double"
	case string, nullable:
		return "java.lang.String"
	case objectName, *objectName:
		return "javax.management.ObjectName"
	case []objectName:
		return "[Ljavax.management.ObjectName;"
	case []byte:
		return "[B"
	case object:
		return "java.util.Map"
	case []any:
		return "java.util.List"
	case composite:
		return "javax.management.openmbean.CompositeData"
	case composites:
		return "[Ljavax.management.openmbean.CompositeData;"
	case table:
		return "javax.management.openmbean.TabularData"
	}
	panic(fmt.Sprintf("jolokia: %T has no Java type", zero))
}

// plain converts a value of one of those types to a node of a response's tree.
func plain(value any) any {
	switch value := value.(type) {
	case void:
		return nil
	case *objectName:
		if value == nil {
			return nil
		}
		return *value
	case []objectName:
		return listOf(value, func(n objectName) objectName { return n })
	case []byte:
		return listOf(value, func(b byte) int8 { return int8(b) })
	case composite:
		if value == nil {
			return nil
		}
		return object(value)
	case composites:
		return []any(value)
	case table:
		return object(value)
	}
	return value
}

// attr declares an attribute of the beans whose state is a T.
func attr[T, V any](name string, get func(T) V) attribute {
	return attribute{name: name, javaType: javaType[V](),
		get: func(state any) any { return plain(get(state.(T))) }}
}

// writable declares an attribute of type long that can be set.
func writable[T any](name string, get func(T) int64, set func(T, int64) error) attribute {
	a := attr(name, get)
	a.set = func(state any, value int64) error { return set(state.(T), value) }
	return a
}

var parameterTypes = map[string]string{"": "java.lang.String", "map": "java.util.Map", "int": "int",
	"long": "long", "boolean": "boolean"}

// op declares an operation, once for each of its signatures. A signature is written as
// "name(a, b int)"; a parameter without a type is a string.
func op[T, V any](run func(T, arguments) (V, error), signatures ...string) (overloads []operation) {
	for _, signature := range signatures {
		name, list, _ := splitSignature(signature)
		o := operation{name: name, returns: javaType[V](),
			run: func(state any, a arguments) (any, error) {
				result, err := run(state.(T), a)
				return plain(result), err
			}}
		for _, declaration := range list {
			name, kind, _ := strings.Cut(declaration, " ")
			o.parameters = append(o.parameters, parameter{name, parameterTypes[kind]})
		}
		overloads = append(overloads, o)
	}
	return overloads
}

// action declares an operation without a result.
func action[T any](run func(T, arguments) error, signatures ...string) []operation {
	return op(func(state T, a arguments) (void, error) { return void{}, run(state, a) },
		signatures...)
}

// splitSignature splits "name(a,b)". found is false for a name without parentheses.
func splitSignature(signature string) (name string, list []string, found bool) {
	name, rest, found := strings.Cut(signature, "(")
	for element := range strings.SplitSeq(strings.TrimSuffix(rest, ")"), ",") {
		if element = strings.TrimSpace(element); element != "" {
			list = append(list, element)
		}
	}
	return name, list, found
}

func (c *class) attribute(name string) (*attribute, error) {
	for i := range c.attributes {
		if c.attributes[i].name == name {
			return &c.attributes[i], nil
		}
	}
	if slices.Contains(c.omitted, name) {
		return nil, noAttribute("No such attribute: %s (Hopwire has no value for it; see"+
			" docs/reference/jolokia.md)", name)
	}
	return nil, noAttribute("No such attribute: %s", name)
}

// operation finds an operation by its signature, or by its name and the number of arguments.
func (c *class) operation(signature string, count int) (*operation, error) {
	name, types, typed := splitSignature(signature)
	var known []string
	for i := range c.operations {
		o := &c.operations[i]
		if o.name != name {
			continue
		}
		if len(o.parameters) == count && (!typed || slices.Equal(types, o.types())) {
			return o, nil
		}
		known = append(known, name+"("+strings.Join(o.types(), ",")+")")
	}
	if known == nil {
		return nil, noOperation("%s is not an operation of this MBean in Hopwire; see "+
			"docs/reference/jolokia.md", name)
	}
	return nil, badRequest("%s does not fit the %d given arguments; there is %s", signature, count,
		strings.Join(known, " and "))
}

func (o *operation) types() []string {
	types := make([]string, len(o.parameters))
	for i, p := range o.parameters {
		types[i] = p.javaType
	}
	return types
}

// convert gives a value from a URL or from JSON the type of a parameter. Its errors do not quote
// the value, which may be a password.
func (p parameter) convert(value any) (any, error) {
	text, isScalar := scalarText(value)
	switch p.javaType {
	case "int", "long":
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return n, nil
		}
	case "boolean":
		if b, err := strconv.ParseBool(text); err == nil {
			return b, nil
		}
	case "java.util.Map":
		if entries, ok := textMap(value); ok {
			return entries, nil
		}
	default:
		if isScalar {
			return text, nil
		}
	}
	return nil, badRequest("%s must be of type %s", p.name, p.javaType)
}

func scalarText(value any) (text string, ok bool) {
	switch value.(type) {
	case nil:
		return "", true
	case string, bool, json.Number:
		return fmt.Sprint(value), true
	}
	return "", false
}

// textMap converts a JSON object, or the text of one, whose values are scalars.
func textMap(value any) (map[string]string, bool) {
	if text, ok := value.(string); ok && decodeJSON([]byte(text), &value) != nil {
		return nil, false
	}
	entries, ok := value.(object)
	if !ok && value != nil {
		return nil, false
	}
	out := make(map[string]string, len(entries))
	for name, entry := range entries {
		if out[name], ok = scalarText(entry); !ok {
			return nil, false
		}
	}
	return out, true
}

// describe returns the class as a list request shows it.
func (c *class) describe() object {
	attributes, operations := object{}, object{}
	for _, a := range c.attributes {
		attributes[a.name] = object{"type": a.javaType, "desc": a.name, "r": true, "w": a.set != nil,
			"rw": a.set != nil}
	}
	for _, o := range c.operations {
		one := object{"ret": o.returns, "desc": o.name, "args": listOf(o.parameters,
			func(p parameter) object { return object{"name": p.name, "type": p.javaType, "desc": p.name} })}
		switch earlier := operations[o.name].(type) {
		case nil:
			operations[o.name] = one
		case []any:
			operations[o.name] = append(earlier, one)
		default:
			operations[o.name] = []any{earlier, one}
		}
	}
	description := object{"class": c.name, "desc": c.description, "attr": attributes}
	if len(operations) > 0 {
		description["op"] = operations
	}
	return description
}
