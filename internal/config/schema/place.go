package schema

import (
	"slices"
	"strings"
)

// maxPlaces limits the elements that a hint names.
const maxPlaces = 3

// besideBroker lists Spring's elements that are allowed only as siblings of the broker.
var besideBroker = []string{"alias", "bean", "description", "import", "property-placeholder"}

// place is a position where an element or attribute is allowed.
type place struct {
	on   string // for an attribute, the element that has it
	path string // the enclosing elements below the search's start: <a><b>
}

func (p place) String() string {
	switch {
	case p.on == "":
		return "move it into " + p.path
	case p.path == "":
		return "set it on <" + p.on + ">"
	}
	return "set it on <" + p.on + "> in " + p.path
}

// Belongs returns a hint on where to move a misplaced element or attribute, or "" if the name is
// unknown everywhere. from is the enclosing element, or nil. within is the enclosing property of
// from, or nil. Places inside these are preferred.
func Belongs(name string, from *Element, within *Property, attribute bool) string {
	elements, attributes := search(name, from, within)
	if len(elements)+len(attributes) == 0 {
		if broker := ElementNamed("broker"); from != broker || within != nil {
			elements, attributes = search(name, broker, nil)
		}
	}
	switch {
	case !attribute && name == "broker":
		return "move it into <beans>"
	case len(attributes) > 0 && (attribute || len(elements) == 0):
		return onOneOf(attributes)
	case len(elements) > 0:
		return elements[0].String()
	case !attribute && slices.Contains(besideBroker, name):
		return "move it into <beans>, beside <broker>"
	}
	return option(name, from, attribute)
}

// search returns the places for name below an element, the nearest first.
func search(name string, from *Element, within *Property) (elements, attributes []place) {
	type step struct {
		e      *Element
		around string
	}
	var todo []step
	seen := make(map[string]bool)
	enter := func(p *Property, path string) {
		for _, inner := range p.Elements {
			if !seen[inner] {
				seen[inner] = true
				todo = append(todo, step{ElementNamed(inner), path})
			}
		}
	}
	switch {
	case within != nil:
		enter(within, "<"+within.Name+">")
	case from != nil:
		seen[from.Name] = true
		todo = []step{{from, ""}}
	}
	for len(todo) > 0 {
		s := todo[0]
		todo = todo[1:]
		if s.e.Attribute(name) != nil {
			attributes = append(attributes, place{s.e.Name, s.around})
		}
		path := s.around + "<" + s.e.Name + ">"
		if s.e.Property(name) != nil {
			elements = append(elements, place{"", path})
		}
		for i := range s.e.Properties {
			p := &s.e.Properties[i]
			if p.Name != name && slices.Contains(p.Elements, name) {
				elements = append(elements, place{"", path + "<" + p.Name + ">"})
			}
			enter(p, path+"<"+p.Name+">")
		}
	}
	return elements, attributes
}

// onOneOf returns a hint that names the elements which have an attribute.
func onOneOf(places []place) string {
	if len(places) == 1 {
		return places[0].String()
	}
	var names []string
	for _, p := range places[:min(len(places), maxPlaces)] {
		names = append(names, "<"+p.on+">")
	}
	if len(places) > maxPlaces {
		return "set it on " + strings.Join(names, ", ") + " or another element that has it"
	}
	last := len(names) - 1
	return "set it on " + strings.Join(names[:last], ", ") + " or " + names[last]
}

// option returns a hint for a URI option that was written as an attribute.
func option(name string, on *Element, attribute bool) string {
	if !attribute {
		return ""
	}
	first := "client"
	if on != nil && on.Name == "transportConnector" {
		first = "server"
	}
	for _, at := range []string{first, "wireFormat.", "transport.", "static", "failover"} {
		full := name
		if strings.HasSuffix(at, ".") {
			full = at + strings.TrimPrefix(name, at)
		}
		if OptionsAt(at).Option(strings.TrimPrefix(name, at)) == nil {
			continue
		}
		if on != nil && on.Attribute("uri") != nil {
			return "write it as an option of the uri: ?" + full + "="
		}
		return "write it as an option of a connector's uri: ?" + full + "="
	}
	return ""
}
