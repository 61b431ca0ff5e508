package transport

import (
	"context"
	"io"
	"runtime"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
)

const (
	// Each direction of a splice has a small buffer, and borrows a large one while much arrives.
	smallSpliceBytes = 2 << 10
	largeSpliceBytes = 32 << 10
	// spliceLinger is how long one direction may go on when the other is broken, or the broker has
	// finished. A session gives its last output as long.
	spliceLinger = 5 * time.Second
	// maxDiscardBytes is how much a splice takes from the broker for a client that is gone.
	maxDiscardBytes = 32 << 10
	// noStallTimeout stands for no limit.
	noStallTimeout = 100 * 365 * 24 * time.Hour
)

var spliceBuffers = sync.Pool{New: func() any { return new([largeSpliceBytes]byte) }}

// endings lets splices end one after another; see awaitTurn.
var endings = make(chan struct{}, 1)

// awaitTurn precedes the costly system calls that end a connection. The loss of a master ends
// thousands at once, and the goroutines of the election must not queue behind all of those.
func awaitTurn() {
	endings <- struct{}{}
	runtime.Gosched()
	<-endings
}

// splice joins a client to a broker.
type splice struct {
	client, broker *Conn
	unwatch        func() bool
	onClose        func()
	closing        sync.Once
	closed         chan struct{}

	mu      sync.Mutex
	running int         // directions
	linger  *time.Timer // nil until the connection is known to end
}

// Splice passes bytes between a client and a broker, on two goroutines of g, and closes both
// connections when they have finished or ctx ends. ctx must end when g stops. A side that does not
// read holds up the other, as it would on one connection. onClose is called once, at the end.
func Splice(ctx context.Context, g *rungroup.Group, client, broker *Conn, onClose func()) {
	o := broker.opt
	o.StallTimeout = noStallTimeout // flow control may hold a producer for any time
	broker.setOptions(o)
	// OpenWire clients set TCP_NODELAY after their handshake, which a splice does not read.
	if l := client.socket().listener; l != nil && l.uri.isOpenWire() {
		client.ExpectNoDelay()
	}
	s := &splice{client: client, broker: broker, running: 2, closed: make(chan struct{}),
		onClose: onClose}
	s.unwatch = context.AfterFunc(ctx, s.close)
	// A broker that holds a client watches its TCP acknowledgements, but here it would see ours.
	client.Hold(true)
	client.Watch(client.opt.StallTimeout, client.opt.StallTimeout, nil, func(error) { s.close() })
	if !g.Go("bytes from a client", s.toBroker) || !g.Go("bytes to a client", s.toClient) {
		s.close()
	}
}

func (s *splice) toBroker(context.Context) error {
	defer s.finish()
	// The end of the client's input starts no timer: the broker may take any time to read up to it.
	if !pass(s.broker, s.client) {
		s.closeSoon()
	}
	return nil
}

func (s *splice) toClient(context.Context) error {
	defer s.finish()
	complete := pass(s.client, s.broker)
	s.closeSoon()
	if !complete {
		// The client is gone, but its last commands may still be on their way. Closing a socket that
		// has unread input would discard them.
		s.client.CloseRead()
		if _, err := io.CopyN(io.Discard, s.broker, maxDiscardBytes); err == nil {
			// The broker is still delivering. With STOMP's ack:auto, all that it can write is consumed.
			<-s.closed
		}
	}
	return nil
}

// pass copies until from ends, and then half-closes to. It reports false if a write has failed.
func pass(to, from *Conn) (complete bool) {
	small := make([]byte, smallSpliceBytes)
	for buf := small; ; {
		n, err := from.Read(buf)
		if to.WriteAll(buf[:n]) != nil {
			return false
		}
		switch isLarge := len(buf) > len(small); {
		case err != nil:
			awaitTurn()
			to.CloseWrite()
			return true
		case !isLarge && n == len(small):
			buf = spliceBuffers.Get().(*[largeSpliceBytes]byte)[:]
		case isLarge && n < len(small):
			spliceBuffers.Put((*[largeSpliceBytes]byte)(buf))
			buf = small
		}
	}
}

func (s *splice) closeSoon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.linger == nil {
		s.linger = time.AfterFunc(spliceLinger, s.close)
	}
}

// finish ends one direction.
func (s *splice) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	if s.running == 0 {
		s.linger.Stop() // toClient has started it
		s.unwatch()
		s.close()
	}
}

func (s *splice) close() {
	s.closing.Do(func() {
		awaitTurn()
		s.client.Close()
		s.broker.Close()
		close(s.closed)
		s.onClose()
	})
}
