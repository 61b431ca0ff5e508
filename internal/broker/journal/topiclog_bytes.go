package journal

import "math"

// No header has the size of a topic's log, because the store alone knows when a message loses its
// last reference. This file estimates it from the sizes of the subscriptions, which are exact.

// RetainNew is Retain for a message of that size which the subscription is about to get.
func (r *LogRef) RetainNew(seq uint64, size int64) {
	r.Retain(seq)
	r.addWeight(storedSize(size, 1))
}

func (r *LogRef) addWeight(size int64) {
	r.weight += size
	r.sub.weights += size
	r.topic.log.referredBytes += size
}

// weighRestored divides a restored subscription's bytes evenly among the logs that it retains.
// Only reading its references could tell which topics they belong to.
func (d *State) weighRestored() {
	for _, r := range d.retained {
		share := d.StoredBytes() / int64(len(d.retained))
		r.addWeight(share)
		// Restored subscriptions are assumed to share their messages.
		r.topic.log.putBytes = max(r.topic.log.putBytes, share)
	}
}

// Part estimates how much of an amount that belongs to the subscription, such as its bytes or its
// messages, is from the topic.
func (r *LogRef) Part(amount int64) int64 {
	sub := r.sub
	switch {
	case r.last == 0:
		return 0
	case len(sub.retained) == 1 || sub.weights == 0:
		return amount / int64(len(sub.retained))
	}
	return scale(amount, r.weight, sub.weights)
}

// DoubtShares marks the division of a restored subscription's bytes among its topics as a guess.
func (d *State) DoubtShares() {
	for _, r := range d.retained {
		r.guessed = r.weight
	}
}

// KnownPart is Part without what DoubtShares has marked.
func (r *LogRef) KnownPart(amount int64) int64 {
	if r.guessed == 0 || len(r.sub.retained) == 1 {
		return r.Part(amount)
	}
	return scale(amount, r.weight-r.guessed, r.sub.weights)
}

// logBytes estimates the size of a topic's log. Subscriptions that take the same messages consume
// them in the same order, so the largest backlog contains the others. Where selectors divide the
// messages, the backlogs add up as far as their messages were not shared when they were put.
func (d *State) logBytes(part func(*LogRef, int64) int64) int64 {
	log := &d.log
	var largest, sum int64
	for _, r := range log.retainers {
		share := part(r, r.sub.StoredBytes())
		largest = max(largest, share)
		sum += share
	}
	if log.putBytes >= log.referredBytes { // no message was shared
		return sum
	}
	return max(largest, scale(sum, log.putBytes, log.referredBytes))
}

// scale returns n * part / whole without overflow.
func scale(n, part, whole int64) int64 {
	return int64(math.Round(float64(n) * float64(part) / float64(whole)))
}
