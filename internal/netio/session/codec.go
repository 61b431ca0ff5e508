package session

import (
	"errors"
	"io"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// Codec is the wire protocol of one session. Each session has its own.
type Codec interface {
	// Name is the protocol's name for error messages, such as "OpenWire".
	Name() string
	// Greeting returns the bytes to send as soon as the connection is open. It returns nil if the
	// peer speaks first.
	Greeting(s *Stream) ([]byte, error)
	// Handshake reads the peer's opening bytes from s. It runs on a reader goroutine, and its read
	// fails when Config.HandshakeTimeout expires. Nothing but the greeting is sent before it returns.
	Handshake(s *Stream) (Agreement, error)
}

// Agreement is the result of a handshake. Reader and Encoder run on different goroutines, so state
// that they share needs a lock.
type Agreement struct {
	Reader  Reader
	Encoder Encoder
	// Inactivity is how long the peer may be silent; 0 disables the check. While nothing else is
	// sent, the session sends a message.KeepAliveInfo three times in that period.
	Inactivity time.Duration
	// ReadTimeout, if it is longer, replaces Inactivity as the limit of the peer's silence.
	ReadTimeout time.Duration
	// InitialDelay postpones the first check for inactivity.
	InitialDelay time.Duration
	// Echo gives the peer quick signs of life while it is sending; see transport.Conn.Echo.
	Echo bool
	// NoDelay means that the peer has agreed to set TCP_NODELAY.
	NoDelay bool
}

// Reader turns the peer's bytes into commands.
type Reader interface {
	// ReadBatch blocks until the Stream yields input, and adds the resulting commands to b: any
	// number, including none. An error ends the session, after the commands already in b are handled.
	ReadBatch(b *Batch) error
}

// Encoder appends the bytes of commands to dst. A command that the protocol does not need is
// skipped by returning dst unchanged. After an error dst must be unchanged and the encoder still
// usable: the session passes the command to Handler.Unsent and continues.
type Encoder interface {
	// AppendDelivery encodes a message for a consumer. nowMS is the time in ms since the epoch.
	AppendDelivery(dst []byte, to message.ConsumerID, from message.Destination, m *message.Message,
		redelivery int32, nowMS int64) ([]byte, error)
	// AppendResponse encodes the success response to the command with that id.
	AppendResponse(dst []byte, correlation int32) ([]byte, error)
	// Append encodes any other command. Failures arrive as a *message.Response or a
	// *message.ConnectionError, whose Exception.Kind selects the protocol's error code.
	Append(dst []byte, c message.Command) ([]byte, error)
}

// FrameEncoder is the Encoder of a protocol that queues only frames of its own, with Session.Send
// and Session.DeliverFrame. It also gets the session's *message.KeepAliveInfo.
type FrameEncoder func(dst []byte, frame message.Command) ([]byte, error)

// Append implements Encoder.
func (f FrameEncoder) Append(dst []byte, c message.Command) ([]byte, error) { return f(dst, c) }

// AppendDelivery implements Encoder.
func (FrameEncoder) AppendDelivery(dst []byte, _ message.ConsumerID, _ message.Destination,
	_ *message.Message, _ int32, _ int64) ([]byte, error) {
	return dst, errors.ErrUnsupported
}

// AppendResponse implements Encoder.
func (FrameEncoder) AppendResponse(dst []byte, _ int32) ([]byte, error) {
	return dst, errors.ErrUnsupported
}

// FrameBudget accounts for the memory of a large frame while it is read. The session releases the
// memory when the loop has handled the batch that contains the frame.
type FrameBudget interface {
	// Take reserves n more bytes for a frame of size bytes in all. It blocks while the hub's budget is
	// exhausted, and fails if the connection is closed meanwhile.
	Take(n, size int) error
	// Came reports that n more bytes of the frame were read. It may be called only after Take.
	Came(n int)
}

// Stream is a codec's view of its session. WriteApart is for the Encoder; the other methods are for
// the handshake and the Reader.
type Stream struct {
	s        *Session
	frames   frameReserver
	reserved int64 // by ReserveBeforeLogin
}

// Read reads from the connection.
func (st *Stream) Read(p []byte) (int, error) { return st.s.conn.Read(p) }

// minBudget is the least that a session with a bandwidth limit queues.
const minBudget = 4 << 10

// Shape compresses or limits all that follows the handshake, which alone may call it. It returns
// the reader to use in place of the Stream. A limited session queues only a second's worth of
// messages, because responses wait behind them.
func (st *Stream) Shape(shape transport.Shape) io.Reader {
	s := st.s
	s.shaper = s.writer.Shape(shape)
	if rate := shape.BytesPerSecond; rate > 0 {
		s.budget = min(max(rate, minBudget), MessageBudget)
	}
	return &preLoginReader{from: s.shaper.Reader(st), stream: st, limited: shape.Compress}
}

// PreLoginInflated is how many bytes a compressed session yields before the login. Without it, each
// byte of an unauthenticated peer could cause a thousand bytes of work.
const PreLoginInflated = 1 << 20

// preLoginReader enforces PreLoginInflated.
type preLoginReader struct {
	from    io.Reader
	stream  *Stream
	limited bool
	read    int
}

func (r *preLoginReader) Read(p []byte) (int, error) {
	if r.limited = r.limited && !r.stream.Trusted(); !r.limited {
		return r.from.Read(p)
	}
	if r.read >= PreLoginInflated {
		return 0, message.Errorf(message.Limit, "%w, and the compressed input exceeds the limit of %d"+
			" bytes for unauthenticated connections", ErrNoLogin, PreLoginInflated)
	}
	n, err := r.from.Read(p)
	r.read += n
	return n, err
}

// Remote returns the peer's address.
func (st *Stream) Remote() string { return st.s.Remote() }

// SendsMessages reports whether the output of each call of the Encoder reaches the peer as a
// message of its own, as over a WebSocket.
func (st *Stream) SendsMessages() bool { return st.s.conn.SendsMessages() }

// RunID returns a positive random number that identifies this run of the broker. A peer can detect
// a restart by it.
func (st *Stream) RunID() int64 { return st.s.cfg.Hub.runID }

// Trusted reports whether the peer has logged in, or does not have to. Until then a Reader must
// refuse frames above a small limit, with an error that wraps ErrNoLogin.
func (st *Stream) Trusted() bool { return st.s.trusted.Load() }

// FrameBudget returns the budget from which a Reader must reserve the memory of large frames.
func (st *Stream) FrameBudget() FrameBudget { return &st.frames }

// KeepPieces reserves the memory of a body that arrives in several frames, and has total bytes so
// far. It blocks and fails like FrameBudget.Take. The memory stays reserved until ReleasePieces.
func (st *Stream) KeepPieces(total int) error { return st.frames.keep(int64(total)) }

// ReleasePieces lets the session release the memory of KeepPieces with the current batch.
func (st *Stream) ReleasePieces() { st.frames.endKeeping() }

// PreLoginBudget is the memory that all sessions of a hub together may reserve before their login.
const PreLoginBudget = 16 << 20

// ReserveBeforeLogin reserves n bytes for a frame that a protocol allows before the login although
// it is large. It reports false if PreLoginBudget is exhausted. The budget is separate from
// FrameBudget, so that an unauthenticated peer never makes an authenticated one wait.
func (st *Stream) ReserveBeforeLogin(n int64) bool {
	total := &st.s.cfg.Hub.preLoginBytes
	if total.Add(n) > PreLoginBudget {
		total.Add(-n)
		return false
	}
	st.reserved += n
	return true
}

// ReleaseBeforeLogin releases the memory of ReserveBeforeLogin. The end of the session does so too.
func (st *Stream) ReleaseBeforeLogin() {
	st.s.cfg.Hub.preLoginBytes.Add(-st.reserved)
	st.reserved = 0
}

// WriteApart lets an Encoder send a large body without copying it: b is written at offset at of the
// buffer that is being appended to, and must not change afterwards. It pays from
// transport.ApartBytes on.
func (st *Stream) WriteApart(at int, b []byte) {
	st.s.apartBytes += len(b)
	st.s.writer.Apart(at, b)
}
