// Package core holds the few things that every part of a broker's core needs: the broker's
// identity, its clocks and timers, its counters and its event log. It knows nothing about
// destinations, connections or the store.
package core

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
)

// Runtime is shared by all parts of one broker. Like them, it is used only on the broker's loop.
type Runtime struct {
	loop.Env

	ID         message.BrokerID
	Name       string
	URL        string // advertised to clients and peers
	Persistent bool   // persistent messages go to the store
	// Roaming is roamingClients: a client may use any broker of the network, and its id, its
	// subscriptions and its message groups are the same on all of them.
	Roaming bool
	// SeparateSites is --clients=own-broker: a client id on another broker is another client's,
	// unless a failover client proves the opposite. It is never set together with Roaming.
	SeparateSites bool
	// Shrink halves the large byte limits of flow control this many times, so that tests can reach
	// them with little data.
	Shrink  uint
	Observe func(event.Event) // never nil

	// Trace is nil while tracing is off.
	Trace *trace.Recorder

	Failures failure.Table // added to by Fail

	Counts    Counts
	Started   time.Duration // when the broker started; monotonic
	StartedMs int64         // the same since 1970
	// Tick is the time at which the last loop iteration ended. It is a cheap approximation of Mono
	// for code that runs once per message.
	Tick time.Duration

	stopping   bool
	evacuating bool
	sequence   int64
	ids        int64
}

// Counts are the broker's totals since its start.
type Counts struct {
	Enqueued    int64
	Dequeued    int64
	Dispatched  int64
	Expired     int64
	DeadLetters int64
	Duplicates  int64
	Forwarded   int64 // to peers, and confirmed by them
	Received    int64 // from peers
	Connections int64
	EnqueueMs   Summary // how long messages had been on the broker when they were dispatched
	// Reasons counts refused commands and dropped or suppressed messages by reason code.
	Reasons map[message.Reason]int64
}

// ResetCounts sets the totals to 0, except that of connections.
func (r *Runtime) ResetCounts() {
	r.Counts = Counts{Reasons: map[message.Reason]int64{}, Connections: r.Counts.Connections}
}

// Emit reports an event to the broker's owner.
func (r *Runtime) Emit(e event.Event) {
	r.failWith(&e)
	r.Observe(e)
}

// Count adds one to the broker's total for a reason code.
func (r *Runtime) Count(reason message.Reason) { r.Counts.Reasons[reason]++ }

// Report counts an event's reason once and emits the event.
func (r *Runtime) Report(e event.Event) {
	r.Count(e.Reason)
	r.Emit(e)
}

// RequestIteration makes sure that the loop runs another iteration, whose end dispatches queues and
// retries blocked sends.
func (r *Runtime) RequestIteration() { r.Soon(func() {}) }

// BeginStop marks the start of a clean stop.
func (r *Runtime) BeginStop() { r.stopping = true }

// Stopping reports whether a clean stop has begun. No client gets a message or logs in then.
func (r *Runtime) Stopping() bool { return r.stopping }

// SetEvacuating marks the start and the end of the first part of a clean stop.
func (r *Runtime) SetEvacuating(on bool) { r.evacuating = on }

// Evacuating reports whether the broker is Stopping, but its bridges still forward.
func (r *Runtime) Evacuating() bool { return r.evacuating }

// Sequence returns the brokerSequenceId of the latest message.
func (r *Runtime) Sequence() int64 { return r.sequence }

// NextSequence allocates a brokerSequenceId.
func (r *Runtime) NextSequence() int64 {
	r.sequence++
	return r.sequence
}

// SkipSequences makes all later brokerSequenceIds greater than n.
func (r *Runtime) SkipSequences(n int64) { r.sequence = max(r.sequence, n) }

// ConnectionID is the connection id in messages and consumers that the broker creates itself.
func (r *Runtime) ConnectionID() message.ConnectionID { return message.ConnectionID(r.ID) }

// NewMessageID allocates the id of a message that the broker creates itself.
func (r *Runtime) NewMessageID() message.MessageID {
	r.ids++
	return message.MessageID{Producer: message.ProducerID{Connection: r.ConnectionID()},
		Sequence: r.ids}
}
