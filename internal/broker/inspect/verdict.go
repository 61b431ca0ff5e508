package inspect

import (
	"cmp"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
)

// This file decides whether a destination needs attention. Every view uses this one decision. It
// looks at the oldest messages and the subscribers only, and builds no text, so that it can be made
// for every destination each time.

// Severity says how much attention something needs.
type Severity uint8

// The severities, in rising order.
const (
	Fine     Severity = iota
	Notice            // messages wait, possibly by intent
	Warning           // messages are stuck, or go astray
	Critical          // producers cannot send, or messages are damaged
)

const (
	// briefBlock is how long flow control blocks a send in a queue that is only busy.
	briefBlock = time.Second
	// maxWait is how long a message may wait in a queue that moves, and a transaction may rest.
	maxWait = 10 * time.Second
	// longBacklog is the wait from which consumers that fall further behind are a warning.
	longBacklog = time.Minute
	// loopRedeliveries is the number of redeliveries from which a message is thought to be the cause.
	loopRedeliveries = 5
	// loopRetries is the same for releases and rollbacks. It is above the six redeliveries after which
	// ActiveMQ's client gives up by itself.
	loopRetries = 10
	// maxCounted limits the messages that are examined to describe a verdict.
	maxCounted = 1000
)

// verdict is the main fault of a destination. The zero value means that it has none.
type verdict struct {
	severity Severity
	reason   message.Reason
	count    int64
	d        *dest.Destination
	entry    *queue.Entry      // the message that shows the fault, if any
	by       queue.Subscriber  // that holds or refuses it, if any
	meant    *dest.Destination // for SIMILAR_NAME, the destination that gets the messages
	note     string            // see Finding.Note
	describe func(*explainer, verdict) *ExplainRow
}

// judge has what the verdicts of one query share.
type judge struct {
	*Inspector
	now time.Duration // one time for all ages, so that they can be compared

	repeating   map[message.Destination][]*failure.Series // see repeatingAt
	uncommitted map[message.Destination][]txn.Uncommitted
	unconsumed  *nameIndex        // built when it is first needed
	users       *advice.Advice    // likewise; see storeUsers
	largestUser *dest.Destination // of the store; storeUsers sets it, unless there is none
	capacity    int64             // likewise; see storeCapacity
}

func (in *Inspector) newJudge() *judge {
	return &judge{Inspector: in, now: in.Runtime.Mono(),
		uncommitted: in.Transactions.Uncommitted(maxWait)}
}

// verdictOn returns the first critical fault or warning, or else the first notice.
func (j *judge) verdictOn(d *dest.Destination) verdict {
	if v := j.blockedSends(d); v.severity != Fine {
		v.d = d
		return v
	}
	return j.verdictOnMessages(d)
}

// verdictOnMessages is verdictOn without the blocked sends.
func (j *judge) verdictOnMessages(d *dest.Destination) (worst verdict) {
	for _, find := range [...]func(*judge, *dest.Destination) verdict{
		(*judge).damage, (*judge).failedRead, (*judge).redeliveryLoop, (*judge).heldTooLong,
		(*judge).stuckHeld, (*judge).skewedSender, (*judge).steadyExpiry, (*judge).waitsTooLong,
		(*judge).openTransaction, (*judge).overdueJobs, (*judge).wrongName} {
		if v := find(j, d); v.severity > worst.severity {
			worst = v
			worst.d = d
		}
		if worst.severity >= Warning {
			break
		}
	}
	return worst
}

func (j *judge) blockedSends(d *dest.Destination) verdict {
	if j.Ingress.WaitingCount(d) == 0 {
		return verdict{}
	}
	for _, w := range j.Ingress.Waiting(d, nil) {
		if w.Reason == message.AwaitingPeers { // it ends by itself within seconds
			continue
		}
		passing := w.Reason == message.MemoryFull || w.Reason == message.ReceiptsUnread
		if !passing || j.now-w.Since >= briefBlock {
			return verdict{severity: Critical, reason: w.Reason, count: int64(w.Count),
				describe: func(x *explainer, v verdict) *ExplainRow {
					x.explainWaitingSends()
					return x.largestRow(v.reason)
				}}
		}
	}
	return verdict{}
}

