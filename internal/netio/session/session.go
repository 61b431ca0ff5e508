package session

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// Limits of the output that is queued for a peer, in bytes.
const (
	// MessageBudget is the size of queued messages at which Room returns false.
	MessageBudget = 4 << 20
	// MessageLimit is the size of queued messages at which the peer is disconnected. It is a safeguard
	// against senders that ignore Room.
	MessageLimit = 1 << 30
	// AnswerLimit is the same limit for responses and other commands, of which a peer can cause any
	// number without reading them.
	AnswerLimit = 64 << 20
	// PreLoginLimit is the limit of all output for a peer that has not logged in. As much again may be
	// encoded already, so such a peer costs at most 64 KiB.
	PreLoginLimit = 32 << 10
)

const (
	// closeTimeout is how long a closed session may take to send its queued output.
	closeTimeout = 5 * time.Second
	// closeLinger is how long it then waits for the peer to close, so that a TCP reset does not
	// discard the last response.
	closeLinger = 2 * time.Second
)

var (
	// ErrStopping ends the sessions of a run group that stops.
	ErrStopping = message.Errorf(message.Unavailable, "stopping")
	// ErrNoLogin is wrapped by the error of a guarded session that did not log in in time, or exceeded
	// a limit before its login.
	ErrNoLogin = errors.New("no login")

	errFlushed  = errors.New("all is written")
	errLoopGone = message.Errorf(message.Unavailable, "the broker has stopped")
)

// Handler receives the events of a session. Its methods run on the hub's loop.
type Handler interface {
	// Up is called after the handshake, before the first command.
	Up()
	// Receive handles one command. A *message.MessageAck is valid only until Receive returns.
	Receive(c message.Command)
	// Unsent reports a command that was skipped because it cannot be encoded for this peer. A delivery
	// is reported as a *message.MessageDispatch.
	Unsent(c message.Command, err error)
	// Down is called once when the session has ended, even if Up was never called.
	Down(err error)
}

// Config is the input of New.
type Config struct {
	Hub     *Hub
	Group   *rungroup.Group // runs the reader and the writer
	Name    string          // the name of the reader's goroutine
	Conn    *transport.Conn
	Codec   Codec
	Handler Handler
	// HandshakeTimeout limits the handshake and then, for a guarded session, the login; 0 is 30 s.
	HandshakeTimeout time.Duration
	// Guarded applies the limits before login until Trust is called. Without a login the session ends
	// with ErrNoLogin, whatever the handshake says about inactivity.
	Guarded bool
}

// Session is one connection. Except for Start, its methods must be called on the loop. It
// implements broker.Outbox and bridge.Link.
type Session struct {
	cfg  Config
	conn *transport.Conn

	// Fixed once the handshake is over:
	shaper *transport.Shaper // nil unless the codec has called Stream.Shape
	budget int64             // MessageBudget, or less under a bandwidth limit

	// Owned by the loop:
	dirty        bool // it is in the hub's list of sessions with new output
	closed       bool
	finished     bool           // no more output is accepted
	out          *itemList      // output of this iteration; like all lists, nil when empty
	pendingBytes [classes]int64 // bytes of out that are not in unsent yet, by traffic class
	onRoom       []func()
	onWritten    func() // set before the first delivery, and then also read by the writer

	mu           sync.Mutex
	waiting      *itemList // handed over by the loop, not yet taken by the writer
	closing      bool      // nothing more will be handed over
	awaited      bool      // the hub counts this session as closing
	writerDone   bool
	keepAliveDue bool
	heartbeat    *time.Timer // see Watch
	closeTimer   *time.Timer // see closeTimeout
	lingerTimer  *time.Timer // see closeLinger
	cause        error       // the first reason for the end

	// Owned by the writer, or by the loop while it writes; transport.Writer serializes the two:
	current    *itemList
	next       int     // index in current
	enc        Encoder // nil before the handshake, which holds back all output
	wallMS     int64
	apartBytes int // passed to WriteApart during this call of fill

	// Owned by the reader:
	stream       Stream
	reader       Reader      // nil before the handshake
	unwatchGroup func() bool // undoes the closing of the session when its group stops
	batches      int         // passed to the loop so far, counted up to setupBatches
	keepsStack   bool        // it is counted in Hub.grownStacks
	trickle      ackTrickle

	writer     *transport.Writer
	unsent     [classes]atomic.Int64 // queued bytes, by traffic class
	pace       atomic.Pointer[pace]  // nil before the first Forward
	written    atomic.Uint64         // deliveries encoded so far, plus cutBit
	full       atomic.Bool           // Room returned false, and the queue has not drained since
	writtenDue atomic.Bool           // a call of onWritten has been posted
	loginTimer *time.Timer           // set before Up; nil unless guarded
	trusted    atomic.Bool
	wasReset   atomic.Bool      // a write has shown that the peer is gone
	free       chan struct{}    // one token for each batch that the reader may fill
	orders     chan readerOrder // for a reader that waits for a lockstep batch
	connClosed chan struct{}    // wakes a reader that waits for a batch or for memory
	closeOnce  sync.Once
	downOnce   sync.Once

	// Owned by the loop, and rarely used:
	whenSent      []func() // one for each markItem that has not been reached
	outputEnded   bool
	held          bool
	heldBatches   int    // tokens withheld from the reader during Hold
	drainUntil    uint64 // the value of BytesRead at which Drain ends; 0 before Drain
	suspended     bool
	watchesLogin  bool     // the timer of watchLogin is running
	stalled       []*Batch // not completely handled because of Suspend
	lateDown      func()   // reports an end that has come during Suspend
	cutDeliveries bool
	finalWritten  uint64 // written at the time of Cut
}

