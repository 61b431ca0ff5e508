package history

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// maxPeaks limits the peaks of destinations, and those of bridges.
const maxPeaks = 10

// mergedSeconds are the steps into which samples are merged.
var mergedSeconds = []int64{2, 4, 10, 30, 60, 120, 300, 600, 900, 1800, 3600}

// Query is an operate.HistoryQuery whose destination has been parsed.
type Query struct {
	Destination message.Destination
	Bridge      string
	RangeMs     int64
	MaxSamples  int
	Now         time.Time
}

func (q *Query) key() key {
	switch {
	case !q.Destination.IsZero():
		return destinationKey(q.Destination)
	case q.Bridge != "":
		return bridgeKey(q.Bridge)
	}
	return totalsKey
}

// Query returns a history without the broker's name. known is false for a destination or bridge
// that has neither a series nor an incident, because it is idle or does not exist.
func (r *Recorder) Query(ctx context.Context, q Query) (h *operate.History, known bool, err error) {
	select {
	case <-r.loaded:
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	k := q.key()
	q.RangeMs = min(cmp.Or(q.RangeMs, retentionMs), retentionMs)
	r.mu.Lock()
	h = r.table.history(k, &q)
	known = k == totalsKey || r.table.series[k] != nil
	if known && k != totalsKey {
		r.watch(k, q.Now)
	}
	r.mu.Unlock()
	if k.group == ofDestination {
		h.Destination = q.Destination.String()
	}
	h.Bridge = q.Bridge
	destination, bridge := shorten(h.Destination), shorten(h.Bridge)
	h.Incidents = r.timeline.list(func(x *operate.Incident) bool {
		own := destination != "" && x.Destination == destination || bridge != "" && x.Bridge == bridge
		known = known || own
		general := x.Destination == "" && (bridge == "" || x.Bridge == "")
		return x.LastMs >= h.ToMs-q.RangeMs && (own || general || k == totalsKey)
	})
	return h, known, nil
}

// Read answers a query from the files of a slave: from its copy of the master's history, or else
// from the times when it was the master itself. It changes neither file.
func Read(ctx context.Context, path, broker string, q Query) (*operate.History, error) {
	r := New(path, slog.New(slog.DiscardHandler))
	if hasNewerCopy(path) {
		r.file.path += copySuffix
		r.readFile() // it has no stop while the master runs
	} else if lastMs, isUnfinished := r.readFile(); isUnfinished {
		r.noteCrash(lastMs, ownCrashText)
	}
	close(r.loaded)
	h, known, err := r.Query(ctx, q)
	if err != nil {
		return nil, err
	}
	if !known || len(h.Samples)+len(h.Incidents) == 0 {
		return nil, message.Errorf(message.NotFound, "a slave of broker %s has no such history; ask"+
			" the master", broker)
	}
	h.Broker = broker
	return h, nil
}

// Watch gives the destination or bridge of a query a series from the next round on.
func (r *Recorder) Watch(q Query) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watch(q.key(), q.Now)
}

// window is a range of slots at one resolution.
type window struct {
	resolution  int
	first, last int64
}

// history returns the samples and peaks of a query, at the finest resolution that has them all.
func (t *table) history(k key, q *Query) *operate.History {
	now := max(q.Now.UnixMilli()+t.skew, t.last)
	from, unknown := max(now-q.RangeMs, cmp.Or(t.first, now)), t.unknownUntil(k)
	if s := t.series[k]; s != nil {
		unknown = s.unknownUntil
	}
	h := &operate.History{ToMs: now - t.skew, Partial: unknown >= from}
	from = max(from, unknown)
	i := slices.IndexFunc(resolutions[:], func(r resolution) bool {
		return now-from <= r.stepMs*r.slots
	})
	stepMs := resolutions[i].stepMs
	w := window{i, from / stepMs, t.last / stepMs}
	if h.Partial {
		w.first++
	}
	h.FromMs, h.StepMs = from-t.skew, stepMs
	for _, seconds := range mergedSeconds {
		if ms := seconds * 1000; ms%stepMs == 0 && q.MaxSamples > 0 &&
			now/h.StepMs-from/h.StepMs >= int64(q.MaxSamples) {
			h.StepMs = ms
		}
	}
	h.Samples = t.samples(k, w, h.StepMs/stepMs)
	if k == totalsKey {
		h.DestinationPeaks, h.BridgePeaks = t.peaks(ofDestination, w), t.peaks(ofBridge, w)
	}
	return h
}

func (t *table) track(k key, w window) track {
	if s := t.series[k]; s != nil {
		return s.tracks[w.resolution]
	}
	return nil
}

// samples merges stride slots into each sample.
func (t *table) samples(k key, w window, stride int64) (out []operate.Sample) {
	own, usage, coverage := t.track(k, w), t.track(usageKey, w), t.track(coverageKey, w)
	for start := w.first - w.first%stride; start <= w.last; start += stride {
		var v, u values
		var coveredMs float32
		for slot := max(start, w.first); slot < start+stride && slot <= w.last; slot++ {
			ms := coverage.at(slot)[countIn]
			switch {
			case ms == 0:
			case coveredMs == 0:
				v, u = own.at(slot), usage.at(slot)
			default:
				v, u = k.merge(v, own.at(slot)), usageKey.merge(u, usage.at(slot))
			}
			coveredMs += ms
		}
		if coveredMs > 0 {
			s := sampleOf(k, v, u, coveredMs)
			s.TimeMs = start*resolutions[w.resolution].stepMs - t.skew
			out = append(out, s)
		}
	}
	return out
}

func sampleOf(k key, v, u values, coveredMs float32) operate.Sample {
	perSecond := func(i int) float64 { return math.Round(1e6*float64(v[i])/float64(coveredMs)) / 1e3 }
	s := operate.Sample{Messages: int64(v[messages]), InFlight: int64(v[inFlight]),
		OldestMs: int64(v[oldestMs]), Consumers: int64(v[consumers]), InPerSecond: perSecond(countIn),
		OutPerSecond: perSecond(countOut), ForwardedPerSecond: perSecond(countForwarded)}
	switch k.group {
	case ofBridge:
		s.Down, s.Consumers = s.Consumers == 0, 0
	case ofBroker:
		s.Usage = &operate.Usage{Connections: int64(u[connections]),
			MemoryBytes: int64(u[memoryBytes]), MemoryLimitBytes: int64(u[memoryLimit]),
			StoreBytes: int64(u[storeBytes]), StoreLimitBytes: int64(u[storeLimit]),
			TempBytes: int64(u[tempBytes]), TempLimitBytes: int64(u[tempLimit])}
	}
	return s
}

// peaks returns the largest backlogs of a group, largest first.
func (t *table) peaks(g group, w window) (out []operate.Peak) {
	for k, s := range t.series {
		if k.group != g || w.first > w.last {
			continue
		}
		points := s.tracks[w.resolution]
		most, slot := points.at(w.first)[messages], w.first
		for _, p := range points[points.after(w.first):] {
			if p.values[messages] > most {
				most, slot = p.values[messages], int64(p.slot)
			}
		}
		if most == 0 {
			continue
		}
		peak := operate.Peak{Name: k.name, Messages: int64(most),
			TimeMs: slot*resolutions[w.resolution].stepMs - t.skew}
		if g == ofDestination {
			peak.Name = k.destination().String()
		}
		out = append(out, peak)
	}
	slices.SortFunc(out, func(a, b operate.Peak) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Name, b.Name))
	})
	return out[:min(len(out), maxPeaks)]
}
