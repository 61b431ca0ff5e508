// Package trace records what happens to messages on one broker, for hopwire trace and for
// OpenTelemetry.
//
// A Recorder is a ring of the latest steps. It keeps a few strings of each message, and never its
// body or properties. The packages of the core reach it through core.Runtime.Trace, which is nil
// while both kinds of tracing are off:
//
//	if rt.Trace.Wants(m) {
//		rt.Trace.Record(m, trace.Step{Kind: trace.Acknowledged, Dest: d, Party: c.Label()})
//	}
//
// For a step with which a message leaves, they call Follows and Finish instead. That also makes a
// Span of the time since the message's arrival. The arrival is stored with the message, so a span
// needs no state while the message waits, and may last through a restart.
package trace

import (
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/clip"
	"hopwire/internal/domain/message"
)

// Limits of a Recorder.
const (
	// Capacity is the number of steps that are kept.
	Capacity = 50_000
	// MaxFound is the number of steps that Find returns.
	MaxFound = 1000
	// MaxTextBytes is how much of an id or another text is kept and compared.
	MaxTextBytes = 256
)

// Kind is what has happened in a step. docs/operating/troubleshooting.md describes the kinds.
type Kind string

// The kinds of steps.
const (
	Received     Kind = "received"
	Blocked      Kind = "blocked"
	Duplicate    Kind = "duplicate"
	Scheduled    Kind = "scheduled"
	Enqueued     Kind = "enqueued"
	Refused      Kind = "refused"
	Forwarded    Kind = "forwarded"
	Returned     Kind = "returned"
	Delivered    Kind = "delivered"
	Acknowledged Kind = "acknowledged"
	Expired      Kind = "expired"
	DeadLettered Kind = "deadLettered"
	Dropped      Kind = "dropped"
	Moved        Kind = "moved"
	Copied       Kind = "copied"
	Deleted      Kind = "deleted"
)

// Step is one thing that has happened to a message.
type Step struct {
	Kind   Kind
	Dest   message.Destination
	Party  string // the client, the peer or the operator
	Reason message.Reason
	Detail string
	// Subscription is set if the message is in a durable subscription of the topic Dest.
	Subscription Subscription
	Redelivery   int32

	// Record sets these.
	TimeMs        int64 // since 1970
	MessageID     string
	CorrelationID string
	Hops          int // the length of the message's broker path
}

// Recorder holds the latest steps of the sampled messages.
type Recorder struct {
	wall    func() int64
	oneIn   uint32
	steps   []Step
	oldest  int // index in steps
	scratch []byte

	sink  func(*Span) // nil without OpenTelemetry
	waits map[Queue]*queueWaits
	round uint64
}

// New returns a recorder that samples every message. wall returns milliseconds since 1970.
func New(wall func() int64) *Recorder { return &Recorder{wall: wall, oneIn: 1} }

// Sample sets the sampling rate: one message out of oneIn is recorded, or none for 0.
func (r *Recorder) Sample(oneIn uint32) { r.oneIn = oneIn }

// OneIn returns the argument of Sample, or 0 for a nil recorder.
func (r *Recorder) OneIn() int {
	if r == nil {
		return 0
	}
	return int(r.oneIn)
}

// Wants reports whether a message is sampled. A nil recorder wants none.
func (r *Recorder) Wants(m *message.Message) bool { return r.OneIn() > 0 && r.samples(m) }

// samples hashes the JMSMessageID, so that all brokers sample the same messages, also after an
// operator has moved one. Brokers of different versions must agree on the hash.
func (r *Recorder) samples(m *message.Message) bool {
	if m.Destination.IsAdvisory() {
		return false
	}
	if r.oneIn == 1 {
		return true
	}
	text := r.scratch[:0]
	text = append(text, m.ID.Text...)
	if p := &m.ID.Producer; len(text) == 0 {
		text = append(text, p.Connection...)
		for _, n := range [...]int64{p.Session, p.Value, m.ID.Sequence} {
			text = strconv.AppendInt(append(text, ':'), n, 10)
		}
	}
	r.scratch = text
	// The low bits of a CRC are linear in the digits of the sequence. The multiplication mixes them.
	const golden = 0x9e3779b97f4a7c15
	return uint32(uint64(crc32.ChecksumIEEE(text))*golden>>32)%r.oneIn == 0
}

// Record adds a step of a message that the recorder wants, in place of the oldest if it is full.
func (r *Recorder) Record(m *message.Message, s Step) {
	r.complete(m, &s)
	if len(r.steps) < Capacity {
		r.steps = append(r.steps, s)
		return
	}
	r.steps[r.oldest] = s
	r.oldest = (r.oldest + 1) % Capacity
}

// complete sets the fields of a step that come from the message, and limits its texts.
func (r *Recorder) complete(m *message.Message, s *Step) {
	s.TimeMs = r.wall()
	s.Hops = len(m.BrokerPath)
	s.MessageID = shorten(m.ID.String())
	s.CorrelationID = shorten(m.CorrelationID)
	s.Party = shorten(s.Party)
	s.Detail = shorten(s.Detail)
	if len(s.Dest.Name) > MaxTextBytes {
		// A part of a name could stand for a destination that other users may read.
		s.Dest.Name = ">"
	}
}

func shorten(text string) string {
	if len(text) <= MaxTextBytes {
		return text
	}
	return strings.Clone(clip.Bytes(text, MaxTextBytes))
}

// Find returns the latest MaxFound steps of the messages that have the JMSMessageID or the
// JMSCorrelationID, oldest first. An empty argument matches nothing. A step that was repeated, such
// as a refusal at each retry, is returned once. more is set if steps were left out.
func (r *Recorder) Find(messageID, correlationID string) (found []Step, more bool) {
	if r == nil {
		return nil, false
	}
	messageID, correlationID = shorten(messageID), shorten(correlationID)
	refusals := map[Step]int{} // their indexes in found
	for i := len(r.steps) - 1; i >= 0 && !more; i-- {
		s := &r.steps[(r.oldest+i)%len(r.steps)]
		if (messageID == "" || s.MessageID != messageID) &&
			(correlationID == "" || s.CorrelationID != correlationID) {
			continue
		}
		if s.Kind == Refused {
			timeless := *s
			timeless.TimeMs = 0
			if later, repeated := refusals[timeless]; repeated && onlyRefusals(found[later:], s) {
				found[later].TimeMs = s.TimeMs
				continue
			}
			refusals[timeless] = len(found)
		}
		if more = len(found) == MaxFound; !more {
			found = append(found, *s)
		}
	}
	slices.Reverse(found)
	return found, more
}

// onlyRefusals reports whether nothing but refusals happened to the message of s in some steps.
func onlyRefusals(steps []Step, s *Step) bool {
	for i := range steps {
		if steps[i].Kind != Refused && steps[i].MessageID == s.MessageID {
			return false
		}
	}
	return true
}
