package traffic

import "time"

// lossWindow is the least time over which the share of losses is measured. The most is twice that.
const lossWindow = time.Minute

// losses remembers the totals of a destination's departures at two recent times and the last loss.
type losses struct{ from, next, last totals }

type totals struct {
	at          time.Duration
	lost, taken int64
}

// isLoss reports whether a message that leaves in this way has reached no application.
func (h How) isLoss() bool { return h == Expired || h == DeadLettered }

func (r *Record) totals(now time.Duration) totals {
	return totals{at: now, lost: r.Count(Expired) + r.Count(DeadLettered),
		taken: r.Count(Consumed) + r.Count(Forwarded)}
}

// noteLoss must be called before a loss is counted.
func (r *Record) noteLoss(now time.Duration) {
	switch l := r.losses; {
	case l == nil:
		r.losses = &losses{from: r.totals(now), next: r.totals(now)}
	case now-l.next.at >= lossWindow:
		l.from = l.next
		l.next = r.totals(now)
	}
	r.losses.last = r.totals(now)
}

// RecentLosses returns how many messages have lately expired or become dead letters, and how many
// have been consumed or forwarded in the same time. Both are 0 unless some were taken between
// those losses, so a consumer that has only just returned is not blamed for them.
func (r *Record) RecentLosses() (lost, taken int64) {
	if r.losses == nil || r.losses.last.taken == r.losses.from.taken {
		return 0, 0
	}
	all := r.totals(0)
	return all.lost - r.losses.from.lost, all.taken - r.losses.from.taken
}
