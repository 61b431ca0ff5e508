package disk

import (
	"context"
	"sync"
	"time"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// The broker deletes consumed messages (keepConsumed) so that senders can have their space. A store
// that is short of space therefore frees them even if they are too few for compactAll, which may
// need as much space again as the store has. The compactions here rewrite no waiting message.

// keptShare sets when that is worthwhile: the deleted ones must be 1/keptShare of the store.
const keptShare = 64

// keptGarbage describes consumed messages that were deleted.
type keptGarbage struct {
	bytes int64
	heads map[store.DestID]store.Seq // they are below these sequences
}

func (g *keptGarbage) add(id store.DestID, head store.Seq, bytes int64) {
	if g.heads == nil {
		g.heads = map[store.DestID]store.Seq{}
	}
	g.heads[id] = head
	g.bytes += bytes
}

// unfreedKept has the keptGarbage of the writes since the last compaction of it.
type unfreedKept struct {
	mu      sync.Mutex
	garbage keptGarbage
}

// add notes the garbage of a write that has been committed.
func (u *unfreedKept) add(g keptGarbage) {
	if g.bytes == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for id, head := range g.heads {
		u.garbage.add(id, head, 0)
	}
	u.garbage.bytes += g.bytes
}

// take returns and forgets the heads, if the garbage has at least some bytes.
func (u *unfreedKept) take(minBytes int64) map[store.DestID]store.Seq {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.garbage.bytes < minBytes {
		return nil
	}
	heads := u.garbage.heads
	u.garbage = keptGarbage{}
	return heads
}

// freeKept compacts the keys of deleted consumed messages, and reports whether it tried.
func (s *Store) freeKept(ctx context.Context) bool {
	t := &s.compactor
	if s.fs.Damaged.Any() || time.Now().Before(t.restUntil) {
		return false
	}
	heads := t.kept.take(s.space.Used() / keptShare)
	if len(heads) == 0 {
		return false
	}
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	s.fs.Damaged.OnStall(stop)
	defer s.fs.Damaged.OnStall(nil)
	began := time.Now()
	// A blob file has the bodies of several queues, and stays while any table refers to it. Those
	// tables have only references, so compacting them all writes little.
	err := s.db.Compact(waiting, firstBlobKey, []byte{0xff}, false)
	for id, head := range heads {
		if err == nil {
			err = s.db.Compact(waiting, keys.Dest(nil, keys.KindMessage, id),
				keys.Seq(nil, keys.KindMessage, id, head), false)
		}
	}
	t.restUntil = time.Now().Add(blockedRest * time.Since(began))
	s.space.RefreshSoon()
	if err != nil && waiting.Err() == nil && !s.hasFailed() {
		s.warnThrottled("the space of deleted messages is not free yet", text(err.Error()))
	}
	return true
}
