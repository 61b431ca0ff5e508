package dest

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/queue"
)

// spillMark returns the destination's memory use at which spilling begins
// (cursorMemoryHighWaterMark), or 0 if it has no limit of its own.
func (d *Destination) spillMark() int64 {
	limit, percent := d.Policy.Memory.LimitBytes, int64(d.Policy.Memory.CursorHighWaterPercent)
	return limit/100*percent + limit%100*percent/100
}

// checkLimit schedules a spill for a queue that has grown to its spillMark.
func (t *TempStore) checkLimit(d *Destination) {
	if d.Queue == nil || d.Policy.Memory.LimitBytes == 0 || d.spilled.nearLimit || !t.Accepts(d) {
		return
	}
	if used := d.Usage.Used(); used < d.spillMark() {
		d.spilled.next = 0
	} else if used >= d.spilled.next {
		d.spilled.nearLimit = true
		t.nearLimit = append(t.nearLimit, d)
	}
}

// list records that a backlog may have something to spill.
func (t *TempStore) list(q *Backlog) {
	if q.index == 0 {
		t.backlogs = append(t.backlogs, q)
		q.index = len(t.backlogs)
	}
}

func (t *TempStore) unlist(q *Backlog) {
	if q.index == 0 {
		return
	}
	last := len(t.backlogs) - 1
	t.backlogs[q.index-1] = t.backlogs[last]
	t.backlogs[q.index-1].index = q.index
	t.backlogs[last] = nil
	t.backlogs = t.backlogs[:last]
	q.index = 0
}

// MemoryShort reports whether the broker's memory is at the level at which spilling begins.
func (t *TempStore) MemoryShort() bool { return t.target > 0 && t.r.Memory.Used() >= t.target }

// choose selects the messages to spill and marks them as being written. It serves queues near their
// own limit first, then the largest users of memory if the broker is near its limit.
func (t *TempStore) choose() (b tempBatch) {
	used := t.r.Memory.Used()
	short := t.MemoryShort() && used >= t.next
	if used < t.target {
		t.next = 0
	}
	if !short && len(t.nearLimit) == 0 || t.r.rt.Stopping() || t.Full() {
		return b
	}
	var left []*Destination
	for i, d := range t.nearLimit {
		if b.full() {
			left = append(left, t.nearLimit[i:]...)
			break
		}
		d.spilled.nearLimit = false
		if !d.Gone {
			t.relieveQueue(d, &b)
		}
	}
	t.nearLimit = left
	if short && !b.full() {
		t.relieveBroker(&b)
	}
	return b
}

// relieveQueue brings a queue below its spillMark: by eviction if possible, else by spilling.
func (t *TempStore) relieveQueue(d *Destination, b *tempBatch) {
	mark := d.spillMark()
	need := d.Usage.Used() - mark + mark/spillSlack + 1
	if need <= mark/spillSlack {
		return
	}
	freed := t.evict(d, need)
	if b.addQueue(d, need-freed, t.firstPageBytes(mark)) == 0 && freed == 0 {
		d.spilled.next = d.Usage.Used() + mark/spillSlack + 1
	}
}

// relieveBroker does the same for the broker's memory limit.
func (t *TempStore) relieveBroker(b *tempBatch) {
	need := t.r.Memory.Used() - t.target + t.target/spillSlack + 1
	neededBefore, sizeBefore := need, b.size
	for _, u := range t.memoryUsers() {
		if need <= 0 || b.full() {
			return
		}
		if u.backlog != nil {
			need -= u.backlog.spill(b, need, t.firstPageBytes(0))
			continue
		}
		need -= t.evict(u.dest, need)
		need -= b.addQueue(u.dest, need, t.firstPageBytes(u.dest.spillMark()))
	}
	if need == neededBefore && b.size == sizeBefore {
		t.next = t.r.Memory.Used() + t.target/spillSlack
	}
}

func (t *TempStore) evict(d *Destination, need int64) int64 {
	return d.evict(max(0, d.Queue.ResidentBytes()-need), t.firstPageBytes(d.spillMark()))
}

// firstPageBytes returns how much of a queue with consumers, or of a backlog, stays in memory. It
// is less than a page if there are many, because idle consumers must not block senders. mark is the
// destination's spillMark.
func (t *TempStore) firstPageBytes(mark int64) int64 {
	bytes := int64(queue.PageBytes)
	if t.target > 0 {
		bytes = min(bytes, t.target/firstPagesDivisor/int64(max(1, len(t.r.order)+len(t.backlogs))))
	}
	if mark > 0 {
		bytes = min(bytes, mark/firstPagesDivisor)
	}
	return bytes
}

// addQueue adds up to need bytes of a queue's newest entries to the batch and returns the bytes
// added.
func (b *tempBatch) addQueue(d *Destination, need, pageBytes int64) int64 {
	first, before := len(b.puts), b.size
	if need = min(need, tempBatchBytes-b.size); need <= 0 {
		return 0
	}
	d.Queue.EachSpillable(pageBytes, func(e *queue.Entry) bool {
		p := &tempPut{dest: d, entry: e, size: e.Message.Size()}
		e.PendingWrite = p
		b.add(p)
		need -= p.size
		return need > 0
	})
	slices.Reverse(b.puts[first:])
	return b.size - before
}

// memoryUser is a queue or a backlog.
type memoryUser struct {
	dest    *Destination
	backlog *Backlog
	bytes   int64
}

// memoryUsers returns the queues and backlogs that may have something to spill, largest first.
func (t *TempStore) memoryUsers() []memoryUser {
	var users []memoryUser
	for _, d := range t.r.order {
		if d.Queue != nil && t.Accepts(d) && d.Queue.ResidentBytes() > 0 {
			users = append(users, memoryUser{dest: d, bytes: d.Queue.ResidentBytes()})
		}
	}
	for _, q := range slices.Clone(t.backlogs) {
		if q.Len() == 0 {
			t.unlist(q)
		} else if q.bytes > 0 {
			users = append(users, memoryUser{backlog: q, bytes: q.bytes})
		}
	}
	slices.SortStableFunc(users, func(x, y memoryUser) int { return cmp.Compare(y.bytes, x.bytes) })
	return users
}