func (j *judge) damage(d *dest.Destination) verdict {
	if d.Queue == nil || d.Queue.Damage().Ranges == 0 {
		return verdict{}
	}
	return verdict{severity: Critical, reason: message.Unreadable, count: d.Queue.Damage().Count,
		describe: func(x *explainer, _ verdict) *ExplainRow { return x.addDamage() }}
}

// failedRead finds a queue whose consumers wait for messages that the store does not return. It
// does not depend on the kind of the error, or on the judgement of the whole disk.
func (j *judge) failedRead(d *dest.Destination) verdict {
	if !hasMessages(d) || !d.Queue.HasFailedRead() {
		return verdict{}
	}
	return verdict{severity: Critical, reason: message.DiskStalled, count: d.Queue.Len(),
		describe: func(x *explainer, v verdict) *ExplainRow {
			row := x.row(v.reason, x.durableLabel())
			row.Count += v.count
			row.Oldest.Unknown = true
			return row
		}}
}

func hasMessages(d *dest.Destination) bool { return d.Queue != nil && d.Queue.Len() > 0 }

// loopingEntry returns the oldest message of a queue if it keeps coming back, or nil.
func loopingEntry(d *dest.Destination) *queue.Entry {
	if !hasMessages(d) || IsDeadLetterQueue(d.Name) {
		return nil
	}
	e := d.Queue.OldestInMemory()
	if e != nil && e.Retries >= loopRetries {
		return e
	}
	if e == nil || failedDeliveries(e) < loopRedeliveries {
		return nil
	}
	// Each restart of a consumer counts for its whole prefetch. If it works now, none was the cause.
	if c, ok := e.Owner.(*consumer.Consumer); ok && e.Held() && c.Progress().PerSecond > 0 {
		return nil
	}
	return e
}

// failedDeliveries returns how often the consumers of an entry's queue have not acknowledged it, on
// any broker. A count that a client has sent with the message is about another queue.
func failedDeliveries(e *queue.Entry) int32 {
	if len(e.Message.BrokerPath) > 0 {
		return e.Redelivery
	}
	return e.Redelivery - e.Message.RedeliveryCounter
}

func (j *judge) redeliveryLoop(d *dest.Destination) verdict {
	e := loopingEntry(d)
	if e == nil {
		return verdict{}
	}
	return verdict{severity: Warning, reason: message.RedeliveryLoop, count: d.Queue.Len(), entry: e,
		describe: func(x *explainer, v verdict) *ExplainRow { return x.addLoop(v.entry) }}
}

func (j *judge) stalledConsumer(d *dest.Destination) (found verdict) {
	if d.Queue == nil {
		return j.troubledSubscriber(d)
	}
	if d.Queue.HeldCount() == 0 {
		return verdict{}
	}
	for _, cursor := range d.Queue.Cursors() {
		c, ok := cursor.Sub.(*consumer.Consumer)
		if !ok || !c.Progress().Stalled {
			continue
		}
		// A consumer of several queues may hold nothing of this one.
		if c.QueueCount() > 1 && len(d.Queue.HeldBy(c)) == 0 {
			continue
		}
		found = verdict{severity: Warning, reason: message.InFlight, count: d.Queue.Len(), by: c,
			describe: (*explainer).describeHeldBy}
		if !mayAwaitBatch(c) {
			return found
		}
		found.severity = Notice
	}
	return found
}

// mayAwaitBatch reports whether a JMS client may have finished its messages, and acknowledges them
// only when it has had enough: with optimizeAcknowledge, or DUPS_OK on a topic.
func mayAwaitBatch(c *consumer.Consumer) bool {
	lazy := c.Info().OptimizedAcknowledge ||
		(c.Durable() != nil && c.Conn().Remote.Protocol == conn.OpenWire)
	return lazy && c.Stats().InFlight < int64(c.Prefetch())
}

