package transport

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/netio/tlsconfig"
)

// Limits of the TLS handshakes of one listener.
const (
	// maxHandshakes may be unfinished at once. Further connections wait in the system's backlog.
	maxHandshakes = 1024
	// maxHandshakeBytes is how much a peer may send in one handshake. Java allows as much.
	maxHandshakeBytes = 32 << 10
	// slowHandshake is how long a peer must have kept its handshake waiting before it can lose its
	// place to a new connection. Time spent waiting for a processor does not count, so a crowd of
	// honest clients is served in turn.
	slowHandshake = time.Second
	// slowPeerPoll is how often a full listener looks for such a peer.
	slowPeerPoll = 20 * time.Millisecond
	// alertLinger is how long a refused peer has to read the alert. Closing at once would reset the
	// connection, and the peer would not learn the cause.
	alertLinger = time.Second
)

// processors limits the handshakes that compute at once, in all listeners together, so that half of
// the processors remain for the clients that are connected.
var processors = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// unexpectedMessage is a fatal TLS alert. It shows a peer that sent plain text what the port is.
var unexpectedMessage = []byte{21, 3, 3, 0, 2, 2, 10}

var (
	errTooLarge  = errors.New("the peer sent more than 32 KiB; shorten its certificate chain")
	errDisplaced = errors.New("the peer was too slow while many handshakes were unfinished")
)

// handshakes runs the TLS handshakes of a listener's new connections.
type handshakes struct {
	keys    tlsconfig.Source
	tickets tlsconfig.Tickets
	failed  func(remote string, f *tlsconfig.Failure)
	group   *rungroup.Group
	freed   chan struct{} // signalled when a handshake has ended
	maximum int
	// processors is the shared one, unless SeparateHandshakes was called.
	processors chan struct{}

	mu      sync.Mutex
	pending map[*pendingHandshake]bool
	byHost  map[string]int
}

// pendingHandshake is an unfinished handshake. It holds one of the processors, except while it
// waits for its peer.
type pendingHandshake struct {
	owner     *handshakes
	socket    *Conn
	host      string
	received  int
	computing bool

	// Guarded by owner.mu:
	waited       time.Duration // for the peer, before waitingSince
	waitingSince time.Time     // zero unless it is waiting for the peer
}

// UseTLS makes the listener complete a TLS handshake before it passes a connection on. failed is
// called, from any goroutine, for each peer that sent something and did not complete one. UseTLS
// must be called before Serve.
func (l *Listener) UseTLS(keys tlsconfig.Source, failed func(remote string, f *tlsconfig.Failure)) {
	maximum := maxHandshakes
	if most := l.opt.MaximumConnections; most > 0 { // or unfinished ones would use them all up
		maximum = min(maximum, max(1, most/2))
	}
	l.handshakes = &handshakes{keys: keys, failed: failed, freed: make(chan struct{}, 1),
		maximum: maximum, pending: map[*pendingHandshake]bool{}, byHost: map[string]int{},
		processors: processors}
}

// SeparateHandshakes keeps the listener's TLS handshakes from waiting behind those of the other
// listeners. It is for the store's own port, and must be called between UseTLS and Serve.
func (l *Listener) SeparateHandshakes() {
	l.handshakes.processors = make(chan struct{}, cap(processors))
}

// start begins a handshake as soon as there is room for it, and calls handle if it succeeds.
func (hs *handshakes) start(socket *Conn, handle func(*Conn)) {
	h := &pendingHandshake{owner: hs, socket: socket, host: socket.host()}
	for ctx := hs.group.Context(); !hs.add(h) && ctx.Err() == nil; {
		select {
		case <-hs.freed:
		case <-time.After(slowPeerPoll):
		}
	}
	if !hs.group.Go("TLS handshake", func(ctx context.Context) error {
		if c := h.run(ctx); c != nil {
			handle(c)
		}
		return nil
	}) {
		socket.Close()
	}
}

