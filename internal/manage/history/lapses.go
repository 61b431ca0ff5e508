package history

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
)

// LapsesFileName is the name of the file of Lapses, which lies beside the history's file.
const LapsesFileName = "hopwire-lapses"

// LapseKind is a way in which a broker itself fails.
type LapseKind string

// The kinds of lapses.
const (
	Crash      LapseKind = "crash"      // the process ended without a clean stop, or with an error
	Pause      LapseKind = "pause"      // the process stood still for at least minPause
	Election   LapseKind = "election"   // its group replaced a master, and nobody had asked for that
	BrokenLink LapseKind = "brokenLink" // a running bridge ended, and neither side was stopping
)

const (
	// lapseTick is how often Lapses looks at the clock, and writes what has changed.
	lapseTick = time.Second
	// minPause is how late a tick must be to count as a pause. A busy machine delays it by less.
	minPause = 2 * time.Second
	// maxLapsesOfKind limits the lapses that are kept of each kind. The oldest are dropped.
	maxLapsesOfKind = 200
	// closeWait is how long Close waits for a disk that may hang.
	closeWait = time.Second
)

// lapse is one occurrence.
type lapse struct {
	Kind   LapseKind `json:"kind"`
	TimeMs int64     `json:"timeMs"`
	Peer   string    `json:"peer,omitempty"` // of a BrokenLink
	Text   string    `json:"text,omitempty"` // details
}

// lapsesFile is the content of the file, as JSON.
type lapsesFile struct {
	Version int `json:"version"`
	// Process identifies the process that is running the broker. A clean stop clears it, so another
	// process that finds it knows of a crash.
	Process string `json:"process,omitempty"`
	// Master is the address of the member if that process is the master of its group, or "".
	Master string  `json:"master,omitempty"`
	Lapses []lapse `json:"lapses"` // oldest first
}

const lapsesVersion = 1

// thisProcess is no process id, because that is the same each time in a container.
var thisProcess = sync.OnceValue(rand.Text)

// Lapses counts a broker's own failures, and keeps them across restarts. Unlike a Recorder, it also
// runs in a slave of a replicated group. Any goroutine may call its methods, and only Close waits.
type Lapses struct {
	log   *slog.Logger
	group *rungroup.Group
	paths chan string   // receives the argument of Open
	ended chan struct{} // closed after the last write
	open  sync.Once

	mu        sync.Mutex
	all       []lapse // oldest first
	isUnsaved bool
	master    string // see SetMaster
	hasFailed bool   // the argument of Close

	path   string // "" until the file is loaded; it belongs to the goroutine
	warned bool   // a failure to write has been logged
}

// WatchLapses starts to look for pauses. The count is only in memory until Open.
func WatchLapses(log *slog.Logger) *Lapses {
	l := &Lapses{log: log, group: rungroup.New(context.Background()), paths: make(chan string, 1),
		ended: make(chan struct{})}
	l.group.Go("lapses", func(ctx context.Context) error {
		defer close(l.ended)
		l.run(ctx)
		return nil
	})
	return l
}

// Open adds the lapses of earlier runs from a file, and keeps that file up to date. The caller must
// hold the lock of the file's directory. Only the first call counts, and a path of "" is no file.
func (l *Lapses) Open(path string) { l.open.Do(func() { l.paths <- path }) }

// Close ends the watching. If the broker has failed, its next start counts a crash.
func (l *Lapses) Close(hasFailed bool) {
	l.mu.Lock()
	l.hasFailed = hasFailed
	l.mu.Unlock()
	l.group.Stop()
	select {
	case <-l.ended:
	case <-time.After(closeWait):
	}
}

// LastMasterText and an address are the text of an Election.
const LastMasterText = "the last master to fail was "

// SetMaster records the member's address while it is the master, and otherwise "". The others count
// an election if a master crashes, and so must that member, or each would know only some of them.
func (l *Lapses) SetMaster(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isUnsaved = l.isUnsaved || l.master != address
	l.master = address
}

