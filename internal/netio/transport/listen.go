package transport

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/tlsconfig"
)

// The pauses after a failed accept, and how often a failure is logged.
const (
	minAcceptPause = 50 * time.Millisecond
	maxAcceptPause = time.Second
	reportEvery    = time.Minute
)

// Listener accepts connections for one transport connector.
type Listener struct {
	uri  URI
	opt  Options
	l    *port
	log  *slog.Logger
	open atomic.Int64
	use  useCounts

	screen    screen
	onRefusal atomic.Pointer[RefusalFunc]

	handshakes *handshakes // nil without TLS

	files       func() uint64 // returns the limit of open files; 0 is none
	refused     atomic.Int64
	lastFailure time.Time // when it was last logged

	refusalMu      sync.Mutex
	lastRefusal    time.Time // when it was last logged
	refusalsLogged int64     // refused at lastRefusal
}

// Listen opens the port of a connector's URI. Port 0 selects a free one. log may be nil.
func Listen(text string, log *slog.Logger) (*Listener, error) {
	u, err := ParseListenURI(text)
	if err != nil {
		return nil, err
	}
	o, err := ParseOptions(u)
	if err != nil {
		return nil, err
	}
	return ListenWith(u, o, log)
}

// ListenWith is Listen with other options than those of the URI.
func ListenWith(u URI, o Options, log *slog.Logger) (*Listener, error) {
	var config net.ListenConfig
	if !o.KeepAlive {
		config.KeepAlive = -1 // saves the four system calls that Wrap would undo
	}
	l, err := config.Listen(context.Background(), "tcp", u.Address())
	if err != nil {
		return nil, listenError(u, err)
	}
	listener := NewListener(l, u, o, log)
	listener.l.config = config
	return listener, nil
}

// NewListener returns a Listener for any net.Listener. log may be nil.
func NewListener(l net.Listener, u URI, o Options, log *slog.Logger) *Listener {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &Listener{uri: u, opt: o, l: newPort(l), log: log, files: OpenFileLimit,
		use:    useCounts{byHost: map[string]int{}},
		screen: screen{admitted: map[net.Conn]netip.Addr{}}}
}

// Addr returns the listening address.
func (l *Listener) Addr() net.Addr { return l.l.addr }

// Options returns the options of the URI.
func (l *Listener) Options() Options { return l.opt }

// Open returns the number of open connections.
func (l *Listener) Open() int { return int(l.open.Load()) }

// Refused returns how many connections were refused because there were too many.
func (l *Listener) Refused() int64 { return l.refused.Load() }

// Encrypted reports whether the URI's scheme asks for TLS, so that UseTLS must be called.
func (l *Listener) Encrypted() bool { return l.uri.Encrypted() }

// UseReservedFiles lets the listener accept connections when only the files of [ReservedFiles] are
// left. It is for the store's own port, and must be called before Serve.
func (l *Listener) UseReservedFiles() { l.files = func() uint64 { return 0 } }

// RefusalFunc is called for a connection that a listener has refused. It must not block.
type RefusalFunc func(reason message.Reason, remote, why string)

// OnRefusal sets the function that is called for refusals. It may be called during Serve.
func (l *Listener) OnRefusal(f RefusalFunc) { l.onRefusal.Store(&f) }

func (l *Listener) tellRefusal(reason message.Reason, remote, why string) {
	if f := l.onRefusal.Load(); f != nil {
		(*f)(reason, remote, why)
	}
}

// Close ends Serve. Open connections continue.
func (l *Listener) Close() error { return l.l.Close() }

