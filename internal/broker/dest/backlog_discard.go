package dest

import (
	"reflect"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// The methods of this file implement messageEvictionStrategy. A backlog with a pending limit is
// never spilled, so they work on its head only.

// maxEvictionScan is how many of the oldest items an eviction strategy examines.
const maxEvictionScan = 1000

// RemoveIf removes and returns the items that pass a test. It tests them in order.
func (q *Backlog) RemoveIf(test func(*BacklogItem) bool) (out []BacklogItem) {
	all := q.head.All()
	kept := all[:0]
	for _, it := range all {
		if test(&it) {
			out = append(out, it)
			continue
		}
		kept = append(kept, it)
	}
	clear(all[len(kept):])
	q.head.Truncate(len(kept))
	for _, it := range out {
		q.leftHead(it)
	}
	return out
}

// Evict removes and returns at least one message, chosen by a strategy. ReadyMessages must be
// positive. values must be the same for all calls on one backlog.
func (q *Backlog) Evict(strategy *policy.Eviction, values *LastValues) []BacklogItem {
	switch strategy.Kind {
	case policy.EvictLowestPriority:
		return []BacklogItem{q.removeAt(q.lowestPriority())}
	case policy.EvictUniqueProperty:
		if out := q.removeSuperseded(values, strategy.Property); len(out) > 0 {
			return out
		}
	}
	return []BacklogItem{q.removeAt(q.oldest())}
}

// oldest returns the index of the first item that is not an advisory.
func (q *Backlog) oldest() int {
	i := 0
	for q.head.At(i).Dest == nil {
		i++
	}
	return i
}

func (q *Backlog) lowestPriority() int {
	lowest := q.oldest()
	for i := lowest; i < min(q.head.Len(), maxEvictionScan); i++ {
		if it := q.head.At(i); it.Dest != nil &&
			it.Message.Priority < q.head.At(lowest).Message.Priority {
			lowest = i
		}
	}
	return lowest
}

// removeAt removes one item. Its cost grows with i.
func (q *Backlog) removeAt(i int) BacklogItem {
	all := q.head.All()
	it := all[i]
	copy(all[1:], all[:i])
	all[0] = it
	return q.Pop()
}

// LastValues is the state of a uniquePropertyMessageEvictionStrategy. Among the examined items that
// remain, either each is the newest with its value of the property, or none has the property.
// Messages are identified by their broker sequence, so that this state keeps none of them alive.
type LastValues struct {
	newest   map[any]version // by property value; may include messages that have left
	examined int64           // the last examined message that remains
}

type version struct{ sequence, timestamp int64 }

// removeSuperseded examines the items that are new since the last call. If any item has the
// property, it removes those that lack it and those that a newer item with the same value
// supersedes.
func (q *Backlog) removeSuperseded(values *LastValues, property string) (out []BacklogItem) {
	n := min(q.Ready(), maxEvictionScan)
	next := n
	for next > 0 && !q.head.At(next-1).is(values.examined) {
		next--
	}
	if next == 0 || len(values.newest) > 2*maxEvictionScan {
		next, values.newest = 0, map[any]version{}
	}
	remove := func(i int) { // shifts the indexes after i
		out = append(out, q.removeAt(i))
		n--
		next--
	}
	for ; next < n; next++ {
		it := *q.head.At(next)
		if it.Dest == nil {
			continue
		}
		value := message.View{Message: it.Message}.Field(property)
		has := value != nil && reflect.TypeOf(value).Comparable()
		if has && len(values.newest) == 0 {
			for i := 0; i < next; {
				if q.head.At(i).Dest == nil {
					i++
					continue
				}
				remove(i)
			}
		}
		obsolete := -1
		if has {
			obsolete = q.supersede(values, value, next)
		} else if len(values.newest) > 0 {
			obsolete = next
		}
		if obsolete != next {
			values.examined = it.Message.BrokerSequence
		}
		if obsolete >= 0 {
			remove(obsolete)
		}
	}
	return out
}

// supersede records the value of item i. It returns the index of the older of two items with that
// value, or -1 if there is only one.
func (q *Backlog) supersede(values *LastValues, value any, i int) int {
	m := q.head.At(i).Message
	now := version{m.BrokerSequence, m.Timestamp}
	before, again := values.newest[value]
	j := i - 1
	for again && j >= 0 && !q.head.At(j).is(before.sequence) {
		j--
	}
	switch {
	case !again || j < 0:
		values.newest[value] = now
		return -1
	case now.timestamp > before.timestamp:
		values.newest[value] = now
		return j
	}
	return i
}

func (it *BacklogItem) is(sequence int64) bool {
	return it.Dest != nil && it.Message.BrokerSequence == sequence
}
