package dest

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/queue"
)

// The indexes by which selectors search deep queues (see package queue) are charged to the broker's
// memory, and not to a destination's memoryLimit. They give way before a send has to wait.
const (
	// defaultMinIndexed is the number of pending messages from which a queue gets an index. A scan of
	// fewer costs less than opening the consumer.
	defaultMinIndexed = 200
	// All indexes together may take 1/indexDivisor of the memory limit.
	indexDivisor = 4
	// dropIndexesPercent is the share of the memory limit from which there are no indexes.
	dropIndexesPercent = 90
)

// MinIndexed implements queue.Host.
func (h *queueHost) MinIndexed() int64 { return cmp.Or(h.r.cfg.MinIndexed, defaultMinIndexed) }

// ChargeIndex implements queue.Host.
func (h *queueHost) ChargeIndex(bytes int64) bool {
	r := h.r
	if bytes > 0 && !r.indexesFitWith(bytes) {
		return false
	}
	r.indexBytes += bytes
	r.noteIndexed((*Destination)(h), bytes)
	r.Memory.Add(bytes)
	r.setEvictionTarget()
	if bytes < 0 {
		r.hooks.Flow.SpaceFreed()
	}
	return true
}

func (r *Registry) noteIndexed(d *Destination, bytes int64) {
	if r.indexed == nil {
		r.indexed = map[*Destination]int64{}
	}
	r.indexed[d] += bytes
	if r.indexed[d] == 0 {
		delete(r.indexed, d)
	}
}

func (r *Registry) indexesFitWith(bytes int64) bool {
	limit := r.Memory.Limit()
	if limit == 0 {
		return true
	}
	withinShare := r.indexBytes+bytes <= limit/indexDivisor
	return withinShare && r.Memory.Used()+bytes < limit/100*dropIndexesPercent
}

// DisplaceIndexes implements queue.Host.
func (h *queueHost) DisplaceIndexes(bytes int64, rank queue.IndexRank) bool {
	if rank == queue.IdleIndex {
		return false
	}
	r, self := h.r, (*Destination)(h)
	lower := int64(0)
	for d := range r.indexed {
		if d != self {
			lower += d.Queue.IndexBytesUpTo(rank - 1)
		}
	}
	if !r.indexesFitWith(bytes - lower) {
		return false
	}
	r.dropIndexesFor(bytes, rank-1, self)
	return true
}

// dropIndexesIfShort drops indexes if eviction has left too little memory.
func (r *Registry) dropIndexesIfShort() {
	if r.indexBytes > 0 && !r.indexesFitWith(0) {
		r.dropIndexesFor(0, queue.ConsumedIndex, nil)
	}
}

// dropIndexesFor drops indexes up to a rank, the lowest first, until there is room for some more
// bytes. It leaves those of the queue spared, which may be nil.
func (r *Registry) dropIndexesFor(bytes int64, highest queue.IndexRank, spared *Destination) {
	byID := func(a, b *Destination) int { return cmp.Compare(a.ID, b.ID) }
	queues := slices.SortedFunc(maps.Keys(r.indexed), byID)
	for rank := range highest + 1 {
		for _, d := range queues {
			if d != spared && !r.indexesFitWith(bytes) {
				d.Queue.DropIndexesUpTo(rank)
			}
		}
	}
}

// BacklogFits implements queue.Host.
func (h *queueHost) BacklogFits() bool {
	d, r := (*Destination)(h), h.r
	if d.Usage.Limit() > 0 && d.StoredBytes() > d.Usage.Limit()/2 {
		return false
	}
	toLoad := max(0, d.StoredBytes()-d.Queue.ResidentBytes())
	return d.Queue.PagedOutSpilled() == 0 && r.Memory.Used()+toLoad < r.eviction.target
}
