package selector

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// likeElem is an element of a LIKE pattern: a character, or one of the two wildcards.
type likeElem rune

const (
	likeAny likeElem = -1 // any run of characters, also none
	likeOne likeElem = -2 // exactly one character
)

// compileLike reads a pattern. The escape character (-1 for none) makes a following %, _ or escape
// character stand for itself; before anything else it stands for itself.
func compileLike(pattern string, escape rune) []likeElem {
	var elems []likeElem
	src := []rune(pattern)
	for i := 0; i < len(src); i++ {
		r := src[i]
		next := rune(-1)
		if i+1 < len(src) {
			next = src[i+1]
		}
		switch {
		case r == escape && (next == '%' || next == '_' || next == escape):
			elems = append(elems, likeElem(next))
			i++
		case r == escape:
			elems = append(elems, likeElem(r))
		case r == '%':
			elems = append(elems, likeAny)
		case r == '_':
			elems = append(elems, likeOne)
		default:
			elems = append(elems, likeElem(r))
		}
	}
	return elems
}

// maxBacktracked is the length of the longest pattern that matchLike gets.
const maxBacktracked = 64

// likeMatcher returns the function that tests a string against a pattern.
func likeMatcher(pattern []likeElem) func(string) bool {
	if texts, ok := textsOf(pattern); ok {
		return func(s string) bool { return matchTexts(texts, s) }
	}
	if len(pattern) <= maxBacktracked {
		return func(s string) bool { return matchLike(pattern, s) }
	}
	var runs []*likeRun
	for {
		end := slices.Index(pattern, likeAny)
		if end < 0 {
			runs = append(runs, newLikeRun(pattern))
			return func(s string) bool { return matchRuns(runs, s) }
		}
		runs = append(runs, newLikeRun(pattern[:end]))
		pattern = pattern[end+1:]
	}
}

// textsOf splits a pattern at each %. ok is false if the pattern cannot be compared byte by byte,
// because it has _, or the replacement character, which also matches any byte that is not UTF-8.
func textsOf(pattern []likeElem) (texts []string, ok bool) {
	var text []byte
	for _, e := range pattern {
		switch e {
		case likeOne, utf8.RuneError:
			return nil, false
		case likeAny:
			texts = append(texts, string(text))
			text = text[:0]
		default:
			text = utf8.AppendRune(text, rune(e))
		}
	}
	return append(texts, string(text)), true
}

// matchTexts reports whether all of s matches texts that have a % between them.
func matchTexts(texts []string, s string) bool {
	if len(texts) == 1 {
		return s == texts[0]
	}
	s, found := strings.CutPrefix(s, texts[0])
	if found {
		s, found = strings.CutSuffix(s, texts[len(texts)-1])
	}
	for i := 1; found && i < len(texts)-1; i++ {
		_, s, found = strings.Cut(s, texts[i])
	}
	return found
}

// matchLike reports whether all of s matches the pattern. It backtracks only to the latest %, so it
// takes at most len(pattern) * len(s) steps.
func matchLike(pattern []likeElem, s string) bool {
	p, i := 0, 0
	retryP, retryI := -1, 0
	for i < len(s) {
		r, width := utf8.DecodeRuneInString(s[i:])
		switch {
		case p < len(pattern) && pattern[p] == likeAny:
			p++
			retryP, retryI = p, i
		case p < len(pattern) && (pattern[p] == likeOne || pattern[p] == likeElem(r)):
			p++
			i += width
		case retryP >= 0:
			_, width = utf8.DecodeRuneInString(s[retryI:])
			retryI += width
			p, i = retryP, retryI
		default:
			return false
		}
	}
	for p < len(pattern) && pattern[p] == likeAny {
		p++
	}
	return p == len(pattern)
}
