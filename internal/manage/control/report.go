package control

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// The paths that hopwire report needs. Neither waits for the loop without a limit.
const (
	PingPath   = "/ping"
	ReportPath = "/report"
)

// maxReportBytes limits the JSON of one process's report.
const maxReportBytes = 256 << 20

// ServeReport answers a request to ReportPath.
func ServeReport(w http.ResponseWriter, r *http.Request, subject operate.Subject) {
	q := r.URL.Query()
	cpu, err := time.ParseDuration(q.Get("cpu"))
	if err != nil || cpu < 0 || cpu > operate.MaxReportCPU {
		reply(w, nil, message.Errorf(message.IllegalState, "cpu must be a duration from 0s to %v",
			operate.MaxReportCPU))
		return
	}
	report, err := subject.Report(r.Context(), operate.ReportQuery{CPU: cpu, Member: q.Get("member")})
	reply(w, report, err)
}

// Report implements operate.Subject.
func (c *Client) Report(ctx context.Context, query operate.ReportQuery) (*operate.Report, error) {
	most := query.CPU + queryTimeout
	bounded, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	report, err := c.readReport(bounded, query)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		return nil, message.Errorf(message.Unavailable, "no answer within %v", most)
	}
	return report, err
}

func (c *Client) readReport(ctx context.Context, query operate.ReportQuery,
) (*operate.Report, error) {
	q := url.Values{"cpu": {query.CPU.String()}, "member": {query.Member}}
	body, err := c.send(ctx, http.MethodPost, ReportPath+"?"+q.Encode(), nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	report := new(operate.Report)
	if err := json.NewDecoder(io.LimitReader(body, maxReportBytes)).Decode(report); err != nil {
		return nil, fmt.Errorf("the report of broker %s is incomplete, or larger than %d MiB: %w",
			c.Name, maxReportBytes>>20, err)
	}
	return report, nil
}

// OnConnection returns a client for one request to another member, which answers with ServeRelayed.
// The request carries the operator and the permissions of its context.
func OnConnection(name string, conn net.Conn, from Origin) *Client {
	c := &Client{Name: name}
	c.http.Transport = relayingTransport{from: from, next: &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}}
	return c
}

type relayingTransport struct {
	from Origin
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t relayingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	relayed := r.Clone(r.Context())
	relayed.Header = relayedHeader(r, t.from)
	return t.next.RoundTrip(relayed)
}

type originKey struct{}

// WithOrigin records where a request was accepted.
func WithOrigin(ctx context.Context, from Origin) context.Context {
	return context.WithValue(ctx, originKey{}, from)
}

// OriginOf returns where a request was accepted. The default is the least trusted origin.
func OriginOf(ctx context.Context) Origin {
	if from, known := ctx.Value(originKey{}).(Origin); known {
		return from
	}
	return FromLocal
}
