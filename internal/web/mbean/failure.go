package mbean

import (
	"errors"
	"fmt"
	"net/http"

	"hopwire/internal/domain/message"
)

// Failure is an error with the class of a Java exception, and the status that Jolokia gives it.
type Failure struct {
	Status int
	Class  string
	Text   string
	// Slave means that the broker cannot answer because it is a slave.
	Slave bool
}

// The classes of the failures that do not come from the management model.
const (
	IllegalArgument   = "java.lang.IllegalArgumentException"
	NotAllowed        = "java.lang.SecurityException"
	InstanceNotFound  = "javax.management.InstanceNotFoundException"
	AttributeNotFound = "javax.management.AttributeNotFoundException"
	NoSuchMethod      = "java.lang.NoSuchMethodException"
)

func newFailure(status int, exception, text string) *Failure {
	return &Failure{Status: status, Class: exception, Text: text}
}

func (f *Failure) Error() string { return f.Text }

// BadRequest returns the failure of a request that makes no sense.
func BadRequest(format string, args ...any) error {
	return newFailure(http.StatusBadRequest, IllegalArgument, fmt.Sprintf(format, args...))
}

// Forbidden returns the failure of a request that is not allowed.
func Forbidden(format string, args ...any) error {
	return newFailure(http.StatusForbidden, NotAllowed, fmt.Sprintf(format, args...))
}

// NoBean returns the failure of a request for an MBean that does not exist.
func NoBean(format string, args ...any) error {
	return newFailure(http.StatusNotFound, InstanceNotFound, fmt.Sprintf(format, args...))
}

// NoAttribute returns the failure of a request for an attribute that does not exist.
func NoAttribute(format string, args ...any) error {
	return newFailure(http.StatusNotFound, AttributeNotFound, fmt.Sprintf(format, args...))
}

func noOperation(format string, args ...any) error {
	return newFailure(http.StatusInternalServerError, NoSuchMethod, fmt.Sprintf(format, args...))
}

// FailureOf gives an error of the management model its status and class.
func FailureOf(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	f := newFailure(http.StatusInternalServerError, message.Exception(err).Class, err.Error())
	if message.KindOf(err) == message.Denied {
		f.Status = http.StatusForbidden
	}
	return f
}

// onSlave adds to a failure that it is caused by the broker's role.
func onSlave(err error) error {
	f := *FailureOf(err)
	f.Slave = true
	f.Text += " (the broker is not yet started, because it waits as a slave; ask the master)"
	return &f
}

// IsRefusal reports whether the request is not allowed.
func (f *Failure) IsRefusal() bool { return f.Status == http.StatusForbidden }
