package transport

import (
	"net"
	"sync"
	"sync/atomic"

	"hopwire/internal/base/rungroup"
)

const (
	// flushBytes is how much output is collected for one write.
	flushBytes = 128 << 10
	// maxPooledBytes is the largest buffer that is returned to the pool.
	maxPooledBytes = 256 << 10
)

var buffers = sync.Pool{New: func() any { return &buffer{make([]byte, 0, 16<<10)} }}

type buffer struct{ b []byte }

// Source supplies the output of a Writer. Its methods run on one goroutine at a time.
type Source interface {
	// Fill appends up to about limit bytes of pending output to b, and reports whether more is
	// pending. An error ends the Writer once the output is written.
	Fill(b []byte, limit int) (full []byte, more bool, err error)
	// Ended is called at most once, with the error of Fill or of a write.
	Ended(err error)
}

// WriteObserver is a Source that wants to know when its output has left the process.
type WriteObserver interface {
	// Wrote is called when the socket has taken the output of the last call of Fill. wireBytes is the
	// size of that output after compression.
	Wrote(wireBytes int64)
}

// Writer is the writing side of a connection. It writes the output of its Source whenever it is
// woken, on a worker of a run group. An idle Writer has neither a goroutine nor a buffer.
type Writer struct {
	conn   *Conn
	source Source
	group  *rungroup.Group
	task   func() // w.work, bound once to save an allocation per wake-up
	// wakes counts the calls of Wake that no worker has served yet. Only the call that raises it from
	// 0 starts a worker. It is above 0 before Start and after the end.
	wakes atomic.Int64

	apart  []piece                // added by the current call of Fill
	shaper atomic.Pointer[Shaper] // nil for most connections

	mu         sync.Mutex // held while filling or writing
	begun      bool       // Start has put its first bytes in rest
	rest       []byte     // to be written before anything else
	restPieces []piece    // pieces within rest
	unsent     bool       // TLS has records that the socket has not taken; they precede rest
	wireBytes  int64      // written since the last reportWrite
	err        error      // from Fill or Stop; returned once rest is written
}

// ApartBytes is the size from which a body should be passed to Apart rather than copied.
const ApartBytes = flushBytes

// piece is a slice to write at an offset of Fill's output.
type piece struct {
	at int
	b  []byte
}

// Apart is called by Fill to have b written, without copying, at offset at of its output. b must
// not change afterwards.
func (w *Writer) Apart(at int, b []byte) { w.apart = append(w.apart, piece{at, b}) }

// NewWriter returns a writer that writes nothing before Start.
func NewWriter(c *Conn, source Source, group *rungroup.Group) *Writer {
	w := &Writer{conn: c, source: source, group: group}
	w.task = w.work
	w.wakes.Store(1)
	return w
}

// Start writes first, and from then on the output of the Source. Call it once.
func (w *Writer) Start(first []byte) {
	w.mu.Lock()
	w.begun, w.rest = true, first
	w.mu.Unlock()
	w.group.Submit(w.task)
}

// Stop ends the calls of Fill. It waits for a write in progress, so close the connection first.
func (w *Writer) Stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.rest, w.restPieces, w.err = nil, nil, net.ErrClosed
	w.unsent = false
}

// Wake makes the writer call Fill. It may be called from any goroutine.
func (w *Writer) Wake() {
	if w.wakes.Add(1) == 1 {
		w.group.Submit(w.task)
	}
}

// Flush writes pending output on the caller's goroutine, as far as the socket accepts it, and wakes
// the writer for the rest. It never blocks. For small output this saves a wake-up, which costs more
// than the write.
func (w *Writer) Flush() {
	if !w.conn.canOffer() || w.shaper.Load() != nil || !w.mu.TryLock() {
		w.Wake() // the writer is busy, and may have missed the new output
		return
	}
	defer w.mu.Unlock()
	if !w.begun || w.isBehind() || w.err != nil {
		w.Wake()
		return
	}
	buf := buffers.Get().(*buffer)
	defer buf.release()
	var more bool
	buf.b, more, w.err = w.source.Fill(buf.b[:0], flushBytes)
	if len(w.apart) > 0 { // large output is left to the writer
		w.restPieces, w.apart = w.apart, nil
		w.rest, buf.b = buf.b, nil
		w.Wake()
		return
	}
	n, sent := w.conn.offer(buf.b)
	w.unsent = !sent
	if n < len(buf.b) && cap(buf.b) > maxPooledBytes {
		w.rest, buf.b = buf.b[n:], nil // too large for the pool, so keep it instead of copying
	} else {
		w.rest = append(w.rest, buf.b[n:]...)
	}
	w.wireBytes += int64(n)
	if !w.isBehind() {
		w.reportWrite()
	}
	if more || w.isBehind() || w.err != nil {
		w.Wake()
	}
}

// isBehind reports whether the socket has yet to take output of Start or of an earlier Fill.
func (w *Writer) isBehind() bool { return len(w.rest) > 0 || w.unsent }

func (w *Writer) reportWrite() {
	if observer, ok := w.source.(WriteObserver); ok {
		observer.Wrote(w.wireBytes)
	}
	w.wireBytes = 0
}

// work writes until all calls of Wake are served.
func (w *Writer) work() {
	for served := w.wakes.Load(); served > 0; served = w.wakes.Add(-served) {
		if err := w.drain(); err != nil {
			w.source.Ended(err)
			return
		}
	}
}

// drain writes all pending output.
func (w *Writer) drain() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unsent {
		if err := w.conn.tls.flush(); err != nil {
			return err
		}
	}
	if w.isBehind() {
		w.unsent = false
		if err := w.writeAll(w.rest, w.restPieces, nil); err != nil {
			return err
		}
		w.rest, w.restPieces = nil, nil
		w.reportWrite()
	}
	if w.err != nil {
		return w.err
	}
	buf := buffers.Get().(*buffer)
	defer buf.release()
	for more := true; more; {
		var ferr error
		buf.b, more, ferr = w.source.Fill(buf.b[:0], flushBytes)
		err := w.writeAll(buf.b, w.apart, w.shaper.Load())
		clear(w.apart)
		w.apart = w.apart[:0]
		if err != nil {
			return err
		}
		w.reportWrite()
		if ferr != nil {
			return ferr
		}
	}
	return nil
}

// writeAll writes b, with the pieces inserted at their offsets. h is nil unless they are shaped.
func (w *Writer) writeAll(b []byte, pieces []piece, h *Shaper) error {
	if w.conn.SendsMessages() {
		return w.writeMessages(w.conn.Conn.(MessageConn), b, pieces)
	}
	write := w.writeWire
	if h != nil {
		write = h.write
	}
	done := 0
	for _, p := range pieces {
		if err := write(b[done:p.at]); err != nil {
			return err
		}
		if err := write(p.b); err != nil {
			return err
		}
		done = p.at
	}
	return write(b[done:])
}

// writeWire writes bytes as they go on the wire.
func (w *Writer) writeWire(p []byte) error {
	w.wireBytes += int64(len(p))
	return w.conn.WriteAll(p)
}

func (b *buffer) release() {
	if b.b != nil && cap(b.b) <= maxPooledBytes {
		b.b = b.b[:0]
		buffers.Put(b)
	}
}
