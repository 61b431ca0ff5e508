package web

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/web/api"
	"hopwire/internal/web/metrics"
)

// This file turns a login into the manage.OperatorLimits that the model enforces.

// The roles that mean the same with every kind of Login. Each admits its users to the port.
const (
	// OperatorRole may send to and manage the destinations for which the user has the permissions.
	OperatorRole = "hopwire-operator"
	// MonitorRole sees names and figures, and never a message. Only an admin role overrides it.
	MonitorRole = "hopwire-monitor"
)

// Protection says how a broker protects its messages from its clients. Its management ports must
// not be a way around that.
type Protection struct {
	// Mapped means that the broker has an authorizationPlugin.
	Mapped bool
	// Users checks the broker's own logins. It is nil unless the broker demands them.
	Users access.Authenticator
}

// logins returns the logins of a port that has no users of its own, or nil if it needs none.
func (p Protection) logins(ctx context.Context, port string, log *slog.Logger) *logins {
	if p.Users == nil {
		return nil
	}
	login := &Login{Users: p.Users, Admins: []string{AnyRole}, Readers: []string{AnyRole}}
	if p.Mapped {
		login.Admins = []string{"admin", "admins"}
	}
	l := newLogins(ctx, login, port, log)
	l.scope = forBrokerUsers
	return l
}

// anonymous is the session of a request without one of the logins that the broker demands.
func anonymous() api.Session {
	return api.Session{ReadOnly: true, CanLogIn: true,
		Limits: &manage.OperatorLimits{Blind: true, Anonymous: true}}
}

// limitsOf returns the limits of a user who is not an administrator.
func (l *logins) limitsOf(p message.Principal) *manage.OperatorLimits {
	isMonitor := slices.Contains(p.Groups, MonitorRole)
	// The permissions of one of the broker's own users already let it do the same as a client.
	isOperator := slices.Contains(p.Groups, OperatorRole) || l.scope == forBrokerUsers
	return &manage.OperatorLimits{User: p.User, Groups: p.Groups, Names: p.Names, Blind: isMonitor,
		Acts: isOperator && !isMonitor}
}

// hasOwnRole reports whether a user has OperatorRole or MonitorRole, and those admit it.
func (l *logins) hasOwnRole(p message.Principal) bool {
	return l.scope == forBroker &&
		(slices.Contains(p.Groups, OperatorRole) || slices.Contains(p.Groups, MonitorRole))
}

// checkBrokerUser returns the session of a request to a port without users, on a broker that
// demands logins. Monitoring tools often send a default password, so a wrong login counts as none.
// Only the console's request to log in is refused, which makes the browser ask for a password.
func (s *Server) checkBrokerUser(r *http.Request) (api.Session, *refusal) {
	if r.URL.Path == api.Prefix+"/session" && r.URL.Query().Get("login") == "true" {
		return s.brokerUsers.check(r, true)
	}
	login := sha256.Sum256([]byte(r.Header.Get("Authorization")))
	if r.URL.Path == metrics.Path || s.wrongLogins.has(login) {
		return anonymous(), nil
	}
	session, refused := s.brokerUsers.check(r, true)
	if refused == nil {
		return session, nil
	}
	if refused.status == http.StatusUnauthorized {
		s.wrongLogins.add(login)
	}
	return anonymous(), nil
}

// wrongLogins remembers refused logins for cacheTime. The throttle would otherwise slow a tool that
// sends the same wrong password with each of its many requests.
type wrongLogins struct {
	mu    sync.Mutex
	until map[digest]time.Time
}

func (w *wrongLogins) has(login digest) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.until[login])
}

func (w *wrongLogins) add(login digest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.until == nil || len(w.until) >= maxCached {
		w.until = map[digest]time.Time{}
	}
	w.until[login] = time.Now().Add(cacheTime)
}

// narrowed returns the limits of a session within those that another broker has passed on. So
// nobody gains a permission through a broker. Each may be nil, for an administrator.
func narrowed(own, passed *manage.OperatorLimits) *manage.OperatorLimits {
	switch {
	case passed == nil:
		return own
	case own == nil:
		return passed
	}
	both := *own
	both.Acts = own.Acts && passed.Acts
	both.Blind = own.Blind || passed.Blind
	both.Mapped = passed.Mapped
	return &both
}

// apply returns the context of a request with limits, which may be nil. mayChange is false if the
// request must change nothing, whoever has made it.
func (p Protection) apply(ctx context.Context, limits *manage.OperatorLimits, mayChange bool,
) context.Context {
	if limits == nil {
		return ctx
	}
	own := *limits
	own.Mapped = own.Mapped || p.Mapped
	own.Acts = own.Acts && mayChange
	own.Anonymous = own.Anonymous && mayChange
	return manage.WithLimits(ctx, &own)
}
