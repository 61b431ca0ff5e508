package policy

import (
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// A pattern is a destination whose name has wildcard elements. "*" matches exactly one element,
// which may be empty. A final ">" matches any number of elements, including none, so "A.>" matches
// "A", and repeating it changes nothing. A ">" elsewhere, and either character inside a longer
// element, is literal. A composite such as "A,B.*" matches if any member does.

// Matches reports whether pattern matches d. Their kinds must be equal.
func Matches(pattern, d message.Destination) bool {
	if pattern.IsComposite() {
		return slices.ContainsFunc(pattern.Split(), func(p message.Destination) bool {
			return Matches(p, d)
		})
	}
	return pattern.Kind == d.Kind && (pattern.Name == d.Name || matches(pattern.Name, d.Name))
}

// matches avoids splitting the names, because it runs for every destination that is checked against
// a wildcard subscription or an include list.
func matches(pattern, name string) bool {
	for {
		if matchesRest(pattern) {
			return true
		}
		pe, prest, pmore := strings.Cut(pattern, ".")
		ne, nrest, nmore := strings.Cut(name, ".")
		if pe != "*" && pe != ne {
			return false
		}
		if !nmore {
			return !pmore || matchesRest(prest)
		}
		if !pmore {
			return false
		}
		pattern, name = prest, nrest
	}
}

// matchesRest reports whether the remainder of a pattern consists only of ">" elements.
func matchesRest(pattern string) bool {
	for strings.HasPrefix(pattern, ">.") {
		pattern = pattern[len(">."):]
	}
	return pattern == ">"
}

// Covers reports whether wide matches every name that narrow matches.
func Covers(wide, narrow message.Destination) bool {
	if narrow.IsComposite() {
		isUncovered := func(n message.Destination) bool { return !Covers(wide, n) }
		return !slices.ContainsFunc(narrow.Split(), isUncovered)
	}
	if wide.IsComposite() {
		return slices.ContainsFunc(wide.Split(), func(w message.Destination) bool {
			return Covers(w, narrow)
		})
	}
	if matchesRest(narrow.Name) {
		narrow.Name = "*.>" // equivalent, because a name has at least one element
	}
	return wide.Kind == narrow.Kind &&
		covers(strings.Split(wide.Name, "."), strings.Split(narrow.Name, "."))
}

// Probes returns one name of each length, up to 64 extra elements, that the pattern matches. Each
// wildcard is replaced by a character that XML cannot contain, so configured patterns that match
// all the probes cover the pattern.
func Probes(pattern message.Destination) []message.Destination {
	const unnamed, deep = "\x00", 64
	elems, more := strings.Split(pattern.Name, "."), 0
	for len(elems) > 0 && elems[len(elems)-1] == ">" {
		elems, more = elems[:len(elems)-1], deep
	}
	for i, e := range elems {
		if e == "*" {
			elems[i] = unnamed
		}
	}
	pattern.Name = strings.Join(elems, ".")
	all := []message.Destination{pattern}
	for range more {
		pattern.Name += "." + unnamed
		all = append(all, pattern)
	}
	return all
}

// isRest is matchesRest for a name that is already split.
func isRest(elems []string) bool {
	return len(elems) > 0 && !slices.ContainsFunc(elems, func(e string) bool { return e != ">" })
}

func covers(wide, narrow []string) bool {
	for {
		switch {
		case isRest(wide):
			return true
		case isRest(narrow):
			return false
		case len(wide) == 0 || len(narrow) == 0:
			return len(wide) == len(narrow)
		case wide[0] != "*" && wide[0] != narrow[0]:
			return false
		}
		wide, narrow = wide[1:], narrow[1:]
	}
}

// Overlap reports whether some name matches both patterns. For example, demand for "wc.>" overlaps
// an include of "wc.foo". It is symmetric.
func Overlap(a, b message.Destination) bool {
	if a.IsComposite() {
		return slices.ContainsFunc(a.Split(), func(m message.Destination) bool {
			return Overlap(m, b)
		})
	}
	if b.IsComposite() {
		return Overlap(b, a)
	}
	return a.Kind == b.Kind && overlap(strings.Split(a.Name, "."), strings.Split(b.Name, "."))
}

func overlap(a, b []string) bool {
	for {
		switch {
		case isRest(a), isRest(b):
			return true
		case len(a) == 0 || len(b) == 0:
			return len(a) == len(b)
		case a[0] != "*" && b[0] != "*" && a[0] != b[0]:
			return false
		}
		a, b = a[1:], b[1:]
	}
}

// Intersect returns the pattern of the names that match both a and b, or false if there are none.
// Neither may be a composite.
func Intersect(a, b message.Destination) (message.Destination, bool) {
	if a.Kind != b.Kind {
		return message.Destination{}, false
	}
	common, ok := intersect(strings.Split(a.Name, "."), strings.Split(b.Name, "."))
	return message.Destination{Kind: a.Kind, Name: strings.Join(common, ".")}, ok
}

func intersect(a, b []string) ([]string, bool) {
	var out []string
	for i := 0; ; i++ {
		endA, endB := i == len(a), i == len(b)
		switch {
		case endA && endB:
			return out, true
		case isRest(a[i:]):
			return append(out, b[i:]...), true
		case isRest(b[i:]):
			return append(out, a[i:]...), true
		case endA || endB:
			return nil, false
		case a[i] == "*":
			out = append(out, b[i])
		case b[i] == "*" || a[i] == b[i]:
			out = append(out, a[i])
		default:
			return nil, false
		}
	}
}

// List is a list of patterns, such as a network connector's includes.
type List []message.Destination

// Matches reports whether any pattern of the list matches d.
func (l List) Matches(d message.Destination) bool {
	return slices.ContainsFunc(l, func(p message.Destination) bool { return Matches(p, d) })
}

// Covers reports whether each member of d is covered by a pattern of the list.
func (l List) Covers(d message.Destination) bool {
	for _, m := range d.Split() {
		if !slices.ContainsFunc(l, func(p message.Destination) bool { return Covers(p, m) }) {
			return false
		}
	}
	return true
}

// Overlaps reports whether any pattern of the list overlaps d.
func (l List) Overlaps(d message.Destination) bool {
	return slices.ContainsFunc(l, func(p message.Destination) bool { return Overlap(p, d) })
}
