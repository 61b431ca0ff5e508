package history

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// counters are the low bits of the counters behind countIn, countOut and countForwarded.
type counters [3]uint32

func countersOf(in, out, forwarded int64) counters {
	return counters{uint32(in), uint32(out), uint32(forwarded)}
}

// count sets the counts of a round. A counter that has been reset, or has wrapped, counts nothing.
func (v *values) count(before, now counters) {
	for i := range now {
		if now[i] > before[i] {
			v[countIn+i] = float32(now[i] - before[i])
		}
	}
}

// previous is what the sampler remembers of every destination that has been used: 24 bytes.
type previous struct {
	id        uint64
	counters  counters
	consumed  bool // it had a consumer
	abandoned bool // its last consumer has gone
}

// candidate is a destination or bridge that has values but no series.
type candidate struct {
	change
	weight float32
}

// sampler makes rounds of a broker's readings. It only reads the table.
type sampler struct {
	table    *table
	incident func(operate.Incident)

	// before has the destinations of the last round by id. They are merged with this round's into
	// after, which takes no lookup.
	before, after []previous
	bridges       map[string]counters
	totals        counters

	// The round that is being made.
	number     uint64
	round      round
	wallMs     int64
	watched    map[key]bool // whether each has been offered
	sums       values
	threshold  [groups]float32 // the weight that a candidate must exceed
	candidates [groups][]candidate
}

// sample makes a round, without its time. The keys in watched get a series in any case.
func (s *sampler) sample(ctx context.Context, source Source, now time.Time, elapsed time.Duration,
	watched map[key]bool) (*round, *Figures, error) {
	s.begin(now, watched)
	rest := s.before
	f, err := source(ctx, func(readings []inspect.Reading) {
		for i := range readings {
			was := previous{id: readings[i].ID}
			for len(rest) > 0 && rest[0].id < was.id {
				rest = rest[1:]
			}
			if len(rest) > 0 && rest[0].id == was.id {
				was = rest[0]
			}
			s.after = append(s.after, s.addDestination(&readings[i], was))
		}
	})
	if err != nil {
		return nil, nil, err
	}
	s.addBridges(f.Bridges)
	s.addBroker(&f.Status, elapsed)
	s.end()
	return &s.round, f, nil
}

func (s *sampler) begin(now time.Time, watched map[key]bool) {
	s.number++
	s.round = round{changes: s.round.changes[:0]}
	s.wallMs, s.watched, s.sums, s.after = now.UnixMilli(), watched, values{}, s.after[:0]
	for g := range groups {
		s.threshold[g] = -1
		if s.table.count[g] == maxSeries[g] {
			s.threshold[g] = math.MaxFloat32
		}
	}
	for k, x := range s.table.series {
		s.threshold[k.group] = min(s.threshold[k.group], s.defence(k, x))
	}
}

// defence is the weight that a candidate must exceed to replace a series. The margin keeps similar
// ones from replacing each other in every round.
func (s *sampler) defence(k key, x *series) float32 {
	if _, watched := s.watched[k]; watched {
		return math.MaxFloat32
	}
	return 2 * x.weight
}

func (s *sampler) addDestination(r *inspect.Reading, was previous) previous {
	now := previous{id: r.ID, counters: countersOf(r.Enqueued, r.Dequeued, r.Forwarded),
		consumed: r.Consumers > 0}
	now.abandoned = !now.consumed && (was.consumed || was.abandoned)
	v := values{messages: float32(r.Messages), inFlight: float32(r.InFlight),
		oldestMs: float32(r.Oldest.Milliseconds()), consumers: float32(r.Consumers)}
	v.count(was.counters, now.counters)
	if v == (values{}) && now.abandoned == was.abandoned {
		return now
	}
	k := destinationKey(r.Name)
	s.offer(k, v)
	if r.Name.IsQueue() {
		s.sums[messages] += v[messages]
		s.sums[inFlight] += v[inFlight]
		s.sums[oldestMs] = max(s.sums[oldestMs], v[oldestMs])
	}
	if !r.Name.IsAdvisory() {
		s.sums[messages] += float32(r.TopicBacklog)
		s.sums[consumers] += v[consumers]
	}
	if now.abandoned != was.abandoned && !k.onRequest() {
		s.noteConsumers(r.Name, now.abandoned)
	}
	return now
}

func (s *sampler) noteConsumers(name message.Destination, gone bool) {
	x := operate.Incident{Kind: operate.ConsumerBack, TimeMs: s.wallMs, Destination: name.String()}
	if gone {
		x.Kind = operate.LastConsumerGone
	}
	s.incident(x)
}