// troubledSubscriber finds a topic's non-durable consumer that has hung, or else one that is slow.
func (j *judge) troubledSubscriber(d *dest.Destination) (found verdict) {
	if d.Counts.Enqueued == 0 {
		return verdict{}
	}
	for _, k := range d.Consumers {
		c, ok := k.(*consumer.Consumer)
		if !ok || c.Durable() != nil {
			continue
		}
		p, stats := c.Progress(), c.Stats()
		if hasHung(c) {
			return verdict{severity: Warning, reason: message.InFlight, by: c,
				count: stats.InFlight + stats.Pending, describe: (*explainer).describeHungSubscriber}
		}
		if p.PerSecond == 0 || stats.Pending == 0 {
			continue
		}
		if work := timeFor(float64(stats.Pending), p.PerSecond); work >= maxWait+p.Pause {
			found = verdict{severity: Notice, reason: message.ConsumersTooSlow, by: c,
				count: stats.Pending, describe: (*explainer).describeSlowSubscriber}
			shrinks := p.PerSecond > d.Traffic.In.ArrivalRate(j.now)*minGrowth
			if work >= cmp.Or(d.Policy.BacklogWarningAge, longBacklog) && !shrinks {
				found.severity = Warning
				return found
			}
		}
	}
	return found
}

// hasHung reports whether a topic's non-durable consumer has stopped acknowledging. JMS clients
// acknowledge those messages in batches, so for them it takes a backlog to tell.
func hasHung(c *consumer.Consumer) bool {
	if !c.Progress().Stalled {
		return false
	}
	switch c.Conn().Remote.Protocol {
	case conn.STOMP, conn.MQTT, conn.AMQP:
		return true
	}
	return c.Backlog().Len() > 0
}

func (x *explainer) describeHungSubscriber(v verdict) *ExplainRow {
	row := x.addHungSubscriber(v.by.(*consumer.Consumer))
	row.Count = v.count
	return row
}

func (x *explainer) describeSlowSubscriber(v verdict) *ExplainRow {
	c := v.by.(*consumer.Consumer)
	x.backlogRow(c)
	x.explainSubscriberRates(c)
	return x.largestRow(v.reason)
}

// moves reports whether messages have left a queue lately.
func (j *judge) moves(d *dest.Destination) bool { return d.Traffic.Out.WorkRate(j.now) > 0 }

// stuckHeld finds messages that something other than a consumer has held for long.
func (j *judge) stuckHeld(d *dest.Destination) verdict {
	q := d.Queue
	if q == nil {
		return verdict{}
	}
	if q.Withheld() > 0 {
		return verdict{severity: Warning, reason: message.InTransaction, count: q.Withheld(),
			describe: func(x *explainer, v verdict) *ExplainRow {
				x.explainWithheld()
				return x.largestRow(v.reason)
			}}
	}
	if q.HeldCount() == 0 {
		return verdict{}
	}
	e := q.OldestInMemory()
	if e == nil || !e.Held() || j.now-e.Arrived < maxWait {
		return verdict{}
	}
	tx, _ := e.Tx.(*txn.Tx)
	if owner, ok := e.Owner.(*txn.Tx); ok {
		tx = owner
	}
	undecided := tx != nil && tx.IsPrepared() && tx.Age() >= maxWait
	_, forwarded := e.Owner.(dest.Bridge)
	if !e.InDoubt() && !undecided && (!forwarded || j.moves(d)) {
		return verdict{}
	}
	return verdict{severity: Warning, count: int64(q.HeldCount()), entry: e,
		describe: (*explainer).describeHeldLike}
}

// stuckPending finds messages that no subscriber takes, or not fast enough.
func (j *judge) stuckPending(d *dest.Destination) verdict {
	if !hasMessages(d) {
		return verdict{}
	}
	q := d.Queue
	if q.Suspended() {
		return verdict{severity: Notice, reason: message.Paused, count: q.Len(),
			describe: (*explainer).describeWhole}
	}
	oldest := q.OldestInMemory()
	if oldest != nil && j.now-oldest.Arrived < maxWait && j.moves(d) {
		return verdict{} // as between the consumers of a client that opens one for each message
	}
	if len(q.Cursors()) == 0 {
		return j.withoutSubscriber(d)
	}
	var first *queue.Entry
	q.Oldest(1, func(e *queue.Entry) { first = e })
	if first != nil && !first.Message.Expired(j.Runtime.Wall()) {
		if v := j.refusal(d, first); v.severity != Fine {
			return v
		}
	}
	return j.slowConsumers(d, oldest)
}

