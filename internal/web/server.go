package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/web/api"
	"hopwire/internal/web/jolokia"
)

// Port is an address to listen on.
type Port struct {
	Address string           // HOST:PORT
	Keys    tlsconfig.Source // nil without TLS
	TLS     tlsconfig.Options
}

// Options configure a Server.
type Options struct {
	Ports []Port
	// Login checks users. If it is nil, only clients on this machine are served.
	Login *Login
	// Protection limits what the users may see, and what a port without Login allows.
	Protection Protection
	// Hosts are further names of this server, such as that of a proxy in front of it.
	Hosts []string
	// PublicURL is the address to which single sign-on returns; "" for that of each request.
	PublicURL string
	// Allows reports whether a client's address may use the server. nil allows all.
	Allows func(netip.Addr) bool
	// JMXDomain is the jmxDomainName of Jolokia's MBeans, or "".
	JMXDomain string
	// JolokiaPolicy restricts /api/jolokia, and nothing else.
	JolokiaPolicy jolokia.Policy
	// Messages turns on /api/message.
	Messages bool
	// MessageSessions lets a cookie keep a topic's consumer between requests to /api/message.
	MessageSessions bool
	// Peers says how the API reaches the other brokers of the network.
	Peers allbrokers.Options
	// Files turns on /fileserver, unless it is nil.
	Files *Files
	// NotReady returns why the broker does not serve clients, and NotLive why it should be restarted,
	// or "". Anybody can read the texts.
	NotReady, NotLive func() string
	// OnRefusedLogin gets each request whose credentials are refused or cannot be checked. It may
	// be nil.
	OnRefusedLogin func(reason message.Reason, address, user, why string)
	// NotJoined is NotReady, except that it returns "" for a slave that could take over.
	NotJoined func() string
	// NoClients is NotReady, except that it returns "" for a slave that relays clients.
	NoClients func() string
	Log       *slog.Logger
}

// The limits of a request. listener.go has those of connections.
const (
	maxHeaderBytes = 64 << 10
	headerTimeout  = 10 * time.Second
	requestTimeout = 30 * time.Second // for the header and the body
	idleTimeout    = 2 * time.Minute
	closeTimeout   = time.Second // for the last responses when the server closes
)

// Server serves one broker over HTTP.
type Server struct {
	options Options
	http    http.Server
	group   *rungroup.Group
	urls    []string
	machine string    // the host name
	logins  *logins   // nil without a login
	files   *fileSite // nil without a file server
	site    atomic.Pointer[site]

	brokerUsers  *logins // nil if the port has a login, or the broker demands none
	wrongLogins  wrongLogins
	sourceLogged atomic.Pointer[time.Time] // see logged
}

// Listen opens the ports and serves subject until Close.
func Listen(subject operate.Subject, o Options) (*Server, error) {
	s := &Server{options: o, group: rungroup.New(context.Background())}
	s.machine, _ = os.Hostname() // without one, only localhost and addresses name this machine
	s.http = http.Server{Handler: http.HandlerFunc(s.serve), MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: requestTimeout, IdleTimeout: idleTimeout,
		ErrorLog: log.New(errorLog{o.Log}, "", 0), ConnContext: withConn}
	if o.Login != nil {
		s.logins = newLogins(s.group.Context(), o.Login, "HTTP", o.Log)
		s.logins.signOn = newSignOn(s.group.Context(), s.logins, o.PublicURL)
	} else {
		s.brokerUsers = o.Protection.logins(s.group.Context(), "HTTP", o.Log)
	}
	var listeners []net.Listener
	open := newConnections()
	for _, p := range o.Ports {
		l, err := s.listen(p, open)
		if err != nil {
			for _, l := range listeners {
				l.Close()
			}
			s.group.Stop()
			return nil, err
		}
		listeners = append(listeners, l)
	}
	if o.Files != nil {
		s.files = newFileSite(o.Files, s.logins, o.Log)
	}
	s.SetSubject(subject)
	for _, l := range listeners {
		s.group.Go("http", func(context.Context) error {
			if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				o.Log.Error("the HTTP port has failed", "address", l.Addr().String(), "error", err)
			}
			return nil
		})
	}
	return s, nil
}

