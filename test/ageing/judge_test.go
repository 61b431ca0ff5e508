package ageing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// maxGrowth is how much larger a figure may be at the end than at half time.
const maxGrowth = 1.2

// quantity is something that is measured of a broker at rest.
type quantity struct {
	name string
	unit unit
	// noise is a growth that passes even if it is more than maxGrowth, because the figure moves that
	// much on a broker that does not age.
	noise float64
	// fills means that it is still rising at half time in any run below the full size, which
	// therefore does not judge its growth.
	fills bool
	// warmUp replaces noise in those runs.
	warmUp float64

	// A table of "What grows with age" in the manual has these.
	allocatedBy string  // a part of a function's name in a heap profile
	bound       float64 // the size at which it stops
	neverFull   bool    // not even the full size fills it, so only its bound is checked
}

type unit struct {
	format string
	size   float64
}

var (
	megabytes    = unit{"%.2f MB", 1e6}
	kilobytes    = unit{"%.1f kB", 1e3}
	milliseconds = unit{"%.0f ms", 1e-3}
	count        = unit{"%.0f", 1}
	multiple     = unit{"%.2f times a new broker's", 1}
)

func (u unit) show(value float64) string { return fmt.Sprintf(u.format, value/u.size) }

// writeBuffer is the size of the store's memtables. It has two or three of them at any time, and
// each has a log on disk.
const writeBuffer = 16 << 20

var (
	liveHeap = &quantity{name: "live heap", unit: megabytes, fills: true, noise: writeBuffer}
	// otherHeap is the figure that shows a small leak. Its pools take some millions of messages
	// to reach their size.
	otherHeap = &quantity{name: "heap outside the tables", unit: megabytes, warmUp: 6e6}

	disk = &quantity{name: "disk", unit: megabytes, fills: true, noise: writeBuffer}
	// The store leaves up to a write buffer of garbage in its tables.
	diskData = &quantity{name: "disk without logs", unit: megabytes, fills: true, noise: writeBuffer}
	// storedState is what the store has apart from its duplicate detection, so it shows a small leak
	// on disk.
	storedState = &quantity{name: "stored state", unit: kilobytes}
	// storedSubscribers is a part of storedState, and is judged only as that.
	storedSubscribers = &quantity{name: "subscribers in the stored state", unit: kilobytes}
	// storedVisitors is not in storedState, and awaitVisitorsForgotten checks it.
	storedVisitors = &quantity{name: "stored records of visitors", unit: count}
	// The bounds are those of the manual, for the destinations of this load.
	storedDuplicates = &quantity{name: "stored duplicate-detection records", unit: count,
		bound: 500_000, neverFull: true}
	storedProducers = &quantity{name: "stored producers", unit: count, bound: 1000, neverFull: true}

	// The store has between one and a dozen tables open, depending on its last compaction.
	openFiles     = &quantity{name: "open files", unit: count, noise: 10}
	otherFiles    = &quantity{name: "open files outside the store", unit: count}
	goroutines    = &quantity{name: "goroutines", unit: count}
	destinations  = &quantity{name: "destinations", unit: count}
	subscriptions = &quantity{name: "durable subscriptions", unit: count}

	// A start after a crash replays the log, which has between nothing and a write buffer.
	restart = &quantity{name: "restart", unit: milliseconds, fills: true, noise: 0.25}
	// The starts after that have nothing to replay, so they show a small growth.
	restartCPU = &quantity{name: "CPU of a second restart", unit: multiple, fills: true}
	// Those starts get a new broker's history, because the broker's own history fills for a day. With
	// its own history, a start may need more at the end, but only in proportion to the file's size.
	restartWithHistory = &quantity{name: "CPU of a second restart with the history", unit: multiple,
		fills: true}
	historyFile = &quantity{name: "history's file", unit: kilobytes, bound: 60e6, neverFull: true}
)

var storeBuffers = &quantity{name: "store's buffers", unit: megabytes,
	allocatedBy: "cockroachdb/pebble", bound: 230 << 20, fills: true, noise: writeBuffer}

var tables = []*quantity{
	storeBuffers,
	{name: "duplicate-detection records", unit: megabytes, allocatedBy: "audit.(*Records)",
		bound: 70e6, neverFull: true},
	{name: "claims", unit: megabytes, allocatedBy: "roaming.(*generations", bound: 20e6,
		neverFull: true},
	{name: "history", unit: megabytes, allocatedBy: "hopwire/internal/manage/history.", bound: 30e6,
		neverFull: true},
	// Two queues of the load have message groups.
	{name: "message groups", unit: megabytes, allocatedBy: "groups.(*order).groupOf",
		bound: 2 * 4096 * 300, neverFull: true},
	// Each of the load's 34 destinations remembers 1,024 producers, of which most have sent few
	// messages. Some destinations see fewer than that until the last round.
	{name: "producers' sequence numbers", unit: megabytes, allocatedBy: "audit.(*Producers)",
		bound: 34 * 1024 * 400, neverFull: true},
}

var quantities = slices.Concat([]*quantity{liveHeap, otherHeap}, tables, []*quantity{disk, diskData,
	storedState, storedSubscribers, storedVisitors, storedDuplicates, storedProducers, openFiles,
	otherFiles, goroutines, destinations, subscriptions, restart, restartCPU, restartWithHistory,
	historyFile})

// sample has the figures of one rest.
type sample map[*quantity]float64

func (x sample) has(q *quantity) bool {
	_, measured := x[q]
	return measured
}

func (x sample) String() string {
	var parts []string
	for _, q := range quantities {
		if x.has(q) {
			parts = append(parts, q.name+" "+q.unit.show(x[q]))
		}
	}
	return strings.Join(parts, "; ")
}

