package inspect

import (
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// decisionsPerSlice limits how often an explanation compares a message with a subscriber before it
// yields the loop.
const decisionsPerSlice = 5000

// refusals divides a queue's subscribers for one event of the loop. Most are busy workers without a
// selector, which refuse all messages for the same reason. Their messages are counted once, so that
// the cost is the sum of messages and workers and not their product.
type refusals struct {
	busy   []busyWorker
	others []*queue.Cursor // each must be asked about each message

	// The messages that all of busy refuse.
	count  int64
	first  *queue.Entry
	oldest Oldest
}

type busyWorker struct {
	*queue.Cursor
	reason message.Reason
}

func newRefusals(q *queue.Queue) *refusals {
	r := &refusals{}
	for _, cursor := range q.Cursors() {
		c, isConsumer := cursor.Sub.(*consumer.Consumer)
		if isConsumer && c.Durable() == nil && c.Info().Selector == "" && !c.Info().NoLocal {
			if reason, refusesAll := q.RefusalOfAll(cursor); refusesAll {
				r.busy = append(r.busy, busyWorker{cursor, reason})
				continue
			}
		}
		r.others = append(r.others, cursor)
	}
	return r
}

// entriesFor returns how many entries can be explained with some decisions. It is at least one.
func (r *refusals) entriesFor(decisions int) int { return max(1, decisions/max(1, len(r.others))) }

// explainPending adds a pending entry to the row of each subscriber that refuses it. The rows of
// the busy workers follow in addBusyWorkers.
func (x *explainer) explainPending(e *queue.Entry) {
	q, r := x.d.Queue, x.refusals
	cursors := q.Cursors()
	isForOneConsumer := e.Message.Extra != nil &&
		e.Message.Extra.TargetConsumer != (message.ConsumerID{})
	if r != nil && !isForOneConsumer {
		cursors = r.others
		r.count++
		r.oldest.merge(Oldest{ID: e.Message.ID, Age: x.now - e.Arrived})
		if r.first == nil {
			r.first = e
		}
	}
	for _, c := range cursors {
		if v := q.ExplainTo(c, e); v.Outcome == message.Refuse {
			x.addRefusal(c, v.Reason, e)
		}
	}
}

func (x *explainer) addRefusal(c *queue.Cursor, reason message.Reason, e *queue.Entry) *ExplainRow {
	row := x.add(reason, x.labelOfCursor(c), e)
	x.describe(row, c.Sub)
	x.describeGroupWait(row, c, e)
	x.describeFormerOrigin(row, e.Message)
	if reason == message.SelectorNoMatch && row.Count == 1 && x.named != nil {
		explainStringProperty(row, e.Message)
	}
	return row
}

// addBusyWorkers ends the use of x.refusals.
func (x *explainer) addBusyWorkers() {
	r := x.refusals
	x.refusals = nil
	if r.count == 0 {
		return
	}
	for _, worker := range r.busy {
		row := x.addRefusal(worker.Cursor, worker.reason, r.first)
		row.Count += r.count - 1
		row.Oldest.merge(r.oldest)
	}
}

// labelOfCursor builds each label once for an explanation.
func (x *explainer) labelOfCursor(c *queue.Cursor) string {
	label, isKnown := x.labels[c]
	if !isKnown {
		if x.labels == nil {
			x.labels = map[*queue.Cursor]string{}
		}
		label = labelOf(c.Sub)
		x.labels[c] = label
	}
	return label
}
