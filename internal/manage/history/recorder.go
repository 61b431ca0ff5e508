package history

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage/operate"
)

// minJump is the smallest step of the wall clock that is an incident.
const minJump = 10 * time.Second

// Recorder keeps the history of one broker. Note and Query may be called from any goroutine.
type Recorder struct {
	// Member and PreviousMaster are addresses in a replicated group, or "". Set them before Run.
	Member, PreviousMaster string

	timeline timeline
	loaded   chan struct{} // closed when the file has been read

	// mu guards table and watched. The goroutine of Run, which alone changes table, reads it without.
	mu      sync.Mutex
	table   *table
	watched map[key]time.Time // when each was last asked for

	sampler   sampler
	file      file
	feeds     feeds
	records   encoder
	freeBytes int64 // on the store's disk, at the last round
	sampled   bool  // there has been a round since the start
	stopped   bool
}

// New returns a recorder whose history is in the file at path, or only in memory if that is "".
func New(path string, log *slog.Logger) *Recorder {
	r := &Recorder{loaded: make(chan struct{}), table: newTable(), watched: map[key]time.Time{},
		file: file{path: path, log: log}, freeBytes: -1}
	r.sampler = sampler{table: r.table, incident: r.Note}
	return r
}

// Note adds an incident, which needs no LastMs and Count. It does not wait for a round or for I/O.
func (r *Recorder) Note(x operate.Incident) { r.timeline.add(x) }

// NoteLaterCause adds the latest cause of an outage to the bridgeDown incident that has the text
// first. It replaces a cause that was added before.
func (r *Recorder) NoteLaterCause(bridge, first, latest string) {
	r.timeline.addCause(bridge, first, latest)
}

// NoteStop adds the last incident: what a stop does to bridges and consumers is none.
func (r *Recorder) NoteStop(why string) {
	r.Note(operate.Incident{Kind: operate.BrokerStopped, TimeMs: time.Now().UnixMilli(), Text: why})
	r.timeline.close()
}

// Run reads the file, and then does a round every period until ctx ends. The caller must be the
// store's master.
func (r *Recorder) Run(ctx context.Context, source Source) {
	r.load()
	defer func() { r.stop(time.Now()) }()
	// Rounds keep away from the edges of their slots, and from those of other brokers on the machine.
	phase := period/10 + rand.N(period/2)
	for last := time.Now().Add(-period); ; {
		now := time.Now()
		if r.Round(ctx, source, now, now.Sub(last)) != nil {
			return
		}
		last, now = now, time.Now()
		if rungroup.Sleep(ctx, now.Truncate(period).Add(period+phase).Sub(now)) != nil {
			return
		}
	}
}

func (r *Recorder) load() {
	defer close(r.loaded)
	isCopy := r.file.adoptCopy()
	lastMs, isUnfinished := r.readFile()
	switch {
	case !isUnfinished:
	case !isCopy:
		r.noteCrash(lastMs, about(r.Member, ownCrashText))
	case time.Since(time.UnixMilli(lastMs)) <= maxTakeover:
		r.noteCrash(lastMs, about(r.PreviousMaster, "this is the last sample of the previous master;"+
			" it was probably killed, or its machine or its network failed"))
	}
}

// about puts the address of a member, which may be "", before a text.
func about(member, text string) string {
	if member == "" {
		return text
	}
	return member + ": " + text
}

const ownCrashText = "this is its last stored sample; it was probably killed, or its machine failed"

// readFile returns the time of the file's last round, and whether no stop follows that round.
func (r *Recorder) readFile() (lastMs int64, isUnfinished bool) {
	l := loader{table: r.table, timeline: &r.timeline}
	isWhole := r.file.load(&l)
	return r.table.last - r.table.skew, isWhole && !l.stopped && r.table.last > 0
}

func (r *Recorder) noteCrash(atMs int64, text string) {
	r.timeline.restore(operate.Incident{Kind: operate.BrokerCrashed, TimeMs: atMs, LastMs: atMs,
		Count: 1, Text: text})
}

