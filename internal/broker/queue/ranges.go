package queue

import (
	"slices"
	"sort"
)

// seqRange is the half-open range [from, to) of sequences.
type seqRange struct{ from, to uint64 }

// seqRanges is a set of sequences, as disjoint ranges in ascending order.
type seqRanges []seqRange

// next returns the first range that has a sequence at or above seq, trimmed to start no lower than
// seq.
func (g seqRanges) next(seq uint64) (seqRange, bool) {
	i := sort.Search(len(g), func(i int) bool { return g[i].to > seq })
	if i == len(g) {
		return seqRange{}, false
	}
	return seqRange{max(g[i].from, seq), g[i].to}, true
}

// add inserts [from, to) and merges it with adjacent ranges.
func (g seqRanges) add(from, to uint64) seqRanges {
	i := sort.Search(len(g), func(i int) bool { return g[i].to >= from })
	j := i
	for j < len(g) && g[j].from <= to {
		from, to = min(from, g[j].from), max(to, g[j].to)
		j++
	}
	return slices.Replace(g, i, j, seqRange{from, to})
}

// join inserts several ranges, which must be ascending and disjoint from the set.
func (g seqRanges) join(list seqRanges) seqRanges {
	if len(list) == 0 {
		return g
	}
	first, last := list[0], list[len(list)-1]
	i := sort.Search(len(g), func(i int) bool { return g[i].to >= first.from })
	j := i + sort.Search(len(g)-i, func(k int) bool { return g[i+k].from > last.to })
	both := make(seqRanges, 0, j-i+len(list))
	for a, b := g[i:j], list; len(a)+len(b) > 0; {
		from := &b
		if len(b) == 0 || len(a) > 0 && a[0].from < b[0].from {
			from = &a
		}
		x := (*from)[0]
		*from = (*from)[1:]
		if n := len(both); n > 0 && both[n-1].to >= x.from {
			both[n-1].to = max(both[n-1].to, x.to)
		} else {
			both = append(both, x)
		}
	}
	return slices.Replace(g, i, j, both...)
}

// span returns the indexes [i, j) of the ranges that overlap [from, to).
func (g seqRanges) span(from, to uint64) (i, j int) {
	i = sort.Search(len(g), func(i int) bool { return g[i].to > from })
	return i, i + sort.Search(len(g)-i, func(k int) bool { return g[i+k].from >= to })
}

// cut removes [from, to). At the start of the set it moves no other ranges.
func (g seqRanges) cut(from, to uint64) seqRanges {
	i, j := g.span(from, to)
	if i == j {
		return g
	}
	var rest [2]seqRange
	left := rest[:0]
	if g[i].from < from {
		left = append(left, seqRange{g[i].from, from})
	}
	if g[j-1].to > to {
		left = append(left, seqRange{to, g[j-1].to})
	}
	if i == 0 && len(left) <= j {
		g = g[j-len(left):]
		copy(g, left)
		return g
	}
	return slices.Replace(g, i, j, left...)
}

// without returns the set difference g - h.
func (g seqRanges) without(h seqRanges) seqRanges {
	var out seqRanges
	for _, r := range g {
		i, j := h.span(r.from, r.to)
		for _, x := range h[i:j] {
			if r.from < x.from {
				out = append(out, seqRange{r.from, x.from})
			}
			r.from = x.to
		}
		if r.from < r.to {
			out = append(out, r)
		}
	}
	return out
}

// covered returns the intersection with [from, to).
func (g seqRanges) covered(from, to uint64) seqRanges {
	var out seqRanges
	i, j := g.span(from, to)
	for _, r := range g[i:j] {
		out = append(out, seqRange{max(r.from, from), min(r.to, to)})
	}
	return out
}
