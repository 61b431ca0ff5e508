package codec

import "fmt"

// Condition is the symbol that identifies an error.
type Condition string

// The conditions of the standard that the broker uses.
const (
	InternalError         Condition = "amqp:internal-error"
	NotFound              Condition = "amqp:not-found"
	UnauthorizedAccess    Condition = "amqp:unauthorized-access"
	DecodeError           Condition = "amqp:decode-error"
	ResourceLimitExceeded Condition = "amqp:resource-limit-exceeded"
	NotAllowed            Condition = "amqp:not-allowed"
	InvalidField          Condition = "amqp:invalid-field"
	NotImplemented        Condition = "amqp:not-implemented"
	IllegalState          Condition = "amqp:illegal-state"
	FrameSizeTooSmall     Condition = "amqp:frame-size-too-small"
	ConnectionForced      Condition = "amqp:connection:forced"
	FramingError          Condition = "amqp:connection:framing-error"
	HandleInUse           Condition = "amqp:session:handle-in-use"
	UnattachedHandle      Condition = "amqp:session:unattached-handle"
	DetachForced          Condition = "amqp:link:detach-forced"
	TransferLimitExceeded Condition = "amqp:link:transfer-limit-exceeded"
	MessageSizeExceeded   Condition = "amqp:link:message-size-exceeded"
	UnknownTransaction    Condition = "amqp:transaction:unknown-id"
	TransactionRollback   Condition = "amqp:transaction:rollback"
)

// Error is AMQP's error type.
type Error struct {
	Condition   Condition
	Description string
	Info        Value // a map; it is written but not read
}

// Errorf returns an Error.
func Errorf(c Condition, format string, args ...any) *Error {
	return &Error{Condition: c, Description: fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string {
	if e.Description == "" {
		return string(e.Condition)
	}
	return e.Description
}

func malformed(format string, args ...any) error { return Errorf(DecodeError, format, args...) }

// maxDescription limits an error's description, in bytes, so that its frame fits MinMaxFrameSize.
const maxDescription = 360

func (f *Fields) errorField() *Error {
	v := f.Value()
	if v.IsNull() {
		return nil
	}
	inner := f.nested(v, descError)
	e := &Error{Condition: Condition(inner.Text("condition")), Description: inner.Text("description")}
	f.adopt(&inner)
	return e
}

func (l *List) errorField(e *Error) {
	if e == nil {
		l.Null()
		return
	}
	inner := BeginComposite(l.Next(), descError)
	inner.Symbol(string(e.Condition))
	inner.String(e.Description[:min(len(e.Description), maxDescription)])
	inner.Value(e.Info)
	l.Set(inner.End())
}
