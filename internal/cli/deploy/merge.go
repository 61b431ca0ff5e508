package deploy

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// This file merges two edits of a text by lines. Unlike git, it also merges edits that touch each
// other, because two administrators who each add a user do that in the same place.

// maxComparisons limits the work for one pair of texts. Beyond it, they differ as one block.
const maxComparisons = 16 << 20

// The lines around a conflict, as git writes them.
const (
	conflictStart  = "<<<<<<< this directory\n"
	conflictMiddle = "=======\n"
	conflictEnd    = ">>>>>>> the hosts\n"
)

// hasConflict reports whether a file has a conflict that mergeLines or git has marked.
func hasConflict(data []byte) bool {
	return regexp.MustCompile(`(?ms)^<<<<<<< .*^>>>>>>> `).Match(data)
}

// linesOf gives the last line a newline too, so that it stays equal when a line is appended.
func linesOf(data []byte) []string {
	lines := slices.Collect(strings.Lines(string(data)))
	if len(data) > 0 && !bytes.HasSuffix(data, []byte("\n")) {
		lines[len(lines)-1] += "\n"
	}
	return lines
}

// edit is the way from a base to another text.
type edit struct {
	keeps []bool     // for each line of the base
	adds  [][]string // the lines before each line of the base, and last those at the end
}

// editOf keeps a longest common subsequence. New lines follow the removed lines that they replace.
func editOf(base, text []string) edit {
	e := edit{keeps: make([]bool, len(base)), adds: make([][]string, len(base)+1)}
	head := 0
	for head < min(len(base), len(text)) && base[head] == text[head] {
		e.keeps[head] = true
		head++
	}
	a, b := base[head:], text[head:]
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
		e.keeps[head+len(a)] = true
	}
	var added []string
	j := 0
	if len(a)*len(b) <= maxComparisons {
		common := commonLengths(a, b)
		for i := 0; i < len(a) && j < len(b); {
			switch {
			case a[i] == b[j]:
				e.keeps[head+i] = true
				e.adds[head+i] = added
				added = nil
				i++
				j++
			case common[i+1][j] >= common[i][j+1]:
				i++
			default:
				added = append(added, b[j])
				j++
			}
		}
	}
	e.adds[head+len(a)] = append(added, b[j:]...)
	return e
}

// commonLengths has at [i][j] the length of the longest common subsequence of a[i:] and b[j:].
func commonLengths(a, b []string) [][]int32 {
	common := make([][]int32, len(a)+1)
	common[len(a)] = make([]int32, len(b)+1)
	for i := len(a) - 1; i >= 0; i-- {
		common[i] = make([]int32, len(b)+1)
		for j := len(b) - 1; j >= 0; j-- {
			if a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			} else {
				common[i][j] = max(common[i+1][j], common[i][j+1])
			}
		}
	}
	return common
}

// part is what one side has made of some lines of the base.
type part struct{ result, added, removed []string }

// partOf covers base[from:to], with the lines that are added before and after those.
func (e edit) partOf(base []string, from, to int) (p part) {
	for i := from; i <= to; i++ {
		p.added = append(p.added, e.adds[i]...)
		p.result = append(p.result, e.adds[i]...)
		switch {
		case i == to:
		case e.keeps[i]:
			p.result = append(p.result, base[i])
		default:
			p.removed = append(p.removed, base[i])
		}
	}
	return p
}

// subjectOf returns what a line is about: an element with its name, or else the text before its
// first value. For example, two lines that define the user shop have the same subject.
func subjectOf(line string) string {
	named := regexp.MustCompile(`<\w+|\b(username|queue|topic|name|physicalName|id)="[^"]*"`)
	if found := named.FindAllString(line, 2); len(found) == 2 && found[1][0] != '<' {
		return found[0] + " " + found[1]
	}
	if end := strings.IndexAny(line, "=:"); end >= 0 {
		line = line[:end]
	}
	return strings.TrimSpace(line)
}

func shareSubject(a, b []string) bool {
	subjects := map[string]bool{}
	for _, line := range a {
		subjects[subjectOf(line)] = true
	}
	return slices.ContainsFunc(b, func(line string) bool { return subjects[subjectOf(line)] })
}

// includes reports whether p has the other side's change already, and only unrelated lines besides.
func (p part) includes(other part) bool {
	missing := other.added
	var extra []string
	for _, line := range p.added {
		if len(missing) > 0 && line == missing[0] {
			missing = missing[1:]
		} else {
			extra = append(extra, line)
		}
	}
	isKept := func(line string) bool { return !slices.Contains(p.removed, line) }
	return len(missing) == 0 && !slices.ContainsFunc(other.removed, isKept) &&
		!shareSubject(extra, slices.Concat(other.added, other.removed))
}

// mergeLines returns ours with the change from base to theirs. Where the two sides contradict each
// other, the result has both, between marks.
func mergeLines(baseText, ourText, theirText []byte) []byte {
	base := linesOf(baseText)
	ours := editOf(base, linesOf(ourText))
	theirs := editOf(base, linesOf(theirText))
	var out []string
	for from := 0; from <= len(base); {
		to := from
		for to < len(base) && (!ours.keeps[to] || !theirs.keeps[to]) {
			to++
		}
		our, their := ours.partOf(base, from, to), theirs.partOf(base, from, to)
		switch {
		case our.includes(their):
			out = append(out, our.result...)
		case their.includes(our):
			out = append(out, their.result...)
		case shareSubject(slices.Concat(our.added, our.removed),
			slices.Concat(their.added, their.removed)):
			out = append(out, conflict(our.result, their.result)...)
		default: // all lines of the base between from and to are removed by one side
			for i := from; i <= to; i++ {
				out = slices.Concat(out, theirs.adds[i], ours.adds[i])
			}
		}
		out = append(out, base[to:min(to+1, len(base))]...)
		from = to + 1
	}
	if slices.Equal(out, linesOf(ourText)) {
		return ourText // with or without its last newline
	}
	return []byte(strings.Join(out, ""))
}

// markDifferences is mergeLines for texts without a known base. Nobody can tell then whether one
// side has added a line or the other has removed it, so each difference is a conflict.
func markDifferences(ourText, theirText []byte) []byte {
	ours := linesOf(ourText)
	theirs := editOf(ours, linesOf(theirText))
	var out []string
	for from := 0; from <= len(ours); {
		to := from
		for to < len(ours) && !theirs.keeps[to] {
			to++
		}
		if their := theirs.partOf(ours, from, to); len(their.added)+len(their.removed) > 0 {
			out = append(out, conflict(their.removed, their.added)...)
		}
		out = append(out, ours[to:min(to+1, len(ours))]...)
		from = to + 1
	}
	return []byte(strings.Join(out, ""))
}

func conflict(ours, theirs []string) []string {
	return slices.Concat([]string{conflictStart}, ours, []string{conflictMiddle}, theirs,
		[]string{conflictEnd})
}
