package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/jetty"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/security/oidc"
	"hopwire/internal/security/throttle"
	"hopwire/internal/web/api"
	"hopwire/internal/web/classic"
)

// AnyRole in a list of roles matches every user.
const AnyRole = "*"

// Login has the users and roles of a server. A user's roles are the groups of the principal.
type Login struct {
	Users access.Authenticator
	// SignOn gets the tokens of browsers, which Users then checks. It may be nil.
	SignOn *oidc.SignOn
	// Admins are the roles that may change the broker, and Readers those that may only read.
	Admins, Readers []string
	// StockPasswords accepts ActiveMQ's well-known passwords from other machines too.
	StockPasswords bool
}

// refusal is the answer to a request that is not admitted.
type refusal struct {
	status int
	detail string
	cause  error // why the login has not been checked, or nil; it is not for the client
}

// write answers with the refusal. One that asks for a login names Basic, unless the caller has set
// another challenge.
func (x *refusal) write(w http.ResponseWriter, r *http.Request) {
	if x.status == http.StatusUnauthorized && w.Header().Get("WWW-Authenticate") == "" {
		w.Header().Set("WWW-Authenticate", `Basic realm="ActiveMQRealm", charset="UTF-8"`)
	}
	if x.cause != nil {
		w.Header().Set("Retry-After", "2")
	}
	isPage := r.Method == http.MethodGet && !strings.HasPrefix(r.URL.Path, "/api/") &&
		strings.HasPrefix(r.Header.Get("Accept"), "text/html,application/xhtml+xml")
	if isPage { // a person reads it in place of the console
		http.Error(w, "The console cannot be opened: "+x.detail+".", x.status)
		return
	}
	api.WriteProblem(w, x.status, x.detail)
}

// refuse answers a request that is not admitted, and says how to log in if that is the reason.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, x *refusal) {
	if x.status != http.StatusUnauthorized {
		x.write(w, r)
		return
	}
	sso := cmp.Or(s.logins, s.brokerUsers).signOn
	if sso != nil && sso.wants(r) {
		http.Redirect(w, r, sso.base(r)+"sso/login", http.StatusFound)
		return
	}
	// A browser answers Basic with a dialog, also when the console's session has ended.
	if _, isBearer := bearerOf(r); isBearer ||
		sso != nil && isBrowser(r) && !r.URL.Query().Has("password") {
		w.Header().Set("WWW-Authenticate", `Bearer realm="ActiveMQRealm"`)
	}
	x.write(w, r)
}

func forbidden(format string, args ...any) *refusal {
	return &refusal{status: http.StatusForbidden, detail: fmt.Sprintf(format, args...)}
}

// unchecked answers a login without a verdict. After a 401, a browser would drop its password.
func unchecked(err error) *refusal {
	x := &refusal{status: http.StatusServiceUnavailable, detail: err.Error(), cause: err}
	if message.ReasonOf(err) == message.LoginThrottled {
		x.status = http.StatusTooManyRequests
	}
	return x
}

// checkSource refuses a request for the address or the page that it comes from.
func (s *Server) checkSource(r *http.Request, trust trust) *refusal {
	if from := addressOf(r.RemoteAddr); s.options.Allows != nil && !s.options.Allows(from) {
		return forbidden("the InetAccessHandler in the broker's Jetty files does not allow the"+
			" address %s", from)
	}
	if trust == foreign {
		return s.logged(r, forbidden("requests from other sites are refused; a script can leave out"+
			" the Origin header, and --http-host allows a name"))
	}
	return nil
}

// sourceLogInterval is the least time between two lines of the log about a request's source. Any
// page that an operator visits can cause such requests.
const sourceLogInterval = time.Minute

// logged logs a refusal for a request's source, and returns it. A proxy such as Hawtio's does not
// show its user the answer.
func (s *Server) logged(r *http.Request, x *refusal) *refusal {
	now := time.Now()
	last := s.sourceLogged.Load()
	due := last == nil || now.Sub(*last) >= sourceLogInterval
	if due && s.sourceLogged.CompareAndSwap(last, &now) {
		s.options.Log.Warn("HTTP request refused", "address", addressOf(r.RemoteAddr).String(),
			"host", fmt.Sprintf("%.100s", r.Host), "origin", fmt.Sprintf("%.100s", r.Header.Get("Origin")),
			"error", x.detail)
	}
	return x
}

