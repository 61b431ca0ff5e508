package queue

import "time"

// IndexRank says how much an index is needed. When memory for indexes is short, an index takes that
// of lower ranks, on any queue. Equal ranks do not displace each other across queues, because two
// queues that are searched in turn would then build an index for each search.
type IndexRank uint8

// The ranks, from the lowest. An operator's search uses a browser too.
const (
	IdleIndex     IndexRank = iota // nobody has searched it for indexIdleTime
	BrowsedIndex                   // only browsers have
	ConsumedIndex                  // a consumer or a bridge has
)

// indexIdleTime is how long a search upholds the rank of an index.
const indexIdleTime = time.Minute

// indexUse has the monotonic times until which an index has each rank above IdleIndex.
type indexUse [ConsumedIndex + 1]time.Duration

func (q *Queue) noteSearch(x *index, rank IndexRank) { x.use[rank] = q.env.Mono() + indexIdleTime }

func (q *Queue) rankOf(x *index) IndexRank {
	rank := ConsumedIndex
	for now := q.env.Mono(); rank > IdleIndex && x.use[rank] <= now; {
		rank--
	}
	return rank
}

// IndexBytesUpTo returns the memory of the queue's indexes that have at most some rank.
func (q *Queue) IndexBytesUpTo(rank IndexRank) (bytes int64) {
	for _, x := range q.indexes {
		if q.rankOf(x) <= rank {
			bytes += x.chargedBytes()
		}
	}
	return bytes
}

// DropIndexesUpTo frees the memory of IndexBytesUpTo.
func (q *Queue) DropIndexesUpTo(rank IndexRank) {
	q.dropIndexesIf(func(x *index) bool { return q.rankOf(x) <= rank })
}
