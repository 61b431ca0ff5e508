// Package httplogin asks an HTTP service whether a user may log in.
//
// It makes the request that RabbitMQ's rabbitmq_auth_backend_http makes to its user_path. The tags
// of the answer are the user's groups. Nothing is cached, and only an explicit "allow" admits a
// user. No error quotes the body of a response, which may repeat the password.
package httplogin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/access"
)

// Options lists the options of the login module.
const Options = "url httpMethod httpTimeout caCertificate"

// MaxTimeoutMs is the largest httpTimeout. A connection must log in within 30 s.
const MaxTimeoutMs = 25_000

const (
	maxRequests    = 64       // at once; further logins wait for their turn
	maxLoginBytes  = 16 << 10 // of a name and its password
	maxAnswerBytes = 64 << 10 // of a response's header, and of its body
	idleTimeout    = time.Minute
	// maxLoginTime limits the wait for a turn together with the request.
	maxLoginTime = MaxTimeoutMs * time.Millisecond
	// outageMemory is how long a failure is reported if no later login shows whether it has ended.
	outageMemory = 5 * time.Minute
)

var (
	errDenied = errors.New("the login service has denied the login")
	errBehind = fmt.Errorf("no answer within %v, including the wait behind other logins",
		maxLoginTime)
)

// Service is a login service. It is safe for concurrent use.
type Service struct {
	url        *url.URL
	method     string
	timeout    time.Duration // of one request
	turns      chan struct{} // has an element for each running request
	transport  *http.Transport
	outage     atomic.Pointer[outage] // nil if the latest request was answered
	hasAllowed atomic.Bool            // some login has succeeded
}

type outage struct {
	err error
	at  time.Time
}

// New checks a module's options, and does not contact the service. trust is called for each TLS
// connection. Idle connections are closed when ctx ends. The error carries a fix.
func New(ctx context.Context, options map[string]string,
	trust func(host string) (*tls.Config, error)) (*Service, error) {
	u, err := url.Parse(options["url"])
	if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Hostname() == "" ||
		strings.Contains(options["url"], "@") {
		return nil, advice.New("the option url is missing or invalid",
			`write url="https://HOST/PATH", without a password`)
	}
	ms, err := strconv.Atoi(cmp.Or(options["httpTimeout"], "5000"))
	if err != nil || ms < 1 || ms > MaxTimeoutMs {
		return nil, advice.New(fmt.Sprintf("httpTimeout is %.40q", options["httpTimeout"]),
			fmt.Sprintf("write a number of milliseconds from 1 to %d", MaxTimeoutMs))
	}
	method := strings.ToUpper(cmp.Or(options["httpMethod"], http.MethodPost))
	if method != http.MethodPost && method != http.MethodGet {
		return nil, advice.New(fmt.Sprintf("httpMethod is %.40q", options["httpMethod"]),
			"write post or get")
	}
	s := &Service{url: u, method: method, timeout: time.Duration(ms) * time.Millisecond,
		turns: make(chan struct{}, maxRequests)}
	dialer := &net.Dialer{Timeout: s.timeout} // a dial outlives the request that began it
	// It has no proxy, so that a variable of the environment cannot lead the passwords elsewhere.
	s.transport = &http.Transport{MaxConnsPerHost: maxRequests, MaxIdleConnsPerHost: maxRequests,
		IdleConnTimeout: idleTimeout, MaxResponseHeaderBytes: maxAnswerBytes,
		DialContext: dialer.DialContext,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			config, err := trust(u.Hostname())
			if err != nil {
				return nil, err
			}
			return (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, network, address)
		}}
	context.AfterFunc(ctx, s.transport.CloseIdleConnections)
	return s, nil
}

// Login returns the groups of a user whom the service allows. The error is an *access.Outage if the
// service has neither allowed nor denied the login.
func (s *Service) Login(ctx context.Context, user, password string) (groups []string, err error) {
	switch {
	case password == "":
		// RabbitMQ asks without a password when it has checked a certificate, so a service may allow it.
		return nil, errors.New("the password is empty")
	case len(user)+len(password) > maxLoginBytes:
		return nil, fmt.Errorf("the name and the password have more than %d bytes", maxLoginBytes)
	}
	groups, err = s.askInTurn(ctx, url.Values{"username": {user}, "password": {password}})
	if err == nil {
		s.outage.Store(nil)
		s.hasAllowed.Store(true)
		return groups, nil
	}
	if errors.Is(err, errDenied) {
		s.outage.Store(nil)
		return nil, s.withMethodHint(err)
	}
	// The URL's query may have a key.
	err = fmt.Errorf("the login service %s://%s%.200s fails: %w", s.url.Scheme, s.url.Host,
		s.url.EscapedPath(), err)
	// Only the text is kept, because askInTurn passes this error on to other logins.
	s.outage.Store(&outage{errors.New(err.Error()), time.Now()})
	if status, ok := errors.AsType[*statusError](err); ok && status.isFinal() {
		return nil, err
	}
	// Once the service has the password, any failure may depend on it, even status 503.
	network, _ := errors.AsType[*net.OpError](err)
	isDown := network != nil && network.Op == "dial"
	return nil, &access.Outage{Err: err, MayHideGuess: !isDown}
}

