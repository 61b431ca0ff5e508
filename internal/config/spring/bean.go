package spring

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config/finding"
)

const (
	// propertyNS is the namespace in which p:name="value" sets a property.
	propertyNS = "http://www.springframework.org/schema/p"
	maxRefs    = 8 // the length of a chain of beans that refer to each other
)

// Setting is a property or a constructor argument of a bean, however it is written.
type Setting struct {
	Name     string // of a constructor argument without a name: its index
	Argument bool   // a constructor argument
	Value    string
	HasValue bool    // Value is given, even if it is empty
	Ref      string  // the bean that it refers to
	Inner    []*Node // the elements inside
	Pos      finding.Pos
}

// SettingOf reads <property> or <constructor-arg>.
func SettingOf(n *Node) Setting {
	s := Setting{Name: n.Get("name"), Ref: n.Get("ref"), Pos: n.Pos}
	s.Value, s.HasValue = n.Lookup("value")
	s.Inner = slices.DeleteFunc(slices.Clone(n.Children),
		func(c *Node) bool { return c.Name == "description" })
	if len(s.Inner) == 1 && s.Inner[0].Name == "value" {
		s.Value, s.HasValue = strings.TrimSpace(s.Inner[0].Text), true
	}
	if len(s.Inner) == 1 && s.Inner[0].Name == "ref" {
		s.Ref = RefTarget(s.Inner[0])
	}
	return s
}

// RefTarget returns the name of the bean that <ref> refers to.
func RefTarget(n *Node) string {
	return cmp.Or(n.Get("bean"), n.Get("local"), n.Get("component-id"))
}

// IsList reports whether an element is one of Spring's collections.
func IsList(n *Node) bool { return n.Name == "list" || n.Name == "set" || n.Name == "array" }

// Definition returns the class and the settings of <bean>, with what it inherits from its parents.
// For an element such as <context:property-placeholder>, the settings are its attributes.
func (d *Document) Definition(n *Node) (class string, settings []Setting) {
	for range maxRefs {
		class = cmp.Or(class, n.Get("class"))
		have := make(map[string]bool)
		for _, s := range settings {
			have[s.Name] = true
		}
		inherited := slices.DeleteFunc(ownSettings(n), func(s Setting) bool { return have[s.Name] })
		settings = append(inherited, settings...)
		if n = d.Named(n.Get("parent")); n == nil {
			break
		}
	}
	return class, settings
}

func ownSettings(n *Node) []Setting {
	var out []Setting
	for _, a := range n.Attrs {
		switch name, isRef := strings.CutSuffix(a.Name, "-ref"); {
		case a.NS != propertyNS && (n.IsSpring("bean") || a.NS != ""), a.Name == "id":
		case isRef:
			out = append(out, Setting{Name: camelCase(name), Ref: a.Value, Pos: a.Pos})
		default:
			out = append(out, Setting{Name: camelCase(name), Value: a.Value, HasValue: true, Pos: a.Pos})
		}
	}
	arguments := 0
	for _, c := range n.Children {
		switch c.Name {
		case "property":
			out = append(out, SettingOf(c))
		case "constructor-arg":
			s := SettingOf(c)
			s.Name, s.Argument = cmp.Or(s.Name, c.Get("index"), strconv.Itoa(arguments)), true
			out = append(out, s)
			arguments++
		}
	}
	return out
}

// camelCase turns ignore-unresolvable into ignoreUnresolvable.
func camelCase(name string) string {
	words := strings.Split(name, "-")
	for i, w := range words[1:] {
		if w != "" {
			words[i+1] = strings.ToUpper(w[:1]) + w[1:]
		}
	}
	return strings.Join(words, "")
}

// Constant returns the text of a bean that only wraps a value, such as a java.lang.String.
func (d *Document) Constant(n *Node) (string, bool) {
	class, settings := d.Definition(n)
	wraps := strings.HasPrefix(class, "java.lang.") || class == "java.io.File" ||
		class == "java.net.URI" || class == "java.text.MessageFormat"
	if !wraps || len(settings) != 1 || !settings[0].Argument || !settings[0].HasValue {
		return "", false
	}
	if factory := n.Get("factory-method"); factory != "" && factory != "valueOf" &&
		factory != "create" {
		return "", false
	}
	return settings[0].Value, true
}

// is reports whether a setting is one of some words, in any case.
func (s *Setting) is(words ...string) bool {
	return slices.ContainsFunc(words,
		func(w string) bool { return strings.EqualFold(strings.TrimSpace(s.Value), w) })
}
