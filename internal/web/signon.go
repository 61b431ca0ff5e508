package web

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/security/oidc"
	"hopwire/internal/web/api"
)

// signOnPrefix begins the paths of single sign-on, which need no login.
const signOnPrefix = "/sso/"

const (
	attemptTime    = 30 * time.Minute // for the user to fill in the provider's form
	maxSessions    = 1000
	maxSessionIdle = 12 * time.Hour
	maxSignOns     = 8 // concurrent requests that may wait for the provider
)

// signOn is the console's single sign-on. The tokens stay in the broker's memory, and the browser
// has only the id of its session, in a cookie that scripts cannot read.
//
// An attempt takes no memory, because anybody can begin one. Its state, nonce and PKCE verifier are
// derived from a cookie of the browser, a random value and a secret of this process.
type signOn struct {
	ctx       context.Context //nolint:containedctx // a refresh outlasts the request that began it
	provider  *oidc.SignOn
	logins    *logins
	publicURL string // "" to use the address of each request
	secret    string
	slots     slots

	mu       sync.Mutex
	sessions map[digest]*browserSession // by the hash of the id
}

// browserSession is the login of one browser.
type browserSession struct {
	refreshing sync.Mutex
	// These belong to signOn.mu.
	grant oidc.Grant
	used  time.Time
}

// newSignOn returns nil if the logins have no provider for it.
func newSignOn(ctx context.Context, l *logins, publicURL string) *signOn {
	if l.SignOn == nil {
		return nil
	}
	return &signOn{ctx: ctx, provider: l.SignOn, logins: l, publicURL: publicURL, secret: rand.Text(),
		slots: make(slots, maxSignOns), sessions: map[digest]*browserSession{}}
}

// base returns the console's address as the browser knows it, with a slash at the end.
func (s *signOn) base(r *http.Request) string {
	switch {
	case s.publicURL != "":
		return strings.TrimSuffix(s.publicURL, "/") + "/"
	case r.TLS != nil:
		return "https://" + r.Host + "/"
	}
	return "http://" + r.Host + "/"
}

// The kinds of cookies.
const (
	attemptCookie = "attempt"
	sessionCookie = "session"
)

// cookie returns a cookie without its value. A browser shares cookies between the ports of a host,
// so the name depends on the console's address. Lax lets the provider's redirect carry it.
func (s *signOn) cookie(r *http.Request, kind string) *http.Cookie {
	base := s.base(r)
	sum := sha256.Sum256([]byte(base))
	c := &http.Cookie{Name: fmt.Sprintf("hopwire-%s-%x", kind, sum[:4]), Path: "/", HttpOnly: true,
		SameSite: http.SameSiteLaxMode, Secure: strings.HasPrefix(base, "https:")}
	if c.Secure {
		c.Name = "__Host-" + c.Name // no other host of the domain can set it
	}
	return c
}

func (s *signOn) cookieValue(r *http.Request, kind string) string {
	c, err := r.Cookie(s.cookie(r, kind).Name)
	if err != nil {
		return ""
	}
	return c.Value
}

// setCookie deletes the cookie if maxAge is negative, and keeps it until the browser closes if 0.
func (s *signOn) setCookie(w http.ResponseWriter, r *http.Request, kind, value string,
	maxAge time.Duration) {
	c := s.cookie(r, kind)
	c.Value, c.MaxAge = value, int(maxAge.Seconds())
	http.SetCookie(w, c)
}

func (s *signOn) attempt(r *http.Request, browser, random string) oidc.Attempt {
	derive := func(purpose string) string {
		mac := hmac.New(sha256.New, []byte(s.secret))
		fmt.Fprintf(mac, "%s %q %q", purpose, browser, random)
		return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
	}
	return oidc.Attempt{RedirectURI: s.base(r) + "sso/callback",
		State: random + "." + derive("state"), Nonce: derive("nonce"), Verifier: derive("verifier")}
}

