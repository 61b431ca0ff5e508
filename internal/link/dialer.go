package link

import (
	"context"
	"errors"
	"strings"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
)

// Options configure a Dialer.
type Options struct {
	Hub   *session.Hub
	Group *rungroup.Group
	// Connect opens a connection to one URI; nil means transport.Dial.
	Connect func(ctx context.Context, uri string) (*transport.Conn, error)
}

// Dialer implements bridge.Dialer over OpenWire sockets.
type Dialer struct{ opt Options }

// NewDialer returns a Dialer.
func NewDialer(o Options) *Dialer {
	if o.Connect == nil {
		o.Connect = transport.Dial
	}
	return &Dialer{opt: o}
}

var _ bridge.Dialer = (*Dialer)(nil)

// attempt is one connection attempt, and then the handler of its session. Except for uri and
// cancel, its fields belong to the loop.
type attempt struct {
	d       *Dialer
	uri     string
	cancel  context.CancelFunc
	over    bool // failed, closed or cancelled
	session *session.Session

	up      func(bridge.Link, bridge.Hello)
	receive func(message.Command)
	down    func(error)
}

// Dial implements bridge.Dialer. The wireFormat options of uri go into this side's handshake.
func (d *Dialer) Dial(uri string, up func(bridge.Link, bridge.Hello),
	receive func(message.Command), down func(error),
) func() {
	ctx, cancel := context.WithCancel(d.opt.Group.Context())
	x := &attempt{d: d, uri: uri, cancel: cancel, up: up, receive: receive, down: down}
	if !d.opt.Group.Go("dial "+address.Shown(uri), func(context.Context) error {
		x.connect(ctx)
		return nil
	}) {
		d.opt.Hub.Loop().Post(func() { x.ended("connecting", errStopping) })
	}
	return x.abort
}

var (
	errStopping = message.Errorf(message.Unavailable, "the broker is stopping")
	errAborted  = message.Errorf(message.Unavailable, "the connection attempt was cancelled")
)

// connect opens the socket, off the loop, and posts the result.
func (x *attempt) connect(ctx context.Context) {
	loop := x.d.opt.Hub.Loop()
	c, offer, err := x.open(ctx)
	if err != nil {
		loop.Post(func() { x.ended("connecting", err) })
		return
	}
	if !loop.Post(func() {
		if x.over {
			_ = c.Close()
			return
		}
		x.startSession(c, offer)
	}) {
		_ = c.Close()
	}
}

func (x *attempt) open(ctx context.Context) (*transport.Conn, wire.Offer, error) {
	c, err := x.d.opt.Connect(ctx, x.uri)
	if err != nil {
		return nil, wire.Offer{}, err
	}
	offer, err := wire.OfferOf(c.Options().WireFormat)
	if err != nil {
		_ = c.Close()
		return nil, wire.Offer{}, err
	}
	if u, err := transport.ParseURI(x.uri); err == nil && offer.Options.Host == "" {
		offer.Options.Host = u.Host
	}
	return c, offer, nil
}

// startSession runs on the loop.
func (x *attempt) startSession(c *transport.Conn, offer wire.Offer) {
	timeout := c.Options().ConnectionTimeout
	x.session = session.New(session.Config{
		Hub: x.d.opt.Hub, Group: x.d.opt.Group, Name: "link", Conn: c, Codec: wire.NewCodec(offer),
		Handler: x, HandshakeTimeout: min(timeout, handshakeTimeout),
	})
	x.session.Start()
}

// handshakeTimeout limits the handshake even if connectionTimeout is longer.
const handshakeTimeout = 30 * time.Second

// Up implements session.Handler.
func (x *attempt) Up() {
	up := x.up
	x.up = nil
	up(x.session, helloOf(x.session))
}

// Receive implements session.Handler.
func (x *attempt) Receive(c message.Command) { x.receive(c) }

// Unsent implements session.Handler. For a message the bridge gets an error response, holds that
// message back and continues. Any other command closes the link, unless it is optional.
func (x *attempt) Unsent(c message.Command, err error) {
	if m, ok := c.(*message.Message); ok {
		x.receive(wire.Unsendable(m, err))
	} else if !message.IsOptional(c) {
		x.session.Close(err.Error())
	}
}

// Down implements session.Handler.
func (x *attempt) Down(err error) { x.ended(x.phase(), err) }

func helloOf(s *session.Session) bridge.Hello {
	p := wire.PeerOf(s)
	hello := bridge.Hello{
		Remote: p.Remote, Version: p.Format.Version, MaxFrame: p.MaxFrame(),
		HopwireLevel: p.HopwireLevel, HopwireRun: p.HopwireRun, Clock: p.HopwireClock,
		MaxJoined: p.Format.MaxFrameSize, PeerCertificates: s.PeerCertificates(),
	}
	if p.HopwireLevel == 0 && p.Options.ProviderName == "ActiveMQ" {
		hello.ActiveMQVersion = p.Options.ProviderVersion
	}
	if p.WatchedClosely && s.Monitored() {
		hello.Heard = s.WatchInput()
	}
	if h := s.Shaper(); h != nil {
		hello.Traffic = func() bridge.Traffic {
			t := h.Traffic()
			return bridge.Traffic{Compressed: t.Compress, MaxBytesPerSecond: t.BytesPerSecond,
				Sent: t.Sent, SentOnWire: t.SentOnWire,
				Received: t.Received, ReceivedOnWire: t.ReceivedOnWire}
		}
	}
	return hello
}

func (x *attempt) phase() string {
	if x.up != nil {
		return "hello"
	}
	return "connection"
}

// abort cancels the attempt, on the loop. A socket that was opened meanwhile is closed by connect.
func (x *attempt) abort() {
	x.cancel()
	if x.session != nil {
		x.session.Close(errAborted.Error())
		return
	}
	if !x.over {
		x.over = true
		x.d.opt.Hub.Loop().Post(func() { x.report("connecting", errAborted) })
	}
}

// ended reports the end to the connector, unless the connector aborted the attempt before.
func (x *attempt) ended(phase string, err error) {
	if !x.over {
		x.over = true
		x.report(phase, err)
	}
}

// report calls the down callback. It is called once.
func (x *attempt) report(phase string, err error) {
	x.cancel()
	where := address.Shown(x.uri)
	if scheme, _, _ := strings.Cut(where, ":"); x.session != nil && !tlsconfig.Encrypted(scheme) {
		where = x.session.Remote()
	}
	x.down(linkError(where, phase, err))
}

// linkError formats the end of a link as one line: address, phase and cause.
func linkError(where, phase string, err error) error {
	kind := message.Unavailable
	if e, ok := errors.AsType[*message.Error](err); ok {
		kind = e.Kind
	}
	return &message.Error{Kind: kind, Text: where + ": " + phase + ": " + describe(err), Cause: err}
}
