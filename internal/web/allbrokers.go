package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/api"
)

// This file connects the routes about other brokers to the login of a request.

// isAboutOthers reports whether this broker answers a path by asking other brokers.
func isAboutOthers(path string) bool {
	return strings.HasPrefix(path, api.AllPrefix+"/") || strings.HasPrefix(path, api.AtPrefix+"/")
}

type callerKey struct{}

// withCaller records the login that other brokers are to check. l is nil for a port without one.
func withCaller(ctx context.Context, r *http.Request, l *logins) context.Context {
	c := allbrokers.Caller{Authorization: r.Header.Get("Authorization"),
		RefusedAt: strings.Fields(r.Header.Get(allbrokers.RefusedHeader)),
		Encrypted: r.TLS != nil || strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https")}
	switch {
	case c.Authorization != "":
	case l == nil:
		c.NoLogin = "give --user, and the password in HOPWIRE_PASSWORD or --password-file"
	default: // it is a browser's session
		if login, _ := l.credentialsOf(r)(); login.IDToken {
			// No broker accepts an ID token from a client, and this broker would be one.
			c.NoLogin = "this session has only an ID token; let the identity provider issue access" +
				" tokens for the brokers, or log in with a password"
		} else {
			c.Authorization = "Bearer " + login.Password
		}
	}
	return context.WithValue(ctx, callerKey{}, c)
}

// withNetwork lets the API ask other brokers with the login of withCaller.
func (s *site) withNetwork(ctx context.Context) context.Context {
	c, _ := ctx.Value(callerKey{}).(allbrokers.Caller)
	c.Local = http.HandlerFunc(s.serve)
	return api.WithNetwork(ctx, s.peers.For(c))
}

// viaOf returns the end of an operator's description if another broker has made the request for the
// operator. The name is quoted, because any client can send that header.
func viaOf(r *http.Request) string {
	name, _ := url.QueryUnescape(r.Header.Get(allbrokers.ViaHeader))
	if name == "" {
		return ""
	}
	return fmt.Sprintf(", through broker %.100q", name)
}

// ForSocket returns the JSON API for a control socket, whose user may do anything on this broker.
// A login in a request is only for other brokers. It uses only the Log and the Peers of the
// options.
func ForSocket(ctx context.Context, subject operate.Subject, o Options) http.Handler {
	s := newSite(ctx, subject, &o)
	s.origin = control.FromSocket
	if s.master != nil {
		s.master.origin = control.FromSocket
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, api.MaxBodyBytes)
		s.serve(w, r.WithContext(withCaller(r.Context(), r, nil)))
	})
}
