package history

import (
	"cmp"
	"slices"
	"sync"

	"hopwire/internal/base/clip"
	"hopwire/internal/manage/operate"
)

// The limits of the timeline. They apply to each kind, so that a flood of one spares the others.
const (
	maxOfKind = 200
	// An incident that repeats within repeatMs is counted. Beyond maxBurst different ones in that
	// time, the others are counted together.
	repeatMs = 60_000
	maxBurst = 30
	// maxAheadMs limits how far an incident is moved to keep the order. A larger difference comes from
	// a clock that has gone back.
	maxAheadMs = 1000
)

// burstText is the text of the incident that counts those beyond maxBurst.
const burstText = "more of this kind than can be listed"

type entry struct {
	operate.Incident
	unsaved  bool
	restored bool // it is from an earlier run, and no incident of this run repeats it
	// firstText is Text without a later cause. A restored entry has none.
	firstText string
}

// timeline holds the incidents, with times of the wall clock. Any goroutine may use it.
type timeline struct {
	mu     sync.Mutex
	byKind map[operate.IncidentKind][]entry // oldest first
	closed bool
	// bridgeMs is the time of the latest change of a bridge's state.
	bridgeMs int64
}

func isBridgeState(kind operate.IncidentKind) bool {
	return kind == operate.BridgeUp || kind == operate.BridgeDown || kind == operate.BridgeDegraded
}

// isState reports whether incidents of a kind set a state, which those of another kind end. The
// latest repetition of such an incident has an entry of its own, so that the last entry of a bridge
// or a destination is its present state.
func isState(kind operate.IncidentKind) bool {
	return isBridgeState(kind) || kind == operate.LastConsumerGone || kind == operate.ConsumerBack
}

// repeats reports whether two incidents of one kind count as the same. Most texts name a message or
// a client, and do not matter; that of an operator's action says what was done.
func repeats(a, b *operate.Incident) bool {
	return a.Destination == b.Destination && a.Bridge == b.Bridge && a.Reason == b.Reason &&
		a.By == b.By && (a.Kind != operate.OperatorAction || a.Text == b.Text)
}

func (t *timeline) add(x operate.Incident) {
	x.Destination, x.Bridge, x.Text, x.By = shorten(x.Destination), shorten(x.Bridge), shorten(x.Text),
		shorten(x.By)
	x.LastMs, x.Count = x.TimeMs, 1
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	// The timeline is ordered by time, and a bridge can go up and down within a millisecond.
	if ahead := t.bridgeMs - x.TimeMs; isBridgeState(x.Kind) && ahead >= 0 && ahead < maxAheadMs {
		x.TimeMs, x.LastMs = t.bridgeMs+1, t.bridgeMs+1
	}
	list := t.byKind[x.Kind]
	same, recent := find(list, &x)
	switch {
	case same >= 0 && isState(x.Kind):
		first, _ := find(list[:same], &list[same].Incident)
		if first >= 0 {
			list[first].repeat(list[same].LastMs)
			t.byKind[x.Kind] = slices.Delete(list, same, same+1)
		}
		same = -1
	case same < 0 && recent >= maxBurst:
		x = operate.Incident{Kind: x.Kind, TimeMs: x.TimeMs, LastMs: x.TimeMs, Count: 1, Text: burstText}
		same, _ = find(list, &x)
	}
	if same >= 0 {
		list[same].repeat(x.TimeMs)
		return
	}
	t.insert(entry{Incident: x, unsaved: true, firstText: x.Text})
	if isBridgeState(x.Kind) {
		t.bridgeMs = x.TimeMs
	}
}

