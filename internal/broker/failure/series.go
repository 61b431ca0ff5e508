package failure

import "time"

const (
	// Failures within one burst, such as the sends of one batch, are one occasion.
	burst = time.Second
	// A series repeats from minOccasions on, if they span minSpan.
	minOccasions = 3
	minSpan      = 10 * time.Second
	// Failures that are more than longPause apart, or those of different clients, may be unrelated.
	// They need minLooseOccasions.
	longPause         = 6 * time.Minute
	minLooseOccasions = 5
	// maxPause is the longest pause within a series. It allows for an hourly job.
	maxPause = 65 * time.Minute
	// minQuiet is the shortest time without a failure that ends a series.
	minQuiet = 30 * time.Second
	// recentTime is how long a failure is still of interest.
	recentTime = 10 * time.Minute
)

// Series counts like failures of one client.
type Series struct {
	Failure     // the latest
	Count       int64
	First, Last time.Duration
	// IsScattered means that each failure was that of another client or destination.
	IsScattered bool
	// SeveralIDs and SeveralDests mean that earlier failures had another client id or destination.
	SeveralIDs, SeveralDests bool

	occasions  int
	occasionAt time.Duration
	successAt  time.Duration // of the latest failure that followed a success, or 0
	longest    [2]pause      // of the recent pauses, the longer first
}

type pause struct{ length, end time.Duration }

// isPast reports whether a pause has not recurred for several times its length.
func (p pause) isPast(now time.Duration) bool { return now-p.end > time.Minute+5*p.length }

// Add counts a failure. The times must not decrease.
func (s *Series) Add(now time.Duration, f *Failure) {
	isExcused := f.IsExcused || (f.Excuse > 0 && f.Successes-s.Successes >= f.Excuse)
	if s.Count == 0 || now-s.Last > maxPause || isExcused {
		*s = Series{Failure: *f, Count: 1, First: now, Last: now, occasions: 1, occasionAt: now}
		return
	}
	if now-s.occasionAt >= burst {
		s.occasions++
		s.occasionAt = now
		s.notePause(pause{length: now - s.Last, end: now})
	}
	s.SeveralIDs = s.SeveralIDs || f.Client.ID != s.Client.ID
	s.SeveralDests = s.SeveralDests || f.Dest != s.Dest
	if f.Successes != s.Successes {
		s.successAt = now
	}
	s.Failure = *f
	s.Count++
	s.Last = now
}

func (s *Series) notePause(p pause) {
	if s.longest[1].isPast(p.end) {
		s.longest[1] = pause{}
	}
	if s.longest[0].isPast(p.end) {
		s.longest = [2]pause{s.longest[1]}
	}
	switch {
	case p.length >= s.longest[0].length:
		s.longest = [2]pause{p, s.longest[0]}
	case p.length >= s.longest[1].length:
		s.longest[1] = p
	}
}

// UsualPause returns the longest pause that the series has made twice lately.
func (s *Series) UsualPause() time.Duration { return s.longest[1].length }

// HasRepeated reports whether the failure has come again and again.
func (s *Series) HasRepeated() bool {
	least := minOccasions
	if s.IsScattered || s.longest[0].length > longPause {
		least = minLooseOccasions
	}
	return s.occasions >= least && s.Last-s.First >= minSpan
}

// GoesOn reports whether the failure has repeated, and must be expected again.
func (s *Series) GoesOn(now time.Duration) bool {
	return s.HasRepeated() && now-s.Last <= min(max(minQuiet, 3*s.UsualPause()), maxPause)
}

// HasSucceededLately reports whether a success has come between the failures of the last minute.
func (s *Series) HasSucceededLately() bool {
	return s.successAt != 0 && s.Last-s.successAt < time.Minute
}

// PerSecond returns the mean rate of a series that HasRepeated.
func (s *Series) PerSecond() float64 { return float64(s.Count-1) / (s.Last - s.First).Seconds() }

// IsRecent reports whether the series is still of interest.
func (s *Series) IsRecent(now time.Duration) bool {
	return now-s.Last <= recentTime || s.GoesOn(now)
}
