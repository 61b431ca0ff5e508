package consumer

import (
	"math"
	"strings"

	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
)

// The ways in which a consumer gives messages back. Excuse is how many consumed messages make a
// return harmless. It is 1 for released and leftBehind, since clients also return what they have
// only prefetched.
var (
	released = failure.Failure{Reason: message.Returned, Excuse: 1,
		Text: "it settles them as released, which counts as no delivery attempt",
		Fix: "make the consumer settle a message that it cannot process as rejected, which makes it a" +
			" dead letter"}
	leftBehind = failure.Failure{Reason: message.Returned, Excuse: 1,
		Text: "it closes or loses its connection before it acknowledges them",
		Fix:  "find out why the consumer ends, and make it acknowledge or commit before it closes"}
	deliveryFailed = failure.Failure{Reason: message.Returned, Excuse: failure.Occasional,
		Text: "it settles them as modified with delivery-failed, or rolls back", Fix: released.Fix}
	rolledBack = failure.Failure{Reason: message.Returned, Excuse: failure.Occasional,
		Text: "it rolls back its transaction"}
	redeliveredLocally = failure.Failure{Reason: message.Returned, Excuse: failure.Occasional,
		Text: "its client library redelivers them after an exception or Session.recover()"}
	rejected = failure.Failure{Reason: message.Poisoned, Excuse: failure.Occasional,
		Summary:  "a consumer rejected a message",
		Fix:      "find out why the consumer fails; hopwire dead-letters shows the causes",
		Commands: []string{"hopwire dead-letters"}}
)

// countReturn records, for diagnostics, that the consumer gives back x, alone or as the first of
// several deliveries.
func (c *Consumer) countReturn(how failure.Failure, x *delivery) {
	if c.conn.IsBridge {
		return
	}
	d := c.queueHolding(x)
	if d == nil {
		c.countTopicReturn(how, x.Destination)
		return
	}
	how.Dest = d.Name
	how.Successes = d.Traffic.Count(traffic.Consumed)
	if c.acked == 0 && c.finished.Total() >= failure.Occasional {
		how.Excuse = math.MaxInt64 // this consumer only fails; other consumers' successes do not count
	}
	c.conn.Fail(how)
}

func (c *Consumer) countTopicReturn(how failure.Failure, topic message.Destination) {
	how.Dest = topic
	how.IsExcused = c.finished.Total()-c.lastTopicReturn >= failure.Occasional
	c.lastTopicReturn = c.finished.Total()
	c.conn.Fail(how)
}

// countRetry is countReturn for a consumer that stays open, and may get the message again. It also
// counts a retry of the queue's oldest message. Later messages may be returned without an attempt.
func (c *Consumer) countRetry(how failure.Failure, x *delivery) {
	c.countReturn(how, x)
	d := c.queueHolding(x)
	if d != nil && x.Ref.Retries < math.MaxUint8 && d.Queue.OldestInMemory() == x.Ref {
		x.Ref.Retries++
	}
}

// listenersException returns the application's exception from the cause of a poison ack, without
// the redelivery policy that ActiveMQ's client puts before it.
func listenersException(cause string) string {
	limit, rest, _ := strings.Cut(cause, ":RedeliveryPolicy {")
	if _, exception, found := strings.Cut(rest, "}, cause:"); found && exception != "null" {
		return exception
	}
	return limit
}

func outcomeOf(cmd *message.MessageRelease) failure.Failure {
	if cmd.Failed {
		return deliveryFailed
	}
	return released
}

// countRedelivery counts a RedeliveredAck, with which ActiveMQ's client reports that it retries.
func (c *Consumer) countRedelivery(a *message.MessageAck) {
	d := c.m.dests.Find(a.Destination)
	if d == nil || c.rollsBack { // Rollback has already counted this retry
		return
	}
	how := redeliveredLocally
	how.Dest = d.Name
	how.Successes = d.Traffic.Count(traffic.Consumed)
	c.conn.Fail(how)
}
