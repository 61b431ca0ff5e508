// Package advice keeps the description of a fault apart from its fix. A log or a command prints the
// two on one line, and a report or the console lays them out, without parsing that line.
package advice

import (
	"errors"
	"strings"
)

// Advice describes a fault. Both fields are clauses without a full stop.
type Advice struct {
	Text string // the fault
	Fix  string // what to do about it; may be ""
}

const separator = "; "

// String returns the text and the fix on one line.
func (a Advice) String() string {
	if a.Fix == "" {
		return a.Text
	}
	return a.Text + separator + a.Fix
}

// Argument quotes a text for a command in a fix, so that a POSIX shell passes it on unchanged.
func Argument(text string) string {
	isSpecial := func(c rune) bool {
		isLetter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
		return !isLetter && !strings.ContainsRune("0123456789/._-+:,@%", c)
	}
	if text != "" && !strings.ContainsFunc(text, isSpecial) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

type fixableError struct {
	error
	fix string
}

func (e *fixableError) Error() string { return Advice{e.error.Error(), e.fix}.String() }
func (e *fixableError) Unwrap() error { return e.error }

// New returns an error with a fix.
func New(text, fix string) error { return Add(errors.New(text), fix) }

// Add wraps err, which must not be nil, in an error whose message ends with the fix.
func Add(err error, fix string) error { return &fixableError{err, fix} }

// Of returns an error's message and its fix. The text includes the prefixes of wrapping errors. If
// the error has no fix, or a wrapper has appended to it, the whole message is the text.
func Of(err error) Advice {
	if e, ok := errors.AsType[*fixableError](err); ok {
		if text, isLast := strings.CutSuffix(err.Error(), separator+e.fix); isLast {
			return Advice{text, e.fix}
		}
	}
	return Advice{Text: err.Error()}
}