// wants reports whether a request without a login should be sent to the provider. With ?password,
// the browser asks for a password instead, which also works while the provider is down.
func (s *signOn) wants(r *http.Request) bool {
	page := r.URL.Path == "/" || strings.TrimSuffix(r.URL.Path, "/") == "/admin"
	return page && r.Method == http.MethodGet && isBrowser(r) && !r.URL.Query().Has("password")
}

func (s *Server) serveSignOn(w http.ResponseWriter, r *http.Request) {
	trust := s.trustOf(r)
	if refused := s.checkSource(r, trust); refused != nil {
		refused.write(w, r)
		return
	}
	s.logins.signOn.serve(w, r, trust)
}

func (s *signOn) serve(w http.ResponseWriter, r *http.Request, trust trust) {
	if !s.slots.take(r.Context()) {
		http.Error(w, "Too many logins are running. Try again later.", http.StatusServiceUnavailable)
		return
	}
	defer func() { <-s.slots }()
	switch r.Method + " " + strings.TrimPrefix(r.URL.Path, signOnPrefix) {
	case "GET login":
		s.begin(w, r)
	case "GET callback":
		s.finish(w, r)
	case "GET signed-out":
		http.Error(w, "You have signed out. The console is at "+s.base(r), http.StatusOK)
	case "POST logout":
		if trust != trusted {
			forbidden("only the console can sign out").write(w, r)
			return
		}
		s.logOut(w, r)
	default:
		api.WriteProblem(w, http.StatusNotFound, "no such path")
	}
}

func (s *signOn) begin(w http.ResponseWriter, r *http.Request) {
	browser := s.cookieValue(r, attemptCookie) // several tabs may sign in at once
	if len(browser) != len(s.secret) {
		browser = rand.Text()
	}
	page, err := s.provider.Begin(r.Context(), s.attempt(r, browser, rand.Text()))
	if err != nil {
		s.fail(w, r, http.StatusBadGateway, "The identity provider does not answer.", err)
		return
	}
	s.setCookie(w, r, attemptCookie, browser, attemptTime)
	http.Redirect(w, r, page, http.StatusFound)
}

func (s *signOn) finish(w http.ResponseWriter, r *http.Request) {
	query, browser := r.URL.Query(), s.cookieValue(r, attemptCookie)
	random, _, _ := strings.Cut(query.Get("state"), ".")
	a := s.attempt(r, browser, random)
	if browser == "" || !hmac.Equal([]byte(a.State), []byte(query.Get("state"))) {
		s.fail(w, r, http.StatusBadRequest, "This login is too old, or began in another browser.",
			errors.New("the state is not that of the browser"))
		return
	}
	if query.Has("error") {
		s.fail(w, r, http.StatusForbidden, "The identity provider has refused the login.",
			fmt.Errorf("%.60q: %.200q", query.Get("error"), query.Get("error_description")))
		return
	}
	grant, err := s.provider.Finish(r.Context(), a, query.Get("code"))
	if err != nil {
		s.fail(w, r, http.StatusBadGateway, "The identity provider has not confirmed the login.", err)
		return
	}
	user, err := s.authenticate(r, grant)
	if err != nil {
		if byID, allowed := s.provider.ByIDToken(grant); allowed {
			grant = byID
			user, err = s.authenticate(r, grant)
		}
	}
	if message.KindOf(err) == message.Unavailable {
		s.fail(w, r, http.StatusServiceUnavailable, "The broker cannot check the provider's token now.",
			errors.New(access.Explain(err)))
		return
	}
	if err != nil {
		s.fail(w, r, http.StatusForbidden, "The broker has refused the provider's token.",
			errors.New(access.Explain(err)))
		return
	}
	if _, refused := s.logins.sessionOf(user); refused != nil {
		s.fail(w, r, refused.status, "You have no role that may use the console.",
			errors.New(refused.detail))
		return
	}
	s.setCookie(w, r, sessionCookie, s.add(grant), 0)
	s.logins.cache.log.Info("console login", "user", user.User,
		"address", addressOf(r.RemoteAddr).String())
	http.Redirect(w, r, s.base(r), http.StatusFound)
}

