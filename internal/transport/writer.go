package transport

import (
	"sync"
	"sync/atomic"
)

const (
	// flushBytes is how much output is collected for one write.
	flushBytes = 128 << 10
	// maxPooledBytes is the largest buffer that is returned to the pool.
	maxPooledBytes = 256 << 10
)

var buffers = sync.Pool{New: func() any { return &buffer{make([]byte, 0, 16<<10)} }}

type buffer struct{ b []byte }

// Writer is the writing side of a connection. Its goroutine, in Run, writes the output of a fill
// function whenever it is woken. An idle Writer holds no buffer.
type Writer struct {
	conn *Conn
	wake chan struct{}
	fill func(b []byte, limit int) (full []byte, more bool, err error)

	apart  []piece                // added by the current call of fill
	shaper atomic.Pointer[Shaper] // nil for most connections

	mu         sync.Mutex // held while filling or writing
	begun      bool       // Run has started, and put its first bytes in rest
	rest       []byte     // to be written before anything else
	restPieces []piece    // pieces within rest
	err        error      // from fill; returned once rest is written
}

// ApartBytes is the size from which a body should be passed to Apart rather than copied.
const ApartBytes = flushBytes

// piece is a slice to write at an offset of fill's output.
type piece struct {
	at int
	b  []byte
}

// Apart is called by fill to have b written, without copying, at offset at of its output. b must
// not change afterwards.
func (w *Writer) Apart(at int, b []byte) { w.apart = append(w.apart, piece{at, b}) }

// NewWriter returns a writer. fill appends up to about limit bytes of pending output to b, and
// reports whether more is pending. It runs on one goroutine at a time: the writer's, or one that
// calls Flush.
func NewWriter(c *Conn, fill func(b []byte, limit int) ([]byte, bool, error)) *Writer {
	return &Writer{conn: c, wake: make(chan struct{}, 1), fill: fill}
}

// Wake makes the writer call fill. It may be called from any goroutine.
func (w *Writer) Wake() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Flush writes pending output on the caller's goroutine, as far as the socket accepts it, and wakes
// the writer for the rest. It never blocks. For small output this saves a wake-up, which costs more
// than the write.
func (w *Writer) Flush() {
	if !w.conn.raw.available() || w.shaper.Load() != nil || !w.mu.TryLock() {
		w.Wake() // the writer is busy, and may have missed the new output
		return
	}
	defer w.mu.Unlock()
	if !w.begun || len(w.rest) > 0 || w.err != nil {
		w.Wake()
		return
	}
	buf := buffers.Get().(*buffer)
	defer buf.release()
	var more bool
	buf.b, more, w.err = w.fill(buf.b[:0], flushBytes)
	if len(w.apart) > 0 { // large output is left to the writer
		w.restPieces, w.apart = w.apart, nil
		w.rest, buf.b = buf.b, nil
		w.Wake()
		return
	}
	n := w.conn.writeNow(buf.b)
	if n < len(buf.b) && cap(buf.b) > maxPooledBytes {
		w.rest, buf.b = buf.b[n:], nil // too large for the pool, so keep it instead of copying
	} else {
		w.rest = append(w.rest, buf.b[n:]...)
	}
	if more || len(w.rest) > 0 || w.err != nil {
		w.Wake()
	}
}

// Run writes first and then the output of fill, until done is closed or an error occurs.
func (w *Writer) Run(done <-chan struct{}, first []byte) error {
	w.mu.Lock()
	w.begun, w.rest = true, first
	w.mu.Unlock()
	for {
		if err := w.drain(); err != nil {
			return err
		}
		select {
		case <-w.wake:
		case <-done:
			return nil
		}
	}
}

// drain writes all pending output.
func (w *Writer) drain() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.rest) > 0 {
		if err := w.writeAll(w.rest, w.restPieces, nil); err != nil {
			return err
		}
		w.rest, w.restPieces = nil, nil
	}
	if w.err != nil {
		return w.err
	}
	buf := buffers.Get().(*buffer)
	defer buf.release()
	for more := true; more; {
		var ferr error
		buf.b, more, ferr = w.fill(buf.b[:0], flushBytes)
		err := w.writeAll(buf.b, w.apart, w.shaper.Load())
		clear(w.apart)
		w.apart = w.apart[:0]
		if err != nil {
			return err
		}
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
	write := w.conn.WriteAll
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

func (b *buffer) release() {
	if b.b != nil && cap(b.b) <= maxPooledBytes {
		b.b = b.b[:0]
		buffers.Put(b)
	}
}
