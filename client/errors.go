package client

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// The errors that a program can act on. Test for them with errors.Is.
var (
	// ErrClosed is returned by a call on something that was closed.
	ErrClosed = errors.New("closed")
	// ErrUnavailable means that no broker could be reached, or that the connection was lost and cannot
	// be replaced.
	ErrUnavailable = errors.New("broker unavailable")
	// ErrInDoubt means that the response to a commit was lost, so the commit may or may not have
	// happened. The transaction is over for the client. If it was not committed, its received messages
	// are delivered again.
	ErrInDoubt = errors.New("commit in doubt")
	// ErrRolledBack means that a transaction could not be committed and was rolled back.
	ErrRolledBack = errors.New("transaction rolled back")
	// ErrCommittedInPart means that a transaction was committed without some of its sent messages,
	// which the broker could not read from its store. Repeating it would send the others twice.
	ErrCommittedInPart = errors.New("transaction committed in part")
	// ErrOwnHandler means that a handler made a call that would wait for that same handler. Make the
	// call after the handler returns, or on another goroutine.
	ErrOwnHandler = errors.New("called by a handler that it would wait for")
	// ErrSlowConsumer ends a consumer that the broker closed for being slow. Its messages go to other
	// consumers.
	ErrSlowConsumer = errors.New("the broker closed it as a slow consumer (slowConsumerStrategy)")
	// ErrInterrupted ends a browser or a watcher after a failover.
	ErrInterrupted = errors.New("interrupted by a lost connection")
)

// BrokerError is an exception with which a broker refused a request.
type BrokerError struct {
	// Class is the Java class of the exception, such as "javax.jms.InvalidClientIDException". ActiveMQ
	// 6 uses "jakarta.jms." instead of "javax.jms.".
	Class   string
	Message string
}

// Error returns the broker's message, or the class if there is none. It adds an explanation to the
// exception for a missing destination, whose message is only the name.
func (e *BrokerError) Error() string {
	switch {
	case e.Message == "":
		return "broker: " + e.Class
	case !strings.HasSuffix(e.Class, ".DestinationDoesNotExistException"):
		return "broker: " + e.Message
	case strings.HasPrefix(e.Message, "temp-"):
		return "broker: no such temporary destination: " + e.Message
	}
	return "broker: no such destination: " + e.Message
}

// Is recognizes ErrRolledBack and ErrCommittedInPart in the broker's exception. ActiveMQ refuses
// even a local commit with an XAException, whose text ends with its code; 100 is XA_RBROLLBACK.
// OpenWire carries only a class and a text, so these texts are part of the protocol.
func (e *BrokerError) Is(target error) bool {
	if target == ErrCommittedInPart {
		id, _, found := strings.Cut(e.Message, " is committed in part: ")
		return found && strings.HasPrefix(id, "TX:")
	}
	return target == ErrRolledBack && (strings.HasSuffix(e.Message, "xaErrorCode:100") ||
		strings.HasSuffix(e.Class, ".TransactionRolledBackException"))
}

func brokerError(t *openwire.Throwable) error {
	if t == nil {
		return &BrokerError{Class: "java.lang.Exception", Message: "unexplained exception"}
	}
	return &BrokerError{Class: t.Class, Message: t.Message}
}

// answerError returns the error in a response, or nil.
func answerError(answer openwire.DataStructure) error {
	if x, ok := answer.(*openwire.ExceptionResponse); ok {
		return brokerError(x.Exception)
	}
	return nil
}

// unavailable wraps a network error in ErrUnavailable.
func unavailable(addr string, err error) error {
	return fmt.Errorf("%s: %w: %w", addr, ErrUnavailable, describe(err))
}

// describe rewords an error of an established connection, without the addresses that package net
// repeats.
func describe(err error) error {
	if errors.Is(err, io.EOF) { // callers of Browser.Next take that for the end of the queue
		err = io.ErrUnexpectedEOF
	}
	//nolint:errorlint // a wrapped error already has its own wording
	if _, is := err.(*net.OpError); is || err == io.ErrUnexpectedEOF {
		return transport.Simplify(err, 0)
	}
	if s, is := errors.AsType[*openwire.StrangerError](err); is {
		return &notBrokerError{s}
	}
	return err
}

// notBrokerError means that the dialled peer speaks another protocol.
type notBrokerError struct{ cause *openwire.StrangerError }

func (e *notBrokerError) Error() string { return e.cause.Answer() }
func (e *notBrokerError) Unwrap() error { return e.cause }
