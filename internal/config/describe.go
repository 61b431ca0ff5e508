package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/netio/address"
)

// Describe returns the broker's settings as indented text, with the values of placeholders, and
// then the defaults of the elements in use. It has no secret.
func (c *Config) Describe() string {
	d := describer{used: map[string]*schema.Element{},
		option: regexp.MustCompile(`[?&]([\w.]+)=(true|false|-?\d+)\b`),
		// A password may have any character but the one that begins the next option.
		secretOption: regexp.MustCompile(
			`(?i)(` + strings.Join(address.SecretWords, "|") + `)\w*=[^&]*`)}
	d.element(c.Broker().source, "")
	fmt.Fprintf(&d.out, "\nDefaults of what is not set above, with --compat=%d:\n", c.Compat)
	for _, name := range slices.Sorted(maps.Keys(d.used)) {
		for _, a := range d.used[name].Attributes {
			if value := a.DefaultAt(c.Compat); value != "" && a.Status == schema.Supported {
				fmt.Fprintf(&d.out, "<%s> %s = %q\n", name, a.Name, value)
			}
		}
	}
	return d.out.String()
}

type describer struct {
	out                  strings.Builder
	used                 map[string]*schema.Element
	option, secretOption *regexp.Regexp // of a URI
}

func (d *describer) element(n *bean, indent string) {
	d.used[n.el.Name] = n.el
	fmt.Fprintf(&d.out, "%s<%s>\n", indent, n.el.Name)
	indent += "  "
	for _, name := range slices.Sorted(maps.Keys(n.values)) {
		value := d.value(n.el.Attribute(name), n.values[name].text)
		fmt.Fprintf(&d.out, "%s%s = %s\n", indent, name, value)
	}
	for _, name := range slices.Sorted(maps.Keys(n.props)) {
		fmt.Fprintf(&d.out, "%s<%s>\n", indent, name)
		for _, child := range n.props[name] {
			d.element(child, indent+"  ")
		}
	}
}

// value returns what may be shown of a value. a is nil for an attribute that the schema lacks.
func (d *describer) value(a *schema.Attribute, text string) string {
	const leftOut = "(left out)"
	switch {
	case a == nil, address.NamesSecret(a.Name):
		return leftOut
	case a.Type != schema.Text && a.Type != schema.Object:
		return strconv.Quote(text)
	case a.Status != schema.Supported: // nothing has checked what it holds
		return leftOut
	}
	// Any text may be a URI. Of its options, only numbers and switches are certain to be harmless.
	text = d.secretOption.ReplaceAllString(text, "$1=")
	shown := []string{strconv.Quote(address.Shown(text))}
	for _, m := range d.option.FindAllStringSubmatch(text, -1) {
		if isURIOption(m[1]) {
			shown = append(shown, m[1]+"="+m[2])
		}
	}
	return strings.Join(shown, " ")
}

// isURIOption reports whether the schema has an option of that name, with or without its prefix.
func isURIOption(name string) bool {
	last := name[strings.LastIndexByte(name, '.')+1:]
	return slices.ContainsFunc(schema.URIOptions(), func(e *schema.Element) bool {
		return e.Attribute(name) != nil || e.Attribute(last) != nil
	})
}
