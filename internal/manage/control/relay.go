package control

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
)

// A slave of a replicated store relays requests to its master, as HTTP on a connection between the
// members. The slave has checked the login. It passes on who the operator is and what the operator
// may do, and never a password. The master believes a member, which could also be the master.

// MasterPrefix begins the paths that ask the master: a slave relays them, and any other broker
// answers them itself. Without it, a path is about the broker that is asked.
const MasterPrefix = "/master"

// Relayer is implemented by a subject that may be a slave.
type Relayer interface {
	// Relay returns nil if the subject is no member of a group.
	Relay() *Relay
}

// Origin is where a slave has accepted a request.
type Origin string

// The origins.
const (
	FromSocket Origin = "socket"
	FromLogin  Origin = "login" // the HTTP port, with a login
	FromLocal  Origin = "local" // the HTTP port without a login, which serves only its machine
)

// The headers with which a slave describes a request. Their texts are escaped as in a query.
const (
	originHeader   = "Hopwire-Origin"
	operatorHeader = "Hopwire-Operator"
	readOnlyHeader = "Hopwire-Read-Only" // why the operator may change nothing
)

// passedHeaders are the only ones of a client that reach the master.
var passedHeaders = []string{"Accept", "Accept-Encoding", "Content-Type", allbrokers.IDHeader}

// Relay is a slave's way to its master.
type Relay struct {
	// Dial connects to the current master. The connection ends when that is replaced. An error says
	// which member is the master and why it cannot be asked.
	Dial func(context.Context) (net.Conn, error)
}

// Forward answers a request with the master's response. If there is none, it calls fail. The error
// is of kind Unavailable.
func (x *Relay) Forward(w http.ResponseWriter, r *http.Request, from Origin, fail func(error)) {
	conn, err := x.Dial(r.Context())
	if err != nil {
		fail(err)
		return
	}
	defer conn.Close()
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme = "http"
			p.Out.URL.Host = "master"
			p.Out.Host = ""
			p.Out.Header = relayedHeader(p.In, from)
		},
		Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true,
			DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }},
		FlushInterval: -1,                         // for progress and events
		ErrorLog:      log.New(io.Discard, "", 0), // the client sees a response that breaks off
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, _ error) {
			text := "the connection to the master ended before its answer; try again"
			if r.Method != http.MethodGet {
				text = "the connection to the master ended before its answer, so a change may or may not" +
					" have been made; check that before you try again"
			}
			fail(message.Errorf(message.Unavailable, "%s", text))
		},
	}
	proxy.ServeHTTP(w, r)
}

func relayedHeader(r *http.Request, from Origin) http.Header {
	h := http.Header{}
	for _, name := range passedHeaders {
		if value := r.Header.Get(name); value != "" {
			h.Set(name, value)
		}
	}
	h.Set(originHeader, string(from))
	allbrokers.SendLimits(r.Context(), h)
	h.Set(operatorHeader, url.QueryEscape(manage.Operator(r.Context())))
	if err := manage.MayChange(r.Context()); err != nil {
		h.Set(readOnlyHeader, url.QueryEscape(err.Error()))
	}
	return h
}

// ServeRelayed answers the request that a member relays on a connection, and closes that. serve
// gets the request with the operator and the permissions in its context.
func ServeRelayed(c net.Conn, member string,
	serve func(http.ResponseWriter, *http.Request, Origin)) {
	l := &oneConnection{conn: c, ended: make(chan struct{})}
	server := http.Server{ReadHeaderTimeout: 10 * time.Second, ErrorLog: log.New(io.Discard, "", 0),
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				close(l.ended)
			}
		},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			operator, _ := url.QueryUnescape(r.Header.Get(operatorHeader)) // it is only logged
			ctx := manage.WithOperator(r.Context(), operator+", through member "+member)
			limits := allbrokers.ReceiveLimits(w, r)
			escaped, readOnly := r.Header[readOnlyHeader]
			if readOnly && r.Header.Get(allbrokers.LimitsHeader) == "" {
				limits = &manage.OperatorLimits{} // a slave that does not name the groups gets those of nobody
			}
			if limits != nil {
				ctx = manage.WithLimits(ctx, limits)
			}
			if readOnly {
				why, _ := url.QueryUnescape(strings.Join(escaped, ""))
				ctx = manage.ReadOnlyBecause(ctx, why)
			}
			serve(w, r.WithContext(ctx), Origin(r.Header.Get(originHeader)))
		})}
	server.SetKeepAlivesEnabled(false)
	_ = server.Serve(l) // it fails when the connection has ended
}

// oneConnection is a listener that yields one connection, and fails when that has ended.
type oneConnection struct {
	conn  net.Conn
	taken sync.Once
	ended chan struct{}
}

// Accept implements net.Listener.
func (l *oneConnection) Accept() (c net.Conn, err error) {
	l.taken.Do(func() { c = l.conn })
	if c == nil {
		<-l.ended
		return nil, errors.New("the connection has ended")
	}
	return c, nil
}

// Close implements net.Listener.
func (*oneConnection) Close() error { return nil }

// Addr implements net.Listener.
func (l *oneConnection) Addr() net.Addr { return l.conn.LocalAddr() }

// WriteFailure answers a request of this package's protocol with an error.
func WriteFailure(w http.ResponseWriter, err error) { reply(w, nil, err) }

// Master returns a client for the master of the broker's group. The broker must have
// manage.Presence.Relays. Stop and AwaitEnd do not work with it.
func (c *Client) Master() *Client {
	master := *c
	master.prefix = MasterPrefix
	return &master
}
