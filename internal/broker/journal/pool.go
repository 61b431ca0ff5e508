package journal

// pool is a free list. It saves two allocations per message.
type pool[T any] struct{ free []*T }

const (
	poolBlock = 32
	// maxPooled is large because a topic message needs one op for each durable subscription.
	maxPooled         = 1 << 15
	maxPooledGroupOps = 1 << 10
	// smallGroupOps is the room that a pooled group keeps even if its last use needed less.
	smallGroupOps = 16
	// smallPoolOps is the number of pooled ops up to which the pools are never freed.
	smallPoolOps = 1 << 10
	// shrinkAfterBatches is how many small batches in a row show that a burst is over.
	shrinkAfterBatches = 256
)

func (p *pool[T]) get() *T {
	if len(p.free) == 0 {
		block := make([]T, poolBlock)
		for i := range block {
			p.free = append(p.free, &block[i])
		}
	}
	end := len(p.free) - 1
	x := p.free[end]
	p.free = p.free[:end]
	return x
}

func (p *pool[T]) put(x *T) {
	if len(p.free) < maxPooled {
		p.free = append(p.free, x)
	}
}

func (j *Journal) newBatch() batch {
	b := j.spare
	j.spare = batch{}
	return b
}

// recycle keeps the memory of a durable batch for reuse.
func (j *Journal) recycle(b *batch) {
	usedOps := 0
	for _, g := range b.groups {
		usedOps += len(g.ops)
		for _, o := range g.ops {
			// Clear only the pointers to large objects.
			o.Message, o.Header, o.ID, o.Job = nil, nil, nil, nil
			o.dest, o.entry, o.logged, o.redelivery = nil, nil, nil, nil
			j.freeOps.put(o)
		}
		clear(g.ops) // or ops and groups would keep each other alive after shrinkPools
		// If each group kept the room of its largest use, all would be large in time.
		isOversized := cap(g.ops) > max(smallGroupOps, 4*len(g.ops))
		if isOversized || cap(g.ops) > maxPooledGroupOps {
			g.ops = nil
		}
		*g = Group{ops: g.ops[:0], stage: handedOver, pinned: g.pinned}
		if !g.pinned {
			j.freeGroups.put(g)
		}
	}
	if cap(b.groups) <= maxPooled {
		clear(b.groups)
		clear(b.meta)
		clear(b.drops)
		clear(b.waits)
		j.spare = batch{groups: b.groups[:0], meta: b.meta[:0], drops: b.drops[:0],
			waits: b.waits[:0]}
	}
	j.shrinkPools(usedOps)
}

// shrinkPools frees the pools once a burst is over. Otherwise a broker would keep the memory of its
// largest batch for good. usedOps is the size of the batch that was just written.
func (j *Journal) shrinkPools(usedOps int) {
	if len(j.freeOps.free) <= max(smallPoolOps, 8*usedOps) {
		j.smallBatches = 0
		return
	}
	j.smallBatches++
	if j.smallBatches < shrinkAfterBatches {
		return
	}
	// The pools are freed whole, because each item that stayed would keep its whole block alive.
	j.freeOps = pool[op]{}
	j.freeGroups = pool[Group]{}
	j.spare = batch{}
	j.ops = nil
	j.smallBatches = 0
}