// withMethodHint adds a likely cause to the errors of a service that has never allowed a login.
// RabbitMQ uses GET by default, and its example service for Django denies every POST.
func (s *Service) withMethodHint(err error) error {
	if s.method == http.MethodGet || s.hasAllowed.Load() {
		return err
	}
	return fmt.Errorf("%w; it has allowed no login yet: if it reads only a URL's query, set"+
		" httpMethod=get", err)
}

// Outage returns why the latest request has failed, or nil.
func (s *Service) Outage() error {
	if o := s.outage.Load(); o != nil && time.Since(o.at) < outageMemory {
		return o.err
	}
	return nil
}

// askInTurn starts the timeout with the request. After a failover, the wait for a turn can be
// longer than the timeout although the service works. Those logins would fail together, and lose
// their turns.
func (s *Service) askInTurn(ctx context.Context, form url.Values) (groups []string, err error) {
	ctx, cancelLogin := context.WithTimeoutCause(ctx, maxLoginTime, errBehind)
	defer cancelLogin()
	began := time.Now()
	select {
	case s.turns <- struct{}{}:
		defer func() { <-s.turns }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	// The logins behind a service that hangs must leave time for the next login module.
	if o := s.outage.Load(); o != nil && o.at.After(began) && time.Since(began) >= s.timeout {
		return nil, o.err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout,
		fmt.Errorf("no answer within %v", s.timeout))
	defer cancel()
	return s.ask(ctx, form)
}

func (s *Service) newRequest(ctx context.Context, form url.Values) (*http.Request, error) {
	if s.method == http.MethodGet {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url.String(), nil)
		if err != nil {
			return nil, err
		}
		r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&"+form.Encode(), "&")
		return r, nil
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url.String(),
		strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	// This is not sent. It lets net/http repeat the request if the service has closed the connection.
	r.Header["Idempotency-Key"] = nil
	return r, nil
}

func (s *Service) ask(ctx context.Context, form url.Values) (groups []string, err error) {
	var hasAnswered atomic.Bool
	trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { hasAnswered.Store(true) }}
	r, err := s.newRequest(httptrace.WithClientTrace(ctx, trace), form)
	if err != nil {
		return nil, err
	}
	response, err := s.transport.RoundTrip(r) // unlike a client, it follows no redirect
	if err != nil && hasAnswered.Load() && ctx.Err() == nil {
		// net/http quotes a malformed line, which may repeat the request with its password.
		return nil, errors.New("its answer is not HTTP")
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes+1))
	if err != nil {
		return nil, err
	}
	switch status := response.StatusCode; status {
	case http.StatusOK, http.StatusCreated:
		return parseAnswer(string(body))
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		// Some services deny in this way, and a wrong password must not look like an outage.
		return nil, fmt.Errorf("%w, with HTTP status %d", errDenied, status)
	default:
		return nil, &statusError{method: s.method, status: status}
	}
}

// statusError is an answer with a status that the protocol does not have.
type statusError struct {
	method string
	status int
}

func (e *statusError) Error() string {
	text := fmt.Sprintf("it answers a %s with HTTP status %d", e.method, e.status)
	if e.status == http.StatusMethodNotAllowed || e.status == http.StatusNotImplemented {
		return text + "; check httpMethod"
	}
	return text + ", not 200"
}

// isFinal reports whether the same request would get the same answer. A status such as 404 may mean
// an unknown user or a wrong url, so the login is refused and the service is reported as failing.
func (e *statusError) isFinal() bool {
	mayPass := e.status == http.StatusRequestTimeout || e.status == http.StatusTooManyRequests
	return e.status/100 == 4 && !mayPass
}

// parseAnswer reads "allow", "allow TAG TAG", "deny" or "deny REASON".
func parseAnswer(body string) (tags []string, err error) {
	words := strings.Fields(body)
	switch {
	case len(body) > maxAnswerBytes:
		return nil, fmt.Errorf("its answer has more than %d bytes", maxAnswerBytes)
	case len(words) == 0:
	case strings.EqualFold(words[0], "allow"):
		return words[1:], nil
	case strings.EqualFold(words[0], "deny"):
		return nil, errDenied
	}
	return nil, errors.New("its answer is neither allow nor deny")
}