// Round samples the broker and saves the result. elapsed is the time since the last round, by the
// monotonic clock. It must not be called while Run runs.
func (r *Recorder) Round(ctx context.Context, source Source, now time.Time, elapsed time.Duration,
) error {
	skew := r.followClock(now.UnixMilli(), elapsed)
	next, figures, err := r.sampler.sample(ctx, source, now, elapsed, r.takeWatched(now))
	r.mu.Lock()
	r.table.skew = skew
	if err == nil {
		next.time = min(now.UnixMilli()+skew, maxTime)
		r.table.apply(next)
	}
	r.mu.Unlock()
	if err != nil {
		return err
	}
	r.sampled, r.freeBytes = true, figures.Status.StoreFreeBytes
	r.records.round(next)
	r.save(now)
	return nil
}

// followClock deals with a jump of the wall clock, and returns the table's skew after it.
func (r *Recorder) followClock(wallMs int64, elapsed time.Duration) (skew int64) {
	t := r.table
	jumpMs := wallMs + t.skew - t.last - elapsed.Milliseconds()
	jump := (time.Duration(jumpMs) * time.Millisecond).Round(time.Second)
	note := func(text string) {
		if jump.Abs() >= minJump {
			r.Note(operate.Incident{Kind: operate.ClockJumped, TimeMs: wallMs,
				Text: fmt.Sprintf(text, jump.Abs())})
		}
	}
	if wallMs+t.skew < t.last {
		r.timeline.moveBack(-jumpMs, wallMs)
		r.file.current = false
		r.feeds.end(false) // no record says that the past has moved, so the slaves need it all again
		note("back by %v; the earlier history was moved with it")
		return t.skew - jumpMs
	}
	if r.sampled {
		note("forward by %v, or the machine was suspended")
	}
	return t.skew
}

// save writes the collected records, and the incidents that have changed.
func (r *Recorder) save(now time.Time) {
	for _, x := range r.timeline.takeUnsaved(now.UnixMilli()) {
		r.records.incident(&x)
	}
	r.feeds.publish(r.records.data, r.snapshot) // before the disk, which may hang
	r.file.save(r.records.data, r.freeBytes, r.snapshot)
	r.records.data = r.records.data[:0]
}

func (r *Recorder) stop(now time.Time) {
	r.stopped, r.file.pause = true, 0
	r.records.stop()
	r.save(now)
	r.feeds.end(true)
}

// snapshot writes a whole file, in pieces.
func (r *Recorder) snapshot(w io.Writer) error {
	const pieceBytes = 64 << 10
	e := encoder{fmt.Appendf(nil, "%s%d\n", magic, version)}
	e.table(r.table)
	for k, s := range r.table.series {
		e.series(k, s)
		if len(e.data) >= pieceBytes {
			if _, err := w.Write(e.data); err != nil {
				return err
			}
			e.data = e.data[:0]
		}
	}
	for _, x := range r.timeline.list(func(*operate.Incident) bool { return true }) {
		e.incident(&x)
	}
	if r.stopped {
		e.stop()
	}
	_, err := w.Write(e.data)
	return err
}

// A destination or bridge keeps or gets a series for watchTime after a query, however light it is,
// so that its page in the console has a chart. That holds for maxWatched at a time.
const (
	watchTime  = time.Minute
	maxWatched = 20
)

// watch must be called with mu held.
func (r *Recorder) watch(k key, now time.Time) {
	if _, is := r.watched[k]; is || len(r.watched) < maxWatched {
		r.watched[k] = now
	}
}

func (r *Recorder) takeWatched(now time.Time) map[key]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.watched, func(_ key, at time.Time) bool { return now.Sub(at) > watchTime })
	keys := make(map[key]bool, len(r.watched))
	for k := range r.watched {
		keys[k] = false
	}
	return keys
}
