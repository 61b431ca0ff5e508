// Package control connects the command line to a running broker.
//
// A broker serves the JSON of package manage as HTTP on a Unix socket in its data directory. Only
// its owner and root can use the socket. Commands find it through the registry, a private
// directory with one file per running broker, or by searching a data directory. A broker's HTTP
// port serves the same protocol behind its login; see Remote and DialURL. On Windows a named pipe
// takes the place of the socket. A slave of a replicated store relays requests to its master; see
// Relay.
package control

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// Server serves the control socket of one broker.
type Server struct {
	http     http.Server
	socket   string // an absolute path
	registry string
	entry    string

	mu     sync.Mutex
	opened os.FileInfo // the socket
	closed bool
}

// Listen opens the socket of a broker whose store is in dir ("" for none), and adds the broker to
// the registry. Requests are answered once Serve is called.
func Listen(name, dir string, subject operate.Subject) (*Server, net.Listener, error) {
	registry, err := ensureRegistry()
	if err != nil {
		return nil, nil, err
	}
	s := &Server{registry: registry, entry: filepath.Join(registry, entryName(name))}
	if s.socket, err = socketPath(name, dir, registry); err != nil {
		return nil, nil, err
	}
	os.Remove(s.socket) // left by a killed process; the store's lock excludes a live one
	l, err := s.listen()
	if err != nil {
		return nil, nil, err
	}
	if err := s.register(); err != nil {
		l.Close()
		return nil, nil, err
	}
	s.http = http.Server{Handler: handler(subject), ReadHeaderTimeout: 10 * time.Second,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return manage.WithOperator(WithOrigin(ctx, FromSocket), operator(c))
		}}
	return s, l, nil
}

// listen creates the socket.
func (s *Server) listen() (net.Listener, error) {
	l, err := listenAt(s.socket)
	if err != nil {
		return nil, err
	}
	if s.opened, err = os.Lstat(s.socket); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (s *Server) register() error { return os.WriteFile(s.entry, []byte(s.socket), 0o600) }

// ownsSocket reports whether the file at the socket's path is still the one that s created.
func (s *Server) ownsSocket() bool {
	now, err := os.Lstat(s.socket)
	return err == nil && os.SameFile(now, s.opened)
}

// restoreInterval is how often a server checks that its socket and registry entry still exist.
const restoreInterval = time.Second

// Serve answers until Close. Meanwhile it restores the registry entry and the socket if they are
// deleted, as systemd does with old files in the temporary directory.
func (s *Server) Serve(l net.Listener) error {
	serve := func(l net.Listener) error {
		if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	}
	g := rungroup.New(context.Background())
	g.Go("control registry", func(ctx context.Context) error {
		rungroup.Every(ctx, restoreInterval, func() {
			fresh := s.restore()
			if fresh != nil && !g.Go("control", func(context.Context) error { return serve(fresh) }) {
				fresh.Close()
			}
		})
		return nil
	})
	err := serve(l)
	if err != nil {
		s.http.Close() // also stops serving restored sockets
	}
	g.Stop()
	return errors.Join(err, g.Wait())
}

// restore recreates a deleted registry entry or socket, and returns the new listener if it
// recreated the socket. Failures are not reported, because the next call tries again.
func (s *Server) restore() (fresh net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || !missing(s.entry) && !missing(s.socket) {
		return nil
	}
	_ = platform.MakePrivateDir(s.registry) // checkPrivate detects a failure
	if checkPrivate(s.registry) != nil {
		return nil
	}
	if missing(s.socket) {
		fresh, _ = s.listen()
	}
	if s.ownsSocket() {
		_ = s.register()
	}
	return fresh
}

func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist)
}

// Close stops the server, and removes the registry entry and the socket.
func (s *Server) Close(ctx context.Context) {
	s.Abandon(ctx)
	if s.ownsSocket() {
		os.Remove(s.socket)
	}
}

// Abandon is Close for a broker that has lost the lock of its directory. It leaves the socket's
// file alone, which may be the new master's, or on a file server that does not answer.
func (s *Server) Abandon(ctx context.Context) {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	os.Remove(s.entry)
	if s.http.Shutdown(ctx) != nil {
		s.http.Close()
	}
}

