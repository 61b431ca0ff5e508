package control

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Prefix is the path at which a broker's HTTP port serves the protocol of the control socket.
const Prefix = "/api/control"

// Remote serves the protocol of the control socket below Prefix. A read-only operator may use GET
// only. The model judges the changes of any other.
func Remote(subject operate.Subject, log *slog.Logger) http.Handler {
	next := http.StripPrefix(Prefix, handler(subject))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := manage.MayAct(r.Context()); err != nil && r.Method != http.MethodGet {
			reply(w, nil, err)
			return
		}
		isStop := r.Method == http.MethodPost && r.URL.Path == Prefix+"/stop"
		if isStop && manage.MayChange(r.Context()) == nil { // Stop has no operator
			log.Warn("operator action", "what", "stop", "by", manage.Operator(r.Context()))
		}
		next.ServeHTTP(w, r)
	})
}

// remotePingTimeout allows for a TLS handshake, a directory and a login that is slowed down.
const remotePingTimeout = 25 * time.Second

// DialURL returns a client for a broker's HTTP port. address has the login, if any, and may have
// the path at which a proxy serves the broker. It does not connect until the first request.
func DialURL(address *url.URL, config *tls.Config) *Client {
	shown := url.URL{Scheme: address.Scheme, Host: address.Host,
		Path: strings.TrimSuffix(strings.TrimSuffix(address.Path, "/"), "/admin")}
	c := &Client{Name: shown.String(), URL: shown.String(), login: address.User}
	c.http.Transport = &http.Transport{DisableKeepAlives: true, TLSClientConfig: config,
		Proxy: http.ProxyFromEnvironment}
	// A redirect would take the login, or a change, to another place.
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}
	return c
}

// Identify pings a broker of DialURL, and sets the client's Name and PID.
func (c *Client) Identify(ctx context.Context) (*manage.Presence, error) {
	bounded, cancel := context.WithTimeout(ctx, remotePingTimeout)
	defer cancel()
	body, err := c.send(bounded, http.MethodGet, "/ping", nil)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		return nil, message.Errorf(message.Unavailable, "%s does not answer within %v", c.URL,
			remotePingTimeout)
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var p manage.Presence
	if json.NewDecoder(io.LimitReader(body, maxFailureBytes)).Decode(&p) != nil || p.Broker == "" {
		return nil, c.errNotHopwire("its answer is not understood")
	}
	c.Name, c.PID = p.Broker, p.PID
	return &p, nil
}

func (c *Client) errNotHopwire(why string) error {
	return message.Errorf(message.Unavailable, "%s is not the HTTP port of a Hopwire broker (%s); use"+
		" the console's address, which hopwire start prints", c.URL, why)
}

// errUnreachable explains why a request to a URL got no response. It matches on the text of the
// errors for which crypto/tls and net/http have no value.
func (c *Client) errUnreachable(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	fix := ""
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case untrusted:
		fix = "; use a name that is in its certificate, and give its issuer with --ca FILE"
	case notTLS, errors.Is(err, http.ErrSchemeMismatch):
		fix = "; the port has no TLS, so use http://"
	case strings.Contains(err.Error(), "tls: certificate required"):
		fix = "; set -Djavax.net.ssl.keyStore=FILE and its password in ACTIVEMQ_SSL_OPTS"
	case strings.Contains(err.Error(), "malformed HTTP"), strings.Contains(err.Error(), "ActiveMQ"):
		return c.errNotHopwire("it does not speak HTTP")
	}
	return message.Errorf(message.Unavailable, "%s does not answer: %w%s", c.URL, err, fix)
}

// errRefused explains a response that did not come from the control protocol. body is its start.
func (c *Client) errRefused(resp *http.Response, body []byte) error {
	var problem struct{ Detail string }
	_ = json.Unmarshal(body, &problem) // a proxy or another server has no Detail
	why := cmp.Or(problem.Detail, resp.Status)
	switch status := resp.StatusCode; {
	case status == http.StatusUnauthorized && c.login == nil:
		return message.Errorf(message.Denied, "%s needs a login; give --user, and the password in"+
			" HOPWIRE_PASSWORD or --password-file", c.URL)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return message.Errorf(message.Denied, "%s refuses the request: %.300s", c.URL, why)
	case problem.Detail != "", status >= http.StatusInternalServerError:
		return message.Errorf(message.Unavailable, "%s: %.300s", c.URL, why)
	case strings.Contains(string(body), "HTTP request to an HTTPS server"):
		return message.Errorf(message.Unavailable, "%s expects TLS; use https://", c.URL)
	}
	return c.errNotHopwire(fmt.Sprintf("it answers %.100s", why))
}
