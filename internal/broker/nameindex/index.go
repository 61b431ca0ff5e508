// Package nameindex files values under the names or wildcards of destinations, and finds those that
// overlap a name or wildcard without examining the others. The core uses it wherever destinations
// meet wildcard subscriptions.
package nameindex

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
)

// maxDepth limits the nodes that one name adds. Later elements count as ">".
const maxDepth = 24

// Index is a tree for each kind of destination, with one level for each element of a name. Names
// must not be composites. The zero value is empty.
//
// Its operations are functions, because Go would compile methods again for each element type in
// every package that can reach an Index.
type Index[T lists.Numbered] struct {
	roots [message.TempTopic + 1]node[T]
}

type node[T lists.Numbered] struct {
	element string
	here    []T // their name ends at this node
	below   []T // their name goes on with ">"
	// Most nodes have at most one child, which needs no map.
	first  *node[T]
	others map[string]*node[T]
}

// path is the part of a name that has not been walked yet.
type path struct {
	rest  string
	depth int
	ended bool
}

// open reports whether the rest stands for any elements.
func (p path) open() bool {
	return !p.ended && (p.depth == maxDepth || p.rest == ">" || strings.HasPrefix(p.rest, ">."))
}

func (p path) next() (element string, rest path) {
	element, after, more := strings.Cut(p.rest, ".")
	return element, path{after, p.depth + 1, !more}
}

// Add files a value under a name. It does nothing if the value is there already.
func Add[T lists.Numbered](x *Index[T], name message.Destination, v T) {
	n, p := &x.roots[name.Kind], path{rest: name.Name}
	for !p.ended && !p.open() {
		var element string
		element, p = p.next()
		n = ensureChild(n, element)
	}
	lists.Insert(list(n, p), v)
}

// Remove undoes Add.
func Remove[T lists.Numbered](x *Index[T], name message.Destination, v T) {
	remove(&x.roots[name.Kind], path{rest: name.Name}, v)
}

// Overlapping returns the values whose names overlap any of the given ones, each once and in the
// order of their numbers. It may return others too, so the caller must check each. A "*" costs as
// much as there are different elements in its place.
func Overlapping[T lists.Numbered](x *Index[T], names ...message.Destination) []T {
	return OverlappingExcept(x, nil, names...)
}

// OverlappingExcept is Overlapping without the values that skip, which may be nil, selects.
func OverlappingExcept[T lists.Numbered](x *Index[T], skip func(T) bool,
	names ...message.Destination) (found []T) {
	for _, name := range names {
		found = collect(&x.roots[name.Kind], found, path{rest: name.Name}, math.MaxInt)
	}
	if skip != nil {
		found = slices.DeleteFunc(found, skip)
	}
	return sorted(found)
}

// Into is Overlapping for one name. It allocates nothing if the result fits into buffer, so it
// suits the path of a message.
func Into[T lists.Numbered](x *Index[T], buffer []T, name message.Destination) []T {
	return sorted(collect(&x.roots[name.Kind], buffer[:0], path{rest: name.Name}, math.MaxInt))
}

// Few is Overlapping for one name. It gives up early, and reports false, if there are more values
// than limit.
func Few[T lists.Numbered](x *Index[T], name message.Destination,
	limit int) (found []T, ok bool) {
	found = collect(&x.roots[name.Kind], nil, path{rest: name.Name}, limit)
	if len(found) > limit {
		return nil, false
	}
	return sorted(found), true
}

func sorted[T lists.Numbered](found []T) []T {
	if len(found) < 2 {
		return found
	}
	slices.SortFunc(found, func(a, b T) int { return cmp.Compare(a.Number(), b.Number()) })
	return slices.CompactFunc(found, func(a, b T) bool { return a.Number() == b.Number() })
}

func list[T lists.Numbered](n *node[T], p path) *[]T {
	if p.ended {
		return &n.here
	}
	return &n.below
}

func child[T lists.Numbered](n *node[T], element string) *node[T] {
	if n.first != nil && n.first.element == element {
		return n.first
	}
	return n.others[element]
}

func ensureChild[T lists.Numbered](n *node[T], element string) *node[T] {
	if c := child(n, element); c != nil {
		return c
	}
	c := &node[T]{element: strings.Clone(element)} // the node may outlive a long name
	switch {
	case n.first == nil:
		n.first = c
	case n.others == nil:
		n.others = map[string]*node[T]{c.element: c}
	default:
		n.others[c.element] = c
	}
	return c
}

func remove[T lists.Numbered](n *node[T], p path, v T) {
	if p.ended || p.open() {
		lists.Delete(list(n, p), v)
		return
	}
	element, rest := p.next()
	c := child(n, element)
	if c == nil {
		return
	}
	remove(c, rest, v)
	switch {
	case !empty(c):
	case c == n.first:
		n.first = nil
	default:
		delete(n.others, element)
	}
}

func empty[T lists.Numbered](n *node[T]) bool {
	return n.first == nil && len(n.here)+len(n.below)+len(n.others) == 0
}

// collect accepts a nil node. It stops once out is longer than limit.
func collect[T lists.Numbered](n *node[T], out []T, p path, limit int) []T {
	if n == nil {
		return out
	}
	out = append(out, n.below...)
	switch element, rest := p.next(); {
	case p.ended:
		return append(out, n.here...)
	case p.open():
		return collectChildren(n, append(out, n.here...), path{rest: ">"}, limit)
	case element == "*":
		return collectChildren(n, out, rest, limit)
	default:
		out = collect(child(n, element), out, rest, limit)
		return collect(child(n, "*"), out, rest, limit)
	}
}

func collectChildren[T lists.Numbered](n *node[T], out []T, p path, limit int) []T {
	out = collect(n.first, out, p, limit)
	for _, c := range n.others {
		if len(out) > limit {
			break
		}
		out = collect(c, out, p, limit)
	}
	return out
}