// handler serves the whole protocol.
func handler(subject operate.Subject) http.Handler {
	mux := commands(subject)
	mux.HandleFunc("POST /stop", func(w http.ResponseWriter, r *http.Request) {
		err := manage.MayChange(r.Context())
		reply(w, struct{}{}, err)
		if err == nil {
			subject.Stop()
		}
	})
	mux.HandleFunc("POST /recover", func(w http.ResponseWriter, r *http.Request) {
		reply(w, struct{}{}, operate.Recover(r.Context(), subject, r.URL.Query().Get("founder")))
	})
	mux.HandleFunc("POST "+ReportPath, func(w http.ResponseWriter, r *http.Request) {
		ServeReport(w, r, subject)
	})
	if server, is := subject.(APIServer); is {
		mux.Handle(allbrokers.Prefix+"/", server.API())
	}
	asMaster := ForSlaves(subject)
	mux.HandleFunc(MasterPrefix+"/", func(w http.ResponseWriter, r *http.Request) {
		// Package web relays the requests to the HTTP port, and hides this interface.
		if slave, is := subject.(Relayer); is && slave.Relay() != nil {
			slave.Relay().Forward(w, r, FromSocket, func(err error) { reply(w, nil, err) })
			return
		}
		asMaster.ServeHTTP(w, r)
	})
	return mux
}

// ForSlaves serves the paths below MasterPrefix. They cannot stop the broker.
func ForSlaves(subject operate.Subject) http.Handler {
	built := sync.OnceValue(func() http.Handler { return commands(subject) })
	return http.StripPrefix(MasterPrefix, http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) { built().ServeHTTP(w, r) }))
}

// commands serves all that a slave may ask of its master.
func commands(subject operate.Subject) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+PingPath, func(w http.ResponseWriter, _ *http.Request) {
		reply(w, subject.Presence(), nil)
	})
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, r *http.Request) {
		status, err := askStatus(r.Context(), subject, r.URL.Query())
		reply(w, status, err)
	})
	handleOperations(mux, subject)
	return mux
}

// askStatus answers with the whole status unless a partial one is asked for and the broker runs.
func askStatus(ctx context.Context, subject operate.Subject, q url.Values) (*manage.Status, error) {
	ops, err := subject.Operations()
	if err != nil || q.Get("partial") != "true" {
		return subject.Status(ctx)
	}
	return ops.PartialStatus(ctx, operate.StatusQuery{Destination: q.Get("destination"),
		ClientID: q.Get("client"), Subscription: q.Get("name")})
}

// outcomeCommit is the value of the "outcome" parameter that commits. Any other value rolls back.
const outcomeCommit = "commit"

// failure is the JSON of an error.
type failure struct {
	Error string `json:"error"`
	Kind  string `json:"kind,omitempty"` // one of kinds; "" for any other
}

// kinds are the error kinds that a client can act on, by their JSON names.
var kinds = map[string]message.ErrorKind{
	"notFound": message.NotFound, "unavailable": message.Unavailable, "denied": message.Denied,
	"illegalState": message.IllegalState, "invalidSelector": message.InvalidSelector,
}

// failureOf returns the HTTP status and body for an error.
func failureOf(err error) (code int, f failure) {
	code, f.Error = http.StatusInternalServerError, err.Error()
	for name, kind := range kinds {
		if kind == message.KindOf(err) {
			f.Kind = name
		}
	}
	switch message.KindOf(err) {
	case message.NotFound:
		code = http.StatusNotFound
	case message.Denied:
		code = http.StatusForbidden
	case message.Unavailable:
		code = http.StatusServiceUnavailable
	}
	return code, f
}

func reply(w http.ResponseWriter, v any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		var code int
		code, v = failureOf(err)
		w.WriteHeader(code)
	}
	// If this fails, the client sees a truncated response, and there is nobody else to inform.
	_ = json.NewEncoder(w).Encode(v)
}
