package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/openwire"
)

// maxBufferBytes is how much may wait to be written before callers block.
const maxBufferBytes = 1 << 20

// errInactive closes a link that has received nothing for too long.
var errInactive = errors.New("nothing received for longer than wireFormat.maxInactivityDuration")

// link is one TCP connection to a broker. Only one goroutine reads from it.
type link struct {
	addr        string
	conn        net.Conn
	opened      time.Time
	format      openwire.Format
	readTimeout time.Duration // the silence after which the broker is given up
	isHopwire   bool          // the peer is a Hopwire broker
	hasWatchers bool          // the broker offers them
	frames      *openwire.FrameReader
	dec         *openwire.Decoder
	batch       [][]byte // frames that are read but not yet decoded

	lastRead atomic.Int64 // the link's age when the last byte was received
	sent     atomic.Bool  // something was written since the monitor's last tick
	kick     chan struct{}
	closed   chan struct{}
	once     sync.Once
	tasks    *rungroup.Group // the writer and the monitor

	mu    sync.Mutex // guards the fields below; no other lock is taken under it
	enc   *openwire.Encoder
	buf   []byte        // to be written
	busy  bool          // a write is under way
	space chan struct{} // closed when buf has space again; nil if nobody waits
	idle  chan struct{} // closed when everything is written; nil if nobody waits
	cause error         // why the link was closed
}

// age is the inactivity monitor's clock. It is monotonic, so that a step of the wall clock, as
// after a suspend, is not taken for silence.
func (l *link) age() time.Duration { return time.Since(l.opened) }

// Read records when bytes arrive, for the inactivity monitor. The frame reader reads through it.
func (l *link) Read(p []byte) (int, error) {
	n, err := l.conn.Read(p)
	if n > 0 {
		l.lastRead.Store(int64(l.age()))
	}
	return n, err
}

// start starts the writer and, if requested, the inactivity monitor.
func (l *link) start(monitor bool) {
	l.tasks.Go("write", func(context.Context) error { return l.write() })
	if monitor && l.format.Inactivity > 0 {
		l.tasks.Go("watch", func(context.Context) error { return l.watch() })
	}
}

// end closes the link and waits for its goroutines.
func (l *link) end(cause error) {
	l.close(cause)
	_ = l.tasks.Wait() // their error is the link's cause
}

// close closes the link. Only the first cause is kept.
func (l *link) close(cause error) {
	l.once.Do(func() {
		l.mu.Lock()
		l.cause = cause
		wakeAll(&l.space)
		wakeAll(&l.idle)
		l.mu.Unlock()
		close(l.closed)
		l.conn.Close()
		l.tasks.Stop()
	})
}

// causeOr returns why the link was closed, or err if it is open.
func (l *link) causeOr(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.cause, err)
}

// wakeAll closes the channel on which goroutines wait, if any do.
func wakeAll(waiters *chan struct{}) {
	if *waiters != nil {
		close(*waiters)
		*waiters = nil
	}
}

// add encodes a command for writing. On a closed link it drops the command, like those that were
// written just before the failure. An error means that this command cannot be encoded.
func (l *link) add(cmd openwire.Command) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closedLocked() {
		return nil
	}
	buf, err := l.enc.Append(l.buf, cmd)
	if err != nil {
		return err
	}
	l.buf = buf
	signal(l.kick)
	return nil
}

// hasSpace reports whether the write buffer is below its limit.
func (l *link) hasSpace() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasSpaceLocked()
}

func (l *link) hasSpaceLocked() bool { return l.closedLocked() || len(l.buf) < maxBufferBytes }

// closedLocked reports whether the link was closed.
func (l *link) closedLocked() bool { return l.cause != nil }

// waitForSpace waits until hasSpace may have become true.
func (l *link) waitForSpace(ctx context.Context) error {
	l.mu.Lock()
	if l.hasSpaceLocked() {
		l.mu.Unlock()
		return nil
	}
	return l.unlockAndWait(ctx, &l.space)
}

// flush waits until all added commands are written.
func (l *link) flush(ctx context.Context) error {
	l.mu.Lock()
	if l.closedLocked() || len(l.buf) == 0 && !l.busy {
		l.mu.Unlock()
		return nil
	}
	return l.unlockAndWait(ctx, &l.idle)
}

// unlockAndWait releases l.mu, and then waits until wakeAll is called for waiters.
func (l *link) unlockAndWait(ctx context.Context, waiters *chan struct{}) error {
	if *waiters == nil {
		*waiters = make(chan struct{})
	}
	woken := *waiters
	l.mu.Unlock()
	select {
	case <-woken:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// write is the writer goroutine. It writes the whole buffer at once.
func (l *link) write() error {
	var spare []byte
	for {
		select {
		case <-l.kick:
		case <-l.closed:
			return nil
		}
		l.mu.Lock()
		out := l.buf
		l.buf, spare = spare[:0], nil
		l.busy = true
		wakeAll(&l.space)
		l.mu.Unlock()
		if len(out) > 0 {
			l.sent.Store(true)
			if _, err := l.conn.Write(out); err != nil {
				l.close(err)
				return nil
			}
		}
		l.mu.Lock()
		l.busy = false
		if len(l.buf) == 0 {
			wakeAll(&l.idle)
		}
		l.mu.Unlock()
		if cap(out) <= 2*maxBufferBytes {
			spare = out
		}
	}
}

// watch is the inactivity monitor. It sends keep-alives, and closes the link if the peer is silent.
func (l *link) watch() error {
	quiet := max(l.readTimeout, l.format.Inactivity)
	first := time.NewTimer(l.format.InitialDelay)
	defer first.Stop()
	select {
	case <-first.C:
	case <-l.closed:
		return nil
	}
	every := max(l.format.Inactivity/3, time.Millisecond)
	meter := silenceMeter{every: every, lastTick: l.age()}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for early := true; ; early = false { // ActiveMQ's first keep-alive comes with the first tick
		if !l.sent.Swap(false) {
			if err := l.add(&openwire.KeepAliveInfo{}); err != nil {
				l.close(err)
				return nil
			}
		}
		select {
		case <-tick.C:
		case <-l.closed:
			return nil
		}
		silence := meter.tick(l.age(), time.Duration(l.lastRead.Load()))
		if !early && silence > quiet {
			l.close(fmt.Errorf("%w (%v)", errInactive, quiet))
			return nil
		}
	}
}

// silenceMeter measures for how long a peer has been silent while this process was running. Its
// times are ages of the link.
type silenceMeter struct {
	every    time.Duration // the interval of the ticks
	lastTick time.Duration
	since    time.Duration // the last read, moved forward by the pauses after it
}

// tick returns the length of the silence.
func (m *silenceMeter) tick(now, lastRead time.Duration) time.Duration {
	m.since = max(m.since, lastRead)
	if late := now - m.lastTick - m.every; late > m.every {
		// The whole process has stood still, and the reader may not have had its turn yet.
		m.since = min(m.since+late, now)
	}
	m.lastTick = now
	return now - m.since
}

// next waits for the next command and decodes it.
func (l *link) next() (openwire.DataStructure, error) {
	for len(l.batch) == 0 {
		batch, err := l.frames.ReadBatch()
		if len(batch) == 0 && err != nil {
			return nil, err
		}
		l.batch = batch
	}
	frame := l.batch[0]
	l.batch = l.batch[1:]
	return l.dec.Decode(frame)
}

// signal wakes the waiter on a channel of capacity 1, without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