// add gives h a place if one is free or can be freed. The slow peer that is displaced is from the
// host with the most unfinished handshakes.
func (hs *handshakes) add(h *pendingHandshake) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if len(hs.pending) >= hs.maximum {
		var slow *pendingHandshake
		most, now := 0, time.Now()
		for p := range hs.pending {
			if n := hs.byHost[p.host]; n > most {
				slow, most = nil, n
			} else if n < most {
				continue
			}
			if !p.waitingSince.IsZero() && p.waited+now.Sub(p.waitingSince) >= slowHandshake {
				slow = p
			}
		}
		if slow == nil {
			return false
		}
		hs.removeLocked(slow)
		slow.socket.Close()
	}
	hs.pending[h] = true
	hs.byHost[h.host]++
	return true
}

// remove frees the place of h. It reports false if h has lost it already.
func (hs *handshakes) remove(h *pendingHandshake) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if !hs.pending[h] {
		return false
	}
	hs.removeLocked(h)
	select {
	case hs.freed <- struct{}{}:
	default:
	}
	return true
}

func (hs *handshakes) removeLocked(h *pendingHandshake) {
	delete(hs.pending, h)
	if hs.byHost[h.host]--; hs.byHost[h.host] == 0 {
		delete(hs.byHost, h.host)
	}
}

// run returns the secured connection, or closes the socket and returns nil.
func (h *pendingHandshake) run(ctx context.Context) *Conn {
	hs, socket := h.owner, h.socket
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	s := newSecured(socket, hs.tickets.Server(hs.keys.Credentials(), socket.opt.TLS, h.host))
	c := s.conn()
	_ = socket.SetReadDeadline(time.Now().Add(socket.opt.handshakeTimeout()))
	s.records.pending.Store(h)
	err := s.Handshake()
	s.records.pending.Store(nil)
	h.releaseProcessor()
	if err == nil && hs.remove(h) {
		_ = socket.SetReadDeadline(time.Time{})
		s.records.collects = true
		return c
	}
	hs.mu.Lock()
	if !hs.pending[h] {
		err = errDisplaced
	}
	hs.mu.Unlock()
	if h.received > 0 && ctx.Err() == nil { // a health check connects and sends nothing
		hs.failed(socket.Remote(), s.explain(err))
		h.linger(tlsconfig.PlainText(err))
	}
	socket.Close()
	hs.remove(h)
	return nil
}

// linger gives a refused peer the time to read the alert.
func (h *pendingHandshake) linger(sendAlert bool) {
	h.setWaiting(true)
	_ = h.socket.SetDeadline(time.Now().Add(alertLinger))
	if sendAlert {
		_, _ = h.socket.Write(unexpectedMessage)
	}
	if h.socket.CloseWrite() {
		_, _ = io.CopyN(io.Discard, h.socket, maxHandshakeBytes)
	}
}

func (h *pendingHandshake) read(p []byte) (int, error) {
	room := maxHandshakeBytes - h.received
	if room <= 0 {
		return 0, errTooLarge
	}
	resume := h.awaitPeer()
	n, err := h.socket.Read(p[:min(len(p), room)])
	h.received += n
	if n > 0 {
		resume()
	}
	return n, err
}

// awaitPeer gives up the processor. The returned function waits for one again.
func (h *pendingHandshake) awaitPeer() (resume func()) {
	h.releaseProcessor()
	h.setWaiting(true)
	return func() {
		h.setWaiting(false)
		h.owner.processors <- struct{}{}
		h.computing = true
	}
}

func (h *pendingHandshake) releaseProcessor() {
	if h.computing {
		h.computing = false
		<-h.owner.processors
	}
}

func (h *pendingHandshake) setWaiting(on bool) {
	h.owner.mu.Lock()
	defer h.owner.mu.Unlock()
	now := time.Now()
	if !h.waitingSince.IsZero() {
		h.waited += now.Sub(h.waitingSince)
	}
	h.waitingSince = time.Time{}
	if on {
		h.waitingSince = now
	}
}