// New returns a session that owns cfg.Conn. Nothing happens before Start.
func New(cfg Config) *Session {
	if cfg.HandshakeTimeout <= 0 {
		cfg.HandshakeTimeout = transport.DefaultConnectionTimeout
	}
	s := &Session{
		cfg: cfg, conn: cfg.Conn, free: make(chan struct{}, readAhead),
		orders: make(chan readerOrder, 2), connClosed: make(chan struct{}), budget: MessageBudget,
	}
	s.stream = Stream{s: s, frames: frameReserver{budget: &cfg.Hub.frames, conn: s.conn,
		connClosed: s.connClosed, fail: s.fail, gate: s}}
	s.trusted.Store(!cfg.Guarded)
	s.writer = transport.NewWriter(s.conn, output{s}, cfg.Group)
	return s
}

// Start sends the greeting and begins to read. It may be called from any goroutine, once.
func (s *Session) Start() {
	cfg := &s.cfg
	s.unwatchGroup = context.AfterFunc(cfg.Group.Context(), func() { s.fail(ErrStopping) })
	greeting, err := cfg.Codec.Greeting(&s.stream)
	if err != nil {
		s.end(err)
		return
	}
	s.writer.Start(greeting)
	s.goRead()
}

// Codec returns the session's codec.
func (s *Session) Codec() Codec { return s.cfg.Codec }

// Remote returns the peer's address.
func (s *Session) Remote() string { return s.conn.Remote() }

// Shaper returns the compression and bandwidth limit, or nil. It is valid from Handler.Up on.
func (s *Session) Shaper() *transport.Shaper { return s.shaper }

// PeerCertificates returns the peer's verified chain, or nil if it has presented none.
func (s *Session) PeerCertificates() []*x509.Certificate { return s.conn.PeerCertificates() }

// Trust lifts the limits of a guarded session, because its peer has logged in.
func (s *Session) Trust() {
	s.trusted.Store(true)
	if s.loginTimer != nil {
		s.loginTimer.Stop()
	}
}

func (s *Session) loginExpired() {
	if !s.trusted.Load() {
		s.part(message.Errorf(message.Unavailable, "%w within %v after the %s handshake", ErrNoLogin,
			s.cfg.HandshakeTimeout, s.cfg.Codec.Name()), s.fail)
	}
}

// end releases all that the session holds outside the loop, and reports Handler.Down. It is called
// once: by the last reader goroutine, or in its place.
func (s *Session) end(err error) {
	s.unwatchGroup()
	s.cfg.Hub.frames.release(s.stream.frames.detach())
	s.stream.ReleaseBeforeLogin()
	if s.loginTimer != nil {
		s.loginTimer.Stop()
	}
	err = s.causeOr(err)
	s.closeConn()
	s.reportDown(err)
	s.stopWriter()
}

// closeConn closes the connection and wakes the reader. It may be called from any goroutine.
func (s *Session) closeConn() {
	_ = s.conn.Close()
	s.closeOnce.Do(func() { close(s.connClosed) })
}

// fail closes the connection, from any goroutine. Handler.Down gets the first such error.
func (s *Session) fail(err error) {
	s.setCause(err)
	s.closeConn()
}

func (s *Session) setCause(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cause = cmp.Or(s.cause, err)
}

// causeOr returns the first reason for the end, or err if there is none yet.
func (s *Session) causeOr(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.cause, err)
}

// peerLost is fail for a peer that can send nothing more. What it has sent is handled first, also
// if the session is held, because the peer may take those messages for delivered.
func (s *Session) peerLost(err error) {
	s.setCause(err)
	if !s.conn.CloseRead() || !s.cfg.Hub.loop.Post(s.Finish) {
		s.closeConn()
	}
}

// reportDown posts the call of Handler.Down, once.
func (s *Session) reportDown(err error) {
	s.downOnce.Do(func() {
		down := func() {
			s.closed = true
			s.cfg.Handler.Down(err)
		}
		s.cfg.Hub.loop.Post(func() {
			// A client may send its last commands and close without waiting for an answer.
			if s.suspended && s.trusted.Load() && !s.closed {
				s.lateDown = down
			} else {
				down()
			}
		})
	})
}

// requestKeepAlive is called by the inactivity monitor when nothing was written for a while.
func (s *Session) requestKeepAlive() {
	s.mu.Lock()
	s.keepAliveDue = true
	s.mu.Unlock()
	s.writer.Wake()
}
