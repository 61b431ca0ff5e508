package mbean

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/manage/operate"
)

// Bean is an MBean: a name, a class, and the snapshot that the class's functions receive.
type Bean struct {
	Name  ObjectName
	Class *Class
	state any
}

// Class is the management interface of a kind of MBean.
type Class struct {
	Name        string // of ActiveMQ's Java class
	Description string
	// Interfaces are the Java interfaces that it implements, apart from the MBean interface that is
	// named after it.
	Interfaces []string
	Attributes []Attribute
	Operations []Operation
	// Omitted are the attributes that ActiveMQ has and Hopwire has no true value for. A request for
	// several attributes skips them instead of failing.
	Omitted []string

	slave bool // it is the class of a broker that waits to start
}

// Attribute is an attribute of a Class.
type Attribute struct {
	Name     string
	JavaType string
	get      func(state any) any
	set      func(state any, value int64) error // nil unless it is writable
}

// Writable reports whether the attribute can be set.
func (a *Attribute) Writable() bool { return a.set != nil }

// Operation is one overload of an operation of a Class.
type Operation struct {
	Name       string
	Parameters []Parameter
	Returns    string
	run        func(state any, a arguments) (any, error)
}

// Parameter is a parameter of an Operation.
type Parameter struct{ Name, JavaType string }

// Headers is an argument of type Map: the headers and properties of a message, by their names.
type Headers map[string]operate.Property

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

func (a arguments) table(name string) Headers {
	t, _ := a[name].(Headers)
	return t
}

// attr declares an attribute of the beans whose state is a T.
func attr[T, V any](name string, get func(T) V) Attribute {
	return Attribute{Name: name, JavaType: javaType[V](),
		get: func(state any) any { return normal(get(state.(T))) }}
}

// writable declares an attribute of type long that can be set.
func writable[T any](name string, get func(T) int64, set func(T, int64) error) Attribute {
	a := attr(name, get)
	a.set = func(state any, value int64) error { return set(state.(T), value) }
	return a
}

var parameterTypes = map[string]string{"": "java.lang.String", "map": "java.util.Map", "int": "int",
	"long": "long", "boolean": "boolean"}

// op declares an operation, once for each of its signatures. A signature is written as
// "name(a, b int)"; a parameter without a type is a string.
func op[T, V any](run func(T, arguments) (V, error), signatures ...string) (overloads []Operation) {
	for _, signature := range signatures {
		name, list, _ := splitSignature(signature)
		o := Operation{Name: name, Returns: javaType[V](),
			run: func(state any, a arguments) (any, error) {
				result, err := run(state.(T), a)
				return normal(result), err
			}}
		for _, declaration := range list {
			name, kind, _ := strings.Cut(declaration, " ")
			o.Parameters = append(o.Parameters, Parameter{name, parameterTypes[kind]})
		}
		overloads = append(overloads, o)
	}
	return overloads
}

// action declares an operation without a result.
func action[T any](run func(T, arguments) error, signatures ...string) []Operation {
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

// Implements reports whether the class is the named Java class, or implements that interface.
func (c *Class) Implements(name string) bool {
	return name == c.Name || name == "java.lang.Object" || slices.Contains(c.Interfaces, name) ||
		(name == c.Name+"MBean" && strings.HasPrefix(name, jmxPackage))
}

// Attribute finds an attribute by its name.
func (c *Class) Attribute(name string) (*Attribute, error) {
	for i := range c.Attributes {
		if c.Attributes[i].Name == name {
			return &c.Attributes[i], nil
		}
	}
	if c.slave {
		return nil, onSlave(NoAttribute("No such attribute: %s", name))
	}
	if slices.Contains(c.Omitted, name) {
		return nil, NoAttribute("No such attribute: %s (Hopwire has no value for it; see"+
			" docs/reference/jolokia.md)", name)
	}
	return nil, NoAttribute("No such attribute: %s", name)
}

// Operation finds an operation by its signature, or by its name and the number of arguments.
func (c *Class) Operation(signature string, count int) (*Operation, error) {
	name, types, typed := splitSignature(signature)
	var known []string
	for i := range c.Operations {
		o := &c.Operations[i]
		if o.Name != name {
			continue
		}
		if len(o.Parameters) == count && (!typed || slices.Equal(types, o.types())) {
			return o, nil
		}
		known = append(known, o.Signature())
	}
	if known == nil && c.slave {
		return nil, onSlave(noOperation("%s is not an operation of this MBean", name))
	}
	if known == nil {
		return nil, noOperation("%s is not an operation of this MBean in Hopwire; see "+
			"docs/reference/jolokia.md", name)
	}
	return nil, BadRequest("%s does not fit the %d given arguments; there is %s", signature, count,
		strings.Join(known, " and "))
}

// Signature returns the name with the Java types, such as removeQueue(java.lang.String).
func (o *Operation) Signature() string { return o.Name + "(" + strings.Join(o.types(), ",") + ")" }

func (o *Operation) types() []string {
	types := make([]string, len(o.Parameters))
	for i, p := range o.Parameters {
		types[i] = p.JavaType
	}
	return types
}

// convert gives a value from a URL, from JSON or from Java the type of a parameter. Its errors do
// not quote the value, which may be a password.
func (p Parameter) convert(value any) (any, error) {
	text, isScalar := scalarText(value)
	switch p.JavaType {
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
	return nil, BadRequest("%s must be of type %s", p.Name, p.JavaType)
}

func scalarText(value any) (text string, ok bool) {
	switch value.(type) {
	case nil:
		return "", true
	case string, bool, json.Number, int8, int16, int32, int64:
		return fmt.Sprint(value), true
	}
	return "", false
}

// textMap converts a JSON object, or the text of one, whose values are scalars.
func textMap(value any) (Headers, bool) {
	switch given := value.(type) {
	case Headers:
		return given, true
	case string:
		decoder := json.NewDecoder(strings.NewReader(given))
		decoder.UseNumber() // so that a long loses no digits
		if decoder.Decode(&value) != nil {
			return nil, false
		}
	}
	entries, ok := value.(object)
	if !ok && value != nil {
		return nil, false
	}
	out := make(Headers, len(entries))
	for name, entry := range entries {
		text, isScalar := scalarText(entry)
		if !isScalar {
			return nil, false
		}
		out[name] = operate.Property{Name: name, Type: "string", Value: text}
	}
	return out, true
}
