package history

import (
	"fmt"
	"hash/crc32"
	"slices"
	"sort"
	"time"

	"hopwire/internal/base/clip"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// period is the time between two rounds.
const period = 2 * time.Second

const retentionMs = int64(operate.HistoryRange / time.Millisecond)

// resolution divides time into slots, and says how many of those are kept.
type resolution struct{ stepMs, slots int64 }

var resolutions = [...]resolution{
	{period.Milliseconds(), 150},     // five minutes
	{30_000, 120},                    // an hour
	{300_000, retentionMs / 300_000}, // a day
}

// values are the figures of a series in one round or slot.
type values [7]float32

// The indexes of values; see operate.Sample. A bridge has 1 as its consumers while it runs.
const (
	messages = iota
	inFlight
	oldestMs
	consumers
	countIn
	countOut
	countForwarded
)

// The indexes of the values of usageKey.
const (
	memoryBytes = iota
	memoryLimit
	storeBytes
	storeLimit
	tempBytes
	tempLimit
	connections
)

// weight ranks a series by how much there is to see in it.
func (v *values) weight() float32 {
	return v[messages] + v[countIn] + v[countOut] + v[countForwarded]
}

// group is a kind of series that has its own limit.
type group uint8

const (
	ofBroker group = iota
	ofBridge
	ofDestination
	groups
)

// maxSeries limits the series of each group. A full series takes 18.5 kB.
var maxSeries = [groups]int{ofBroker: 3, ofBridge: 250, ofDestination: 1000}

// key names a series.
type key struct {
	group group
	kind  message.Kind // of a destination
	name  string
}

// The series of the whole broker.
var (
	totalsKey = key{name: "totals"}
	usageKey  = key{name: "usage"}
	// coverageKey has as its countIn the milliseconds over which the other series have counted. It is
	// 0 while the broker did not run.
	coverageKey = key{name: "coverage"}
)

func destinationKey(d message.Destination) key {
	return key{ofDestination, d.Kind, shorten(d.Name)}
}

func bridgeKey(name string) key { return key{group: ofBridge, name: shorten(name)} }

func (k key) destination() message.Destination {
	return message.Destination{Kind: k.kind, Name: k.name}
}

// onRequest reports whether a series is kept only after somebody has asked for it. Temporary
// destinations and advisory topics would push out the others.
func (k key) onRequest() bool { return k.destination().IsTemp() || k.destination().IsAdvisory() }

// merge combines two rounds or slots of the series.
func (k key) merge(a, b values) (v values) {
	for i := range v {
		v[i] = max(a[i], b[i])
	}
	if k == usageKey {
		return v
	}
	v[consumers] = min(a[consumers], b[consumers])
	for i := countIn; i <= countForwarded; i++ {
		v[i] = a[i] + b[i]
	}
	return v
}

// maxTextBytes limits each name and text that is kept.
const maxTextBytes = 250

// shorten shortens a long text. A checksum keeps long names apart.
func shorten(text string) string {
	if len(text) <= maxTextBytes {
		return text
	}
	const suffix = len("...12345678")
	return fmt.Sprintf("%s...%08x", clip.Bytes(text, maxTextBytes-suffix),
		crc32.ChecksumIEEE([]byte(text)))
}

// point has the values of its slot, and of the following ones up to the next point.
type point struct {
	slot   uint32
	values values
}

// track is a series at one resolution. Its values are 0 before its first point.
type track []point

// after returns the index of the first point after a slot.
func (t track) after(slot int64) int {
	return sort.Search(len(t), func(i int) bool { return int64(t[i].slot) > slot })
}

func (t track) at(slot int64) values { return t[:t.after(slot)].last() }

func (t track) last() values {
	if len(t) == 0 {
		return values{}
	}
	return t[len(t)-1].values
}

// maxPoints is the length of a full track: its slots, the current one, and one that is being added.
func (r resolution) maxPoints() int { return int(r.slots) + 2 }

// put sets the values from a slot on, which must not be before the last point.
func (t *track) put(r resolution, slot int64, v values) {
	points := *t
	if n := len(points); n > 0 && int64(points[n-1].slot) == slot {
		points = points[:n-1]
	}
	if points.last() != v {
		if n := len(points); n == cap(points) { // append would double a track that is nearly full
			points = append(make(track, 0, min(2*n+1, r.maxPoints())), points...)
		}
		points = append(points, point{uint32(slot), v})
	}
	if len(points) > 1 && int64(points[1].slot) <= slot-r.slots {
		points = slices.Delete(points, 0, points.after(slot-r.slots)-1)
	}
	*t = points
}

// series is the history of one destination or bridge, or a part of the broker's.
type series struct {
	current values  // of the latest round
	weight  float32 // the highest of its rounds, fading with time
	// unknownUntil is the last time at which it may have had values that were not kept.
	unknownUntil int64
	active       int64 // when it was created, or last had a value
	tracks       [len(resolutions)]track

	offered uint64 // the sampler's number of the last round in which it had values
}

// extend adds the current values as a round at the time now. The round before it was at last.
func (s *series) extend(k key, last, now int64) {
	for i, r := range resolutions {
		t, v := &s.tracks[i], s.current
		switch before, slot := last/r.stepMs, now/r.stepMs; {
		case slot == before && s.active <= last:
			v = k.merge(t.last(), v)
		case slot > before+1:
			t.put(r, before+1, values{})
		}
		t.put(r, now/r.stepMs, v)
	}
	if s.current != (values{}) {
		s.active = now
	}
}