// admit checks a request's login, and returns its context with the operator and the permissions.
func (s *Server) admit(w http.ResponseWriter, r *http.Request, l *logins,
) (_ context.Context, session api.Session, _ *refusal) {
	from, trust := addressOf(r.RemoteAddr), s.trustOf(r)
	if refused := s.checkSource(r, trust); refused != nil {
		return nil, session, refused
	}
	operator := "HTTP client " + from.String() + viaOf(r)
	var refused *refusal
	switch {
	case l != nil:
		session, refused = l.check(r, s.isLocal(r))
	case from.IsLoopback() && s.isListed(hostOf(r)): // a proxy that checks logins itself
	case !s.isLocal(r):
		return nil, session, s.logged(r, forbidden("without a login, the broker answers only direct"+
			" requests to localhost; start it with --http-users FILE, or name a proxy that has a login"+
			" with --http-host"))
	case s.brokerUsers != nil:
		session, refused = s.checkBrokerUser(r)
	}
	if refused != nil {
		s.reportRefusedLogin(r, refused)
		return nil, session, refused
	}
	if session.Login {
		operator = "user " + session.User + ", " + operator
	}
	ctx := api.WithSession(manage.WithOperator(r.Context(), operator), session)
	limits := narrowed(session.Limits, allbrokers.ReceiveLimits(w, r))
	ctx = s.options.Protection.apply(ctx, limits, trust != unproven)
	if trust == unproven && (limits == nil || limits.Acts) {
		ctx = manage.ReadOnlyBecause(ctx, "a link or the address bar of a browser cannot change the"+
			" broker; use the console, or a program such as curl")
	}
	return ctx, session, nil
}

// reportRefusedLogin leaves out a request without credentials, with which many clients begin.
func (s *Server) reportRefusedLogin(r *http.Request, x *refusal) {
	if r.Header.Get("Authorization") != "" {
		user, _, _ := classic.BasicAuth(r)
		x.report(s.options.OnRefusedLogin, r.RemoteAddr, user)
	}
}

// report passes a refused login to an Options.OnRefusedLogin, which may be nil.
func (x *refusal) report(to func(message.Reason, string, string, string), address, user string) {
	if to == nil {
		return
	}
	reason, why := message.LoginRefused, x.detail
	if x.cause != nil {
		reason = cmp.Or(message.ReasonOf(x.cause), message.LoginUnavailable)
		why = access.Explain(x.cause)
	}
	to(reason, address, fmt.Sprintf("%.200s", access.ShownName(user)), why)
}

// logins checks the credentials of requests.
type logins struct {
	*Login
	throttled access.Authenticator
	cache     *loginCache // behind throttled
	scope     scope
	signOn    *signOn // nil without single sign-on
}

// newLogins takes the name of the port, HTTP or JMX, for its texts.
func newLogins(ctx context.Context, l *Login, port string, log *slog.Logger) *logins {
	// The cache is behind the throttle. In front of it, it would confirm guesses without delay.
	cache := &loginCache{next: l.Users, port: port, log: log, salt: rand.Text(),
		known: map[digest]cached{}}
	return &logins{Login: l, throttled: throttle.New(ctx, cache), cache: cache}
}

func bearerOf(r *http.Request) (token string, given bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

func loginOf(r *http.Request, user, password string) access.Login {
	return access.Login{UserName: user, Password: password, Host: addressOf(r.RemoteAddr).String()}
}

// credentials returns the credentials of a request as they are at the time, and whether there are
// any. Those of a browser's session change.
type credentials func() (_ access.Login, given bool)

// credentialsOf reads the credentials of a request. A token counts as a password.
func (l *logins) credentialsOf(r *http.Request) credentials {
	user, password, given := classic.BasicAuth(r)
	if token, isBearer := bearerOf(r); isBearer {
		password, given = token, true
	}
	login := loginOf(r, user, password)
	if given || l.signOn == nil {
		return func() (access.Login, bool) { return login, given }
	}
	key := l.signOn.keyOf(r)
	return func() (access.Login, bool) {
		current := loginWith(r, l.signOn.grant(key))
		return current, current.Password != ""
	}
}

// check returns the session of a request. local says whether it comes from this machine.
func (l *logins) check(r *http.Request, local bool) (api.Session, *refusal) {
	login, given := l.credentialsOf(r)()
	if !given {
		return unauthorized(credentialsRequired)
	}
	session, refused := l.checkLogin(login, local)
	session.SingleSignOn = l.signOn != nil && r.Header.Get("Authorization") == ""
	return session, refused
}

const credentialsRequired = "a user name and password are required"

func unauthorized(detail string) (api.Session, *refusal) {
	return api.Session{}, &refusal{status: http.StatusUnauthorized, detail: detail}
}

// checkLogin is like check for credentials that have been given.
func (l *logins) checkLogin(login access.Login, local bool) (api.Session, *refusal) {
	strict := !local && !l.StockPasswords
	// Before the check, so that the answer does not reveal whether the password is in use.
	if strict && jetty.IsStock(login.UserName, login.Password) {
		return unauthorized("ActiveMQ's stock passwords work only from the broker's own machine;" +
			" change the password, or start the broker with --http-allow-stock-passwords")
	}
	p, err := l.throttled.Authenticate(login)
	switch {
	case message.KindOf(err) == message.Unavailable:
		return api.Session{}, unchecked(err)
	case err != nil && l.cache.IsToken(login):
		return unauthorized("the token is not valid; the broker's log has the reason")
	case err != nil, p.Guest && strict:
		return unauthorized("the user name or password is wrong")
	}
	return l.sessionOf(p)
}

// sessionOf returns the session of a user whose password is right.
func (l *logins) sessionOf(p message.Principal) (api.Session, *refusal) {
	if refused := l.scope.check(p); refused != nil {
		return api.Session{}, refused
	}
	has := func(roles []string) bool {
		return slices.ContainsFunc(roles, func(role string) bool {
			return role == AnyRole || slices.Contains(p.Groups, role)
		})
	}
	if !has(l.Admins) && !has(l.Readers) && !l.hasOwnRole(p) {
		return api.Session{}, forbidden("user %.100q has no role that may use the %s port; %s", p.User,
			l.cache.port, rolesOf(p))
	}
	session := api.Session{User: p.User, ReadOnly: !has(l.Admins), Login: true}
	if session.ReadOnly {
		session.Limits = l.limitsOf(p)
	}
	return session, nil
}

// rolesOf says which roles a user has, or why there are none.
func rolesOf(p message.Principal) string {
	const shown = 5
	switch {
	case p.NoGroups != "":
		return p.NoGroups
	case len(p.Groups) > shown:
		return fmt.Sprintf("the user has %.60q and %d more", p.Groups[:shown], len(p.Groups)-shown)
	}
	return fmt.Sprintf("the user has %.60q", p.Groups)
}

// recheckPeriod is how often the login of a running request is checked again.
const recheckPeriod = time.Second

type connKey struct{}

// withConn lets watch close the connection of a request.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// watch ends a request when its login would no longer get the same session. It also closes the
// connection, because a handler that waits for a slow reader does not see its context. The caller
// must call stop when the request is done.
func (l *logins) watch(parent context.Context, r *http.Request, admitted api.Session,
) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	current := l.credentialsOf(r)
	first := time.AfterFunc(recheckPeriod, func() {
		for l.stillAdmits(current, admitted) {
			if rungroup.Sleep(ctx, recheckPeriod) != nil {
				return
			}
		}
		if c, ok := ctx.Value(connKey{}).(net.Conn); ok && ctx.Err() == nil {
			c.Close()
		}
		cancel()
	})
	return ctx, func() {
		first.Stop()
		cancel()
	}
}

