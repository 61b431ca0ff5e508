package amqp

import (
	"errors"

	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/message"
)

// conditions has the conditions for the broker's errors. Any other kind is an internal error.
var conditions = map[message.ErrorKind]codec.Condition{
	message.NotFound:           codec.NotAllowed, // also a subscription or destination that is in use
	message.Denied:             codec.UnauthorizedAccess,
	message.Limit:              codec.ResourceLimitExceeded,
	message.Duplicate:          codec.NotAllowed,
	message.Protocol:           codec.InvalidField,
	message.IllegalState:       codec.IllegalState,
	message.InvalidClientID:    codec.InvalidField,
	message.InvalidDestination: codec.NotFound,
	message.InvalidSelector:    codec.InvalidField,
	message.NoTempDestination:  codec.NotFound,
	message.RolledBack:         codec.TransactionRollback,
}

// amqpError returns the form in which a client gets an error.
func amqpError(err error) *codec.Error {
	if e, ok := errors.AsType[*codec.Error](err); ok {
		return e
	}
	kind := message.Exception(err).Kind
	e := &codec.Error{Condition: conditions[kind], Description: err.Error()}
	switch {
	case e.Condition == "":
		e.Condition = codec.InternalError
	case kind == message.NoTempDestination:
		e.Description = "the temporary destination " + e.Description + " does not exist"
	case kind == message.InvalidClientID: // Qpid JMS recognises a client id in use by this
		info := codec.BeginMap(nil)
		info.Symbol("invalid-field")
		info.Symbol("container-id")
		e.Info = info.End()
	}
	return e
}

// asError keeps a nil result from becoming an error that is not nil.
func asError(t *message.Throwable) error {
	if t == nil {
		return nil
	}
	return t
}
