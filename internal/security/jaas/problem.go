package jaas

import (
	"errors"
	"fmt"
	"io/fs"

	"hopwire/internal/base/advice"
)

// Severity says how much a Problem matters.
type Severity uint8

// The severities.
const (
	Suspect    Severity = iota // an entry probably does not do what its author wanted
	Unreadable                 // a file is missing or cannot be read, perhaps only on this machine
	Broken                     // the realm or module lets nobody in
	// Caution is Suspect for a mistake with which files have passed check --production in some
	// release. It fails that checklist only with --strict.
	Caution
)

// IsWarning reports whether the realm works despite the problem.
func (s Severity) IsWarning() bool { return s == Suspect || s == Caution }

// Problem is a mistake in login.config or in a file that it names. It never contains a password.
type Problem struct {
	Severity               Severity
	File                   string
	Line                   int // 0 for the file as a whole
	Text, Consequence, Fix string
}

func (p *Problem) Error() string { return p.Advice().String() }

// Advice returns the position and the text, and the fix.
func (p *Problem) Advice() advice.Advice {
	at := p.File
	if p.Line > 0 {
		at = fmt.Sprintf("%s:%d", p.File, p.Line)
	}
	return advice.Advice{Text: at + ": " + p.Text, Fix: p.Fix}
}

func unreadable(path string, err error, consequence string) *Problem {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	return &Problem{Severity: Unreadable, File: path, Text: "cannot read the file: " + err.Error(),
		Consequence: consequence, Fix: "make sure that the broker can read it where it runs"}
}
