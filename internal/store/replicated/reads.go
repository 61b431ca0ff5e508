package replicated

import (
	"context"
	"io"
	"sync"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
)

// readWatch collects what the member learns of the store's reads. It is safe for concurrent use.
type readWatch struct {
	mu      sync.Mutex
	running int
	ended   uint64
	failure error // of a read since the last call of Reads
	// unreadable is the error at which the scrub keeps failing, or nil.
	unreadable error
}

// begin notes the start of a read of limited size. Other reads may take long on a sound disk.
func (w *readWatch) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running++
}

func (w *readWatch) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	w.ended++
}

// noteError takes the error of any read.
func (w *readWatch) noteError(err error) {
	if store.IsFailedRead(err) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.failure = err
	}
}

func (w *readWatch) setUnreadable(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unreadable = err
}

// Reads implements member.Host.
func (n *node) Reads() member.Reads {
	w := &n.reads
	w.mu.Lock()
	defer w.mu.Unlock()
	reads := member.Reads{Ended: w.ended, IsRunning: w.running > 0, Err: w.failure}
	if reads.Err == nil {
		reads.Err = w.unreadable
	}
	w.failure = nil
	return reads
}

const (
	// A member reads its store this long after its start, and then once in each period.
	scrubDelay  = 3 * time.Second
	scrubPeriod = 24 * time.Hour
	// A scrub that the disk has failed is repeated after a pause, which doubles each time.
	firstScrubRetry = time.Second
	lastScrubRetry  = 10 * time.Minute
)

// scrub finds damage and unreadable sectors before the other copies are lost too.
func (n *node) scrub(ctx context.Context) error {
	var retry time.Duration // 0 unless the last scrub has failed
	for wait := scrubDelay; n.data.Load() != nil && rungroup.Sleep(ctx, wait) == nil; {
		err := n.export(ctx, &paced{ctx: ctx, to: io.Discard, rate: scrubRate})
		if !platform.IsUnreadable(err) {
			// export has reported damage, and any other error means that the store was closed.
			n.reads.setUnreadable(nil)
			retry = 0
			wait = scrubPeriod
			continue
		}
		// One error may be an accident, and the next scrub of a large store takes long.
		if retry > 0 {
			n.reads.setUnreadable(err)
		}
		retry = min(max(2*retry, firstScrubRetry), lastScrubRetry)
		wait = retry
	}
	return nil
}
