package disk

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"hopwire/internal/store/disk/retryfs"
)

// garbageShare sets when a compaction is worthwhile: 1/garbageShare of the store must be garbage.
const garbageShare = 4

// At its limit a store blocks producers, so it is compacted as soon as a 16th of it was deleted. It
// then rests twice as long as the compaction took, which bounds the cost in a large store.
const (
	blockedShare = 16
	blockedRest  = 2
)

// maxWaitTicks is the longest delay of a flush, and the base delay of a compaction that promises
// little. A tick is one round of the space monitor.
const maxWaitTicks = 120

// steadyTicks is how long a backlog must not have shrunk by a 16th before the garbage beside it is
// compacted.
const steadyTicks = 20

// compactor decides when deleted messages are worth a flush or a compaction. Apart from the first
// group of fields, only compactLoop uses it.
type compactor struct {
	unflushed    atomic.Int64 // estimated bytes deleted since the last flush
	deletedTotal atomic.Int64 // the same since Open
	live         atomic.Int64 // size of all messages according to the headers, subscriptions included
	kept         unfreedKept

	idle          int   // ticks since the last flush
	wait          int   // ticks that the next flush waits, because earlier ones freed little
	expected      int64 // garbage that the last flush was expected to reveal; 0 once that is checked
	garbageBefore int64 // garbage before the last flush
	garbageLeft   int64 // garbage after the last compaction
	since         int   // ticks since the last compaction
	pause         int   // ticks before a compaction that pebble sees no need for

	steady     int   // ticks since the backlog last shrank by a 16th
	steadyLive int64 // the highest value of live since then
	unfreed    int64 // what the last compaction left besides messages, such as store.Records

	unblocked int64     // deletedTotal when unblock last began a compaction
	restUntil time.Time // a store at its limit is not compacted again before then

	drops   dropPacing
	backoff noSpaceBackoff
}

// deleted counts the bytes of deleted messages.
func (t *compactor) deleted(bytes int64) {
	t.unflushed.Add(bytes)
	t.deletedTotal.Add(bytes)
}

// noSpaceBackoff delays the next compaction after one failed for lack of disk space.
type noSpaceBackoff struct {
	pause      int   // ticks to wait; 0 if the last compaction had enough space
	live, free int64 // bytes before the failed compaction
}

// next returns the backoff after another failure.
func (m noSpaceBackoff) next(live, free int64) noSpaceBackoff {
	return noSpaceBackoff{min(2*max(m.pause, maxWaitTicks), 32*maxWaitTicks), live, free}
}

// blocks reports whether it is too early to try again: each attempt fills the disk while it runs.
// Much less live data, or much more free space, ends the wait.
func (m noSpaceBackoff) blocks(ticks int, live, free int64) bool {
	return ticks < m.pause && live >= m.live-m.live/garbageShare && free <= 2*m.free
}

// rateLastFlush backs off if the last flush revealed little garbage. Messages that were put and
// deleted between two flushes never reach a table, so they free nothing.
func (t *compactor) rateLastFlush(garbage int64) {
	if t.expected == 0 {
		return
	}
	if garbage-t.garbageBefore >= t.expected/garbageShare {
		t.wait = 0
	} else {
		t.wait = min(2*t.wait+1, maxWaitTicks)
	}
	t.expected = 0
}

// usedBytes returns the size that counts towards the limit. Write-ahead logs that wait to be reused
// count as free.
func (s *Store) usedBytes() int64 {
	m := s.db.Metrics()
	// The local size of blob files leaves out those from before Open, and wraps when they are deleted.
	files := m.DiskSpaceUsage() - m.BlobFiles.Local.LiveSize + m.BlobFiles.LiveSize
	return int64(files - m.WAL.ObsoletePhysicalSize)
}

// garbage returns pebble's estimate of the bytes that a full compaction would free.
func (s *Store) garbage() int64 {
	m := s.db.Metrics()
	g := m.Table.Garbage
	return int64(g.PointDeletionsBytesEstimate+g.RangeDeletionsBytesEstimate) + s.blobGarbage(m)
}

// compactLoop frees the space of deleted messages when the store is near its limit, the disk is
// nearly full, or a backlog has been consumed. Pebble compacts only while it is written to, and
// nothing is written to a full store, so an emptied store would stay full.
func (s *Store) compactLoop(ctx context.Context) error {
	for {
		select {
		case <-s.space.Ticks():
		case <-ctx.Done():
			return nil
		}
		s.reclaim(ctx)
		if s.fs.Damaged.Any() {
			s.reclaimBesideDamage(ctx)
		}
		flushed := s.space.Used() - s.space.Logs()
		consumed := s.compactor.backlogIsConsumed(flushed, s.compactor.live.Load(), s.opts.MemTableBytes)
		switch tight := s.space.Tight(); {
		case tight && (s.unblock(ctx) || s.freeKept(ctx)):
		case tight || consumed:
			s.compactOrFlush(ctx)
		default:
			s.compactor.since++
		}
	}
}

