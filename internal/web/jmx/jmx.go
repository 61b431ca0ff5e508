// Package jmx serves package mbean over RMI, as Java's standard JMX connector does, so that
// jconsole and other JMX tools connect unchanged.
//
// One port has all remote objects, and a client calls them in this order:
//
//  1. The registry returns the stub of the server, under the name jmxrmi (remote.go).
//  2. The server checks the login, and returns the stub of a session (session.go).
//  3. The session has the methods of an MBean server (methods.go).
//
// A client spreads its calls over any number of sockets, so a login belongs to the session's object
// id. That id is therefore a secret, and is never logged.
//
// The caller owns the listener and the rules for logins.
package jmx

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime/debug"
	"sync/atomic"
	"time"

	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/mbean"
)

// The limits of calls. Package serial limits their values, and package rmi their time.
const (
	MaxLoginBytes = 64 << 10 // of a call that uses no MBean, as all do before the login
	MaxCallBytes  = 4 << 20  // of any other

	maxRunning = 8 // calls that read or change the broker at once
	slotWait   = 10 * time.Second
)

// Operator is a client that has logged in.
type Operator struct {
	User   string                 // "" if the port has no logins
	Limits *manage.OperatorLimits // nil for an administrator
	// NoOperations forbids even the operations that only read, such as browse.
	NoOperations bool
	// Valid reports whether the login is still admitted with the same permissions. It may be nil.
	Valid func() bool
}

// Options configure a Server.
type Options struct {
	// Login checks credentials, which are "" if the client has sent none. The text of the error goes
	// to the client.
	Login func(user, password string, from netip.AddrPort) (Operator, error)
	// TLS, unless it is nil, is required for logins and sessions. Without RegistryNeedsTLS, the
	// registry also answers in clear text, because most clients expect that.
	TLS              *tls.Config
	RegistryNeedsTLS bool
	// PublicHost returns the host that the stubs tell a client to connect to, given the address on
	// which the client has asked. If it is nil, the stubs name that address.
	PublicHost func(local netip.Addr) string
	// PublicPort is the port in the stubs. The default is the one on which the client has asked.
	PublicPort int
	// Path is a name of the server in the registry, in addition to BoundName. It may be "".
	Path string
	// Identity tells this port from those of other brokers, which refuse the stubs of this one. If it
	// is the same in the next run, a client's stub outlasts a restart.
	Identity string
	// Domain is that of mbean.Options.
	Domain string
	Log    *slog.Logger
}

// Server answers the connections of one port.
type Server struct {
	options       Options
	id            rmi.ObjectID // of the object that checks logins
	beans         atomic.Pointer[mbean.Server]
	sessions      sessions
	registrations registrations
	running       chan struct{} // has an element for each running call
}

// New returns a server for the MBeans of a subject.
func New(subject operate.Subject, o Options) *Server {
	s := &Server{options: o, id: serverID(o.Identity), running: make(chan struct{}, maxRunning)}
	s.SetSubject(subject)
	return s
}

// SetSubject replaces the subject, as when a slave takes over. The sessions go on.
func (s *Server) SetSubject(subject operate.Subject) {
	s.beans.Store(mbean.NewServer(subject, mbean.Options{Log: s.options.Log, Stoppable: true,
		Domain: s.options.Domain}))
}

// peer is one socket of a client.
type peer struct {
	*rmi.Conn
	server        *Server
	local, remote netip.AddrPort
}

func addressOf(a net.Addr) netip.AddrPort {
	p, _ := netip.ParseAddrPort(a.String()) // an invalid address is not loopback
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}

// Serve answers the calls on a socket until it fails or ctx ends, and closes it.
func (s *Server) Serve(ctx context.Context, socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	defer func() {
		// As on the HTTP port, a fault in one request must not end the broker.
		if fault := recover(); fault != nil {
			s.options.Log.Error("a JMX call has failed", "error", fmt.Sprint(fault),
				"stack", string(debug.Stack()))
		}
	}()
	err := s.serve(ctx, socket)
	// Anybody can cause these errors, and the end of an idle connection is one.
	s.options.Log.Debug("JMX connection closed", "address", socket.RemoteAddr().String(), "why", err)
}

func (s *Server) serve(ctx context.Context, socket net.Conn) error {
	conn, err := rmi.Accept(ctx, socket, s.options.TLS)
	p := &peer{conn, s, addressOf(socket.LocalAddr()), addressOf(socket.RemoteAddr())}
	for err == nil {
		var next *rmi.Call
		if next, err = conn.Next(); err == nil {
			err = p.answer(ctx, next)
		}
	}
	return err
}

// call is a call with its arguments.
type call struct {
	*peer
	ctx     context.Context //nolint:containedctx // it ends with the call
	args    []serial.Value
	session *session    // nil unless it is a call of a session
	view    *mbean.View // nil unless the method uses MBeans
}

// answer runs a call. An error ends the connection.
func (p *peer) answer(ctx context.Context, next *rmi.Call) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // browsed messages count as used memory until they are written
	c := &call{peer: p, ctx: ctx}
	m, refused := c.route(next)
	if refused != nil {
		p.Abort(refused.object())
		return refused
	}
	// Only a call that has a slot may be large, which limits the memory of all calls together.
	limit, hasSlot := MaxLoginBytes, m.usesBeans && p.server.takeSlot(ctx)
	if hasSlot {
		defer func() { <-p.server.running }()
		limit = MaxCallBytes
	}
	var err error
	if c.args, err = next.Arguments(m.descriptor, limit); err != nil {
		p.Abort(throw(rmi.UnmarshalException, "the call cannot be read: %v", err).object())
		return err
	}
	if m.usesBeans && !hasSlot {
		return p.Throw(throw(illegalState, "too many JMX calls are running; try again later").object())
	}
	if m.usesBeans {
		c.view = p.server.beans.Load().View(c.ctx)
	}
	result, err := m.run(c)
	if c.view != nil {
		err = c.view.FirstError(err)
	}
	if err != nil {
		return p.Throw(exceptionOf(err, m.callsBean))
	}
	return p.Return(result)
}

// takeSlot waits up to slotWait until a call may run.
func (s *Server) takeSlot(ctx context.Context) bool {
	select {
	case s.running <- struct{}{}: // most calls need no timer
		return true
	default:
	}
	select {
	case s.running <- struct{}{}:
		return true
	case <-time.After(slotWait):
	case <-ctx.Done():
	}
	return false
}

// text returns an argument of type String, or "" for null.
func (c *call) text(i int) string {
	s, _ := c.args[i].(string)
	return s
}

// unmarshal returns the value in a MarshalledObject, which has a stream of its own.
func unmarshal(v serial.Value) (serial.Value, error) {
	o, _ := v.(*serial.Object)
	if o == nil {
		return nil, nil
	}
	data, _ := o.Field("objBytes").([]byte)
	if data == nil {
		return nil, nil
	}
	r := serial.NewReader(bufio.NewReader(bytes.NewReader(data)), MaxCallBytes)
	value := r.Read('L')
	if err := r.Err(); err != nil {
		return nil, throw(illegalArgument, "an argument cannot be read: %v", err)
	}
	return value, nil
}