func (j *judge) withoutSubscriber(d *dest.Destination) verdict {
	v := verdict{severity: Warning, reason: j.reasonWithoutSubscriber(d), count: d.Queue.Pending(),
		describe: (*explainer).describeWhole}
	if usual := d.Queue.Absences().Usual(); usual > 0 && d.Durable == nil {
		v.note = "its consumer usually comes back after " + Roughly(usual)
	}
	offline := isSessionQueue(d.Name) || (d.Durable != nil && !d.Durable.Key.IsProxy())
	switch {
	case v.count == 0:
		return verdict{}
	case j.fillsStore(d), d.Durable != nil && d.Durable.MayBeAbandoned:
	case offline, IsDeadLetterQueue(d.Name):
		v.severity = Notice
	case v.reason == message.NoConsumer && d.Durable == nil && j.expectsConsumer(d):
		v.severity = Notice
	}
	return v
}

// isSessionQueue reports whether a queue stands for the durable subscription of an MQTT device.
func isSessionQueue(d message.Destination) bool {
	return d.Kind == message.Queue && sessions.IsSessionQueue(d.Name)
}

// refusal judges why the subscribers of a queue do not take its first pending message.
func (j *judge) refusal(d *dest.Destination, e *queue.Entry) verdict {
	var lasting, busy verdict
	taken := false
	d.Queue.Explain(e, func(cursor *queue.Cursor, decision message.Decision) {
		c, isConsumer := cursor.Sub.(*consumer.Consumer)
		v := verdict{severity: Warning, reason: decision.Reason, count: d.Queue.Pending(), entry: e,
			by: cursor.Sub, describe: (*explainer).describeRefusal}
		switch {
		case decision.Outcome != message.Refuse:
			taken = true
		case !passes(decision.Reason):
			if lasting.by == nil || isConsumer {
				lasting = v
			}
		case isConsumer && lacksCapacity(decision.Reason) && c.Stats().InFlight > 0:
			taken = true // when it has finished one; stalledConsumer judges whether it will
		case busy.by == nil || lacksCapacity(decision.Reason):
			busy = v
		}
	})
	switch {
	case taken:
		return verdict{}
	case busy.by == nil:
		return lasting
	case j.now-e.Arrived < maxWait || j.moves(d):
		return verdict{}
	case busy.reason == message.RemoteBusy:
		busy.severity = Notice // the broker of those consumers judges them
	case isBetweenPolls(busy) && j.now-e.Arrived < restartTime:
		busy.severity = Notice
	}
	return busy
}

// isBetweenPolls reports whether a consumer that has worked before only asks for no message now.
func isBetweenPolls(v verdict) bool {
	c, ok := v.by.(*consumer.Consumer)
	return ok && v.reason == c.CapacityReason() && c.HasFinishedAny()
}

func lacksCapacity(r message.Reason) bool {
	return r == message.WindowFull || r == message.NoCredit || r == message.LinkFull ||
		r == message.Isolated || r == message.RemoteWindowFull || r == message.RemoteBusy
}

// passes reports whether a refusal normally ends by itself.
func passes(r message.Reason) bool {
	switch r {
	case message.Committing, message.GroupOwned, message.ExclusiveOwned, message.NotStarted,
		message.LocalConsumerPresent, message.OtherRoute, message.Rerouting, message.GroupElsewhere,
		message.ReplayDelay, message.RateLimit:
		return true
	}
	return lacksCapacity(r)
}