func listenTCP(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if e, ok := errors.AsType[*net.OpError](err); ok {
		err = cmp.Or(errors.Unwrap(e.Err), e.Err)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w", address, err)
	}
	return l, nil
}

// tlsConfig returns a configuration that follows changes of the port's key store.
func (p Port) tlsConfig() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return tlsconfig.Server(p.Keys.Credentials(), p.TLS, "").Config, nil
	}}
}

func (s *Server) listen(p Port, open *connections) (net.Listener, error) {
	l, err := listenTCP(p.Address)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(p.Address) // it has been listened on
	_, port, _ := net.SplitHostPort(l.Addr().String())
	l = balancedListener{limitedListener{l, open}}
	if p.Keys == nil {
		s.urls = append(s.urls, "http://"+net.JoinHostPort(host, port)+"/")
		return l, nil
	}
	s.urls = append(s.urls, "https://"+net.JoinHostPort(host, port)+"/")
	return tls.NewListener(l, p.tlsConfig()), nil
}

// URLs returns the address of each port, with the actual port if that was 0.
func (s *Server) URLs() []string { return slices.Clone(s.urls) }

// SetSubject replaces the subject, as when a slave takes over. Running requests are cancelled, so
// readers of the stream connect again.
func (s *Server) SetSubject(subject operate.Subject) {
	if old := s.site.Swap(newSite(s.group.Context(), subject, &s.options)); old != nil {
		old.cancel()
	}
}

// Close closes the ports, cancels the running requests and waits briefly for their responses.
func (s *Server) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	s.group.Stop()
	if s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
	_ = s.group.Wait() // its goroutines log their errors
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	if strings.HasPrefix(r.URL.Path, "/health/") {
		s.serveHealth(w, r)
		return
	}
	if hadProxyHeader(r) {
		api.WriteProblem(w, http.StatusBadRequest, "only the probes below /health/ accept the PROXY"+
			" protocol; turn it off for this port")
		return
	}
	if s.files != nil && strings.HasPrefix(r.URL.Path, filesPrefix) {
		s.serveFiles(w, r)
		return
	}
	if s.logins != nil && s.logins.signOn != nil && strings.HasPrefix(r.URL.Path, signOnPrefix) {
		s.serveSignOn(w, r)
		return
	}
	ctx, admitted, refused := s.admit(w, r, s.logins)
	if refused != nil {
		s.refuse(w, r, refused)
		return
	}
	if r.ContentLength > api.MaxBodyBytes {
		w.Header().Set("Connection", "close")
		api.WriteProblem(w, http.StatusRequestEntityTooLarge,
			fmt.Sprintf("the body of a request is limited to %d MiB", api.MaxBodyBytes>>20))
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, api.MaxBodyBytes)
	if admitted.Login {
		var stop func()
		ctx, stop = cmp.Or(s.logins, s.brokerUsers).watch(ctx, r, admitted)
		defer stop()
	}
	if isAboutOthers(r.URL.Path) {
		ctx = withCaller(ctx, r, s.logins)
	}
	s.site.Load().serve(w, r.WithContext(ctx))
}

// setSecurityHeaders sets the defaults for a response that is data. The console replaces the
// content security policy and the caching.
func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// serveHealth answers probes. It does not involve the broker's loop, so a busy broker is not taken
// out of service, and a client without a login cannot put load on it.
func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	status, text := http.StatusServiceUnavailable, ""
	switch r.URL.Path {
	case "/health/live":
		text = s.options.NotLive()
	case "/health/ready":
		text = s.options.NotReady()
	case "/health/joined":
		text = s.options.NotJoined()
	case "/health/clients":
		text = s.options.NoClients()
	default:
		status = http.StatusNotFound
		text = "use /health/live, /health/ready, /health/joined or /health/clients"
	}
	if text == "" {
		status, text = http.StatusOK, "ok"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	fmt.Fprintln(w, text)
}

// errorLog passes the messages of net/http to the broker's log. Anybody can cause a failed TLS
// handshake, so those are debug lines.
type errorLog struct{ log *slog.Logger }

func (e errorLog) Write(p []byte) (int, error) {
	level := slog.LevelWarn
	if strings.HasPrefix(string(p), "http: TLS handshake error") {
		level = slog.LevelDebug
	}
	e.log.Log(context.Background(), level, "HTTP error", "error", strings.TrimSpace(string(p)))
	return len(p), nil
}