// Serve accepts connections until ctx ends or Close is called. It passes each to handle, which must
// not block and must eventually close it. If the process runs out of open files, Serve waits and
// retries. With TLS or the PROXY protocol, handle is called after those, from several goroutines.
func (l *Listener) Serve(ctx context.Context, handle func(*Conn)) error {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	if hs, secured := l.handshakes, handle; hs != nil {
		hs.group = rungroup.New(ctx)
		defer func() { hs.group.Stop(); _ = hs.group.Wait() }() // a handshake returns no error
		handle = func(socket *Conn) { hs.start(socket, secured) }
	} else if l.Encrypted() {
		return message.Errorf(message.IllegalState, "%s has no certificate", l.uri)
	}
	if len(l.opt.Proxies) > 0 {
		p, next := &proxies{listener: l, group: rungroup.New(ctx)}, handle
		defer func() { p.group.Stop(); _ = p.group.Wait() }() // reading a header returns no error
		handle = func(c *Conn) { p.start(c, next) }
	}
	pause := time.Duration(0)
	for {
		c, err := l.l.Accept()
		if err == nil {
			pause = 0
			l.admit(c, handle)
			continue
		}
		if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return nil
		}
		if errors.Is(err, platform.ConnectionAborted) {
			continue
		}
		pause = min(max(2*pause, minAcceptPause), maxAcceptPause)
		l.report(err, pause)
		if rungroup.Sleep(ctx, pause) != nil {
			return nil //nolint:nilerr // the end of ctx is no failure
		}
	}
}

func (l *Listener) report(err error, pause time.Duration) {
	if time.Since(l.lastFailure) < reportEvery {
		return
	}
	l.lastFailure = time.Now()
	if errors.Is(err, platform.TooManySockets) || errors.Is(err, syscall.ENFILE) {
		l.log.Error("too many open files: new connections wait; raise the limit of open "+
			"files (ulimit -n, LimitNOFILE) or set maximumConnections",
			slog.String("connector", l.uri.String()), slog.Int("open", l.Open()),
			slog.Uint64("limit", OpenFileLimit()), slog.Duration("retry", pause))
		return
	}
	l.log.Error("a connection could not be accepted; retrying",
		slog.String("connector", l.uri.String()), slog.String("error", err.Error()),
		slog.Duration("retry", pause))
}

func (l *Listener) admit(c net.Conn, handle func(*Conn)) {
	// This comes first, so that a refused address takes no place of maximumConnections. The client of
	// a load balancer is known only after its header.
	if !l.opt.isProxy(c.RemoteAddr()) && !l.admitsAddress(c, c.RemoteAddr()) {
		c.Close()
		return
	}
	release := l.takePlace(c, c.RemoteAddr())
	if release == nil {
		c.Close()
		return
	}
	conn := Wrap(c, l.opt)
	conn.release = release
	conn.listener = l
	conn.acks.enabled = true
	handle(conn)
}

// takePlace counts a connection from an address. It returns the function that frees its place, or
// nil if it exceeds a limit.
func (l *Listener) takePlace(c net.Conn, from net.Addr) (release func()) {
	n, limit := l.open.Add(1), l.files()
	switch most := l.opt.MaximumConnections; {
	case most > 0 && n > int64(most):
		l.use.countRefusal(&l.use.atMaximum)
		l.refuse(c, from, "connections are refused: maximumConnections is reached; raise it in the uri",
			slog.Int("maximumConnections", most))
		return nil
	case usesReservedFile(c, limit):
		l.use.countRefusal(&l.use.outOfFiles)
		l.refuse(c, from, "connections are refused: the remaining open files are reserved for the store"+
			" and bridges; raise their limit (ulimit -n, LimitNOFILE)", slog.Uint64("limit", limit),
			slog.Uint64("kept", ReservedFiles(limit)))
		return nil
	}
	host := hostOf(from)
	l.use.addToHost(host, 1)
	return func() {
		l.use.addToHost(host, -1)
		l.screen.forget(c)
		l.open.Add(-1)
	}
}

// refuse counts and logs a connection that exceeds a limit.
func (l *Listener) refuse(c net.Conn, from net.Addr, why string, limits ...any) {
	l.screen.forget(c)
	l.open.Add(-1)
	l.tellRefusal(message.ConnectionLimit, from.String(), why)
	l.refusalMu.Lock()
	defer l.refusalMu.Unlock()
	refused := l.refused.Add(1)
	if time.Since(l.lastRefusal) >= reportEvery {
		l.lastRefusal = time.Now()
		if leftOut := refused - l.refusalsLogged - 1; leftOut > 0 {
			limits = append(limits, slog.Int64("sinceLastLine", leftOut))
		}
		l.refusalsLogged = refused
		l.log.Warn(why, append(limits, slog.String("connector", l.uri.String()),
			slog.String("remote", from.String()))...)
	}
}

