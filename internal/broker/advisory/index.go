package advisory

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/broker/lists"
	"hopwire/internal/message"
)

// maxIndexDepth limits the nodes that one name adds to an index. Later elements count as ">".
const maxIndexDepth = 16

// index files values under the names or patterns of advisory topics, and finds those that overlap
// a name or pattern without examining the others. It is a tree with one level for each element. The
// zero value is empty.
type index[T comparable] struct {
	here     []T // their name ends at this node
	below    []T // their name goes on with ">"
	children map[string]*index[T]
}

// elements returns the elements of an advisory topic before its first ">", and whether it has one.
func elements(topic string) (path []string, open bool) {
	name, ok := strings.CutPrefix(topic, message.AdvisoryPrefix)
	if !ok {
		return nil, true
	}
	path = strings.SplitN(name, ".", min(strings.Count(name, "."), maxIndexDepth)+1)
	if i := slices.Index(path, ">"); i >= 0 {
		return path[:i], true
	}
	return path[:min(len(path), maxIndexDepth)], len(path) > maxIndexDepth
}

func (x *index[T]) list(open bool) *[]T {
	if open {
		return &x.below
	}
	return &x.here
}

func (x *index[T]) add(topic string, v T) {
	path, open := elements(topic)
	for _, e := range path {
		if x.children[e] == nil {
			if x.children == nil {
				x.children = map[string]*index[T]{}
			}
			x.children[strings.Clone(e)] = &index[T]{}
		}
		x = x.children[e]
	}
	*x.list(open) = append(*x.list(open), v)
}

// remove undoes add.
func (x *index[T]) remove(topic string, v T) {
	path, open := elements(topic)
	x.removeAt(path, open, v)
}

func (x *index[T]) removeAt(path []string, open bool, v T) {
	if len(path) == 0 {
		lists.Remove(x.list(open), v)
	} else if child := x.children[path[0]]; child != nil {
		if child.removeAt(path[1:], open, v); child.empty() {
			delete(x.children, path[0])
		}
	}
}

func (x *index[T]) empty() bool { return len(x.here)+len(x.below)+len(x.children) == 0 }

// collect appends the values whose topics overlap the given one, in no particular order. It may
// append others too, so the caller must check each.
func (x *index[T]) collect(out []T, topic string) []T {
	if x.empty() {
		return out
	}
	path, open := elements(topic)
	return x.collectAt(out, path, open)
}

func (x *index[T]) collectAt(out []T, path []string, open bool) []T {
	out = append(out, x.below...)
	switch {
	case len(path) == 0:
		if out = append(out, x.here...); open {
			for _, child := range x.children {
				out = child.collectAt(out, nil, true)
			}
		}
	case path[0] == "*":
		for _, child := range x.children {
			out = child.collectAt(out, path[1:], open)
		}
	default:
		for _, e := range [...]string{path[0], "*"} {
			if child := x.children[e]; child != nil {
				out = child.collectAt(out, path[1:], open)
			}
		}
	}
	return out
}

// inOrder sorts what collect has found, and removes the repetitions.
func inOrder[T comparable](found []T, number func(T) uint64) []T {
	slices.SortFunc(found, func(a, b T) int { return cmp.Compare(number(a), number(b)) })
	return slices.Compact(found)
}
