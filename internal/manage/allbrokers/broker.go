package allbrokers

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// The headers of a request that one broker makes for an operator. Their values are escaped as in a
// query.
const (
	// IDHeader has the id of the broker that the request is meant for. Any other broker refuses the
	// request, and the right one repeats the header in its response.
	IDHeader = "Hopwire-Broker-Id"
	// ViaHeader has the name of the broker that makes the request, for the log.
	ViaHeader = "Hopwire-Via"
)

// RosterPath is the route that lists the brokers of the network.
const RosterPath = "/roster"

// A request may take any time, as long as its broker answers a ping within pingTimeout.
const (
	pingPeriod  = 2 * time.Second
	pingTimeout = 10 * time.Second
)

const maxProblemBytes = 64 << 10

// broker is the API of one broker of the network, for one operator's request.
type broker struct {
	name    string
	id      string // "" while it is unknown
	isLocal bool
	base    string // the URL of its HTTP port
	via     string // the name of the local broker

	transport http.RoundTripper
	// withLogin is false for an address that is not in the file of peers.
	withLogin bool
	caller    *Caller
	// identified is set once a response has shown that the address belongs to this broker.
	identified atomic.Bool
}

// Open implements API.
func (b *broker) Open(ctx context.Context, path string, body []byte, accept string,
) (io.ReadCloser, error) {
	response, err := b.send(ctx, path, body, accept)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	return nil, ProblemError(response.StatusCode, readProblem(response))
}

func readProblem(response *http.Response) []byte {
	document, _ := io.ReadAll(io.LimitReader(response.Body, maxProblemBytes)) // the status is enough
	return document
}

// send returns a response of the broker's API, whatever its status.
func (b *broker) send(ctx context.Context, path string, body []byte, accept string,
) (*http.Response, error) {
	// A program that does not know IDHeader would make a change before it is found out. At an address
	// that a peer has chosen, it must not even receive a query.
	if !b.isLocal && !b.identified.Load() && (body != nil || !b.withLogin) {
		if err := b.ping(ctx); err != nil {
			return nil, err
		}
	}
	watched, cancel := context.WithCancelCause(ctx)
	watch := time.AfterFunc(pingPeriod, func() { cancel(b.awaitSilence(watched)) })
	end := func() {
		watch.Stop()
		cancel(context.Canceled)
	}
	response, err := b.roundTrip(watched, path, body, accept)
	if err != nil {
		err = cmp.Or(context.Cause(watched), err)
		end()
		return nil, err
	}
	response.Body = &watchedBody{ReadCloser: response.Body, ctx: watched, end: end}
	return response, nil
}

// awaitSilence pings the broker until ctx ends or a ping is not answered.
func (b *broker) awaitSilence(ctx context.Context) error {
	for {
		if err := b.ping(ctx); errors.Is(err, errSilent) {
			return err
		}
		if err := rungroup.Sleep(ctx, pingPeriod); err != nil {
			return err
		}
	}
}

var errSilent = message.Errorf(message.Unavailable, "it has not answered for %v; it is frozen,"+
	" stuck or cut off, and may still finish a change that it has received", pingTimeout)

func (b *broker) ping(ctx context.Context) error {
	_, err := b.identify(ctx, pingTimeout)
	return err
}

// identify asks the broker for its own entry of the roster. That needs the broker's loop.
func (b *broker) identify(ctx context.Context, timeout time.Duration,
) (*operate.RosterEntry, error) {
	limited, cancel := context.WithTimeoutCause(ctx, timeout, errSilent)
	defer cancel()
	response, err := b.roundTrip(limited, RosterPath+"?local=true", nil, "")
	if err != nil {
		return nil, cmp.Or(context.Cause(limited), err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, ProblemError(response.StatusCode, readProblem(response))
	}
	roster, err := decode[operate.Roster](response.Body, nil)
	if err != nil {
		return nil, cmp.Or(context.Cause(limited), err)
	}
	if len(roster.Brokers) == 0 {
		return nil, b.errNotIt()
	}
	return &roster.Brokers[0], nil
}

// roundTrip fails unless the response comes from this broker's API.
func (b *broker) roundTrip(ctx context.Context, path string, body []byte, accept string,
) (*http.Response, error) {
	if !b.isLocal && slices.Contains(b.caller.RefusedAt, b.base) {
		return nil, b.errRefused(errors.New("reload the page to try again"))
	}
	r, err := b.newRequest(ctx, path, body, accept)
	if err != nil {
		return nil, err
	}
	response, err := b.transport.RoundTrip(r)
	if err != nil {
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			err = fmt.Errorf("%w; a firewall may keep %s from that port", err, b.via)
		}
		return nil, message.Errorf(message.Unavailable, "%s does not answer: %w", b.base, err)
	}
	status := response.StatusCode
	isIdentified := b.id != "" && response.Header.Get(IDHeader) == url.QueryEscape(b.id)
	if isIdentified || (b.id == "" && status == http.StatusOK) {
		b.identified.Store(isIdentified)
		return response, nil
	}
	defer response.Body.Close()
	problem := ProblemError(status, readProblem(response))
	switch {
	case b.isLocal:
		return nil, problem
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return nil, b.errRefused(problem)
	case b.withLogin && (status == http.StatusTooManyRequests || status >= 500):
		return nil, message.Errorf(message.Unavailable, "%s: %w", b.base, problem)
	}
	return nil, b.errNotIt()
}

func (b *broker) newRequest(ctx context.Context, path string, body []byte, accept string,
) (*http.Request, error) {
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, b.base+Prefix+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	set := func(name, value string) {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	set("Accept", accept)
	SendLimits(ctx, r.Header)
	set(IDHeader, url.QueryEscape(b.id))
	set(ViaHeader, url.QueryEscape(b.via))
	if body != nil {
		set("Content-Type", "application/json")
	}
	if b.withLogin {
		set("Authorization", b.caller.Authorization)
	}
	return r, nil
}

func (b *broker) errRefused(problem error) error {
	switch {
	case !b.withLogin:
		return message.Errorf(message.Denied, "%s needs a login, which is passed only to the addresses"+
			" in %s", b.base, FileName)
	case b.caller.NoLogin != "":
		return message.Errorf(message.Denied, "%s needs a login: %s", b.base, b.caller.NoLogin)
	}
	return message.Errorf(message.Denied, "%s refuses the login: %w", b.base, problem)
}

func (b *broker) errNotIt() error {
	return message.Errorf(message.Unavailable, "%s is not the HTTP port of that broker; correct its"+
		" --http-public-url, or its line in %s", b.base, FileName)
}

// watchedBody is the body of a response whose broker is being pinged.
type watchedBody struct {
	io.ReadCloser
	ctx context.Context //nolint:containedctx // that of the response
	end func()
}

func (w *watchedBody) Read(p []byte) (int, error) {
	n, err := w.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = cmp.Or(context.Cause(w.ctx), err)
	}
	return n, err
}

func (w *watchedBody) Close() error {
	defer w.end()
	return w.ReadCloser.Close()
}