// Dial connects to a broker's URI, within connectionTimeout and ctx. A connection error contains
// only the reason, because the caller knows the address.
func Dial(ctx context.Context, text string) (*Conn, error) { return DialWith(ctx, text, nil) }

// DialWith is Dial with the credentials for a URI with TLS. If keys is nil, it presents no
// certificate and trusts the system's authorities.
func DialWith(ctx context.Context, text string, keys tlsconfig.Source) (*Conn, error) {
	u, err := ParseURI(text)
	if err != nil {
		return nil, err
	}
	o, err := ParseOptions(u)
	if err != nil {
		return nil, err
	}
	if len(o.Ignored) > 0 {
		return nil, message.Errorf(message.Protocol, "uri %q: option %s is not known", u,
			o.Ignored[0])
	}
	c, err := dialTCP(ctx, u.Address(), o.ConnectionTimeout)
	if err != nil {
		return nil, Simplify(err, o.ConnectionTimeout)
	}
	if !u.Encrypted() {
		return Wrap(c, o), nil
	}
	credentials := &tlsconfig.Credentials{}
	if keys != nil {
		credentials = keys.Credentials()
	}
	return Secure(ctx, Wrap(c, o), tlsconfig.Client(credentials, o.TLS, u.Host))
}

// Simplify reduces an error of package net to its reason, without the address and the operation.
// timeout is the connection timeout that applied.
func Simplify(err error, timeout time.Duration) error {
	if err == nil {
		return nil
	}
	return &message.Error{Kind: message.Unavailable, Text: reason(err, timeout), Cause: err}
}

func reason(err error, timeout time.Duration) string {
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		return call.Err.Error()
	}
	if name, ok := errors.AsType[*net.DNSError](err); ok {
		return name.Name + ": " + name.Err
	}
	if n, ok := errors.AsType[net.Error](err); ok && n.Timeout() {
		return "no answer within " + timeout.String() + " (connectionTimeout)"
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "the peer closed the connection"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err.Error()
	}
	return err.Error()
}

// maxOwnAddresses limits the addresses of this machine that an error lists.
const maxOwnAddresses = 8

// listenHint returns advice about a port that cannot be opened: the process that holds it, or the
// addresses of this machine. It returns "" if it has none.
func listenHint(u URI, err error) string {
	switch {
	case errors.Is(err, platform.AddressInUse):
		if who := portHolder(u.Port); who != "" {
			return "; " + who + " is using it"
		}
		if runtime.GOOS == "windows" {
			return "; to find the process, run: netstat -ano | findstr :" + u.Port
		}
		return "; to find the process, run as root: ss -ltnp 'sport = :" + u.Port + "'"
	case errors.Is(err, platform.AddressNotAvailable):
		if own := ownAddresses(); len(own) > 0 {
			return "; the addresses of this machine are " + strings.Join(own, ", ")
		}
	}
	return ""
}

// ownAddresses returns the addresses of this machine's interfaces.
func ownAddresses() (own []string) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLinkLocalUnicast() && len(own) < maxOwnAddresses {
			own = append(own, n.IP.String())
		}
	}
	return own
}

// Listeners leave a quarter of the limit of open files for the store, the temp store, the control
// socket, bridges and connections that are being refused. The share is larger for small limits.
const (
	reserveShare = 4
	minReserve   = 256
	maxReserve   = 2200
)

// ReservedFiles returns how many of limit open files the listeners leave free. A connection that
// would use one of them is refused at once.
func ReservedFiles(limit uint64) uint64 {
	return min(max(limit/reserveShare, min(limit/2, minReserve)), maxReserve)
}

// usesReservedFile reports whether c uses one of the reserved files. The system assigns the
// lowest free descriptor, so its number is the count of open files.
func usesReservedFile(c net.Conn, limit uint64) bool {
	x, ok := c.(syscall.Conn)
	if !ok || limit == 0 {
		return false
	}
	raw, err := x.SyscallConn()
	if err != nil {
		return false
	}
	reserved := false
	err = raw.Control(func(fd uintptr) { reserved = uint64(fd) >= limit-ReservedFiles(limit) })
	return err == nil && reserved
}