// addCause implements Recorder.NoteLaterCause.
func (t *timeline) addCause(bridge, first, latest string) {
	text := first
	if latest != first {
		const room = maxTextBytes / 2 // the rest is for the latest cause
		text = clip.WithDots(first, room) + "; latest: " + latest
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.byKind[operate.BridgeDown]
	for i := len(list) - 1; i >= 0 && !t.closed; i-- {
		if e := &list[i]; !e.restored && e.Bridge == shorten(bridge) && e.firstText == shorten(first) {
			e.Text = shorten(text)
			e.unsaved = true
			return
		}
	}
}

func (e *entry) repeat(atMs int64) { e.LastMs, e.Count, e.unsaved = atMs, e.Count+1, true }

// find returns the index of the latest entry that x repeats, or else -1 and the number of recent
// entries.
func find(list []entry, x *operate.Incident) (same, recent int) {
	for i := len(list) - 1; i >= 0; i-- {
		e := &list[i]
		if ago := x.TimeMs - e.LastMs; e.restored || ago > repeatMs || ago < 0 {
			continue
		}
		if repeats(&e.Incident, x) {
			return i, 0
		}
		if x.TimeMs-e.TimeMs <= repeatMs {
			recent++
		}
	}
	return -1, recent
}

// insert adds an entry. If its kind is full, the destination or bridge with the most entries loses
// its oldest, so that one client that comes and goes all night does not erase the rest.
func (t *timeline) insert(e entry) {
	if t.byKind == nil {
		t.byKind = map[operate.IncidentKind][]entry{}
	}
	list := t.byKind[e.Kind]
	if len(list) >= maxOfKind {
		subject := func(i int) [2]string { return [2]string{list[i].Destination, list[i].Bridge} }
		counts, victim := map[[2]string]int{}, 0
		for i := range list {
			counts[subject(i)]++
		}
		for i := range list {
			if counts[subject(i)] > counts[subject(victim)] {
				victim = i
			}
		}
		list = slices.Delete(list, victim, victim+1)
	}
	at := len(list)
	for at > 0 && list[at-1].TimeMs > e.TimeMs {
		at--
	}
	t.byKind[e.Kind] = slices.Insert(list, at, e)
}

// restore adds an incident from the file, which has it again after each round in which it repeated.
// It replaces the entries that it counts.
func (t *timeline) restore(x operate.Incident) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if list := t.byKind[x.Kind]; list != nil {
		t.byKind[x.Kind] = slices.DeleteFunc(list, func(e entry) bool {
			return e.restored && e.TimeMs >= x.TimeMs && e.TimeMs <= x.LastMs && repeats(&e.Incident, &x)
		})
	}
	t.insert(entry{Incident: x, restored: true})
}

// close makes add do nothing.
func (t *timeline) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
}

// moveBack follows a wall clock that has just gone back to nowMs.
func (t *timeline) moveBack(ms, nowMs int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, list := range t.byKind {
		for i := range list {
			if e := &list[i]; !e.unsaved || e.LastMs > nowMs { // the others have the new time
				e.TimeMs, e.LastMs = e.TimeMs-ms, e.LastMs-ms
			}
		}
	}
}

// takeUnsaved returns the incidents that have changed since its last call. It also forgets those
// that are too old.
func (t *timeline) takeUnsaved(nowMs int64) (unsaved []operate.Incident) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for kind, list := range t.byKind {
		list = slices.DeleteFunc(list, func(e entry) bool { return nowMs-e.LastMs > retentionMs })
		t.byKind[kind] = list
		for i := range list {
			if e := &list[i]; e.unsaved {
				unsaved, e.unsaved = append(unsaved, e.Incident), false
			}
		}
	}
	return unsaved
}

// tieOrder puts a start before the other incidents of its millisecond, and a stop after them.
var tieOrder = map[operate.IncidentKind]int{operate.BrokerStarted: -1, operate.Failover: -1,
	operate.BrokerStopped: 1}

// list returns the incidents for which wanted is true, oldest first.
func (t *timeline) list(wanted func(*operate.Incident) bool) (out []operate.Incident) {
	t.mu.Lock()
	for _, list := range t.byKind {
		for i := range list {
			if x := &list[i].Incident; wanted(x) {
				out = append(out, *x)
			}
		}
	}
	t.mu.Unlock()
	slices.SortStableFunc(out, func(a, b operate.Incident) int {
		return cmp.Or(cmp.Compare(a.TimeMs, b.TimeMs), tieOrder[a.Kind]-tieOrder[b.Kind],
			cmp.Compare(a.Kind, b.Kind))
	})
	return out
}