// Note counts a lapse that happens now.
func (l *Lapses) Note(kind LapseKind, peer, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(lapse{Kind: kind, TimeMs: time.Now().UnixMilli(), Peer: shorten(peer), Text: shorten(text)})
}

// add must be called with mu held.
func (l *Lapses) add(x lapse) {
	// Two brokers can have several links, which tend to break together.
	const sameOccasionMs = 1000
	first, ofKind := -1, 0
	for i, old := range slices.Backward(l.all) {
		if old.Kind != x.Kind {
			continue
		}
		if ago := x.TimeMs - old.TimeMs; x.Peer != "" && old.Peer == x.Peer && ago >= 0 &&
			ago < sameOccasionMs {
			return
		}
		first = i
		ofKind++
	}
	if ofKind >= maxLapsesOfKind {
		l.all = slices.Delete(l.all, first, first+1)
	}
	l.all = append(l.all, x)
	l.isUnsaved = true
}

func (l *Lapses) run(ctx context.Context) {
	for {
		began := time.Now()
		select {
		case path := <-l.paths:
			l.load(path)
		case <-time.After(lapseTick):
			if late := time.Since(began) - lapseTick; late >= minPause {
				length := "at least " + late.Truncate(time.Second).String()
				l.log.Warn("the process has stood still; check the machine's CPU, memory and hypervisor",
					"for", length)
				l.Note(Pause, "", "the last pause lasted "+length)
			}
		case <-ctx.Done():
			l.save(true)
			return
		}
		l.save(false)
	}
}

// readLapses returns no lapses if the file is missing or damaged, or has another version.
func readLapses(path string) (stored lapsesFile) {
	const maxBytes = 4 << 20
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxBytes { // a pipe would block
		return lapsesFile{}
	}
	data, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(data, &stored) != nil || stored.Version != lapsesVersion {
		return lapsesFile{}
	}
	return stored
}

func (l *Lapses) load(path string) {
	stored := readLapses(path)
	l.path = path
	nowMs := time.Now().UnixMilli()
	l.mu.Lock()
	defer l.mu.Unlock()
	ofThisRun := l.all
	l.all = nil
	for _, x := range stored.Lapses {
		if ago := nowMs - x.TimeMs; ago >= 0 && ago < retentionMs {
			l.add(lapse{Kind: x.Kind, TimeMs: x.TimeMs, Peer: shorten(x.Peer), Text: shorten(x.Text)})
		}
	}
	if stored.Process != "" && stored.Process != thisProcess() {
		l.add(lapse{Kind: Crash, TimeMs: nowMs})
		if stored.Master != "" {
			l.add(lapse{Kind: Election, TimeMs: nowMs, Text: shorten(LastMasterText + stored.Master)})
		}
	}
	for _, x := range ofThisRun {
		l.add(x)
	}
	l.isUnsaved = true
}

// save never syncs, for the same reason as the history's file.
func (l *Lapses) save(isLast bool) {
	l.mu.Lock()
	if l.path == "" || (!l.isUnsaved && !isLast) {
		l.mu.Unlock()
		return
	}
	content := lapsesFile{Version: lapsesVersion, Lapses: slices.Clone(l.all)}
	if !isLast || l.hasFailed {
		content.Process = thisProcess()
		content.Master = l.master
	}
	l.isUnsaved = false
	l.mu.Unlock()

	err := replaceFile(l.path, func(w io.Writer) error { return json.NewEncoder(w).Encode(content) })
	if err == nil {
		return
	}
	l.mu.Lock()
	l.isUnsaved = true
	l.mu.Unlock()
	// The Recorder may be about to create the directory. It also warns of a disk that takes no writes.
	if !l.warned && !errors.Is(err, fs.ErrNotExist) {
		l.warned = true
		l.log.Info("crashes and pauses are counted only in memory for now", "error", err)
	}
}
