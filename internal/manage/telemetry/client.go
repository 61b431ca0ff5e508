package telemetry

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"hopwire/internal/base/rungroup"
)

// A failed request is repeated after a pause that doubles, until the timeout of its batch.
const (
	firstPause = 250 * time.Millisecond
	lastPause  = 30 * time.Second
	// maxResponseBytes is how much of a response is read.
	maxResponseBytes = 64 << 10
)

// client sends requests of OTLP over HTTP.
type client struct {
	*Config
	http      *http.Client
	userAgent string
	// notBefore is the end of the collector's Retry-After, which holds for later batches too. whyWait
	// is the answer that had it.
	notBefore time.Time
	whyWait   error
}

func newClient(c *Config, version string) *client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: c.tls,
		IdleConnTimeout: time.Minute}
	// A redirect could lead the headers, which may have a key, to another host.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &client{Config: c, userAgent: "hopwire/" + version,
		http: &http.Client{Transport: transport, Timeout: c.timeout, CheckRedirect: stay}}
}

// upload sends an encoded batch, and repeats the request while the collector is down or busy. The
// error is a *partialSuccess if the collector has taken the request with reservations.
func (c *client) upload(ctx context.Context, body []byte) (err error) {
	if c.exportTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.exportTimeout)
		defer cancel()
	}
	if c.gzip {
		if body, err = compress(body); err != nil {
			return err
		}
	}
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		if wait := time.Until(c.notBefore); wait > 0 && rungroup.Sleep(ctx, wait) != nil {
			return c.whyWait
		}
		retry, err := c.post(ctx, body)
		// OTLP asks for jitter, so that the clients of a collector do not all return at once.
		if !retry || rungroup.Sleep(ctx, pause/2+rand.N(pause)) != nil {
			return err
		}
	}
}

func compress(body []byte) ([]byte, error) {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(body)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// post sends one request. retry says that it has failed, and may succeed later.
func (c *client) post(ctx context.Context, body []byte) (retry bool, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.endpoint.String(),
		bytes.NewReader(body))
	if err != nil {
		return false, errors.New("the collector's URL is not valid")
	}
	r.Header = c.headers.Clone()
	r.Header.Set("Content-Type", "application/x-protobuf")
	if r.UserAgent() == "" {
		r.Header.Set("User-Agent", c.userAgent)
	}
	if c.gzip {
		r.Header.Set("Content-Encoding", "gzip")
	}
	response, err := c.http.Do(r)
	if err != nil {
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err // without the URL, whose query may have a key
		}
		return true, err
	}
	defer response.Body.Close()
	answer := readAnswer(response)
	if response.StatusCode/100 == 2 {
		return false, c.partialSuccessOf(answer)
	}
	err = fmt.Errorf("the collector answers %d %s%s", response.StatusCode,
		http.StatusText(response.StatusCode), c.quote(answer.bytes(statusMessage)))
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout:
		c.notBefore = retryAfter(response.Header, time.Now())
		c.whyWait = err
		return true, err
	case http.StatusNotFound:
		err = fmt.Errorf("%w; Hopwire adds /v1/traces to OTEL_EXPORTER_OTLP_ENDPOINT, and nothing to"+
			" OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", err)
	}
	return false, err
}
