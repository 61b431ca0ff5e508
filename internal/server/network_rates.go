package server

import (
	"math"
	"slices"
	"time"

	"hopwire/internal/manage/operate"
)

// A rate is measured over at least minRateWindow and at most maxRateWindow. A large network is
// asked less often, so the latest sample is used until it is maxSampleAge old.
const (
	minRateWindow = 400 * time.Millisecond
	maxRateWindow = 5 * time.Second
	maxSampleAge  = 15 * time.Second
)

// rates derives the rates of bridges from the counters in earlier views. Nothing is measured while
// nobody asks for the map.
type rates struct{ samples []rateSample } // oldest first

type rateSample struct {
	at     time.Time
	counts map[bridgeKey][2]int64 // sent and received
}

// bridgeKey identifies a bridge in successive views. n counts those that are otherwise equal.
type bridgeKey struct {
	peer, connector string
	accepted        bool
	n               int
}

// measure sets the rates of ends and remembers their counters. It reports false if some have had
// traffic, but there is no recent sample to compare with.
func (r *rates) measure(ends []operate.End, now time.Time) bool {
	for len(r.samples) > 1 && now.Sub(r.samples[0].at) > maxRateWindow ||
		len(r.samples) == 1 && now.Sub(r.samples[0].at) > maxSampleAge {
		r.samples = slices.Delete(r.samples, 0, 1)
	}
	sample, alike := rateSample{now, map[bridgeKey][2]int64{}}, map[bridgeKey]int{}
	used := false
	for i := range ends {
		e := &ends[i]
		k := bridgeKey{peer: e.Peer, connector: e.Connector, accepted: e.Accepted}
		alike[k]++
		k.n = alike[k]
		sample.counts[k] = [2]int64{e.Sent, e.Received}
		used = used || e.Sent+e.Received > 0
		for _, old := range r.samples {
			// The counters of an accepted bridge start again with each link.
			if was, ok := old.counts[k]; ok && was[0] <= e.Sent && was[1] <= e.Received {
				seconds := max(now.Sub(old.at), minRateWindow).Seconds()
				e.Out.PerSecond = math.Round(10*float64(e.Sent-was[0])/seconds) / 10
				e.InPerSecond = math.Round(10*float64(e.Received-was[1])/seconds) / 10
				break
			}
		}
	}
	r.samples = append(r.samples, sample)
	return len(r.samples) > 1 || !used
}
