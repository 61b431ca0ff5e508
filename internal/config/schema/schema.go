package schema

import (
	"math"
	"slices"
	"strings"
)

// Status says how far a known setting is supported.
type Status uint8

// The statuses.
const (
	// Supported settings work as in ActiveMQ.
	Supported Status = iota
	// NoEffect settings tune something that Hopwire does not have (Java threads, JMX, KahaDB's files).
	NoEffect
	// Unsupported settings are listed at start if they are used.
	Unsupported
	// ChangesDelivery settings are unsupported, and without them messages go elsewhere or at another
	// time. Using one causes a warning.
	ChangesDelivery
	// Restricts settings are unsupported and would restrict access. A broker refuses to start with
	// them unless --ignore-security is given.
	Restricts
	// Refused settings are errors.
	Refused
)

// String returns the word used in the reference.
func (s Status) String() string {
	return [...]string{"supported", "no effect", "not supported", "not supported, changes delivery",
		"not supported, restricts access", "refused"}[s]
}

// Type is the syntax of a value.
type Type uint8

// The types.
const (
	Text    Type = iota
	Bool         // true or false
	Int          // a whole number; 32 bits unless Attribute.Max is set
	Float        // a decimal number
	Size         // bytes, with an optional unit b, k, kb, m, mb, g or gb; base 1024
	Millis       // a whole number of milliseconds
	Timeout      // milliseconds from 1, or "never" or -1
	Percent      // a whole number from 0 to 100
	Object       // "#id" of a bean
)

// String returns how a message names the type.
func (t Type) String() string {
	return [...]string{"text", "true or false", "a whole number", "a number",
		"a size such as 64 mb", "a whole number of milliseconds",
		"a whole number of milliseconds from 1, or never", "a percentage from 0 to 100",
		"a reference to a bean"}[t]
}

// Attribute is one simple setting: an XML attribute, the child element of that name with a text,
// or an option of a URI.
type Attribute struct {
	Name    string
	Type    Type
	Default string // as written in a file; "" for none
	Status  Status
	Doc     string // for the reference: one or more sentences, in lower case and without a final stop
	Gap     Gap    // for Unsupported and worse

	Own      bool     // ActiveMQ does not have it
	Guards   bool     // it restricts access, so a misspelling or an invalid value must not be skipped
	Strict   bool     // ActiveMQ refuses a number outside the range, too
	Lenient  bool     // a number outside the range, or a bad expression, is skipped with a warning
	Without  string   // a value that turns the feature off, and so is always accepted
	Default6 string   // the default at compatibility level 6, where it differs
	Since    int      // 518: only in ActiveMQ 5.18 and later; 600: only in 6.x; 0: in 5.17
	Choices  []string // the accepted values of a Text, compared without case; nil for any
	// Min and Most limit an Int, Millis or Size. If both are 0, the type's full range applies.
	Min, Max int64
}

// Property is a setting whose value is one element or a list of them, wrapped in an element named
// after the property.
type Property struct {
	Name     string
	Elements []string // names of the elements accepted inside
	List     bool     // more than one is accepted
	Status   Status
	Doc      string
	Gap      Gap // for Unsupported and worse
}

// Element is a configuration element with its settings.
type Element struct {
	Name       string
	Status     Status
	Doc        string
	Gap        Gap // for Unsupported and worse
	Attributes []Attribute
	Properties []Property
	// Open elements accept any attribute and content, and ignore those that are not listed.
	Open bool
	// Guards elements restrict access, so none of their settings may be skipped.
	Guards bool
}

// Elements returns every known element of activemq.xml, sorted by name. The result must not be
// changed.
func Elements() []*Element { return sortedElements }

// ElementNamed returns the element, or nil when there is none of that name.
func ElementNamed(name string) *Element { return elementByName[name] }

// URIOptions returns the option tables of transport URIs: "server", "client", the prefixes
// "transport.", "wireFormat." and "auto.", and the schemes of network connectors. Callers must not
// modify the result.
func URIOptions() []*Element { return uriOptions }

var (
	elementByName  = make(map[string]*Element)
	sortedElements []*Element
)

func init() {
	for _, table := range [][]*Element{brokerElements, policyElements, networkElements,
		transportElements, storeElements, pluginElements, messagePluginElements, schedulerElements,
		wildcardElements, destinationElements, jdbcElements, oldStoreElements} {
		for _, e := range table {
			elementByName[e.Name] = e
			sortedElements = append(sortedElements, e)
		}
	}
	slices.SortFunc(sortedElements, func(a, b *Element) int { return strings.Compare(a.Name, b.Name) })
}

