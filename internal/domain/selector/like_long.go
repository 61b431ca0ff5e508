package selector

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Backtracking in a long pattern would cost the product of its length and the string's, while all
// clients wait. So such a pattern is split at each %, and the runs are searched in turn.

// likeRun is a part of a pattern without %.
type likeRun struct {
	elems []likeElem
	text  string // the run itself, unless it has _

	// With _, a bit stands for each element. These have the bits of _ and of each character.
	anyBits  []uint64
	charBits map[rune][]wordBits
}

// wordBits is one word of a bit set whose other words are mostly 0.
type wordBits struct {
	word int
	bits uint64
}

func newLikeRun(elems []likeElem) *likeRun {
	r := &likeRun{elems: elems}
	if !slices.Contains(elems, likeOne) {
		var text strings.Builder
		for _, e := range elems {
			text.WriteRune(rune(e))
		}
		r.text = text.String()
		return r
	}
	r.anyBits = make([]uint64, (len(elems)+63)/64)
	r.charBits = map[rune][]wordBits{}
	for i, e := range elems {
		word, bit := i/64, uint64(1)<<(i%64)
		switch list := r.charBits[rune(e)]; {
		case e == likeOne:
			r.anyBits[word] |= bit
		case len(list) > 0 && list[len(list)-1].word == word:
			list[len(list)-1].bits |= bit
		default:
			r.charBits[rune(e)] = append(list, wordBits{word, bit})
		}
	}
	return r
}

// matchRuns reports whether all of s matches runs that have a % between them. Taking the earliest
// place for each inner run leaves the most room for the others.
func matchRuns(runs []*likeRun, s string) bool {
	first, last := runs[0].elems, runs[len(runs)-1].elems
	if len(runs) == 1 {
		return matchLike(first, s) // without %, it does not backtrack
	}
	from, to := 0, len(s)
	for range first {
		_, width := utf8.DecodeRuneInString(s[from:])
		from += width
	}
	for range last {
		_, width := utf8.DecodeLastRuneInString(s[from:to])
		to -= width
	}
	if !matchLike(first, s[:from]) || !matchLike(last, s[to:]) {
		return false
	}
	s = s[from:to]
	for _, r := range runs[1 : len(runs)-1] {
		var found bool
		if s, found = r.after(s); !found {
			return false
		}
	}
	return true
}

// after returns what follows the first match of the run in s. That takes linear time without _, and
// else one step for each character of s and each 64 elements (the shift-and algorithm).
func (r *likeRun) after(s string) (rest string, found bool) {
	if r.anyBits == nil {
		_, rest, found = strings.Cut(s, r.text)
		return rest, found
	}
	// Bit i of matched says that the elements up to i match the latest characters.
	matched, shifted := make([]uint64, len(r.anyBits)), make([]uint64, len(r.anyBits))
	end := len(r.elems) - 1
	for s != "" {
		c, width := utf8.DecodeRuneInString(s)
		s = s[width:]
		carry := uint64(1)
		for i, word := range matched {
			shifted[i] = word<<1 | carry
			carry = word >> 63
			matched[i] = shifted[i] & r.anyBits[i]
		}
		for _, own := range r.charBits[c] {
			matched[own.word] |= shifted[own.word] & own.bits
		}
		if matched[end/64]>>(end%64)&1 != 0 {
			return s, true
		}
	}
	return "", false
}
