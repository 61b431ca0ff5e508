package inspect

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

// Explanation says why the messages of a destination are where they are.
type Explanation struct {
	Status DestinationStatus
	Rows   []ExplainRow // largest first
	// Stored counts the paged-out messages that are in no row, because only messages in memory are
	// examined. It is 0 when a single message is explained, which is also searched for in the store.
	Stored       int64
	StoredOldest Oldest
	Spilled      int64           // messages that are only in the temp store, whether in a row or not
	Found        bool            // the single message is here
	Remark       string          // about the destination as a whole; may be ""
	Policy       string          // its policyEntry and memory limit, in words
	Hints        []advice.Advice // probable mistakes of applications
	// Refused lists the recent access denials for the destination.
	Refused []access.Refusal
	// Departures says where its messages have gone. It is empty if a single message is explained.
	Departures []Departure
}

// ExplainRow is one reason that applies to a number of messages.
type ExplainRow struct {
	Reason   message.Reason
	Who      string        // the subscriber that refuses the messages, or their holder
	Address  string        // only for a client's consumer
	Member   string        // the slave that relays the client at Address, or ""
	Selector string        // only for a client's consumer
	Protocol conn.Protocol // of the client in Who
	Count    int64
	Oldest   Oldest // without an ID, Age is a lower bound
	Remedy   string // what to do about it
	Remark   string // may be ""
	Fix      string // the instruction in Remark, if it has one
	// Commands are the command lines in Remedy that must be given a broker in a network.
	Commands []string
	Peer     string // the name of the broker for which the messages wait, if a bridge has the row
	// FlowControl means that the row counts sends which flow control blocks, not accepted messages.
	FlowControl bool
	// Working means that the messages wait for a consumer that makes progress.
	Working bool
	// Group is the message group of the first message, if a consumer holds it.
	Group string
	// Behind counts the pending messages of the queue. Only a Finding about a consumer has it.
	Behind int64
	Rates  *Rates // set for message.ConsumersTooSlow

	consumer *consumer.Consumer // if Who is one
	last     *queue.Entry       // so that a bridge with several subscriptions counts it once
}

// SelectorAsWritten returns the Selector as its client has sent it.
func (r *ExplainRow) SelectorAsWritten() string { return selector.AsWritten(r.Selector) }

// Oldest is the oldest of some messages.
type Oldest struct {
	ID      message.MessageID // zero if none is known
	Age     time.Duration     // on this broker
	Unknown bool              // the store could not be read, so there may be an older one
}

func (o *Oldest) merge(x Oldest) {
	none := message.MessageID{}
	if x.ID != none && (o.ID == none || x.Age > o.Age) {
		o.ID, o.Age = x.ID, x.Age
	}
	o.Unknown = o.Unknown || x.Unknown
}

// explainSlice is how many messages an explanation examines before it yields the loop.
const explainSlice = 1000

// Explain explains all messages of a destination or, if id is not nil, that one message. done gets
// nil if the destination does not exist or is removed meanwhile.
func (in *Inspector) Explain(name message.Destination, id *message.MessageID,
	done func(*Explanation)) {
	in.explain(&explainer{id: id, done: done}, name)
}

// ExplainFromMemory explains all messages of a destination without waiting for the store. The ages
// of the paged-out messages are then unknown.
func (in *Inspector) ExplainFromMemory(name message.Destination, done func(*Explanation)) {
	in.explain(&explainer{done: done, avoidsStore: true}, name)
}

func (in *Inspector) explain(x *explainer, name message.Destination) {
	d := in.Dests.Find(name)
	if replies := in.Ingress.WaitingReplies(name); d == nil || len(replies) > 0 {
		x.done(in.explainAbsent(name, x.id, replies))
		return
	}
	x.judge = in.newJudge()
	x.named = d
	x.rows = map[rowKey]*ExplainRow{}
	if d.Queue != nil {
		x.queues = []*dest.Destination{d}
	}
	for _, h := range d.Bindings {
		x.queues = append(x.queues, h.Sub.Dest)
	}
	x.nextQueue()
}

// explainAbsent explains a destination that does not exist, or returns nil if nothing is known of
// it.
func (in *Inspector) explainAbsent(name message.Destination, id *message.MessageID,
	replies []ingress.Waiting) *Explanation {
	out := &Explanation{Status: in.withJobs(DestinationStatus{Name: name, Parked: len(replies)})}
	row := ExplainRow{Reason: message.TempUnseen, Remedy: message.TempUnseen.Releases(),
		Who: "replies waiting for a peer to advertise the destination"}
	for _, w := range replies {
		if id == nil || w.Oldest.Is(*id) {
			row.Count++
			row.Oldest.merge(Oldest{ID: w.Oldest, Age: in.Runtime.Mono() - w.Since})
		}
	}
	if row.Count > 0 {
		out.Rows, out.Found = []ExplainRow{row}, id != nil
	}
	if id == nil {
		out.Refused = in.Access.Refusals(name)
	}
	in.explainJobs(out, id, message.Reason.Releases)
	if len(replies)+len(out.Refused) == 0 && out.Status.Scheduled == 0 {
		return nil
	}
	return out
}

type rowKey struct {
	reason message.Reason
	who    string
}

