package message

import (
	"errors"
	"fmt"
)

// ErrorKind classifies an error. Each protocol front maps it to its own error codes.
type ErrorKind uint8

// The kinds of errors.
const (
	Internal           ErrorKind = iota
	NotFound                     // the named thing does not exist
	Denied                       // missing permission or wrong credentials
	Limit                        // a size, count or space limit
	Duplicate                    // it exists already
	Protocol                     // the peer broke the protocol
	Unavailable                  // temporary: stopping, no peer, or no disk
	Corrupt                      // stored or received bytes are invalid
	IllegalState                 // not allowed in the current state
	InvalidClientID              // client id missing or in use
	InvalidDestination           // the destination is missing or unsuitable
	InvalidSelector              // the selector does not parse
	NoTempDestination            // the temporary destination is gone; Text is only its name
	RolledBack                   // the transaction was rolled back
)

// Error is a failure with a kind. Text is one line that says what happened and what to do.
type Error struct {
	Kind  ErrorKind
	Text  string
	Cause error
}

func (e *Error) Error() string { return e.Text }

func (e *Error) Unwrap() error { return e.Cause }

// Errorf returns an Error. A %w verb sets its Cause.
func Errorf(kind ErrorKind, format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &Error{Kind: kind, Text: err.Error(), Cause: errors.Unwrap(err)}
}

// KindOf returns the kind of an error, or Internal if it has none.
func KindOf(err error) ErrorKind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Internal
}

// classes maps error kinds to Java exception classes. It uses javax.jms, because 5.x clients know
// only those names and 6.x clients translate them.
var classes = map[ErrorKind]string{
	Internal:           "javax.jms.JMSException",
	NotFound:           "javax.jms.JMSException",
	Denied:             "java.lang.SecurityException",
	Limit:              "javax.jms.ResourceAllocationException",
	Duplicate:          "javax.jms.JMSException",
	Protocol:           "javax.jms.JMSException",
	Unavailable:        "javax.jms.JMSException",
	Corrupt:            "javax.jms.JMSException",
	IllegalState:       "java.lang.IllegalStateException",
	InvalidClientID:    "javax.jms.InvalidClientIDException",
	InvalidDestination: "javax.jms.InvalidDestinationException",
	InvalidSelector:    "javax.jms.InvalidSelectorException",
	NoTempDestination:  "org.apache.activemq.DestinationDoesNotExistException",
	RolledBack:         "javax.jms.TransactionRolledBackException",
}

// Exception converts an error to its wire form, for clients and peers.
func Exception(err error) *Throwable {
	if t, ok := errors.AsType[*Throwable](err); ok {
		return t
	}
	kind := KindOf(err)
	return &Throwable{Class: classes[kind], Message: err.Error(), Kind: kind}
}

// reasoned is an error with a reason code.
type reasoned struct {
	error
	reason Reason
}

func (e reasoned) Unwrap() error { return e.error }

// WithReason gives an error a reason code. Its text, kind and wire form stay the same.
func WithReason(r Reason, err error) error { return reasoned{err, r} }

// ReasonOf returns the reason code that an error was given or that its kind implies, or "".
func ReasonOf(err error) Reason {
	if e, ok := errors.AsType[reasoned](err); ok {
		return e.reason
	}
	switch Exception(err).Kind {
	case Denied:
		return AccessDenied
	case NoTempDestination:
		return TempGone
	}
	return ""
}
