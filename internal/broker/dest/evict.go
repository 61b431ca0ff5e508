package dest

import (
	"time"

	"hopwire/internal/broker/queue"
)

const (
	// evictPercent is the share of the memory limit at which eviction begins.
	evictPercent = 70
	// evictPause limits eviction that is forced by blocked sends to a tenth of the time. A pass may
	// examine many entries and free few.
	evictPause = 10
	// Queues without consumers share 1/idleDivisor of Config.ResidentBytes, but keep at least one
	// page each. Their entries live long, and each live byte lets the heap grow by another byte
	// before the next garbage collection.
	idleDivisor = 16
)

// eviction decides when entries that are durable or spilled leave memory.
type eviction struct {
	target  int64         // the memory use to stay below; 0 for no limit
	next    int64         // the memory use at which the next pass runs; at least target
	soonest time.Duration // the earliest time of a forced pass
	timer   bool
	// Queues without consumers are trimmed whenever memory has grown by idleStep above low, its
	// minimum since the last time.
	idleStep, low int64
}

func newEviction(limitBytes, residentBytes int64) eviction {
	target := limitBytes / 100 * evictPercent
	if target == 0 || residentBytes > 0 && residentBytes < target {
		target = residentBytes
	}
	return eviction{target: target, next: target, idleStep: residentBytes / idleDivisor}
}

// setEvictionTarget follows a change of the memory limit or of the indexes. Config.ResidentBytes is
// for messages alone.
func (r *Registry) setEvictionTarget() {
	resident := r.cfg.ResidentBytes
	if resident > 0 {
		resident += r.indexBytes
	}
	r.eviction.target = newEviction(r.cfg.MemoryLimitBytes, resident).target
}

// EvictForBlockedSends schedules an eviction pass if sends are blocked. It is called when more
// entries have become evictable.
func (r *Registry) EvictForBlockedSends() {
	e := &r.eviction
	if e.timer || !r.hooks.Flow.AnyBlocked() {
		return
	}
	if wait := e.soonest - r.rt.Mono(); wait > 0 {
		e.timer = true
		r.rt.After(wait, func() {
			e.timer = false
			r.EvictForBlockedSends()
		})
		return
	}
	r.ForceEviction()
}

// ForceEviction makes the next call of Evict run a pass if memory is short at all.
func (r *Registry) ForceEviction() { r.eviction.next = r.eviction.target }

// Evict frees memory if it is short, and the disk space of consumed messages. It is called at the
// end of each loop iteration.
func (r *Registry) Evict() {
	r.archives.watchDisk()
	r.evictEntries()
	r.dropIndexesIfShort()
}

// evictEntries pages entries out. A pass that frees too little is not repeated until memory has
// grown again.
func (r *Registry) evictEntries() {
	e := &r.eviction
	if e.target == 0 {
		return
	}
	r.evictIdle()
	if r.Memory.Used() < e.target {
		e.next = e.target
		return
	}
	if r.Memory.Used() < e.next {
		return
	}
	began := r.rt.Look()
	share := max(queue.PageBytes, e.target/2/int64(max(1, len(r.order))))
	for _, d := range r.order {
		if q := d.Queue; q != nil && q.EvictableBytes() != 0 && q.ResidentBytes() > share {
			d.evict(share, queue.PageBytes)
		}
	}
	for _, d := range r.order {
		if r.Memory.Used() < e.target {
			break
		}
		if q := d.Queue; q != nil && q.EvictableBytes() > 0 && len(q.Cursors()) == 0 {
			d.evict(0, queue.PageBytes)
		}
	}
	e.next = max(e.target, r.Memory.Used()+e.target/16)
	now := r.rt.Look()
	e.soonest = now + evictPause*(now-began)
}

// evictIdle trims queues without consumers before memory is short.
func (r *Registry) evictIdle() {
	e, used := &r.eviction, r.Memory.Used()
	e.low = min(e.low, used)
	if e.idleStep == 0 || used < e.low+e.idleStep || used >= e.target {
		return
	}
	share := max(queue.PageBytes, e.idleStep/int64(max(1, len(r.order))))
	for _, d := range r.order {
		if q := d.Queue; q != nil && len(q.Cursors()) == 0 && q.ResidentBytes() > share {
			d.evict(share, queue.PageBytes)
		}
	}
	e.low = r.Memory.Used()
}

// shouldEvict reports whether the memory of a queue, or that of the broker, is short.
func (d *Destination) shouldEvict() bool {
	target := d.r.eviction.target
	return d.MemoryFull() || (target > 0 && d.r.Memory.Used() >= target)
}

// evict reduces a queue to keep bytes in memory, sparing its first page, and returns the bytes
// freed.
func (d *Destination) evict(keep, pageBytes int64) int64 {
	freed := d.Queue.Evict(keep, pageBytes)
	if freed > 0 {
		d.Usage.Add(-freed)
		d.r.hooks.Flow.SpaceFreed()
	}
	return freed
}