// explainer is one explanation in progress. It examines the queues (explain_queue.go), then the
// waiting sends, then the backlogs of a topic's subscribers (explain_topic.go).
type explainer struct {
	*judge
	named *dest.Destination  // the destination asked about
	id    *message.MessageID // the message asked about, or nil
	done  func(*Explanation)
	// avoidsStore means that no paged-out message is read.
	avoidsStore bool

	rows       map[rowKey]*ExplainRow
	found      bool
	foundIn    dest.Subscriber // in whose backlog the message was found
	stored     int64
	oldest     Oldest // of stored
	spilled    int64
	unreadable int64 // messages that could not be compared with id

	// otherTopics counts the entries of a topic's subscriptions that were published to another topic.
	otherTopics entryCount

	queues   []*dest.Destination // still to be examined
	d        *dest.Destination   // the current queue
	next     uint64              // the sequence at which its examination resumes
	view     *queue.Browser      // over its paged-out entries
	first    *queue.Entry        // the oldest of those
	readErr  bool
	refusals *refusals // of its current slice, or nil
	labels   map[*queue.Cursor]string
	withheld []txn.Withheld // still to be compared with id
}

type entryCount struct {
	all  int64
	held int
}

func (n *entryCount) add(e *queue.Entry) {
	n.all++
	if e.Held() {
		n.held++
	}
}

// addSubscriptions adds the messages of a topic's durable subscriptions to its status. A
// subscription with a wildcard also has the messages of other topics, which are left out as far as
// they are in memory.
func (x *explainer) addSubscriptions(out *Explanation) {
	for _, h := range x.named.Bindings {
		q := h.Sub.Dest.Queue
		out.Status.Size += q.Len()
		out.Status.InFlight += q.HeldCount()
		if h.Sub.Dest.Name != x.named.Name && q.PagedOut() > 0 && out.Remark == "" {
			out.Remark = "the numbers include messages of other topics in durable subscription " +
				h.Sub.String()
		}
	}
	// Some of the counted entries may have been consumed between two slices.
	out.Status.Size = max(0, out.Status.Size-x.otherTopics.all)
	out.Status.InFlight = max(0, out.Status.InFlight-x.otherTopics.held)
}

func (x *explainer) row(reason message.Reason, who string) *ExplainRow {
	k := rowKey{reason, who}
	if x.rows[k] == nil {
		x.rows[k] = &ExplainRow{Reason: reason, Who: who, Remedy: x.fix(reason),
			Commands: x.commands(reason)}
	}
	return x.rows[k]
}

func (x *explainer) explainWaitingSends() {
	for _, w := range x.Ingress.Waiting(x.named, x.id) {
		var row *ExplainRow
		switch w.Kind {
		case ingress.LargeCommit:
			row = x.row(w.Reason, "blocked commits of large transactions")
		case ingress.ForPeers:
			row = x.row(w.Reason, "sends waiting for the subscriptions of "+x.Ingress.AwaitedPeer())
			x.found = true
		case ingress.ForDedup:
			row, x.found = x.row(w.Reason, "sends waiting for duplicate-detection records"), true
		default:
			row, x.found = x.row(w.Reason, "sends blocked by flow control"), x.found || x.id != nil
			row.FlowControl = true
			if row.Remark == "" && (w.Reason == message.MemoryFull || w.Reason == message.TempFull) {
				row.Remark = x.memoryUsers(x.named)
			}
			if w.Reason == message.StoreFull {
				row.Remark = x.storeUsers().Text
			}
			if w.Reason == message.DestinationFull {
				row.Remark = x.quotaAdvice(x.named).Text
			}
		}
		row.Count += int64(w.Count)
		row.Oldest.merge(Oldest{ID: w.Oldest, Age: x.now - w.Since})
	}
}

// explainElsewhere adds the rows of messages that have not reached the destination.
func (x *explainer) explainElsewhere() {
	for _, u := range x.Transactions.Uncommitted(0)[x.named.Name] {
		x.addUncommitted(u)
	}
	if other := x.meantInstead(x.named); other != nil {
		x.addSimilarName(other)
	}
	if v := x.skewedSender(x.named); v.severity == Warning {
		v.describe(x, v)
	}
}

// compareRows puts the largest row first.
func compareRows(a, b ExplainRow) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Reason, b.Reason),
		cmp.Compare(a.Who, b.Who))
}

func (x *explainer) answer() {
	x.now = x.Runtime.Mono() // the slices have taken time
	out := &Explanation{Status: x.destinationStatus(x.named), Stored: x.stored, StoredOldest: x.oldest,
		Spilled: x.spilled, Found: x.found, Remark: x.virtualRemark(x.named),
		Policy: x.policyText(x.named)}
	x.addSubscriptions(out)
	if x.unreadable > 0 && !x.found {
		out.Remark = plural.Of(x.unreadable, "message") + " here cannot be read (CORRUPT), so the" +
			" message may be here after all"
	}
	if x.id == nil {
		x.explainElsewhere()
	}
	out.Status.Attention = x.worstVerdictOn(x.named).severity
	x.judgeConsumers()
	for _, row := range x.rows {
		out.Rows = append(out.Rows, *row)
	}
	out.Hints = append(x.similarWithConsumers(x.named), x.oneHopHint(x.named)...)
	out.Hints = append(out.Hints, x.movedSubscriberHints(x.named)...)
	out.Hints = append(out.Hints, x.preparedHint(x.named.Name)...)
	out.Hints = append(out.Hints, x.failureHints(x.named.Name)...)
	x.explainJobs(out, x.id, x.fix)
	slices.SortFunc(out.Rows, compareRows)
	if x.id == nil {
		out.Refused, out.Departures = x.Access.Refusals(x.named.Name), x.departures(x.named)
	}
	x.done(out)
}