func (s *sampler) addBridges(all []Bridge) {
	byName := make(map[string]Bridge, len(all))
	for _, b := range all {
		sum := byName[b.Name]
		byName[b.Name] = Bridge{Down: sum.Down || b.Down, Backlog: sum.Backlog + b.Backlog,
			Lag: max(sum.Lag, b.Lag), Forwarded: sum.Forwarded + b.Forwarded,
			Received: sum.Received + b.Received}
	}
	before := s.bridges
	s.bridges = make(map[string]counters, len(byName))
	for name, b := range byName {
		v := values{messages: float32(b.Backlog), oldestMs: float32(b.Lag.Milliseconds())}
		if !b.Down {
			v[consumers] = 1
		}
		s.bridges[name] = countersOf(b.Received, 0, b.Forwarded)
		v.count(before[name], s.bridges[name])
		s.offer(bridgeKey(name), v)
	}
}

func (s *sampler) addBroker(st *inspect.Status, elapsed time.Duration) {
	now := countersOf(st.Counts.Enqueued, st.Counts.Dequeued, st.Counts.Forwarded)
	s.sums.count(s.totals, now)
	s.totals = now
	s.offer(totalsKey, s.sums)
	s.offer(usageKey, values{connections: float32(st.Connections),
		memoryBytes: float32(st.MemoryBytes), memoryLimit: float32(st.MemoryLimitBytes),
		storeBytes: float32(st.StoreBytes), storeLimit: float32(st.StoreLimitBytes),
		tempBytes: float32(st.Spool.DiskBytes), tempLimit: float32(st.Spool.LimitBytes)})
	s.offer(coverageKey, values{countIn: float32(max(1, elapsed.Milliseconds()))})
}

// offer puts values into the round if their key has a series, and else makes it a candidate.
func (s *sampler) offer(k key, v values) {
	if v == (values{}) {
		return
	}
	if x := s.table.series[k]; x != nil {
		if x.offered != s.number && x.current != v {
			s.round.changes = append(s.round.changes, change{k, v})
		}
		x.offered = s.number
		return
	}
	c := candidate{change{k, v}, v.weight()}
	switch _, watched := s.watched[k]; {
	case watched:
		s.watched[k], c.weight = true, float32(math.Inf(1))
	case k.onRequest():
		return
	case c.weight <= s.threshold[k.group]:
		s.round.incomplete[k.group] = true
		return
	}
	s.candidates[k.group] = append(s.candidates[k.group], c)
	if len(s.candidates[k.group]) > 2*maxSeries[k.group] {
		best := s.rank(k.group)
		s.threshold[k.group] = max(s.threshold[k.group], best[len(best)-1].weight)
	}
}

// rank sorts a group's candidates, heaviest first, and drops those that cannot get a series.
func (s *sampler) rank(g group) []candidate {
	all := s.candidates[g]
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.weight, a.weight) })
	if len(all) > maxSeries[g] {
		s.candidates[g], s.round.incomplete[g] = all[:maxSeries[g]], true
	}
	return s.candidates[g]
}

func (s *sampler) end() {
	s.before, s.after = s.after, s.before
	for k, x := range s.table.series {
		if x.offered != s.number && x.current != (values{}) {
			s.round.changes = append(s.round.changes, change{key: k})
		}
	}
	for k, offered := range s.watched {
		if !offered && s.table.series[k] == nil {
			s.candidates[k.group] = append(s.candidates[k.group],
				candidate{change{key: k}, float32(math.Inf(1))})
		}
	}
	for g := range groups {
		s.admit(g)
		s.candidates[g] = nil
	}
}

// admit gives the candidates the free series of a group, and then those of much lighter ones.
func (s *sampler) admit(g group) {
	all := s.rank(g)
	free := min(len(all), maxSeries[g]-s.table.count[g])
	for _, c := range all[:free] {
		s.round.changes = append(s.round.changes, c.change)
	}
	if all = all[free:]; len(all) == 0 {
		return
	}
	s.round.incomplete[g] = true
	var holders []candidate
	for k, x := range s.table.series {
		if k.group == g {
			holders = append(holders, candidate{change{key: k}, s.defence(k, x)})
		}
	}
	slices.SortFunc(holders, func(a, b candidate) int { return cmp.Compare(a.weight, b.weight) })
	dropped := map[key]bool{}
	for i, c := range all[:min(len(all), len(holders))] {
		if c.weight <= holders[i].weight {
			break
		}
		dropped[holders[i].key] = true
		s.round.dropped = append(s.round.dropped, holders[i].key)
		s.round.changes = append(s.round.changes, c.change)
	}
	s.round.changes = slices.DeleteFunc(s.round.changes, func(c change) bool { return dropped[c.key] })
}
