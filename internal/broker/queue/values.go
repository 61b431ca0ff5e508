package queue

import (
	"slices"
	"sort"
	"strings"

	"hopwire/internal/domain/message"
)

const (
	// valueBytes is the memory that is charged for a value in an index, without its text.
	valueBytes = 48
	// maxValueText is the longest string that an index keeps. An entry with a longer one is a
	// candidate for every test.
	maxValueText = 128
)

// fieldValue is the value that an entry has in the field of an index.
type fieldValue struct {
	seq       uint64
	value     message.Value
	isTooLong bool
}

// valueList has the values of an index by ascending sequence, in chunks like a seqSet. Testing them
// takes a fraction of the time that reading the messages would, and needs no paging.
type valueList struct {
	chunks [][]fieldValue
	bytes  int64
}

// find returns the position of the first value with a sequence of at least seq. chunk is
// len(l.chunks) if there is none.
func (l *valueList) find(seq uint64) (chunk, i int) {
	chunk = sort.Search(len(l.chunks), func(c int) bool {
		return l.chunks[c][len(l.chunks[c])-1].seq >= seq
	})
	if chunk == len(l.chunks) {
		return chunk, 0
	}
	values := l.chunks[chunk]
	return chunk, sort.Search(len(values), func(i int) bool { return values[i].seq >= seq })
}

func (l *valueList) has(seq uint64) bool {
	c, i := l.find(seq)
	return c < len(l.chunks) && l.chunks[c][i].seq == seq
}

func (l *valueList) add(seq uint64, v message.Value) {
	c, i := l.find(seq)
	switch {
	case c < len(l.chunks) && l.chunks[c][i].seq == seq:
		return
	case c < len(l.chunks):
	case c > 0 && len(l.chunks[c-1]) < maxChunk:
		c--
		i = len(l.chunks[c])
	default:
		l.chunks = append(l.chunks, nil)
	}
	added := fieldValue{seq: seq, isTooLong: len(v.Text) > maxValueText}
	if !added.isTooLong {
		added.value = v
		added.value.Text = strings.Clone(v.Text) // it must not keep the message in memory
	}
	l.bytes += valueBytes + int64(len(added.value.Text))
	values := slices.Insert(l.chunks[c], i, added)
	l.chunks[c] = values
	if len(values) > maxChunk {
		l.chunks[c] = slices.Clone(values[:maxChunk/2])
		l.chunks = slices.Insert(l.chunks, c+1, slices.Clone(values[maxChunk/2:]))
	}
}

func (l *valueList) remove(seq uint64) {
	c, i := l.find(seq)
	if c == len(l.chunks) || l.chunks[c][i].seq != seq {
		return
	}
	l.bytes -= valueBytes + int64(len(l.chunks[c][i].value.Text))
	switch values := slices.Delete(l.chunks[c], i, i+1); {
	case len(values) == 0:
		l.chunks = slices.Delete(l.chunks, c, c+1)
	case len(values) < cap(values)/2: // only the values that remain are charged
		l.chunks[c] = slices.Clone(values)
	default:
		l.chunks[c] = values
	}
}

// valueWalk is a position in a valueList, which must not change meanwhile.
type valueWalk struct {
	rest   []fieldValue // of the present chunk
	chunks [][]fieldValue
}

func (l *valueList) walkFrom(seq uint64) valueWalk {
	c, i := l.find(seq)
	if c == len(l.chunks) {
		return valueWalk{}
	}
	return valueWalk{rest: l.chunks[c][i:], chunks: l.chunks[c+1:]}
}

// advance goes to the first value with a sequence of at least seq, and returns it or nil.
func (w *valueWalk) advance(seq uint64) *fieldValue {
	for {
		for ; len(w.rest) > 0; w.rest = w.rest[1:] {
			if w.rest[0].seq >= seq {
				return &w.rest[0]
			}
		}
		if len(w.chunks) == 0 {
			return nil
		}
		w.rest = w.chunks[0]
		w.chunks = w.chunks[1:]
	}
}
