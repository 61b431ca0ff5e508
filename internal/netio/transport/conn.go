package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/domain/message"
)

// Conn is a connection with its options. It counts reads and writes for the inactivity monitor.
type Conn struct {
	net.Conn
	opt    Options
	reads  atomic.Uint64 // in bytes
	writes atomic.Uint64
	held   atomic.Int32 // calls of Hold(true) not yet undone

	closing  sync.Once
	release  func()    // frees its place in the listener; may be nil
	listener *Listener // in which it has that place; may be nil

	raw  rawIO
	acks promptAcks
	tls  *secured // if the connection is encrypted

	client net.Addr  // as a PROXY header has named it; may be nil
	origin *Origin   // if another member relays it; see Listener.Adopt
	below  *Conn     // what carries it, if it is a MessageConn
	peeked []byte    // read by PeekByte, and not yet by Read
	armed  time.Time // when WriteAll set the write deadline

	mu    sync.Mutex
	watch *time.Timer
	ended bool
}

// Wrap returns a Conn for any connection, and applies the socket options if it is a *net.TCPConn.
func Wrap(c net.Conn, o Options) *Conn {
	if t, ok := c.(*net.TCPConn); ok {
		// A socket works without its options, and a dead one fails at the first read.
		_ = t.SetNoDelay(o.TCPNoDelay)
		_ = t.SetKeepAlive(o.KeepAlive)
		if o.SoLinger >= 0 {
			_ = t.SetLinger(o.SoLinger)
		}
		if o.SocketBufferBytes > 0 {
			_ = t.SetReadBuffer(o.SocketBufferBytes)
			_ = t.SetWriteBuffer(o.SocketBufferBytes)
		}
	}
	conn := &Conn{Conn: c, opt: o}
	conn.raw.init(c)
	return conn
}

// Options returns the connection's options.
func (c *Conn) Options() Options { return c.opt }

// RemoteAddr implements net.Conn. Behind a load balancer that sends the PROXY protocol, it is the
// client's address.
func (c *Conn) RemoteAddr() net.Addr {
	if c.client != nil {
		return c.client
	}
	return c.Conn.RemoteAddr()
}

// Remote returns the peer's address in ActiveMQ's form: "tcp://host:port", or "vm://name#1" for a
// connection within the process.
func (c *Conn) Remote() string {
	if a := c.RemoteAddr(); a != nil {
		return a.Network() + "://" + a.String()
	}
	return "?"
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if len(c.peeked) > 0 {
		n := copy(p, c.peeked)
		c.peeked = c.peeked[n:]
		return n, nil
	}
	if c.opt.SoTimeout > 0 {
		_ = c.SetReadDeadline(time.Now().Add(c.opt.SoTimeout))
	}
	if c.acks.enabled {
		c.acknowledgeUnanswered()
	}
	n, err := c.raw.read(c.Conn, p)
	if c.acks.enabled {
		c.acks.writesAtRead = c.writes.Load()
	}
	if n > 0 {
		c.reads.Add(uint64(n))
	}
	return n, err
}

// PeekByte waits for the next byte, and leaves it to be read.
func (c *Conn) PeekByte() (byte, error) {
	b := make([]byte, 1)
	_, err := io.ReadFull(c, b)
	if err == nil {
		c.peeked = b
	}
	return b[0], err
}

// pauseBytes may accumulate during Pause without waking the process. A socket's buffer is larger.
const pauseBytes = 32 << 10

// Pause sleeps for d while input accumulates in the socket. Only the reader may call it.
func (c *Conn) Pause(d time.Duration) {
	socket := c.socket()
	raw := &socket.raw
	if !raw.available() { // there is no wake-up to save
		return
	}
	// A read through TLS or a WebSocket takes only a few small records, however many have arrived.
	if socket != c && pollInput(socket.Conn).Pending {
		return
	}
	raw.setLowWater(pauseBytes)
	time.Sleep(d)
	raw.setLowWater(1)
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if n > 0 {
		c.writes.Add(1)
	}
	return n, err
}

// writeNow writes as much of p as it can without blocking, and returns that length.
func (c *Conn) writeNow(p []byte) int {
	n := c.raw.write(p)
	if n > 0 {
		c.writes.Add(1)
	}
	return n
}

// canOffer reports whether offer can write anything.
func (c *Conn) canOffer() bool {
	mayBlock := c.tls != nil && !c.tls.records.collects
	return c.below == nil && !mayBlock && c.socket().raw.available()
}

// offer is writeNow for a connection that may have TLS. If sent is false, some of the n bytes are
// encrypted and wait for secured.flush.
func (c *Conn) offer(p []byte) (n int, sent bool) {
	if c.tls == nil {
		return c.writeNow(p), true
	}
	n, sent = c.tls.writeNow(p)
	if n > 0 {
		c.writes.Add(1)
	}
	return n, sent
}

// WriteAll writes p, unless the peer accepts no byte for Options.StallTimeout. Calls must not
// overlap.
func (c *Conn) WriteAll(p []byte) error {
	if p = p[c.writeNow(p):]; len(p) == 0 {
		return nil
	}
	return c.writeBlocking(p, &c.armed)
}

// Close implements net.Conn; it may be called more than once.
func (c *Conn) Close() error {
	err := net.ErrClosed
	c.closing.Do(func() {
		c.mu.Lock()
		c.ended = true
		if c.watch != nil {
			c.watch.Stop()
		}
		c.mu.Unlock()
		err = c.Conn.Close()
		if c.release != nil {
			c.release()
		}
	})
	return err
}

