package journal

import (
	"container/heap"
	"slices"

	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A topic stores each message once, in its log, and each durable subscription stores a reference to
// it. The log's head advances to the oldest message that a subscription still needs, and the store
// deletes everything below the head. Above the head, the store deletes messages that have no
// references left. A reference must therefore be written in the same batch as its message.

// LogHeadStep is how far a log's head may lag while the log has messages, so that few batches need
// the topic's header.
const LogHeadStep = 256

type topicLog struct {
	last      uint64    // the latest sequence
	head      uint64    // as last handed over
	floor     uint64    // during Flush: the lowest sequence that is being put, or 0
	listed    bool      // in Journal.logs
	held      bool      // see HoldLog
	retainers []*LogRef // the references that retain messages
	blocker   int       // index in retainers at which blocksHead starts
	// Since the log last had no retainers: the bytes put into it, and the sum over their references.
	putBytes, referredBytes int64
}

// LogPut is the unwritten put of a message into a topic log. It is cancelled if all references to
// it are cancelled.
type LogPut struct {
	topic *State
	put   *op
	refs  int
}

// LogRef links a durable subscription to the log of one of its topics.
type LogRef struct {
	sub, topic *State
	// last is the highest sequence of the log that the subscription may still need, or 0 for none.
	last uint64
	// key, at most last, is the position in the subscription's heap. It is updated lazily, so that
	// an acknowledgement costs nothing for topics that it does not finish.
	key   uint64
	index int // in topic.log.retainers, while last > 0
	// weight is the size of the messages that the subscription has got from the topic while last > 0.
	weight  int64
	guessed int64 // the part of weight that DoubtShares has marked
}

// Number implements lists.Numbered.
func (r *LogRef) Number() uint64 { return uint64(r.topic.ID) }

// refHeap orders a subscription's LogRefs by key.
type refHeap []*LogRef

func (h refHeap) Len() int { return len(h) }

func (h refHeap) Less(i, j int) bool { return h[i].key < h[j].key }

func (h refHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *refHeap) Push(x any) { *h = append(*h, x.(*LogRef)) }

func (h *refHeap) Pop() any {
	old := *h
	x := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	return x
}

// Link connects a durable subscription to a topic's log.
func Link(sub, topic *State) *LogRef {
	r := &LogRef{sub: sub, topic: topic}
	lists.Insert(&sub.refs, r)
	return r
}

// Unlink disconnects the subscription from a topic that is being removed.
func (r *LogRef) Unlink() {
	if r.last > 0 {
		heap.Remove(&r.sub.retained, slices.Index(r.sub.retained, r))
		r.release()
	}
	lists.Delete(&r.sub.refs, r)
}

// Retain records that the subscription needs messages of the log up to seq.
func (r *LogRef) Retain(seq uint64) {
	already := r.last > 0
	r.last = max(r.last, seq)
	if already || seq == 0 {
		return
	}
	log := &r.topic.log
	r.key, r.index = seq, len(log.retainers)
	log.retainers = append(log.retainers, r)
	heap.Push(&r.sub.retained, r)
}

func (r *LogRef) release() {
	log := &r.topic.log
	end := len(log.retainers) - 1
	log.retainers[r.index] = log.retainers[end]
	log.retainers[r.index].index = r.index
	log.retainers[end] = nil
	log.retainers = log.retainers[:end]
	r.last, r.key = 0, 0
	r.sub.weights -= r.weight
	r.weight = 0
	r.guessed = 0
	if end == 0 {
		log.putBytes, log.referredBytes = 0, 0
	}
}

// RetainRestored makes a restored subscription retain every log that may hold its messages.
func (j *Journal) RetainRestored(d *State) {
	if d.count == 0 {
		return
	}
	head, _ := j.retry.queueHead(d)
	for _, r := range d.refs {
		if last := r.topic.log.last; last >= uint64(head) {
			r.Retain(last)
		}
	}
	d.weighRestored()
}

// HoldLog keeps the head of a topic's log from advancing, for subscriptions that have no LogRef.
func (d *State) HoldLog(on bool) { d.log.held = on }

// LogNeeded reports whether a subscription may still need a message of the topic's log.
func (d *State) LogNeeded() bool { return d.log.held || len(d.log.retainers) > 0 }

// Head returns a broker sequence below which a subscription has no stored message.
func (j *Journal) Head(sub *State) uint64 {
	head, _ := j.retry.queueHead(sub)
	return uint64(head)
}

// releaseBelow releases the logs of which a subscription needs nothing at or above head, or all
// logs if the subscription is empty. It calls f for each of them.
func (d *State) releaseBelow(head uint64, nonEmpty bool, f func(topic *State)) {
	for len(d.retained) > 0 && (!nonEmpty || d.retained[0].key < head) {
		r := d.retained[0]
		if nonEmpty && r.last >= head {
			r.key = r.last
			heap.Fix(&d.retained, 0)
			continue
		}
		heap.Pop(&d.retained)
		r.release()
		f(r.topic)
	}
}

// ReleaseLogs releases all logs of a subscription that is being removed.
func (j *Journal) ReleaseLogs(sub *State) { sub.releaseBelow(0, false, j.TouchLog) }

// PutLogged adds a message to a topic's log. The sequence must have been reserved. PutReference
// must follow in the same write group.
func (j *Journal) PutLogged(topic *State, seq uint64, m *message.Message) *LogPut {
	topic.log.last = seq
	o := j.change(nil, nil, &store.Op{Kind: store.PutMessage, Dest: topic.ID, Seq: store.Seq(seq),
		Message: m}, m.Size())
	o.logged = &LogPut{topic: topic, put: o}
	topic.log.putBytes += storedSize(o.size, 1)
	j.addPending(o.group, o.size)
	o.group.logPuts++
	j.next.logPuts++
	return o.logged
}

// PutReference stores an entry of a durable subscription as a reference to a logged message.
func (j *Journal) PutReference(sub *State, e *queue.Entry, l *LogPut) {
	l.refs++
	j.putEntry(sub, e, &store.Op{Kind: store.PutReference, Dest: sub.ID, Seq: store.Seq(e.Seq),
		Source: l.topic.ID, Expiration: e.Message.Expiration}).logged = l
}

// CheckLog makes the next batch check whether a topic's log head can advance.
func (j *Journal) CheckLog(topic *State) {
	if !topic.log.listed {
		topic.log.listed = true
		j.logs = append(j.logs, topic)
	}
}

// CheckLogsOf calls CheckLog for all logs that a subscription retains.
func (j *Journal) CheckLogsOf(sub *State) {
	for _, r := range sub.retained {
		j.CheckLog(r.topic)
	}
}

// TouchLog adds a topic's header to the next batch, if the topic has a log.
func (j *Journal) TouchLog(topic *State) {
	if topic.reserved > 0 && !topic.Gone {
		j.Touch(topic)
	}
}

// setFloors keeps log heads from passing messages that are collected or held. It returns the topics
// whose floor the caller must reset.
func (j *Journal) setFloors() (topics []*State) {
	for _, b := range []*batch{&j.next, &j.held} {
		if b.logPuts == 0 {
			continue
		}
		for o := range b.changes() {
			if o.logged == nil || o.Kind != store.PutMessage {
				continue
			}
			t, seq := o.logged.topic, uint64(o.Seq)
			if t.log.floor == 0 {
				topics = append(topics, t)
			}
			if t.log.floor == 0 || seq < t.log.floor {
				t.log.floor = seq
			}
		}
	}
	return topics
}

// advanceLogs touches the topics whose log heads can advance in this batch. It considers logs that
// a touched subscription has finished and logs that were passed to CheckLog.
func (j *Journal) advanceLogs() {
	for _, d := range j.touched {
		if d.Record != nil {
			head, nonEmpty := j.retry.queueHead(d)
			d.releaseBelow(uint64(head), nonEmpty, j.CheckLog)
		}
	}
	topics := j.logs
	j.logs = nil
	for _, t := range topics {
		t.log.listed = false
		// A header is worth writing if the head reaches the end or advances by a full step.
		goal := min(t.log.head+LogHeadStep, max(t.log.head, t.log.last))
		if t.maxHead() > goal && !j.retry.blocksHead(t, goal) {
			j.TouchLog(t)
		} else {
			j.recheckLater(t)
		}
	}
}

// recheckLater schedules another check of a log whose head is kept back only by unwritten puts.
func (j *Journal) recheckLater(t *State) {
	if l := &t.log; l.floor > 0 && !t.Gone && l.head <= l.last && len(l.retainers) == 0 {
		j.CheckLog(t)
	}
}

// retainLogs undoes releaseBelow for a refused batch, whose deletes may now be held.
func (j *Journal) retainLogs(b *batch) {
	done := map[*State]bool{}
	for o := range b.changes() {
		d := o.dest
		if d == nil || d.Record == nil || d.Gone || o.Kind != store.DeleteMessage || done[d] {
			continue
		}
		done[d] = true
		for _, r := range d.refs {
			r.Retain(r.topic.log.last)
		}
	}
}

// maxHead returns the head that a log would have if no subscription needed any message.
func (d *State) maxHead() uint64 {
	head := min(d.log.last+1, d.reserved)
	if d.log.floor > 0 {
		head = min(head, d.log.floor)
	}
	if d.log.held {
		head = min(head, d.log.head)
	}
	return head
}

// logHead returns the lowest sequence that any subscription may need.
func (r *retry) logHead(topic *State) store.Seq {
	head := store.Seq(topic.maxHead())
	for _, ref := range topic.log.retainers {
		if x, nonEmpty := r.queueHead(ref.sub); nonEmpty {
			head = min(head, x)
		}
	}
	return head
}

// blocksHead reports whether a subscription needs a message at or below seq. It starts with the
// subscription that did last time, which usually still does.
func (r *retry) blocksHead(topic *State, seq uint64) bool {
	log := &topic.log
	for n := range log.retainers {
		i := (log.blocker + n) % len(log.retainers)
		if x, nonEmpty := r.queueHead(log.retainers[i].sub); nonEmpty && uint64(x) <= seq {
			log.blocker = i
			return true
		}
	}
	return false
}
