package jmx

import (
	"errors"
	"fmt"

	"hopwire/internal/java/serial"
	"hopwire/internal/web/mbean"
)

// exception is an error that the client gets as an exception of that class.
type exception struct {
	class *serial.Class
	text  string
}

func throw(class *serial.Class, format string, args ...any) *exception {
	return &exception{class, fmt.Sprintf(format, args...)}
}

func (e *exception) Error() string { return e.text }

func (e *exception) object() *serial.Object { return serial.Throwable(e.class, e.text) }

// exceptionOf converts an error. If it comes from an attribute or an operation, it is wrapped as an
// MBean server does. All classes are the JDK's, because a tool such as jconsole knows no others.
func exceptionOf(err error, fromBean bool) *serial.Object {
	if e, ok := errors.AsType[*exception](err); ok {
		return e.object()
	}
	f := mbean.FailureOf(err)
	plain := func(c *serial.Class) *serial.Object { return serial.Throwable(c, f.Text) }
	wrapped := func(outer, cause *serial.Class) *serial.Object {
		return serial.Throwable(outer, f.Text, plain(cause))
	}
	switch {
	case f.IsRefusal():
		return plain(securityException)
	case f.Class == mbean.InstanceNotFound:
		return plain(instanceNotFound)
	case !fromBean && f.Class == mbean.IllegalArgument:
		return plain(illegalArgument)
	case !fromBean:
		return plain(illegalState)
	case f.Slave:
		return wrapped(runtimeBeanException, illegalState)
	case f.Class == mbean.AttributeNotFound:
		return plain(attributeNotFound)
	case f.Class == mbean.NoSuchMethod:
		return wrapped(reflectionException, noSuchMethod)
	case f.Class == mbean.IllegalArgument:
		return wrapped(runtimeBeanException, illegalArgument)
	}
	return wrapped(beanException, serial.Exception)
}