// Attribute returns the attribute called name, or nil.
func (e *Element) Attribute(name string) *Attribute {
	for i := range e.Attributes {
		if e.Attributes[i].Name == name {
			return &e.Attributes[i]
		}
	}
	return nil
}

// Property returns the property called name, or nil.
func (e *Element) Property(name string) *Property {
	for i := range e.Properties {
		if e.Properties[i].Name == name {
			return &e.Properties[i]
		}
	}
	return nil
}

// Holder returns the only property of e that takes an element called name, or nil.
func (e *Element) Holder(name string) *Property {
	var found *Property
	for i := range e.Properties {
		if slices.Contains(e.Properties[i].Elements, name) {
			if found != nil {
				return nil
			}
			found = &e.Properties[i]
		}
	}
	return found
}

// Option returns the attribute called name. An attribute "x.*" matches every name that starts with
// "x.".
func (e *Element) Option(name string) *Attribute {
	if a := e.Attribute(name); a != nil {
		return a
	}
	for i := range e.Attributes {
		prefix, wild := strings.CutSuffix(e.Attributes[i].Name, "*")
		if wild && strings.HasPrefix(name, prefix) {
			return &e.Attributes[i]
		}
	}
	return nil
}

// attr is a row of a table.
func attr(name string, t Type, def string, s Status, doc string) Attribute {
	return Attribute{Name: name, Type: t, Default: def, Status: s, Doc: doc}
}

// missing is a row for a setting that is not supported.
func missing(name string, t Type, def string, g Gap) Attribute {
	return Attribute{Name: name, Type: t, Default: def, Status: Unsupported, Gap: g}
}

// missingChild is a row for a property that is not supported.
func missingChild(name string, g Gap, elements ...string) Property {
	return Property{Name: name, Status: Unsupported, Gap: g, Elements: elements}
}

// missingElement is an element that is not supported, whatever it contains.
func missingElement(name string, s Status, doc string, g Gap) *Element {
	return &Element{Name: name, Status: s, Doc: doc, Gap: g, Open: true}
}

// tolerated gives rows for settings that have nothing to act on; names are separated by spaces.
func tolerated(t Type, names string) (rows []Attribute) {
	for name := range strings.FieldsSeq(names) {
		rows = append(rows, attr(name, t, "", NoEffect, ""))
	}
	return rows
}

// with gives a row another status.
func (a Attribute) with(s Status) Attribute {
	a.Status = s
	return a
}

func (p Property) with(s Status) Property {
	p.Status = s
	return p
}

// own marks a row that only Hopwire has.
func (a Attribute) own() Attribute {
	a.Own, a.Strict = true, true
	return a
}

// strict marks a row whose range ActiveMQ enforces, too.
func (a Attribute) strict() Attribute {
	a.Strict = true
	return a
}

// without names the value that asks for nothing.
func (a Attribute) without(value string) Attribute {
	a.Without = value
	return a
}

// since marks a row as new in an ActiveMQ version.
func (a Attribute) since(version int) Attribute {
	a.Since = version
	return a
}

// six gives a row another default at compatibility level 6.
func (a Attribute) six(def string) Attribute {
	a.Default6 = def
	return a
}

// oneOf limits a row to some words.
func (a Attribute) oneOf(choices ...string) Attribute {
	a.Choices = choices
	return a
}

// within limits a row to a range.
func (a Attribute) within(least, most int64) Attribute {
	a.Min, a.Max = least, most
	return a
}

// from limits a row to what is not below least, and not above what its type has in ActiveMQ.
func (a Attribute) from(least int64) Attribute {
	if a.Type == Int {
		return a.within(least, math.MaxInt32)
	}
	return a.within(least, math.MaxInt64)
}

// intFrom is from where ActiveMQ has an int, whatever the row's type.
func (a Attribute) intFrom(least int64) Attribute { return a.within(least, math.MaxInt32) }

// lenient marks an option that an earlier release ignored, whatever its value. A file on which that
// release starts must not be refused.
func (a Attribute) lenient() Attribute {
	a.Lenient = true
	return a
}

// DefaultAt returns the default at a compatibility level.
func (a *Attribute) DefaultAt(compat int) string {
	if compat >= 6 && a.Default6 != "" {
		return a.Default6
	}
	return a.Default
}

// one and many are rows for properties.
func one(name string, s Status, doc string, elements ...string) Property {
	return Property{Name: name, Status: s, Doc: doc, Elements: elements}
}

func many(name string, s Status, doc string, elements ...string) Property {
	return Property{Name: name, Status: s, Doc: doc, Elements: elements, List: true}
}
