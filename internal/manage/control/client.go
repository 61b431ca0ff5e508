package control

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"hopwire/internal/base/platform"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Client sends requests to one broker's control socket or HTTP port.
type Client struct {
	Name  string
	PID   int    // of the broker's process; 0 if unknown
	URL   string // of the HTTP port, without a login; "" for a control socket
	login *url.Userinfo
	http  http.Client
	path  string
	owner int // the user that must be listening on the socket, or anyUser

	prefix string // of all paths; see Master
}

// anyUser disables the check of the listening process's user.
const anyUser = -1

// Dial returns a client for a socket. It does not connect until the first request.
func Dial(name, socket string) *Client {
	c := &Client{Name: name, path: socket, owner: anyUser}
	c.http.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return c.connect(ctx)
		},
	}
	return c
}

// connect opens a connection. It checks the listening process's user, so that a path written by
// another user cannot direct root's requests to some other program.
func (c *Client) connect(ctx context.Context) (net.Conn, error) {
	conn, err := dialAt(ctx, c.path)
	if err != nil {
		return nil, err
	}
	if uid, _, known := peer(conn); known && c.owner != anyUser && uid != c.owner {
		conn.Close()
		return nil, fmt.Errorf("socket %s is served by user %d, not by user %d", c.path, uid, c.owner)
	}
	return conn, nil
}

// probe connects and disconnects.
func (c *Client) probe(ctx context.Context) error {
	conn, err := c.connect(ctx)
	if err != nil {
		return err
	}
	return conn.Close()
}

// gone reports whether an error of probe means that nothing listens on the socket.
func gone(err error) bool {
	return errors.Is(err, platform.ConnectionRefused) || errors.Is(err, os.ErrNotExist)
}

// Timeouts for a ping, which needs neither the broker's loop nor its disk, and for a query that
// needs both.
const (
	pingTimeout  = 2 * time.Second
	queryTimeout = 30 * time.Second
)

// Ping checks whether the broker's process answers at all.
func (c *Client) Ping(ctx context.Context) (*manage.Presence, error) {
	return get[manage.Presence](ctx, c, pingTimeout, "/ping", "its process is paused or hung")
}

// get sends a query with a timeout. why is the likely cause of a timeout, for the error.
func get[T any](ctx context.Context, c *Client, most time.Duration, path, why string,
) (*T, error) {
	bounded, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	answer, err := call[T](bounded, c, http.MethodGet, path)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		return nil, message.Errorf(message.Unavailable,
			"broker %s pid %d does not answer within %v; %s", c.Name, c.PID, most, why)
	}
	return answer, err
}

// tooBusy explains a timeout of a broker that answers pings.
const tooBusy = "the process is alive, but the broker is stuck or very slow; see its log"

// Status returns the broker's status.
func (c *Client) Status(ctx context.Context) (*manage.Status, error) {
	return get[manage.Status](ctx, c, queryTimeout, "/status", tooBusy)
}

// PartialStatus implements operate.Queries, except that it ignores Bridges. The answer may have
// more than was asked for: a broker that waits to start sends its whole status.
func (c *Client) PartialStatus(ctx context.Context, query operate.StatusQuery,
) (*manage.Status, error) {
	q := url.Values{"partial": {"true"}, "destination": {query.Destination},
		"client": {query.ClientID}, "name": {query.Subscription}}
	return get[manage.Status](ctx, c, queryTimeout, "/status?"+q.Encode(), tooBusy)
}

// Explain reports why the messages of a queue are waiting. A non-empty id selects one message.
func (c *Client) Explain(ctx context.Context, queue, id string) (*manage.Explanation, error) {
	q := url.Values{"queue": {queue}}
	if id != "" {
		q.Set("message", id)
	}
	return get[manage.Explanation](ctx, c, queryTimeout, "/explain?"+q.Encode(), tooBusy)
}

// Decide commits or rolls back a prepared transaction.
func (c *Client) Decide(ctx context.Context, xid string, commit bool) error {
	outcome := "rollback"
	if commit {
		outcome = outcomeCommit
	}
	q := url.Values{"xid": {xid}, "outcome": {outcome}}
	return c.post(ctx, "/decide?"+q.Encode())
}

// ChangeConnector starts, stops, adds or removes a network connector.
func (c *Client) ChangeConnector(ctx context.Context, action, target string) ([]string, error) {
	q := url.Values{"action": {action}, "what": {target}}
	notices, err := call[[]string](ctx, c, http.MethodPost, "/connector?"+q.Encode())
	if err != nil {
		return nil, err
	}
	return *notices, nil
}

// Purge deletes the waiting messages of a queue. It has no timeout of its own.
func (c *Client) Purge(ctx context.Context, queue, cutoff string) (*manage.Purged, error) {
	q := url.Values{"queue": {queue}, "cutoff": {cutoff}}
	return call[manage.Purged](ctx, c, http.MethodPost, "/purge?"+q.Encode())
}

// Remove deletes a destination that is not in use.
func (c *Client) Remove(ctx context.Context, destination, cutoff string) (*manage.Removed, error) {
	q := url.Values{"destination": {destination}, "cutoff": {cutoff}}
	return call[manage.Removed](ctx, c, http.MethodPost, "/remove?"+q.Encode())
}

