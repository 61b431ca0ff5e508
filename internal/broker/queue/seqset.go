package queue

import (
	"slices"
	"sort"
)

// maxChunk bounds what an insertion or a removal moves in a seqSet.
const maxChunk = 256

// seqSet is a set of sequences, as ascending chunks. No chunk is empty.
type seqSet [][]uint64

// chunkFor returns the index of the first chunk that has a sequence of at least seq, or len(s).
func (s seqSet) chunkFor(seq uint64) int {
	return sort.Search(len(s), func(i int) bool { return s[i][len(s[i])-1] >= seq })
}

// next returns the lowest sequence from seq on, or noKey.
func (s seqSet) next(seq uint64) uint64 {
	c := s.chunkFor(seq)
	if c == len(s) {
		return noKey
	}
	i, _ := slices.BinarySearch(s[c], seq)
	return s[c][i]
}

// add inserts a sequence that the set does not have, and returns the result, like append.
func (s seqSet) add(seq uint64) seqSet {
	c := s.chunkFor(seq)
	if c == len(s) {
		if c == 0 || len(s[c-1]) >= maxChunk {
			return append(s, []uint64{seq})
		}
		c--
	}
	i, _ := slices.BinarySearch(s[c], seq)
	s[c] = slices.Insert(s[c], i, seq)
	if len(s[c]) <= maxChunk {
		return s
	}
	upper := slices.Clone(s[c][maxChunk/2:])
	s[c] = s[c][:maxChunk/2]
	return slices.Insert(s, c+1, upper)
}

// remove deletes a sequence that the set has, and returns the result.
func (s seqSet) remove(seq uint64) seqSet {
	c := s.chunkFor(seq)
	if len(s[c]) == 1 {
		return slices.Delete(s, c, c+1)
	}
	i, _ := slices.BinarySearch(s[c], seq)
	s[c] = slices.Delete(s[c], i, i+1)
	return s
}
