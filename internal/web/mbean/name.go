package mbean

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxNameBytes limits an object name or pattern in a request.
const maxNameBytes = 4096

// ObjectName is the name of an MBean, or a pattern of names, as javax.management.ObjectName
// defines it.
type ObjectName struct {
	domain string
	keys   []key // in the order in which they were written
	open   bool  // a pattern whose key list has a "*": a name may have more keys
}

type key struct{ name, value string }

// ParseName parses a name or a pattern.
func ParseName(text string) (n ObjectName, err error) {
	if len(text) > maxNameBytes {
		return n, BadRequest("an object name may have at most %d bytes", maxNameBytes)
	}
	domain, rest, _ := strings.Cut(text, ":")
	n.domain = domain
	n.keys = make([]key, 0, 4) // as many as a destination has
	for more := true; more; {
		var part string
		part, rest, more = cutKey(rest)
		name, value, hasValue := strings.Cut(part, "=")
		_, repeated := n.lookup(name)
		switch {
		case part == "*":
			n.open = true
		case !hasValue || name == "" || strings.ContainsAny(name, ":*?"):
			return n, BadRequest("%q is not an object name; write DOMAIN:KEY=VALUE,KEY=VALUE", text)
		case repeated:
			return n, BadRequest("the object name %q has the key %s twice", text, name)
		default:
			n.keys = append(n.keys, key{name, value})
		}
	}
	return n, nil
}

// cutKey cuts a key list at the first comma that is not in a quoted value.
func cutKey(list string) (first, rest string, found bool) {
	quoted := false
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted:
			i++
		case c == ',' && !quoted:
			return list[:i], list[i+1:], true
		}
	}
	return list, "", false
}

// ActiveMQ replaces the characters that an object name cannot have. The underscore cannot be
// reversed.
var (
	escaper = strings.NewReplacer(":", "_", ",", "_", "'", "_", `"`, "_", "?", "&qe;", "=", "&amp;",
		"*", "&ast;", "\n", "_")
	unescaper = strings.NewReplacer("&qe;", "?", "&amp;", "=", "&ast;", "*")
)

// with returns the name with more keys, given as names and values in turn. It escapes the values.
func (n ObjectName) with(pairs ...string) ObjectName {
	n.keys = append(make([]key, 0, len(n.keys)+len(pairs)/2), n.keys...)
	for pair := range slices.Chunk(pairs, 2) {
		n.keys = append(n.keys, key{pair[0], escaper.Replace(pair[1])})
	}
	return n
}

func (n ObjectName) lookup(name string) (value string, ok bool) {
	for _, k := range n.keys {
		if k.name == name {
			return k.value, true
		}
	}
	return "", false
}

func hasWildcard(text string) bool {
	return strings.Contains(text, "*") || strings.Contains(text, "?")
}

// IsPattern reports whether n can match other names than itself.
func (n ObjectName) IsPattern() bool {
	return n.open || hasWildcard(n.domain) ||
		slices.ContainsFunc(n.keys, func(k key) bool { return hasWildcard(k.value) })
}

// anyValue stands for every value of a key in the name that is passed to Matches. No MBean has
// it, because a colon is escaped.
const anyValue = ":"

// Matches reports whether a name fits the pattern n.
func (n ObjectName) Matches(name ObjectName) bool {
	if !n.open && len(n.keys) != len(name.keys) || !Glob(n.domain, name.domain) {
		return false
	}
	for _, k := range n.keys {
		if value, ok := name.lookup(k.name); !ok || value != anyValue && !Glob(k.value, value) {
			return false
		}
	}
	return true
}

// Glob matches text against a pattern in which * stands for any characters and ? for one.
func Glob(pattern, text string) bool {
	if pattern == text {
		return true
	}
	p, t, star, resume := 0, 0, -1, 0
	for t < len(text) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			p, star, resume = p+1, p+1, t
		case p < len(pattern) && pattern[p] == '?':
			_, size := utf8.DecodeRuneInString(text[t:])
			p, t = p+1, t+size
		case p < len(pattern) && pattern[p] == text[t]:
			p, t = p+1, t+1
		case star >= 0:
			_, size := utf8.DecodeRuneInString(text[resume:])
			resume += size
			p, t = star, resume
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// KeyList formats the part after the domain. The canonical form has the keys sorted.
func (n ObjectName) KeyList(canonical bool) string {
	keys := n.keys
	if canonical {
		keys = slices.Clone(keys)
		slices.SortFunc(keys, func(a, b key) int { return strings.Compare(a.name, b.name) })
	}
	parts := make([]string, 0, len(keys)+1)
	for _, k := range keys {
		parts = append(parts, k.name+"="+k.value)
	}
	if n.open {
		parts = append(parts, "*")
	}
	return strings.Join(parts, ",")
}

// Domain returns the part before the colon.
func (n ObjectName) Domain() string { return n.domain }

// Format formats the whole name; see KeyList.
func (n ObjectName) Format(canonical bool) string { return n.domain + ":" + n.KeyList(canonical) }

func (n ObjectName) String() string { return n.Format(false) }

// MarshalJSON writes a name that is the value of an attribute.
func (n ObjectName) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Name string `json:"objectName"`
	}{n.Format(true)})
}
