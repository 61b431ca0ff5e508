package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/jmx"
)

// JMXOptions configure a JMXServer.
type JMXOptions struct {
	Port Port
	// Login checks users. If it is nil, only clients on this machine are served, or those with a
	// trusted certificate if the port requires one.
	Login *Login
	// Protection is that of Options.
	Protection Protection
	// ReadersCannotInvoke forbids all operations to those who may only read, as a jmx.access does.
	ReadersCannotInvoke bool
	// PublicHost and PublicPort are the address that the stubs tell clients to connect to. The default
	// is the address on which a client has asked or, with TLS, a name of it in the certificate.
	PublicHost string
	PublicPort int
	// Path, Domain and RegistryNeedsTLS are those of jmx.Options.
	Path, Domain     string
	RegistryNeedsTLS bool
	// OnRefusedLogin is that of Options.
	OnRefusedLogin func(reason message.Reason, address, user, why string)
	Log            *slog.Logger
}

// JMXServer serves one broker's MBeans over RMI. Its logins and its connections follow the rules of
// the HTTP port.
type JMXServer struct {
	options  JMXOptions
	listener net.Listener
	group    *rungroup.Group
	logins   *logins // nil without a login
	hosts    *stubHosts
	jmx      *jmx.Server
}

// ListenJMX opens the port and serves subject until Close.
func ListenJMX(subject operate.Subject, o JMXOptions) (*JMXServer, error) {
	l, err := listenTCP(o.Port.Address)
	if err != nil {
		return nil, err
	}
	s := &JMXServer{options: o, listener: limitedListener{l, newConnections()},
		group: rungroup.New(context.Background()), hosts: newStubHosts(o.Port.Address)}
	if o.Login != nil {
		s.logins = newLogins(s.group.Context(), o.Login, "JMX", o.Log)
	} else if !o.Port.TLS.NeedClientAuth {
		s.logins = o.Protection.logins(s.group.Context(), "JMX", o.Log)
	}
	var secure *tls.Config
	if o.Port.Keys != nil {
		secure = o.Port.tlsConfig()
	}
	s.jmx = jmx.New(subject, jmx.Options{Login: s.logIn, TLS: secure, PublicHost: s.publicHost,
		PublicPort: o.PublicPort, Path: o.Path, Domain: o.Domain, RegistryNeedsTLS: o.RegistryNeedsTLS,
		Identity: portIdentity(l), Log: o.Log})
	s.group.Go("jmx", s.accept)
	return s, nil
}

func (s *JMXServer) publicHost(local netip.Addr) string {
	o := &s.options
	if o.PublicHost == "" && o.Port.Keys != nil {
		if own := o.Port.Keys.Credentials().Certificates; len(own) > 0 && own[0].Leaf != nil {
			return s.hosts.hostFor(own[0].Leaf, local)
		}
	}
	return cmp.Or(o.PublicHost, local.String())
}

func (s *JMXServer) accept(ctx context.Context) error {
	// Accepting fails while the process has no file descriptor left.
	const pause = 100 * time.Millisecond
	for ctx.Err() == nil {
		socket, err := s.listener.Accept()
		if err != nil {
			_ = rungroup.Sleep(ctx, pause) // the loop checks ctx
			continue
		}
		if !s.group.Go("jmx connection", func(ctx context.Context) error {
			s.jmx.Serve(ctx, socket)
			return nil
		}) {
			socket.Close()
		}
	}
	return nil
}

func (s *JMXServer) logIn(user, password string, from netip.AddrPort) (jmx.Operator, error) {
	isLocal := from.Addr().IsLoopback()
	switch {
	case s.logins == nil && (isLocal || s.options.Port.TLS.NeedClientAuth):
		return jmx.Operator{}, nil
	case s.options.Login == nil && !isLocal:
		return jmx.Operator{}, errors.New("without users, the broker serves only its own machine")
	case s.options.Login == nil && user == "" && password == "":
		return jmx.Operator{Limits: anonymous().Limits}, nil
	case user == "" && password == "":
		return jmx.Operator{}, errors.New(credentialsRequired)
	}
	login := access.Login{UserName: user, Password: password, Host: from.Addr().String()}
	session, refused := s.logins.checkLogin(login, isLocal)
	if refused != nil && s.options.Login == nil { // as in Server.checkBrokerUser
		return jmx.Operator{Limits: anonymous().Limits}, nil
	}
	if refused != nil {
		refused.report(s.options.OnRefusedLogin, from.String(), user)
		return jmx.Operator{}, errors.New(refused.detail)
	}
	current := func() (access.Login, bool) { return login, true }
	return jmx.Operator{User: session.User, Limits: session.Limits,
		NoOperations: session.ReadOnly && s.options.ReadersCannotInvoke,
		Valid:        func() bool { return s.logins.stillAdmits(current, session) }}, nil
}

// JMXURL returns the URL that a JMX client needs for a port at HOST:PORT. path may be "".
func JMXURL(address, path string) string {
	return fmt.Sprintf("service:jmx:rmi:///jndi/rmi://%s/%s", address, cmp.Or(path, jmx.BoundName))
}

// URL returns the server's URL, with the actual port if that was 0.
func (s *JMXServer) URL() string {
	host, _, _ := net.SplitHostPort(s.options.Port.Address) // it has been listened on
	_, port, _ := net.SplitHostPort(s.listener.Addr().String())
	return JMXURL(net.JoinHostPort(cmp.Or(host, "0.0.0.0"), port), s.options.Path)
}

// SetSubject replaces the subject, as when a slave takes over.
func (s *JMXServer) SetSubject(subject operate.Subject) { s.jmx.SetSubject(subject) }

// Close closes the port and its connections.
func (s *JMXServer) Close() {
	s.group.Stop()
	s.listener.Close()
	_ = s.group.Wait() // its goroutines return no error
}
