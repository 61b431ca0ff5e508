// Package traffic measures how fast messages come and go, and records where they went, for hopwire
// explain. Its types start no timer, and cost a few additions for each message. All times are
// monotonic.
package traffic

import "time"

const (
	// A rate is the mean over one to two windows, or over the last two pauses if those are longer.
	window = 5 * time.Second
	// minPause is the shortest time between two events that counts as a pause.
	minPause = time.Second
	// A series has ended after at least this silence: arrivals, and the work of a consumer.
	minArrivalGap = 2 * time.Second
	minWorkGap    = 10 * time.Second
	// maxIdleGap is the longest pause that a rate may span.
	maxIdleGap = 15 * time.Minute
)

// Meter measures the recent rate of a series of events. The zero value has seen none.
type Meter struct {
	latest     mark
	from, next mark             // the rate is measured since from, which next replaces after a window
	pauses     [2]time.Duration // the latest first; forgotten when the events are steady
	pausedAt   time.Duration    // when the latest pause ended
	started    bool
}

type mark struct {
	at    time.Duration
	total int64
}

// Add records n events.
func (m *Meter) Add(now time.Duration, n int64) {
	if !m.started || now-m.latest.at > maxIdleGap {
		m.restart(now)
	}
	if gap := now - m.latest.at; gap >= minPause {
		m.pauses, m.pausedAt = [2]time.Duration{gap, m.pauses[0]}, now
	}
	if now-m.next.at >= window {
		if now-m.pausedAt >= window {
			m.pauses = [2]time.Duration{}
		}
		m.from, m.next = m.next, m.latest
	}
	m.latest = mark{now, m.latest.total + n}
}

func (m *Meter) restart(now time.Duration) {
	m.latest.at, m.started = now, true
	m.from, m.next = m.latest, m.latest
}

// Resume records that a consumer which had nothing to do has got a message. The time until then is
// neither a pause nor silence.
func (m *Meter) Resume(now time.Duration) {
	if !m.started || now-m.latest.at > window {
		m.restart(now)
	}
	m.latest.at = now
}

// Total returns the number of all events.
func (m *Meter) Total() int64 { return m.latest.total }

// Silence returns the time since the last event or Resume.
func (m *Meter) Silence(now time.Duration) time.Duration { return now - m.latest.at }

// Pause returns the longer of the last two pauses, or 0 if the events are steady.
func (m *Meter) Pause() time.Duration { return max(m.pauses[0], m.pauses[1]) }

// Stalled reports whether a consumer has been silent for much longer than it usually is.
func (m *Meter) Stalled(now time.Duration) bool {
	return m.Silence(now) > min(max(minWorkGap, 3*m.Pause()), maxIdleGap)
}

// WorkRate returns a consumer's events per second, or 0 if it is stalled.
func (m *Meter) WorkRate(now time.Duration) float64 {
	if m.Stalled(now) {
		return 0
	}
	return m.perSecond(now)
}

// ArrivalRate returns the events per second, or 0 if they have ceased. One burst is not expected to
// be repeated, so it takes two pauses to make it wait for the next.
func (m *Meter) ArrivalRate(now time.Duration) float64 {
	usual := min(m.pauses[0], m.pauses[1])
	if m.Silence(now) > min(max(minArrivalGap, 2*usual), maxIdleGap) {
		return 0
	}
	return m.perSecond(now)
}

// perSecond counts the present silence only as far as it exceeds the usual pause.
func (m *Meter) perSecond(now time.Duration) float64 {
	until := max(m.latest.at, now-max(m.Pause(), minPause))
	return float64(m.latest.total-m.from.total) / max(until-m.from.at, minPause).Seconds()
}
