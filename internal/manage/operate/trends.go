package operate

import (
	"fmt"
	"math"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

// This file finds what grows steadily: disk space that will run out, and clients that leak.

// SamplePeriod is how often LimitWatch.Sample must be called.
const SamplePeriod = 10 * time.Second

const (
	// trendHorizon is how soon a limit must be reached for its trend to be a warning.
	trendHorizon = 6 * time.Hour
	// maxTimeLeft is the longest forecast.
	maxTimeLeft = 7 * 24 * time.Hour
	// othersWindow is the shortest window in which other programs' files count as a trend. A build or
	// a copy fills a disk for a few minutes.
	othersWindow = 10 * time.Minute
	// A window has trendParts parts, and a trend needs growth from each to the next.
	trendParts = 4

	// leakRises is how many samples must have had a new maximum for a holding to be a leak. An
	// application that starts opens what it needs sooner.
	leakRises = 4
	// A leak rests after three of its usual pauses between rises, but at least minLeakPause. It is
	// then a notice, and is forgotten after maxLeakPause.
	minLeakPause = 2 * time.Minute
	maxLeakPause = time.Hour
)

// trendWindows are the times over which growth is looked for. The longer ones find it in a backlog
// that grows in steps.
var trendWindows = [...]time.Duration{2 * time.Minute, 10 * time.Minute, time.Hour}

type sample struct {
	at            time.Time
	used, backlog int64
}

// Sample records the present use of the limits, and what clients hold.
func (w *LimitWatch) Sample(readings []Reading, holdings []inspect.Holding, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	samples := map[limitKey][]sample{}
	longest := trendWindows[len(trendWindows)-1]
	for i := range readings {
		if r := &readings[i]; r.Kind.Fills {
			list := w.samples[r.key()]
			list = append(list, sample{now, r.Used, r.Backlog})
			for now.Sub(list[0].at) > longest+SamplePeriod {
				list = list[1:]
			}
			samples[r.key()] = list
		}
	}
	w.samples = samples

	growths := map[holdingKey]growth{}
	for _, h := range holdings {
		key := holdingKey{h.Kind, h.Who}
		growths[key] = w.holdings[key].after(h.Count, now)
	}
	w.holdings = growths
}

// trend is the forecast of a use that grows steadily. The zero value means that it does not.
type trend struct {
	left       time.Duration // until the limit is reached
	byMessages bool          // and not by other programs' files
}

func (w *LimitWatch) trendOf(r *Reading, now time.Time) (soonest trend) {
	past := w.samples[r.key()]
	if len(past) == 0 || r.room() == 0 {
		return trend{}
	}
	all := append(slices.Clip(past), sample{now, r.Used, r.Backlog})
	// A store's files grow and shrink with each compaction, even if every message is consumed. So the
	// backlog gives the rate, less what compression and shared messages save.
	saving := min(1, float64(r.ownBytes())/float64(max(1, r.Backlog)))
	for _, window := range trendWindows {
		if now.Sub(all[0].at) < window {
			break
		}
		ofMessages := saving * steadyGrowth(all, window, func(s sample) int64 { return s.backlog })
		perSecond := ofMessages
		if r.Kind.IsDisk && window >= othersWindow {
			perSecond = max(perSecond, steadyGrowth(all, window, func(s sample) int64 { return s.used }))
		}
		// A slow trend in a short window must not hide a fast one in a longer window.
		if seconds := float64(r.room()) / perSecond; seconds < maxTimeLeft.Seconds() {
			left := max(time.Second, time.Duration(seconds*float64(time.Second)))
			if soonest.left == 0 || left < soonest.left {
				soonest = trend{left: left, byMessages: ofMessages >= perSecond/2}
			}
		}
	}
	return soonest
}

// steadyGrowth returns the growth per second in the last window, or 0 if it was not steady. It
// compares the lowest values of the window's parts, so that a peak which passes does not count.
func steadyGrowth(all []sample, window time.Duration, value func(sample) int64) float64 {
	now := all[len(all)-1].at
	part := window / trendParts
	lowest := slices.Repeat([]int64{math.MaxInt64}, trendParts) // the latest first
	for _, s := range all {
		if i := int(now.Sub(s.at) / part); i >= 0 && i < trendParts {
			lowest[i] = min(lowest[i], value(s))
		}
	}
	if slices.Contains(lowest, math.MaxInt64) {
		return 0 // the process was suspended
	}
	meanStep := (lowest[0] - lowest[trendParts-1]) / (trendParts - 1)
	for i := range trendParts - 1 {
		if step := lowest[i] - lowest[i+1]; step <= 0 || step < meanStep/4 {
			return 0
		}
	}
	return float64(meanStep) / part.Seconds()
}

type holdingKey struct {
	kind *inspect.HoldingKind
	who  string
}

// growth is a series of samples in which a count has not fallen.
type growth struct {
	first, peak     int64
	began, lastRise time.Time
	rises           int
}

// after returns the growth with one more sample.
func (g growth) after(count int64, now time.Time) growth {
	switch {
	case g.began.IsZero(), g.hasEnded(count, now):
		return growth{first: count, peak: count, began: now, lastRise: now}
	case count > g.peak:
		g.peak = count
		g.lastRise = now
		g.rises++
	}
	return g
}

func (g growth) hasEnded(count int64, now time.Time) bool {
	// Work in progress makes the count waver a little, even while it leaks.
	hasFallen := count < g.peak-g.peak/50
	return hasFallen || now.Sub(g.lastRise) > maxLeakPause
}

func (g growth) rests(now time.Time) bool {
	usual := g.lastRise.Sub(g.began) / time.Duration(max(1, g.rises))
	return now.Sub(g.lastRise) > max(3*usual, minLeakPause)
}

// Leaks returns a finding for each client that leaks.
func (w *LimitWatch) Leaks(broker string, holdings []inspect.Holding, now time.Time) []Finding {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []Finding
	byWho := map[string]int{} // indexes of all
	for _, h := range holdings {
		g := w.holdings[holdingKey{h.Kind, h.Who}]
		grows := g.rises >= leakRises && !g.hasEnded(h.Count, now)
		if !grows && h.Count < h.Kind.Certain {
			continue
		}
		severity := manage.Warning
		if h.Count < h.Kind.Certain && g.rests(now) {
			severity = manage.Notice
		}
		what := fmt.Sprint(h.Count, " ", h.Kind.Noun)
		if grows {
			what += fmt.Sprintf(" (up from %d in %s)", g.first,
				inspect.Roughly(now.Sub(g.began)))
		}
		if i, found := byWho[h.Who]; found {
			all[i].Text += " and " + what
			all[i].Fix = "make the application " + h.Kind.Fix + "; " + all[i].Fix
			if severity == manage.Warning {
				all[i].Severity = severity
			}
			continue
		}
		f := Finding{Severity: severity, Broker: broker, Part: "broker",
			Text: h.Who + " seems to leak: it has " + what, Fix: "make the application " + h.Kind.Fix}
		if h.ClientID != "" {
			f.Fix += "; until then, hopwire disconnect " + advice.Argument(h.ClientID) + " frees them"
		}
		byWho[h.Who] = len(all)
		all = append(all, f)
	}
	return all
}