// AdoptDurable makes a bridge forward an orphaned network durable subscription.
func (c *Client) AdoptDurable(ctx context.Context, clientID, name, peer string,
) (*manage.Adopted, error) {
	q := url.Values{"client": {clientID}, "name": {name}, "peer": {peer}}
	return call[manage.Adopted](ctx, c, http.MethodPost, "/adopt-durable?"+q.Encode())
}

// RemoveDurable deletes a durable subscription whose subscriber is offline.
func (c *Client) RemoveDurable(ctx context.Context, clientID, name string,
) (*manage.Removed, error) {
	q := url.Values{"client": {clientID}, "name": {name}}
	return call[manage.Removed](ctx, c, http.MethodPost, "/remove-durable?"+q.Encode())
}

// Stop begins a clean stop of the broker.
func (c *Client) Stop(ctx context.Context) error {
	return c.post(ctx, "/stop")
}

// post makes a change that has no result.
func (c *Client) post(ctx context.Context, path string) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, path)
	return err
}

func call[T any](ctx context.Context, c *Client, method, path string) (*T, error) {
	body, err := c.send(ctx, method, path, nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	out := new(T)
	if err := json.NewDecoder(body).Decode(out); err != nil {
		return nil, fmt.Errorf("broker %s sent an invalid response: %w", c.Name, err)
	}
	return out, nil
}

// send makes a request and returns the body of a successful response.
func (c *Client) send(ctx context.Context, method, path string, body io.Reader) (io.ReadCloser,
	error) {
	base := c.base()
	if c.URL != "" {
		base += Prefix
	}
	r, err := http.NewRequestWithContext(ctx, method, base+c.prefix+path, body)
	if err != nil {
		return nil, err
	}
	resp, err := c.do(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	if path == strictPath && resp.StatusCode == http.StatusNotFound {
		return nil, message.Errorf(message.Unavailable, "broker %s: its version of Hopwire lacks"+
			" --dry-run and --rate, so nothing was changed; upgrade it", c.Name)
	}
	return nil, c.errorOfResponse(resp)
}

func (c *Client) base() string { return cmp.Or(c.URL, "http://broker") }

// do adds the login to a request, and explains why there is no response.
func (c *Client) do(r *http.Request) (*http.Response, error) {
	if c.login != nil {
		password, _ := c.login.Password()
		r.SetBasicAuth(c.login.Username(), password)
	}
	resp, err := c.http.Do(r)
	if err != nil && c.URL != "" {
		return nil, c.errUnreachable(err)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		e.URL, _, _ = strings.Cut(e.URL, "?") // a connector may have a password
	}
	if errors.Is(err, os.ErrPermission) {
		return nil, message.Errorf(message.Unavailable, "no permission to use %s; run the command as"+
			" the broker's user or as %s", c.path, superuser)
	}
	if err != nil {
		return nil, message.Errorf(message.Unavailable, "broker %s does not answer: %w", c.Name, err)
	}
	return resp, nil
}

func (c *Client) errorOfResponse(resp *http.Response) error {
	var f failure
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxFailureBytes)) // the status is enough
	understood := json.Unmarshal(text, &f) == nil && f.Error != ""
	switch unidentified := c.URL != "" && c.Name == c.URL; {
	case unidentified, !understood && c.URL != "":
		return c.errRefused(resp, text)
	case !understood:
		f.Error = resp.Status
	}
	return c.errorOf(f)
}

// unknownField begins the answer of serveApply to an option that it does not know.
const unknownField = "invalid request: json: unknown field "

// maxFailureBytes limits what is read of an error response.
const maxFailureBytes = 1 << 20

func (c *Client) errorOf(f failure) error {
	if field, isUnknown := strings.CutPrefix(f.Error, unknownField); isUnknown {
		return message.Errorf(kinds[f.Kind], "broker %s: %w; upgrade it (%s)", c.Name,
			operate.ErrUnknownOption, field)
	}
	if strings.HasPrefix(f.Error, "broker "+c.Name+" ") { // the text already names the broker
		return message.Errorf(kinds[f.Kind], "%s", f.Error)
	}
	return message.Errorf(kinds[f.Kind], "broker %s: %s", c.Name, f.Error)
}

// AwaitEnd waits until the broker no longer answers.
func (c *Client) AwaitEnd(ctx context.Context) error {
	for !c.hasEnded(ctx) {
		if rungroup.Sleep(ctx, 20*time.Millisecond) != nil {
			return message.Errorf(message.Unavailable, "broker %s has not stopped yet", c.Name)
		}
	}
	return nil
}

func (c *Client) hasEnded(ctx context.Context) bool {
	if c.URL == "" {
		return gone(c.probe(ctx))
	}
	// A proxy still accepts connections, and a slave may have taken the port over.
	p, err := get[manage.Presence](ctx, c, remotePingTimeout, "/ping", tooBusy)
	return ctx.Err() == nil && (err != nil || p.PID != c.PID)
}