func (j *judge) slowConsumers(d *dest.Destination, oldest *queue.Entry) verdict {
	r := j.queueRates(d)
	if r == nil {
		return verdict{}
	}
	v := verdict{severity: Notice, reason: message.ConsumersTooSlow, count: r.Backlog,
		describe: func(x *explainer, v verdict) *ExplainRow {
			x.explainQueueRates()
			row := x.largestRow(v.reason)
			endsSoon := row.Rates != nil && row.Rates.Clears > 0 && row.Rates.Clears <= briefBacklog
			if endsSoon && v.severity == Notice && x.idleConsumers() == 0 {
				row.Remedy = "wait; the backlog is shrinking"
			}
			return row
		}}
	if r.In > r.Out*minGrowth && oldest != nil && j.now-oldest.Arrived >= longBacklog {
		v.severity = Warning
	}
	return v
}

func (j *judge) overdueJobs(d *dest.Destination) verdict {
	l := j.Journal.JobsOf(d.Name)
	if l == nil || l.Delayed == "" || d.Durable != nil {
		return verdict{}
	}
	return verdict{severity: Warning, reason: l.Delayed, count: l.Count,
		describe: func(x *explainer, v verdict) *ExplainRow { return new(x.jobRow(v.d.Name, x.fix)) }}
}

func (j *judge) wrongName(d *dest.Destination) verdict {
	other := j.meantInstead(d)
	if other == nil {
		return verdict{}
	}
	return verdict{severity: Warning, reason: message.SimilarName, count: unconsumedCount(other),
		meant:    other,
		describe: func(x *explainer, _ verdict) *ExplainRow { return x.addSimilarName(other) }}
}

// IsDeadLetterQueue recognises the names that ActiveMQ's strategies give by default.
func IsDeadLetterQueue(d message.Destination) bool {
	name := d.Name
	return d.Kind == message.Queue && (name == "DLQ" || strings.HasPrefix(name, "DLQ.") ||
		strings.HasSuffix(name, ".DLQ") || strings.Contains(name, ".DLQ."))
}

// largestRow returns the largest row with a reason, or with any if reason is "". It adds an empty
// one if there is none.
func (x *explainer) largestRow(reason message.Reason) *ExplainRow {
	var largest *ExplainRow
	for _, row := range x.rows {
		matches := reason == "" || row.Reason == reason
		if matches && (largest == nil || compareRows(*row, *largest) < 0) {
			largest = row
		}
	}
	if largest == nil {
		return x.row(reason, "")
	}
	return largest
}

// describeWhole describes a reason that holds for all messages of a queue.
func (x *explainer) describeWhole(v verdict) *ExplainRow {
	row := x.row(v.reason, x.durableLabel())
	row.Count = v.count
	if e := v.d.Queue.OldestInMemory(); e != nil {
		row.Oldest = Oldest{ID: e.Message.ID, Age: x.now - e.Arrived}
	}
	if x.fillsStore(v.d) {
		row.Remark = storeShare(v.d)
	}
	return row
}

// describeHeldBy adds a row for each stalled consumer, and returns the largest.
func (x *explainer) describeHeldBy(v verdict) *ExplainRow {
	v.d.Queue.EachHeld(func(e *queue.Entry) {
		if c, ok := e.Owner.(*consumer.Consumer); ok && c.Progress().Stalled {
			x.explainEntry(e)
		}
	})
	if len(x.rows) == 0 {
		return x.describeWhole(v)
	}
	row := x.largestRow("")
	row.Behind = v.d.Queue.Pending()
	return row
}

// describeHeldLike describes the messages that are held like the verdict's.
func (x *explainer) describeHeldLike(v verdict) *ExplainRow {
	x.explainEntry(v.entry)
	row := x.largestRow("")
	row.Count = 0
	row.last = nil
	v.d.Queue.EachHeld(x.explainEntry)
	return row
}

// describeRefusal counts the first pending messages that one subscriber refuses for one reason. If
// it refuses all of those, the others are taken to be alike.
func (x *explainer) describeRefusal(v verdict) *ExplainRow {
	q := v.d.Queue
	examined := int64(0)
	q.Oldest(max(1, maxCounted/len(q.Cursors())), func(e *queue.Entry) {
		examined++
		x.explainEntry(e)
	})
	row := x.row(v.reason, labelOf(v.by))
	if row.Count == examined {
		row.Count = q.Pending()
	}
	return row
}