// CloseWrite half-closes the connection, and reports false if that fails or is not supported.
func (c *Conn) CloseWrite() bool {
	t, ok := c.Conn.(interface{ CloseWrite() error })
	return ok && t.CloseWrite() == nil
}

// CloseRead makes reads return what has arrived and then the end of the stream, without waiting for
// more. It reports false if the connection has no socket. Systems other than Linux may discard what
// has arrived.
func (c *Conn) CloseRead() bool {
	socket, ok := c.socket().Conn.(interface{ CloseRead() error })
	if ok {
		_ = socket.CloseRead() // it fails after a reset, which has the same effect
	}
	return ok
}

// Hold informs the inactivity monitor that the connection is deliberately not being read. The
// monitor then watches TCP acknowledgements instead of input. Hold(true) must be undone by
// Hold(false).
func (c *Conn) Hold(on bool) {
	if on {
		c.held.Add(1)
	} else {
		c.held.Add(-1)
	}
}

// checksPerSilence is how often the monitor checks during one inactivity period.
const checksPerSilence = 3

// Watch starts the inactivity monitor, ActiveMQ's maxInactivityDuration. It checks three times per
// silence, and calls keepAlive if nothing was written since the last check. It calls silent once if
// nothing was read for a whole silence or, while the connection is held, if the peer's TCP stack
// acknowledged nothing for that long. Both run on a timer's goroutine and must not block. A silence
// of 0 disables the monitor.
//
// ActiveMQ starts its checks after delay and sends its first keep-alive at the second one, so no
// peer counts as silent before the third.
func (c *Conn) Watch(silence, delay time.Duration, keepAlive func(), silent func(error)) {
	c.WatchWithTimeout(silence, silence, delay, keepAlive, silent)
}

// WatchWithTimeout is Watch for a connection whose keep-alives must suit a period that is shorter
// than the silence that it tolerates itself, its ReadTimeout.
func (c *Conn) WatchWithTimeout(period, silence, delay time.Duration, keepAlive func(),
	silent func(error)) {
	if period <= 0 || !c.opt.InactivityMonitor {
		return
	}
	silence = max(silence, period)
	every := max(period/checksPerSilence, time.Millisecond)
	w := &watcher{
		c: c, silence: silence, every: every, silent: silent, lastRead: time.Now(),
		reads: c.reads.Load(), writes: c.writes.Load(), grace: time.Now().Add(delay + 2*every),
	}
	if c.opt.SendKeepAlive {
		w.keepAlive = keepAlive
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		first := max(min(delay, every), time.Millisecond)
		w.due = time.Now().Add(first)
		c.watch = time.AfterFunc(first, w.check)
	}
}

// ReadTimeout returns the silence after which one side of an OpenWire connection gives the other
// up. own is its maxInactivityDuration, and offered is the value in the peer's handshake.
//
// A peer that offers less than own expects ActiveMQ's monitor, which takes two to three such
// periods. Keep-alives can be two thirds of a period apart, so a single period would leave a slow
// link or a paused peer almost no time.
func ReadTimeout(own, offered time.Duration) time.Duration {
	if offered >= own {
		return own
	}
	return min(own, offered*5/2)
}

type watcher struct {
	c               *Conn
	silence, every  time.Duration
	keepAlive       func()
	silent          func(error)
	reads, writes   uint64
	lastRead, grace time.Time
	due             time.Time // of the next check
}

func (w *watcher) check() {
	now := time.Now()
	if late := now.Sub(w.due); late > w.every {
		// The whole process has stood still, and the reader may not have had its turn yet.
		w.lastRead = w.lastRead.Add(late)
	}
	w.due = now.Add(w.every)
	switch n := w.c.reads.Load(); {
	case n != w.reads:
		w.reads, w.lastRead = n, now
	case w.c.held.Load() > 0:
		if at := now.Add(-unackedFor(w.c.socket().Conn)); at.After(w.lastRead) {
			w.lastRead = at
		}
	}
	if now.Sub(w.lastRead) >= w.silence && !now.Before(w.grace) {
		w.silent(message.Errorf(message.Unavailable,
			"no data received for %v (maxInactivityDuration)", w.silence))
		return
	}
	if n := w.c.writes.Load(); n != w.writes {
		w.writes = n
	} else if w.keepAlive != nil {
		w.writes++ // the keep-alive itself does not count as traffic
		w.keepAlive()
	}
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	if !w.c.ended {
		w.c.watch.Reset(w.every)
	}
}

// writeBlocking writes all of p. It fails if the peer accepts no byte for Options.StallTimeout.
// armed is when the write deadline was last set.
func (c *Conn) writeBlocking(p []byte, armed *time.Time) error {
	stall := c.opt.StallTimeout
	for {
		if now := time.Now(); now.Sub(*armed) > stall/8 {
			if err := c.SetWriteDeadline(now.Add(stall)); err != nil {
				return err
			}
			*armed = now
		}
		n, err := c.Write(p)
		p = p[n:]
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case n == 0 && time.Since(*armed) >= stall:
			return message.Errorf(message.Unavailable,
				"the peer read nothing for %v (soWriteTimeout)", stall)
		}
		*armed = time.Time{}
	}
}
