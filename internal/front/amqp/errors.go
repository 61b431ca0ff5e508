package amqp

import (
	"errors"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
)

// conditions maps the broker's error kinds to AMQP conditions. Other kinds are internal errors.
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

// amqpError converts an error to the AMQP error that is sent to the client.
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
	case kind == message.InvalidClientID: // Qpid JMS detects a client id in use by this info map
		info := codec.BeginMap(nil)
		info.Symbol("invalid-field")
		info.Symbol("container-id")
		e.Info = info.End()
	}
	return e
}

// asError converts t to an error. A nil t becomes a nil error, not an interface that holds nil.
func asError(t *message.Throwable) error {
	if t == nil {
		return nil
	}
	return t
}

// countDetach counts the error that ends a link.
func (c *connection) countDetach(err error) {
	switch amqpError(err).Condition {
	case codec.DetachForced: // the core has aborted the consumer, and counted that
	case codec.MessageSizeExceeded:
		c.client.CountRefusal(message.WithReason(message.FrameTooBig, err))
	default:
		c.client.CountRefusal(err)
	}
}
