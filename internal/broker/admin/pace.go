package admin

import "time"

const (
	// maxCatchUp is how far a scan may be behind its rate and still make up for it. Timers are
	// coarser than the interval of a high rate, but a long pause must not end in a burst.
	maxCatchUp = 10 * time.Millisecond
	// maxPageAge is how long a scan with a rate keeps a page. It reads the rest again later, so that
	// it holds neither memory nor outdated entries while it waits.
	maxPageAge = time.Second
)

// pace is the state of a scan that has an Interval. Its times are monotonic.
type pace struct {
	due    time.Duration // when the next message may follow
	readAt time.Duration // of the current page
}

// countTowardsRate records that the scan has put a message into its target.
func (s *Scan) countTowardsRate() {
	if s.Interval > 0 {
		s.due = max(s.due, s.a.rt.Mono()-maxCatchUp) + s.Interval
	}
}

// isAheadOfRate reports whether the next message is not yet due. It then arranges for the scan to
// continue.
func (s *Scan) isAheadOfRate() bool {
	wait := s.due - s.a.rt.Mono()
	if wait <= 0 {
		return false
	}
	if s.endRead != nil && s.due-s.readAt > maxPageAge {
		if len(s.page) > 0 {
			s.to = s.page[0].Seq
		}
		s.page = nil
		s.leavePage()
	}
	s.a.rt.After(wait, s.run)
	return true
}