// authenticate returns the user whom a token module finds in a grant.
func (s *signOn) authenticate(r *http.Request, grant oidc.Grant) (message.Principal, error) {
	user, err := s.logins.Users.Authenticate(loginWith(r, grant))
	if err == nil && user.Expires.IsZero() {
		err = errors.New("no token module has accepted the token")
	}
	return user, err
}

// loginWith returns the login of a browser whose session has a grant.
func loginWith(r *http.Request, grant oidc.Grant) access.Login {
	login := loginOf(r, "", grant.Token())
	login.IDToken = grant.ByID
	return login
}

// fail shows a text that does not depend on the request, and logs the cause.
func (s *signOn) fail(w http.ResponseWriter, r *http.Request, status int, text string,
	cause error) {
	s.logins.cache.logFailure(addressOf(r.RemoteAddr).String(), "single sign-on: "+cause.Error(), true)
	http.Error(w, text+" The broker's log has the reason.\nTry again at "+s.base(r)+
		", or log in with a password at "+s.base(r)+"?password", status)
}

// logOut ends the session, and answers with the address to which the console goes next.
func (s *signOn) logOut(w http.ResponseWriter, r *http.Request) {
	key, next := s.keyOf(r), s.base(r)+"sso/signed-out"
	if session, grant := s.find(key); session != nil {
		s.remove(key)
		next = cmp.Or(s.provider.LogoutURL(r.Context(), grant, next), next)
	}
	s.setCookie(w, r, sessionCookie, "", -time.Second)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]string{"next": next}) // fails if the client has gone
}

func (s *signOn) keyOf(r *http.Request) digest {
	return sha256.Sum256([]byte(s.cookieValue(r, sessionCookie)))
}

// add returns the id of a new session. If there are too many, it ends the longest unused one.
func (s *signOn) add(grant oidc.Grant) (id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var oldest digest
	for key, x := range s.sessions {
		if s.sessions[oldest] == nil || x.used.Before(s.sessions[oldest].used) {
			oldest = key
		}
	}
	if len(s.sessions) >= maxSessions {
		delete(s.sessions, oldest)
	}
	id = rand.Text()
	s.sessions[sha256.Sum256([]byte(id))] = &browserSession{grant: grant, used: time.Now()}
	return id
}

func (s *signOn) find(key digest) (*browserSession, oidc.Grant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.sessions[key]
	if session == nil || time.Since(session.used) > maxSessionIdle {
		delete(s.sessions, key)
		return nil, oidc.Grant{}
	}
	session.used = time.Now()
	return session, session.grant
}

func (s *signOn) remove(key digest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, key)
}

// grant returns the valid grant of a session, or the zero value. It renews one that has reached the
// middle of its life.
func (s *signOn) grant(key digest) oidc.Grant {
	session, grant := s.find(key)
	if session == nil {
		return oidc.Grant{}
	}
	if time.Now().After(grant.Renew) {
		// One request refreshes, because a refresh token may work only once. The others wait only if
		// they must.
		if time.Now().After(grant.Expires) {
			session.refreshing.Lock()
		} else if !session.refreshing.TryLock() {
			return grant
		}
		defer session.refreshing.Unlock()
		grant = s.refresh(key)
	}
	if time.Now().After(grant.Expires) {
		return oidc.Grant{}
	}
	return grant
}

func (s *signOn) refresh(key digest) oidc.Grant {
	session, grant := s.find(key)
	if session == nil || time.Now().Before(grant.Renew) {
		return grant
	}
	switch next, err := s.provider.Refresh(s.ctx, grant); {
	case errors.Is(err, oidc.ErrEnded):
		s.remove(key)
		return oidc.Grant{}
	case err != nil:
		grant.Postpone()
	default:
		grant = next
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	session.grant = grant
	return grant
}
