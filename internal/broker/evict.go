package broker

import (
	"time"

	"hopwire/internal/broker/queue"
)

// evictPercent of the memory limit is where durable copies begin to leave memory.
const evictPercent = 70

// eviction decides when copies that wait and are durable, or spooled, leave memory.
type eviction struct {
	target int64 // bytes of messages in memory; 0 is no bound
	next   int64 // the amount at which the next pass begins, >= target
	// soonest is when it may be looked again: one part of the time in evictRest, since a pass may
	// find much that it looks at and little that may leave. waits: that time is waited for.
	soonest time.Duration
	waits   bool
	// Queues without consumers are looked at whenever memory has grown by idleStep, 0 for never,
	// above low, the least that it was since the last look.
	idleStep, low int64
}

const evictRest = 10

// idleParts: of the resident bytes, queues without consumers keep a 16th, or a page each. Their
// copies would wait long, and each byte of them lets another lie as garbage.
const idleParts = 16

// newEviction bounds what messages take in memory by the memory limit's share and by the resident
// bytes, whichever is less; 0 is none.
func newEviction(limitBytes, residentBytes int64) eviction {
	target := limitBytes / 100 * evictPercent
	if target == 0 || residentBytes > 0 && residentBytes < target {
		target = residentBytes
	}
	return eviction{target: target, next: target, idleStep: residentBytes / idleParts}
}

// evictAgain makes the next pass begin at once when sends wait for memory: copies became durable,
// or wait where they can be evicted.
func (b *Broker) evictAgain() {
	e := &b.eviction
	if len(b.parked) == 0 || e.waits {
		return
	}
	if wait := e.soonest - b.env.Mono(); wait > 0 {
		e.waits = true
		b.env.After(wait, func() {
			e.waits = false
			b.evictAgain()
		})
		return
	}
	e.next = e.target
}

// evictIdle has backlogs that nobody consumes leave memory before that is short.
func (b *Broker) evictIdle() {
	e := &b.eviction
	e.low = min(e.low, b.memory.Used())
	if e.idleStep == 0 || b.memory.Used() < e.low+e.idleStep || b.memory.Used() >= e.target {
		return
	}
	share := max(queue.PageBytes, e.idleStep/int64(max(1, len(b.order))))
	for _, d := range b.order {
		if q := d.queue; q != nil && len(q.Cursors()) == 0 && q.ResidentBytes() > share {
			b.freed(d, q.Evict(share, queue.PageBytes))
		}
	}
	e.low = b.memory.Used()
}

// evict gives memory back when it is short. A pass that frees too little, since most of what is in
// memory has no record in the store, is not repeated before memory has grown again.
func (b *Broker) evict() {
	e := &b.eviction
	if e.target == 0 {
		return
	}
	b.evictIdle()
	if b.memory.Used() < e.target {
		e.next = e.target
		return
	}
	if b.memory.Used() < e.next {
		return
	}
	began := b.env.Look()
	share := max(queue.PageBytes, e.target/2/int64(max(1, len(b.order))))
	for _, d := range b.order {
		if d.queue == nil || d.queue.EvictableBytes() == 0 || d.queue.ResidentBytes() <= share {
			continue
		}
		b.freed(d, d.queue.Evict(share, queue.PageBytes))
	}
	for _, d := range b.order {
		if b.memory.Used() < e.target {
			break
		}
		if d.queue != nil && d.queue.EvictableBytes() > 0 && len(d.queue.Cursors()) == 0 {
			b.freed(d, d.queue.Evict(0, queue.PageBytes))
		}
	}
	e.next = max(e.target, b.memory.Used()+e.target/16)
	now := b.env.Look()
	e.soonest = now + evictRest*(now-began)
}
