package config

import (
	"strings"
	"time"

	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
)

// bean is an element that was checked against the schema, so all its values have valid syntax.
type bean struct {
	el     *schema.Element
	pos    Pos
	values map[string]setting
	props  map[string][]*bean
	compat int
	label  string       // the name of an open element, as written
	node   *spring.Node // of an open element, whose content is not bound
	// foreign are the properties that hold a Java class, which has been reported.
	foreign map[string]bool
}

// setting is a value with its position.
type setting struct {
	text    string
	pos     Pos
	written string // before placeholders were replaced
	// viaBean is set for a value in a spelling that the first release ignored; see formerStore.
	viaBean bool
}

// The getters return a setting or its default; their names must be in the schema.

func (n *bean) raw(name string) string {
	if v, ok := n.values[name]; ok {
		return v.text
	}
	return n.el.Attribute(name).DefaultAt(n.compat)
}

// has reports whether the file sets name.
func (n *bean) has(name string) bool {
	_, ok := n.values[name]
	return ok
}

// at returns where name is set, or where the element is.
func (n *bean) at(name string) Pos {
	if v, ok := n.values[name]; ok {
		return v.pos
	}
	return n.pos
}

func (n *bean) text(name string) string { return strings.TrimSpace(n.raw(name)) }

// list returns the items of a comma-separated setting, trimmed and without empty ones.
func (n *bean) list(name string) (items []string) {
	for item := range strings.SplitSeq(n.raw(name), ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func (n *bean) bool(name string) bool {
	v, _ := schema.ParseBool(n.raw(name))
	return v
}

func (n *bean) int(name string) int {
	v, _ := schema.ParseInt(n.raw(name))
	return int(v)
}

// optionalLimit returns nil for a negative number, which stands for no limit.
func (n *bean) optionalLimit(name string) *int {
	if limit := n.int(name); limit >= 0 {
		return &limit
	}
	return nil
}

func (n *bean) size(name string) int64 {
	v, _ := schema.ParseSize(n.raw(name))
	return v
}

func (n *bean) millis(name string) time.Duration {
	v, _ := schema.ParseMillis(n.raw(name))
	return v
}

func (n *bean) timeout(name string) time.Duration {
	v, _ := schema.ParseTimeout(n.raw(name))
	return v
}

func (n *bean) float(name string) float64 {
	v, _ := schema.ParseFloat(n.raw(name))
	return v
}

// one returns the element of a property, or nil.
func (n *bean) one(property string) *bean {
	if l := n.many(property); len(l) > 0 {
		return l[0]
	}
	return nil
}

// many returns the elements of a property, which must be in the schema.
func (n *bean) many(property string) []*bean {
	if n.el.Property(property) == nil {
		panic("no property " + property + " on " + n.el.Name)
	}
	return n.props[property]
}
