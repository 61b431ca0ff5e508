package dest

import (
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/store"
)

// Consumed messages are deleted from the front of their Archive: when their time is over, when the
// archive exceeds keepConsumedLimit, and when all archives together have more than half of the
// space that the waiting messages leave in the store. The other half is for a growing backlog, and
// for the store to compact itself.
const (
	// keptReviewPeriod is how often the ages and the store's space are looked at.
	keptReviewPeriod = time.Second
	// Between two reviews, trimming begins when a limit is exceeded by 1/keptSlack. One read then
	// deletes many messages.
	keptSlack = 16
	// The bounds of a page that is read to trim an archive.
	minTrimEntries = 8
	maxTrimEntries = 4096
	maxTrimBytes   = 4 << 20
	// A store may leave deleted messages on its disk until they are 1/garbageShare of its size.
	garbageShare = 4
	// The space is also measured whenever 1/keptWatch of the disk's spare space has gone.
	keptWatch = 8
	// KeptFreeTime is how long a store is given to free the space of deleted messages.
	KeptFreeTime = 10 * time.Second
)

// archives is the state of all Archives of a broker.
type archives struct {
	r   *Registry
	all []*Archive
	due lists.FIFO[*Archive] // those with messages beyond their own time or limit

	bytes     int64 // of all their messages
	roomBytes int64 // the most that they may have
	// unfreedBytes estimates the deleted messages whose space the store has not freed yet.
	unfreedBytes int64
	// freedBy is when that should have happened for the messages that have given way; monotonic.
	freedBy time.Duration
	// measureBelow is the disk's spare space at which to measure again before the next review.
	measureBelow int64

	reviewing bool // a timer is set
	reading   bool
}

// KeptBytes returns the part of the store's size that is due to consumed messages. It does not
// count towards storeUsage, because those give way.
func (r *Registry) KeptBytes() int64 { return r.archives.bytes + r.archives.unfreedBytes }

// KeptGiveWay reports whether consumed messages still take space that the store is about to free.
func (r *Registry) KeptGiveWay() bool {
	k := &r.archives
	return k.bytes > 0 || (k.unfreedBytes > 0 && r.rt.Mono() < k.freedBy)
}

// watchDisk makes the messages give way at once to senders that fill the disk between two reviews.
// It is called at the end of each loop iteration.
func (k *archives) watchDisk() {
	if k.bytes == 0 {
		return
	}
	space := k.r.journal.Storage().Space()
	if space.FreeBytes >= 0 && space.FreeBytes-space.ReserveBytes < k.measureBelow {
		k.measure()
		k.trimNext()
	}
}

// start begins the reviews, unless they are running.
func (k *archives) start() {
	if !k.reviewing {
		k.review()
	}
}

func (k *archives) review() {
	k.reviewing = (len(k.all) > 0 || k.unfreedBytes > 0) && !k.r.rt.Stopping()
	for _, a := range slices.Clone(k.all) {
		switch {
		case a.Dest.StoredCount() > 0:
			k.markIfDue(a)
		case !a.of.KeepsConsumed():
			a.of.dropArchive()
		}
	}
	k.measure() // also for a stopping broker, whose clients still acknowledge
	if k.reviewing {
		k.trimNext()
		k.r.rt.After(keptReviewPeriod, k.review)
	}
}

// measure updates the sizes. It takes a step for each destination.
func (k *archives) measure() {
	j := k.r.journal
	k.bytes = 0
	for _, a := range k.all {
		k.bytes += a.Dest.StoredBytes()
	}
	var waiting int64
	for d := range k.r.Named() {
		waiting += d.StoredBytes()
	}
	space := j.Storage().Space()
	used := max(0, space.UsedBytes-j.JobBytes())
	waiting = min(waiting, used) // the store may compress them
	k.unfreedBytes = max(0, min(k.unfreedBytes, used-waiting-k.bytes))

	left := int64(math.MaxInt64)
	if limit := k.r.hooks.Flow.StoreLimitBytes(); limit > 0 {
		left = limit - waiting
		k.unfreedBytes = min(k.unfreedBytes, limit/2)
	}
	if space.FreeBytes >= 0 {
		// What the store uses beyond the waiting messages is not all room. The store also has its logs,
		// and frees deleted messages late. So the last consumed message goes well before the disk is
		// full, while the store still has the space to compact itself.
		spare := space.FreeBytes - space.ReserveBytes
		overhead := space.ReserveBytes + waiting/garbageShare
		left = min(left, spare+used-waiting-overhead)
		k.measureBelow = spare - max(spare, space.ReserveBytes)/keptWatch
	}
	// Senders wait, and it is unknown for how much.
	if j.Holding() || j.DiskFullWith(0) {
		left = min(left, k.bytes)
	}
	k.roomBytes = max(0, left/2)
}

