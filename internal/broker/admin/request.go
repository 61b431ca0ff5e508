package admin

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
)

// Action is what a Request does with each selected message.
type Action uint8

// The actions.
const (
	Delete Action = iota
	Move          // to Request.To
	Copy          // to Request.To
	Retry         // move back to the queue or the durable subscription that it came from
	List          // only report it, even if somebody holds it
)

// Request applies an action to the messages that are in a queue when it starts.
type Request struct {
	Action Action
	Queue  message.Destination
	To     message.Destination
	// Durable, if not nil, names a durable subscription in place of Queue. It can only be listed.
	Durable *network.DurableKey
	// Consumed selects the consumed messages that Queue keeps. They can only be listed and copied.
	Consumed bool

	// A message is selected if it matches Selector, has one of IDs and passes Screen. Each may be nil.
	Selector *selector.Selector
	IDs      map[string]bool
	Screen   Screen
	// Entries, unless it is nil, selects only the messages with those sequences. Unlike an id, a
	// sequence belongs to one message of the queue.
	Entries map[uint64]bool
	// Permit, unless it is nil, leaves out the messages that the operator must not touch.
	Permit Permit
	// Cutoff, unless it is zero, leaves out the messages that have arrived after it.
	Cutoff dest.Cutoff
	// Skip is how many selected messages are passed over first, and Limit how many are handled
	// after that. A Limit of 0 means all.
	Skip, Limit int64
	// IncludeDelivered makes Delete and Copy also apply to the messages that consumers have received
	// and not acknowledged. Move and Retry ignore it, because such a message would be processed twice.
	IncludeDelivered bool
	// Force makes Move send a message to a topic even if only a subscriber that is not known may
	// select it, such as one that is two links away.
	Force bool
	// Interval is the time between two messages of a Move, a Copy or a Retry. 0 is none.
	Interval time.Duration
	// DryRun only counts what the action would do.
	DryRun bool
	// Begin makes a Move, a Copy or a Retry change nothing, and return the position of its first step.
	// At runs the step at a position. That has the Cutoff and the Limit of the request with Begin, and
	// the other conditions must be repeated.
	Begin bool
	At    Position

	By string
	// Visit gets each message of the action List, and must not modify it. It returns false to end
	// the list.
	Visit func(Listed) bool
}

// Listed is a message in a queue.
type Listed struct {
	Message     *message.Message
	Redelivery  int32
	State       State
	Entry       uint64      // its sequence in the queue
	Consumption Consumption // in the state Consumed
}

// State says whether somebody holds a message, which keeps an operator from changing it.
type State uint8

// The states of a message.
const (
	Pending    State = iota
	InFlight         // delivered or forwarded, and not acknowledged
	Transacted       // sent or acknowledged in an unfinished transaction
	InDoubt          // a peer may have it
	Consumed         // it is a copy that its queue keeps
)

func stateOf(e *queue.Entry) State {
	switch _, inTransaction := e.Owner.(dest.Transaction); {
	case e.InDoubt():
		return InDoubt
	case !e.Held():
		return Pending
	case inTransaction || e.Tx != nil:
		return Transacted
	}
	return InFlight
}

// Held counts the selected messages that stayed because somebody holds them.
type Held struct{ InFlight, Transacted, InDoubt int64 }

func (h *Held) add(s State) {
	switch s {
	case InFlight:
		h.InFlight++
	case Transacted:
		h.Transacted++
	case InDoubt:
		h.InDoubt++
	case Pending, Consumed:
	}
}

// Result is the outcome of a request, or its progress so far.
type Result struct {
	Total    int64 // messages in the queue at the start
	Examined int64
	Done     int64 // deleted, moved, copied, retried or listed
	Held
	// NotRetried counts the messages that came from no other queue, and from no durable subscription
	// that this broker still has.
	NotRetried int64
	// Rejected counts the messages that stay because no known selector at the target matches them.
	Rejected int64

	// Next is the position of the next step, or zero if none follows. With an error it is zero unless
	// the counts are durable. Remaining counts the messages from there on.
	Next      Position
	Remaining int64
	// Gone counts the messages that were counted at the beginning, and have left the queue since.
	Gone int64
	// Repeated counts the copies with the redelivered flag, which an earlier request may have made.
	Repeated int64
}

// handled returns the number of selected messages that the scan has dealt with in any way.
func (r *Result) handled() int64 {
	return r.Done + r.InFlight + r.Transacted + r.InDoubt + r.NotRetried + r.Rejected
}

// addStep adds the counts that the log reports.
func (r *Result) addStep(step *Result) {
	r.Done += step.Done
	r.InFlight += step.InFlight
	r.Transacted += step.Transacted
	r.InDoubt += step.InDoubt
	r.Rejected += step.Rejected
	r.Repeated += step.Repeated
}

// isInSteps reports whether the request begins or continues an action in steps.
func (r *Request) isInSteps() bool { return r.Begin || !r.At.IsZero() }

// releases reports whether the request moves a queue's messages to that queue. It then selects only
// those that a peer has forwarded, and they count as sent to this broker.
func (r *Request) releases() bool { return r.Action == Move && r.To == r.Queue }

// removes reports whether the request takes the selected messages out of their queue.
func (r *Request) removes() bool { return r.Action != Copy && r.Action != List && !r.DryRun }

