// Package command has the shared parts of the command line: a command's streams, the errors
// that select an exit code, the parsing of destination names, and the long help texts.
package command

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// Streams are where a command reads and writes.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// UsageError is a mistake on the command line.
type UsageError string

func (e UsageError) Error() string { return string(e) }

// FileError marks a file on the command line as unreadable or invalid.
type FileError struct{ Err error }

func (e FileError) Error() string { return e.Err.Error() }

func (e FileError) Unwrap() error { return e.Err }

// ExitStatus is the exit code of a command that has already printed its result.
type ExitStatus int

func (e ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// InterruptedError reports the progress of a command that a signal has stopped.
type InterruptedError string

func (e InterruptedError) Error() string { return "interrupted; " + string(e) }

// SoFar returns the text of an InterruptedError as a suffix, or "".
func SoFar(err error) string {
	if e, ok := errors.AsType[InterruptedError](err); ok {
		return "; " + string(e)
	}
	return ""
}

// IsTerminal reports whether w is a terminal that supports cursor movement.
func IsTerminal(w io.Writer) bool { return IsDevice(w) && os.Getenv("TERM") != "dumb" }

// IsDevice reports whether w is any terminal, including a dumb one. It looks through a writer with
// an Unwrap method.
func IsDevice(w io.Writer) bool {
	if o, ok := w.(interface{ Unwrap() io.Writer }); ok {
		return IsDevice(o.Unwrap())
	}
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