// stillAdmits bypasses the throttle. The password is no guess, and the guesses of others must
// neither end a request nor prolong it.
func (l *logins) stillAdmits(current credentials, admitted api.Session) bool {
	login, given := current()
	if !given {
		return false
	}
	p, err := l.cache.Authenticate(login)
	if err != nil {
		return false
	}
	now, refused := l.sessionOf(p)
	return refused == nil && now.User == admitted.User &&
		(!now.ReadOnly || reflect.DeepEqual(now.Limits, admitted.Limits))
}

// Every request has a login, and a check may ask a directory. So successes are remembered briefly.
const (
	cacheTime = 10 * time.Second
	maxCached = 1000
)

type digest [sha256.Size]byte

type cached struct {
	principal message.Principal
	until     time.Time
}

// loginCache remembers successful logins, and logs failed ones.
type loginCache struct {
	next access.Authenticator
	port string // HTTP or JMX
	log  *slog.Logger
	salt string

	mu     sync.Mutex
	known  map[digest]cached
	logged time.Time // of the last failure that the throttle does not slow
}

// IsToken implements access.TokenAuthenticator.
func (c *loginCache) IsToken(l access.Login) bool {
	tokens, ok := c.next.(access.TokenAuthenticator)
	return ok && tokens.IsToken(l)
}

// logFailure logs a failed login. Of those that the throttle does not slow, it logs one a second.
func (c *loginCache) logFailure(address, why string, unthrottled bool) {
	c.mu.Lock()
	skip := unthrottled && time.Since(c.logged) < time.Second
	if unthrottled && !skip {
		c.logged = time.Now()
	}
	c.mu.Unlock()
	if !skip {
		c.log.Warn(c.port+" login failed", "address", address, "error", fmt.Sprintf("%.500s", why))
	}
}

// Authenticate implements access.Authenticator.
func (c *loginCache) Authenticate(l access.Login) (message.Principal, error) {
	// The kind is in the key, so that a session's ID token does not pass as a client's password.
	key := sha256.Sum256(fmt.Appendf(nil, "%s %t %q %s", c.salt, l.IDToken, l.UserName, l.Password))
	c.mu.Lock()
	hit := c.known[key]
	c.mu.Unlock()
	if time.Now().Before(hit.until) && !hit.principal.IsOutdated() {
		return hit.principal, nil
	}
	p, err := c.next.Authenticate(l)
	if err != nil {
		isOutage := message.KindOf(err) == message.Unavailable
		c.logFailure(l.Host, access.Explain(err), isOutage || c.IsToken(l))
		return p, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.known) >= maxCached {
		clear(c.known)
	}
	until := time.Now().Add(cacheTime)
	if !p.Expires.IsZero() && p.Expires.Before(until) {
		until = p.Expires
	}
	c.known[key] = cached{p, until}
	return p, nil
}