// verdict compares a quantity's figures at half time and at the end.
type verdict struct {
	*quantity
	half, end float64
	mayGrow   bool
	allowance float64
	// inTables is the part of the growth that is in tables which are still filling.
	inTables float64
}

func (v verdict) hasAged() bool {
	if v.bound > 0 && v.end > v.bound {
		return true
	}
	end := v.end - v.inTables
	return !v.mayGrow && end > v.half*maxGrowth && end-v.half > v.allowance
}

func (v verdict) String() string {
	return fmt.Sprintf("%s: %s at half time, %s at the end", v.name, v.unit.show(v.half),
		v.unit.show(v.end))
}

// judge compares the first half of the samples with the second.
func judge(samples []sample, z size) (all []verdict) {
	first, second := samples[:len(samples)/2], samples[len(samples)/2:]
	for _, q := range quantities {
		isMeasured := slices.ContainsFunc(samples, func(x sample) bool { return x.has(q) })
		if !isMeasured || q == storedSubscribers || q == storedVisitors {
			continue
		}
		v := verdict{quantity: q, half: q.typical(first), end: q.typical(second)}
		v.mayGrow = q.neverFull || (q.fills && z != full)
		v.allowance = q.noise
		if z != full {
			v.allowance = max(q.noise, q.warmUp)
		}
		for _, table := range tables {
			if q == liveHeap && table.neverFull {
				v.inTables += max(0, table.typical(second)-table.typical(first))
			}
		}
		if q == restartWithHistory {
			v.inTables = growthOfReadingHistory(first, second)
		}
		all = append(all, v)
	}
	return all
}

// growthOfReadingHistory returns how much more CPU a start needs at the end, if each byte of the
// history costs as much as at half time.
func growthOfReadingHistory(first, second []sample) float64 {
	reading := max(0, restartWithHistory.typical(first)-restartCPU.typical(first))
	before := historyFile.typical(first)
	return reading * max(0, historyFile.typical(second)-before) / max(1, before)
}

// typical returns the median of some samples.
func (q *quantity) typical(samples []sample) float64 {
	var values []float64
	for _, x := range samples {
		values = append(values, x[q])
	}
	slices.Sort(values)
	return values[len(values)/2]
}

func TestTheJudgeTellsGrowthFromNoise(t *testing.T) {
	const mb = 1e6
	claims := tables[2]
	for _, c := range []struct {
		name    string
		q       *quantity
		z       size
		values  []float64 // three before half time, and three before the end
		hasAged bool
	}{
		{"a fifth more", otherFiles, full, []float64{30, 30, 30, 36, 36, 36}, false},
		{"more than a fifth", otherFiles, full, []float64{30, 30, 30, 37, 37, 37}, true},
		{"one high sample at the end", otherFiles, full, []float64{30, 30, 30, 30, 30, 90}, false},
		{"one high sample at half time", otherFiles, full, []float64{30, 30, 90, 60, 60, 60}, true},
		{"a history within its bound", historyFile, full, []float64{0, 0, 0, mb, mb, mb}, false},
		{"a history above its bound", historyFile, short, []float64{0, 0, 0, 7e7, 7e7, 7e7}, true},
		{"from nothing", subscriptions, full, []float64{0, 0, 0, 1, 1, 1}, true},
		{"within the noise", restart, full, []float64{0.1, 0.1, 0.1, 0.3, 0.3, 0.3}, false},
		{"beyond the noise", restart, full, []float64{0.1, 0.1, 0.1, 0.4, 0.4, 0.4}, true},
		{"a disk in a short run", disk, short, []float64{0, 0, 0, 20 * mb, 20 * mb, 20 * mb}, false},
		{"a disk in a full run", disk, full, []float64{0, 0, 0, 20 * mb, 20 * mb, 20 * mb}, true},
		{"a heap in a short run", otherHeap, short, []float64{0, 0, 0, mb, mb, mb}, false},
		{"a heap in a full run", otherHeap, full, []float64{0, 0, 0, mb, mb, mb}, true},
		{"a table below its bound", claims, full, []float64{0, 0, 0, mb, mb, mb}, false},
		{"a table above its bound", claims, short, []float64{0, 0, 0, 21 * mb, 21 * mb, 21 * mb}, true},
	} {
		var samples []sample
		for _, value := range c.values {
			samples = append(samples, sample{c.q: value})
		}
		if v := judge(samples, c.z)[0]; v.hasAged() != c.hasAged {
			t.Errorf("%s: hasAged = %v, want %v; %v", c.name, v.hasAged(), c.hasAged, v)
		}
	}
}

func TestOnlyTheSizeOfTheHistoryExcusesASlowerStart(t *testing.T) {
	half := sample{restartCPU: 1, restartWithHistory: 1.5, historyFile: 100e3}
	for _, c := range []struct {
		name                          string
		withoutHistory, with, history float64
		aged                          []*quantity
	}{
		{"twice the history takes twice the time", 1, 2, 200e3, nil},
		{"twice the history takes four times the time", 1, 3, 200e3, []*quantity{restartWithHistory}},
		{"the same history takes twice the time", 1, 2, 100e3, []*quantity{restartWithHistory}},
		{"the store takes longer", 1.25, 2.25, 200e3, []*quantity{restartCPU}},
	} {
		end := sample{restartCPU: c.withoutHistory, restartWithHistory: c.with, historyFile: c.history}
		for _, v := range judge([]sample{half, end}, full) {
			if want := slices.Contains(c.aged, v.quantity); v.hasAged() != want {
				t.Errorf("%s: hasAged = %v, want %v; %v", c.name, v.hasAged(), want, v)
			}
		}
	}
}