// selectsAll reports whether the request is for the whole queue.
func (r *Request) selectsAll() bool {
	return r.Selector == nil && r.IDs == nil && r.Entries == nil && r.Screen == nil &&
		r.Skip == 0 && r.Limit == 0
}

func (r *Request) selects(e *queue.Entry) bool {
	if r.releases() && len(e.Message.BrokerPath) == 0 {
		return false
	}
	if (r.Entries != nil && !r.Entries[e.Seq]) || !r.covers(e.Message) {
		return false
	}
	return (r.IDs == nil || r.IDs[e.Message.ID.String()]) && (r.Selector == nil ||
		r.Selector.Matches(message.View{Message: e.Message, Redelivery: e.RedeliveryCount()}))
}

// appliesToHeld reports whether the action applies to an entry although somebody holds it.
func (r *Request) appliesToHeld(e *queue.Entry) bool {
	if !r.IncludeDelivered {
		return false
	}
	_, byConsumer := e.Owner.(dest.Consumer)
	_, byTransaction := e.Owner.(dest.Transaction)
	isAcknowledged := e.Tx != nil // in a transaction that has not ended
	switch r.Action {
	case Delete:
		// The delivery stays in the consumer's window. The consumer ignores the acknowledgement, as it
		// does for a queue that was removed.
		return byConsumer && !isAcknowledged
	case Copy:
		// A copy changes nothing in the source, but must not reveal an uncommitted send.
		return !byTransaction || isAcknowledged
	case Move, Retry, List:
	}
	return false
}

// browser returns a view of the part of a queue in which the request may select messages.
func (r *Request) browser(q *queue.Queue) *queue.Browser {
	view := q.Browse()
	if !r.Cutoff.IsZero() {
		view.EndAt(r.Cutoff.Ends)
	}
	if sequences := slices.Collect(maps.Keys(r.Entries)); len(sequences) > 0 {
		view.Between(slices.Min(sequences), slices.Max(sequences))
	}
	return view
}

func errCountedEarlier(name message.Destination) error {
	return message.Errorf(message.IllegalState, "the request is refused, because the broker has"+
		" restarted or %s was created anew since its messages were counted; look at it again", name)
}

// source returns the queue that the request is for, or nil.
func (r *Request) source(dests *dest.Registry) *dest.Destination {
	if r.Durable == nil {
		d := dests.Find(r.Queue)
		if r.Consumed && d != nil && d.KeepsConsumed() {
			return d.Archive().Dest
		}
		return d
	}
	if s := dests.FindDurable(r.Durable.ClientID, r.Durable.Name); s != nil {
		return s.Dest
	}
	return nil
}

// check returns why the request cannot start.
func (r *Request) check(dests *dest.Registry) error {
	refuse := func(format string, args ...any) error {
		return message.Errorf(message.IllegalState, format, args...)
	}
	switch d := r.source(dests); {
	case r.isInSteps() && (r.Action == Delete || r.Action == List || r.DryRun):
		return refuse("only a move, a copy or a retry runs in steps, and a dry run does not")
	case r.Begin && !r.At.IsZero():
		return refuse("a request either begins an action or has its position")
	case r.Durable != nil && d == nil:
		return message.Errorf(message.NotFound, "there is no durable subscription %s of client %s",
			r.Durable.Name, r.Durable.ClientID)
	case r.Durable != nil && r.Action != List:
		return refuse("the messages of a durable subscription can only be listed")
	case r.Queue.IsTopic():
		return refuse("%s is a topic, and only a queue's messages can be selected", r.Queue)
	case d == nil || d.Queue == nil:
		return dests.NotFound(r.Queue)
	case r.Consumed && r.checkConsumed(d) != nil:
		return r.checkConsumed(d)
	case !r.Cutoff.IsZero() && !r.Cutoff.IsOfSameQueue(new(dests.Cutoff(d))):
		return errCountedEarlier(r.Queue)
	case r.Action != Move && r.Action != Copy:
		return nil
	case r.To == r.Queue && r.Action == Copy && !r.Consumed:
		return refuse("%s is both the source and the target; name another target", r.To)
	case r.To.IsTemp() || r.To.IsAdvisory() || r.To.IsComposite() || r.To.IsPattern():
		return refuse("the target %s must be one ordinary queue or topic", r.To)
	}
	return dest.CheckName(r.To)
}

var verbs = [...]string{Delete: "purge", Move: "move", Copy: "copy", Retry: "retry", List: "list"}

// summary describes a result for the log. to is the target, if the action has one.
func (a Action) summary(r Result, to string) string {
	n := plural.Of(r.Done, "message")
	done := [...]string{Delete: "purged", Move: "moved", Copy: "copied", Retry: "retried",
		List: "listed"}[a]
	text := done + ": " + n
	switch a {
	case Delete:
		text += " discarded"
	case Move, Copy:
		text += " to " + to
	case Retry, List:
	}
	if r.Held != (Held{}) {
		text += fmt.Sprintf("; not %s: %d in flight, %d in transactions, %d in doubt", done,
			r.InFlight, r.Transacted, r.InDoubt)
	}
	if r.Repeated > 0 {
		text += fmt.Sprintf("; %d may be repeats, and have the redelivered flag", r.Repeated)
	}
	if r.Rejected > 0 {
		text += fmt.Sprintf("; not %s: %d that no selector at the target matches", done, r.Rejected)
	}
	return text
}
