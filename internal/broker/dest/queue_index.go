package dest

import "cmp"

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
	r.Memory.Add(bytes)
	r.setEvictionTarget()
	if bytes < 0 {
		r.hooks.Flow.SpaceFreed()
	}
	return true
}

func (r *Registry) indexesFitWith(bytes int64) bool {
	limit := r.Memory.Limit()
	if limit == 0 {
		return true
	}
	withinShare := r.indexBytes+bytes <= limit/indexDivisor
	return withinShare && r.Memory.Used()+bytes < limit/100*dropIndexesPercent
}

// dropIndexesIfShort drops all indexes if eviction has left too little memory.
func (r *Registry) dropIndexesIfShort() {
	if r.indexBytes == 0 || r.indexesFitWith(0) {
		return
	}
	for _, d := range r.order {
		if d.Queue != nil {
			d.Queue.DropIndexes()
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