func (k *archives) added(a *Archive, bytes int64) {
	k.bytes += bytes
	limit := a.of.Policy.KeepConsumedLimitBytes
	if limit > 0 && a.Dest.StoredBytes()-limit > limit/keptSlack {
		k.markIfDue(a)
	}
	if k.due.Len() > 0 || k.bytes-k.roomBytes > k.roomBytes/keptSlack {
		k.trimNext()
	}
}

func (k *archives) deleted(bytes int64) {
	k.bytes -= bytes
	k.unfreedBytes += bytes
}

// isTooOld reports whether a message that was consumed at a time is to be deleted. Without
// keepConsumed, all are.
func (a *Archive) isTooOld(consumedMs int64) bool {
	period := a.of.Policy.KeepConsumed.Milliseconds()
	return a.replays == 0 && (period == 0 || a.Dest.r.rt.Wall()-consumedMs >= period)
}

func (a *Archive) isOverLimit() bool {
	limit := a.of.Policy.KeepConsumedLimitBytes
	return a.replays == 0 && limit > 0 && a.Dest.StoredBytes() > limit
}

func (k *archives) markIfDue(a *Archive) {
	if a.oldestMs == 0 || a.isTooOld(a.oldestMs) || a.isOverLimit() {
		k.markDue(a)
	}
}

func (k *archives) markDue(a *Archive) {
	if !a.isDue {
		a.isDue = true
		k.due.Push(a)
	}
}

// trimNext reads the front of the next archive that must shrink, unless a read is in progress.
func (k *archives) trimNext() {
	for !k.reading && !k.r.rt.Stopping() {
		if k.bytes > k.roomBytes {
			if a, untilMs := k.oldest(); a != nil {
				k.trim(a, untilMs)
				return
			}
		}
		if k.due.Len() == 0 {
			return
		}
		a := k.due.Pop()
		a.isDue = false
		if !a.Dest.Gone && a.Dest.StoredCount() > 0 {
			k.trim(a, 0)
		}
	}
}

// oldest returns the archive with the oldest message, or nil. Its messages give way up to untilMs,
// which is a little later than the oldest message of any other.
func (k *archives) oldest() (first *Archive, untilMs int64) {
	var second *Archive
	for _, a := range k.all {
		switch {
		case a.Dest.StoredCount() == 0:
		case first == nil || a.oldestMs < first.oldestMs:
			second = first
			first = a
		case second == nil || a.oldestMs < second.oldestMs:
			second = a
		}
	}
	if second == nil {
		return first, math.MaxInt64
	}
	return first, second.oldestMs + max(0, k.r.rt.Wall()-second.oldestMs)/keptSlack
}

// trim reads one page of an archive and deletes what must go. While all archives have too much,
// that includes the messages up to untilMs.
func (k *archives) trim(a *Archive, untilMs int64) {
	d := a.Dest
	request := store.PageRequest{Dest: d.ID, From: store.Seq(d.Queue.OldestStored(0)),
		To: store.Seq(d.Queue.NextSeq(0)), Count: max(minTrimEntries, a.readCount), Bytes: maxTrimBytes}
	k.reading = true
	k.r.journal.ReadPage(request, func(page []store.Stored, err error) {
		k.reading = false
		switch {
		case d.Gone || k.r.rt.Stopping():
		case err != nil:
			k.r.rt.Emit(event.Event{Kind: event.StoreProblem, Dest: d.Name,
				Text: "cannot read consumed messages from the store to delete them: " + err.Error()})
			return // the next review tries again
		case len(page) == 0:
			k.writeOff(a, uint64(request.To))
		default:
			k.deleteFront(a, page, untilMs)
		}
		k.trimNext()
	})
}

func (k *archives) deleteFront(a *Archive, page []store.Stored, untilMs int64) {
	d, n := a.Dest, 0
	for ; n < len(page); n++ {
		s := &page[n]
		if s.Message != nil {
			a.oldestMs = s.Message.BrokerInTime
			givesWay := k.bytes > k.roomBytes && a.oldestMs <= untilMs
			if !a.isTooOld(a.oldestMs) {
				if !givesWay && !a.isOverLimit() {
					break
				}
				a.evicted++
				if givesWay {
					k.freedBy = k.r.rt.Mono() + KeptFreeTime
				}
			}
		}
		before := d.StoredBytes()
		d.Queue.DropPagedOut(uint64(s.Next()), k.r.journal.DeleteKept(&d.State, s))
		k.r.journal.Touch(&d.State)
		k.deleted(before - d.StoredBytes())
	}
	a.readCount = min(2*n, maxTrimEntries)
	if n == len(page) { // the age of the next message is not known yet
		k.markDue(a)
	}
}

// writeOff handles a read that has found no message below a sequence. The archive may still count
// those of unreadable ranges.
func (k *archives) writeOff(a *Archive, below uint64) {
	d := a.Dest
	missing := max(0, d.StoredCount()-int64(d.Queue.NextSeq(0)-below))
	before := d.StoredBytes()
	k.r.journal.WriteOff(&d.State, missing)
	d.Queue.DropPagedOut(below, missing)
	k.deleted(before - d.StoredBytes())
}
