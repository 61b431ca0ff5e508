package transport

import (
	"errors"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// encryptBytes is how much output is encrypted for one system call: four full records.
	encryptBytes = 64 << 10
	// maxUnsentBytes limits the records that wait for the socket. Our own output stays below it, but
	// a peer could ask for new keys again and again without reading the answers.
	maxUnsentBytes = 2 * encryptBytes
)

var errUnreadRecords = errors.New("the peer does not read the answers to its TLS messages")

// recordSocket is the socket as crypto/tls sees it. It keeps the raw system calls.
//
// After the handshake, its Write only collects records, and never blocks. So several records share
// a system call, and the loop can encrypt small output itself.
type recordSocket struct {
	*Conn
	buffered bool // Read must not touch the socket; owned by the reader
	// pending is set during the handshake of an accepted connection.
	pending  atomic.Pointer[pendingHandshake]
	collects bool // the handshake has ended, and no other can follow

	sending sync.Mutex // held by whoever writes to the socket; it guards the next two fields
	armed   time.Time  // see Conn.writeBlocking
	broken  error      // of a write that has failed, which a TLS connection does not survive

	unsentMu sync.Mutex // never held while blocking
	unsent   *buffer    // nil if no record is waiting
}

func (r *recordSocket) Read(p []byte) (int, error) {
	if r.buffered {
		return 0, os.ErrDeadlineExceeded // crypto/tls carries on after this error
	}
	if h := r.pending.Load(); h != nil {
		return h.read(p)
	}
	return r.Conn.Read(p)
}

func (r *recordSocket) Write(p []byte) (int, error) {
	if !r.collects {
		return r.writeHandshake(p)
	}
	if err := r.collect(p); err != nil {
		return 0, err
	}
	// If nobody is sending, the record is one of crypto/tls's own, such as close_notify.
	if r.sending.TryLock() {
		r.sendNow()
		r.sending.Unlock()
	}
	return len(p), nil
}

func (r *recordSocket) writeHandshake(p []byte) (int, error) {
	rest := p[r.writeNow(p):]
	if len(rest) == 0 {
		return len(p), nil
	}
	if h := r.pending.Load(); h != nil {
		defer h.awaitPeer()()
	}
	if err := r.writeBlocking(rest, &r.armed); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (r *recordSocket) collect(record []byte) error {
	r.unsentMu.Lock()
	defer r.unsentMu.Unlock()
	if r.unsent == nil {
		r.unsent = buffers.Get().(*buffer)
	}
	if len(r.unsent.b) > maxUnsentBytes {
		return errUnreadRecords
	}
	r.unsent.b = append(r.unsent.b, record...)
	return nil
}

// sendNow writes the collected records as far as the socket takes them at once, and reports whether
// it has taken all. The caller holds r.sending.
func (r *recordSocket) sendNow() bool {
	r.unsentMu.Lock()
	defer r.unsentMu.Unlock()
	records := r.unsent
	if records == nil || r.broken != nil {
		return r.broken == nil
	}
	if n := r.writeNow(records.b); n < len(records.b) {
		records.b = slices.Delete(records.b, 0, n)
		return false
	}
	r.unsent = nil
	records.release()
	return true
}

// send writes the collected records, and applies soWriteTimeout. The caller holds r.sending.
func (r *recordSocket) send() error {
	r.unsentMu.Lock()
	records := r.unsent
	r.unsent = nil
	r.unsentMu.Unlock()
	if records == nil || r.broken != nil {
		return r.broken
	}
	defer records.release()
	if rest := records.b[r.writeNow(records.b):]; len(rest) > 0 {
		r.broken = r.writeBlocking(rest, &r.armed)
	}
	return r.broken
}

// SetWriteDeadline has no effect, because send sets its own.
func (*recordSocket) SetWriteDeadline(time.Time) error { return nil }
