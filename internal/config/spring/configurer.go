package spring

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config/finding"
)

// mode says where a configurer looks first.
type mode uint8

const (
	filesFirst       mode = iota // PropertyPlaceholderConfigurer: FALLBACK
	systemFirst                  // OVERRIDE
	filesOnly                    // NEVER
	environmentFirst             // PropertySourcesPlaceholderConfigurer
	environmentLast              // the same with localOverride
)

// configurer is a bean that replaces placeholders.
type configurer struct {
	syntax
	doc         *Document
	mode        mode
	order       int
	properties  map[string]string
	keepUnknown bool // ignoreUnresolvablePlaceholders
	noVariables bool // searchSystemEnvironment=false
	trim        bool
	encryptable bool // one of Jasypt's, which decrypts system properties, too
}

// configure reads the configurers among beans, and their property files.
func (r *resolver) configure(beans []*Node) {
	for _, n := range beans {
		class := n.Get("class")
		if strings.HasSuffix(n.Name, "property-placeholder") || n.IsSpring("bean") &&
			(strings.HasSuffix(class, "PropertyPlaceholderConfigurer") ||
				strings.HasSuffix(class, "PlaceholderConfigurer") &&
					strings.Contains(class, "PropertySources")) {
			r.doc.used[n] = true
			r.configurers = append(r.configurers, r.configurer(n))
		}
	}
	if !r.firstRelease {
		slices.SortStableFunc(r.configurers,
			func(a, b *configurer) int { return cmp.Compare(a.order, b.order) })
	}
}

func (r *resolver) configurer(n *Node) *configurer {
	class, settings := r.doc.Definition(n)
	c := &configurer{syntax: usualSyntax, doc: r.doc, order: math.MaxInt32,
		encryptable: strings.Contains(class+n.NS, "jasypt")}
	if class == "" || strings.Contains(class, "PropertySources") {
		c.mode = environmentFirst
	}
	localOverride := false
	for _, s := range settings {
		switch s.Name {
		case "localOverride":
			localOverride = s.is("true")
		case "location", "locations", "properties", "propertiesArray", "ignoreResourceNotFound",
			"fileEncoding", "encryptor":
		default:
			if !s.Argument && !c.set(s) {
				r.log.Notice(s.Pos, finding.NotSupported, finding.Differs, "%s of the placeholder configurer "+
					"is not supported", s.Name).So("placeholders may get other values than in ActiveMQ").
					Fix("remove it, and check the values")
			}
		}
	}
	if localOverride && c.mode == environmentFirst {
		c.mode = environmentLast
	}
	c.properties = r.properties(n, r.doc.own[n], 0)
	return c
}

// set takes a setting, and reports whether it is known.
func (c *configurer) set(s Setting) bool {
	switch s.Name {
	case "ignoreUnresolvable", "ignoreUnresolvablePlaceholders":
		c.keepUnknown = s.is("true")
	case "systemPropertiesMode", "systemPropertiesModeName":
		switch s.Value = strings.TrimPrefix(strings.TrimSpace(s.Value), "SYSTEM_PROPERTIES_MODE_"); {
		case s.is("NEVER", "0"):
			c.mode = filesOnly
		case s.is("FALLBACK", "1"):
			c.mode = filesFirst
		case s.is("OVERRIDE", "2"):
			c.mode = systemFirst
		default:
			return s.is("ENVIRONMENT")
		}
	case "searchSystemEnvironment":
		c.noVariables = s.is("false")
	case "trimValues":
		c.trim = s.is("true")
	case "order":
		order, err := strconv.Atoi(strings.TrimSpace(s.Value))
		c.order = order
		return err == nil
	case "placeholderPrefix":
		c.prefix = cmp.Or(s.Value, c.prefix)
	case "placeholderSuffix":
		c.suffix = cmp.Or(s.Value, c.suffix)
	case "valueSeparator":
		c.separator = cmp.Or(s.Value, c.separator)
	default:
		return false
	}
	return true
}

func (c *configurer) lookup(name string) (_ string, found bool, err error) {
	value, inFile := c.properties[name]
	found = inFile
	if c.mode == systemFirst || c.mode == environmentFirst || !inFile && c.mode != filesOnly {
		if v, ok := c.external(name); ok {
			value, found, inFile = v, true, false
		}
	}
	if inFile || c.encryptable {
		value, err = c.doc.decrypted(name, value)
	}
	if c.trim {
		value = strings.TrimSpace(value)
	}
	return value, found, err
}

// external finds a name outside the configurer's own properties.
func (c *configurer) external(name string) (string, bool) {
	switch {
	case c.mode == environmentFirst, c.mode == environmentLast:
		return c.doc.environment(name)
	case c.noVariables:
		return c.doc.systemProperty(name)
	}
	return c.doc.system(name)
}
