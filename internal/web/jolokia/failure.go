package jolokia

import (
	"errors"
	"fmt"
	"net/http"

	"hopwire/internal/domain/message"
)

// failure is an error as Jolokia reports it: with a status and the class of a Java exception.
type failure struct {
	status int
	class  string
	text   string
}

func (f *failure) Error() string { return f.text }

func badRequest(format string, args ...any) error {
	return &failure{http.StatusBadRequest, "java.lang.IllegalArgumentException",
		fmt.Sprintf(format, args...)}
}

func forbidden(format string, args ...any) error {
	return &failure{http.StatusForbidden, "java.lang.SecurityException", fmt.Sprintf(format, args...)}
}

func noBean(format string, args ...any) error {
	return &failure{http.StatusNotFound, "javax.management.InstanceNotFoundException",
		fmt.Sprintf(format, args...)}
}

func noAttribute(format string, args ...any) error {
	return &failure{http.StatusNotFound, "javax.management.AttributeNotFoundException",
		fmt.Sprintf(format, args...)}
}

func noOperation(format string, args ...any) error {
	return &failure{http.StatusInternalServerError, "java.lang.NoSuchMethodException",
		fmt.Sprintf(format, args...)}
}

// failureOf gives an error of the management model its status and class.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	f := &failure{http.StatusInternalServerError, message.Exception(err).Class, err.Error()}
	if message.KindOf(err) == message.Denied {
		f.status = http.StatusForbidden
	}
	return f
}

// fields returns the keys that describe the failure in a response.
func (f *failure) fields() object {
	return object{".error": true, "error_type": f.class, "error": f.text}
}

// withStatus returns err with another status.
func withStatus(status int, err error) error {
	f := *failureOf(err)
	f.status = status
	return &f
}