// backlogIsConsumed reports whether most of the used bytes are garbage and the backlog has stopped
// shrinking. Before that, a compaction would rewrite messages that are about to be consumed. Up to
// negligible bytes count as nothing. It is called on each tick.
func (t *compactor) backlogIsConsumed(used, live, negligible int64) bool {
	t.steady++
	t.steadyLive = max(t.steadyLive, live)
	if t.steadyLive-live > max(t.steadyLive/blockedShare, negligible) {
		t.steady = 0
		t.steadyLive = live
	}
	t.unfreed = max(0, min(t.unfreed, used-live))
	needed := live + t.unfreed
	return t.steady >= steadyTicks && used-needed > max(needed, negligible)
}

// unblock frees the space of deleted messages in a store that is at its limit, and reports whether
// it tried. It goes by what Apply deleted: pebble's estimates come late and miss large messages.
func (s *Store) unblock(ctx context.Context) bool {
	t, used, limit := &s.compactor, s.usedBytes(), s.opts.LimitBytes
	if limit == 0 || used < limit-limit/blockedShare || s.fs.Damaged.Any() ||
		t.deletedTotal.Load()-t.unblocked < limit/blockedShare || time.Now().Before(t.restUntil) ||
		t.backoff.blocks(t.since, t.live.Load(), s.space.Free()) {
		return false
	}
	// Other compactions do not count, because they leave up to a quarter in the blob files.
	t.unblocked = t.deletedTotal.Load()
	s.compactAll(ctx, blockedShare)
	t.garbageLeft, t.since = s.garbage(), 0
	return true
}

// compactOrFlush does one tick's work. It compacts if there is much garbage. It flushes if there
// may be much among the recent deletes, because pebble does not count those before a flush.
func (s *Store) compactOrFlush(ctx context.Context) {
	t, used, garbage := &s.compactor, s.usedBytes(), s.garbage()
	t.idle++
	t.rateLastFlush(garbage)
	if t.since++; t.since >= maxWaitTicks {
		t.garbageLeft = 0
	}
	// Pebble's figure is an estimate, but space beyond the size of all messages is certainly garbage.
	logs := s.logBytes()
	if s.opts.Volatile {
		logs = 0 // used does not include the memtables
	}
	sure := used-logs-t.live.Load() > used/garbageShare && t.since > t.pause
	if s.fs.Damaged.Any() {
		sure, garbage = false, 0 // a full compaction would stall at the damage
	}
	worth := sure || garbage-t.garbageLeft > used/garbageShare
	if worth && !t.backoff.blocks(t.since, t.live.Load(), s.space.Free()) {
		s.compactAll(ctx, garbageShare)
		t.garbageLeft, t.since = s.garbage(), 0
		t.pause = min(2*t.pause+maxWaitTicks, 64*maxWaitTicks)
		if s.usedBytes() < used/10*9 {
			t.pause = maxWaitTicks
		}
		return
	}
	removed := t.unflushed.Load()
	promising := garbage+removed > used/garbageShare && t.idle > t.wait
	if removed == 0 || !promising && t.idle < maxWaitTicks || s.logBytes() == 0 {
		return
	}
	t.unflushed.Add(-removed)
	t.expected, t.garbageBefore, t.idle = removed, garbage, 0
	t.pause = min(t.pause, maxWaitTicks)
	s.flush()
}

// compactAll compacts the whole store, and then its blob files if their garbage is still over
// 1/share of the store. It stops waiting if a compaction stalls at damage.
func (s *Store) compactAll(ctx context.Context, share int64) {
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	s.fs.Damaged.OnStall(stop)
	defer s.fs.Damaged.OnStall(nil)
	t := &s.compactor
	next := t.backoff.next(t.live.Load(), s.space.Free())
	began := time.Now()
	err := s.db.Compact(waiting, []byte{0}, []byte{0xff}, false)
	if m := s.db.Metrics(); err == nil && s.blobGarbage(m) > liveFileBytes(m)/share {
		err = s.rewriteBlobs(waiting)
	}
	if m := s.db.Metrics(); err == nil {
		// Messages that were deleted meanwhile are left to the next compaction.
		live := max(next.live, t.live.Load())
		t.unfreed = max(0, liveFileBytes(m)-s.blobGarbage(m)-live)
	}
	t.restUntil = time.Now().Add(blockedRest * time.Since(began))
	s.space.RefreshSoon()
	if errors.Is(err, retryfs.ErrNoSpare) {
		t.backoff = next
		s.warnThrottled("the space of deleted messages is not free yet",
			text(retryfs.ErrNoSpare.Error()+"; consume messages or free disk space"))
		return
	}
	t.backoff = noSpaceBackoff{}
	if err != nil && waiting.Err() == nil && !s.hasFailed() {
		s.warn("the space of deleted messages is not free yet: " + err.Error())
	}
}
