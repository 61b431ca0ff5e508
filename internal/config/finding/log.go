package finding

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// MaxProblems is how many problems are reported at most.
const MaxProblems = 200

// Log collects the findings of one reading. The zero value is ready for use.
type Log struct {
	Problems Problems
	Notices  []Notice
	muted    map[Pos]bool
}

// Entry is the finding that was added last, so that the rest of it can be filled in.
type Entry struct {
	consequence, fix *string
	strictOnly       *bool
}

// StrictOnly sets the field of that name in a notice.
func (e Entry) StrictOnly(on bool) Entry {
	if e.strictOnly != nil {
		*e.strictOnly = on
	}
	return e
}

// So sets the consequence of a notice.
func (e Entry) So(format string, args ...any) Entry {
	if e.consequence != nil {
		*e.consequence = line(format, args...)
	}
	return e
}

// Fix sets what to do about the finding.
func (e Entry) Fix(format string, args ...any) {
	if e.fix != nil {
		*e.fix = line(format, args...)
	}
}

var oneLine = strings.NewReplacer("\n", " ", "\r", " ")

func line(format string, args ...any) string {
	return oneLine.Replace(fmt.Sprintf(format, args...))
}

// Mute drops all later findings at a position, because they would only follow from a problem that
// has been reported.
func (l *Log) Mute(at Pos) {
	if l.muted == nil {
		l.muted = make(map[Pos]bool)
	}
	l.muted[at] = true
}

// Unmute undoes Mute.
func (l *Log) Unmute(at Pos) { delete(l.muted, at) }

// Muted reports whether Mute was called for a position.
func (l *Log) Muted(at Pos) bool { return l.muted[at] }

// Problem adds a problem.
func (l *Log) Problem(at Pos, format string, args ...any) Entry {
	if l.muted[at] {
		return Entry{}
	}
	l.Problems = append(l.Problems, Problem{Pos: at, Text: line(format, args...)})
	return Entry{fix: &l.Problems[len(l.Problems)-1].Fix}
}

// Notice adds a notice.
func (l *Log) Notice(at Pos, kind Kind, impact Impact, format string, args ...any) Entry {
	if l.muted[at] {
		return Entry{}
	}
	l.Notices = append(l.Notices, Notice{Pos: at, Kind: kind, Impact: impact, Text: line(format,
		args...)})
	n := &l.Notices[len(l.Notices)-1]
	return Entry{&n.Consequence, &n.Fix, &n.StrictOnly}
}

// Risk adds a warning about something that is probably a mistake. It fails check --production, so
// a new rule about settings that a release already has must use Caution.
func (l *Log) Risk(at Pos, format string, args ...any) Entry {
	return l.Notice(at, Warning, Risk, format, args...)
}

// Caution is Risk for a mistake with which a file has passed check --production in some release.
// Scripts depend on that exit code, so the risk fails the checklist only with --strict.
func (l *Log) Caution(at Pos, format string, args ...any) Entry {
	return l.Risk(at, format, args...).StrictOnly(true)
}

// Unserved adds a notice about a feature that Hopwire does not have.
func (l *Log) Unserved(at Pos, format string, args ...any) Entry {
	return l.Notice(at, NotSupported, Unserved, format, args...)
}

// Harmless adds a notice about an entry that is ignored and that nobody will miss.
func (l *Log) Harmless(at Pos, format string, args ...any) Entry {
	return l.Notice(at, NotSupported, Harmless, format, args...)
}

// Tolerate runs bind for something that the broker can start without. Whatever bind reports that
// would stop the broker becomes an Unserved notice with this consequence. Tolerate reports whether
// there was any.
func (l *Log) Tolerate(consequence string, bind func()) (failed bool) {
	problems, notices := len(l.Problems), len(l.Notices)
	bind()
	for i := notices; i < len(l.Notices); i++ {
		if n := &l.Notices[i]; n.Kind == Restricting {
			n.Kind, n.Impact, n.Consequence, failed = NotSupported, Unserved, consequence, true
		}
	}
	for _, p := range l.Problems[problems:] {
		l.Notices = append(l.Notices, Notice{Pos: p.Pos, Kind: NotSupported, Impact: Unserved,
			Text: p.Text, Consequence: consequence, Fix: p.Fix})
		failed = true
	}
	l.Problems = l.Problems[:problems]
	return failed
}

// Sort puts the findings in file order, those of the main file first, drops repetitions, and keeps
// at most MaxProblems problems.
func (l *Log) Sort(mainFile string) {
	file := func(p Pos) string {
		if p.File == mainFile {
			return ""
		}
		return p.File
	}
	compare := func(a, b Pos) int {
		return cmp.Or(cmp.Compare(file(a), file(b)), a.Line-b.Line, a.Col-b.Col)
	}
	slices.SortStableFunc(l.Problems, func(a, b Problem) int { return compare(a.Pos, b.Pos) })
	slices.SortStableFunc(l.Notices, func(a, b Notice) int { return compare(a.Pos, b.Pos) })
	l.Problems, l.Notices = slices.Compact(l.Problems), slices.Compact(l.Notices)
	l.Problems = l.Problems[:min(len(l.Problems), MaxProblems)]
}
