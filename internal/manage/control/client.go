package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/message"
)

// Client speaks to one broker.
type Client struct {
	Name  string
	PID   int // of its process, 0 when that is not known
	http  http.Client
	path  string
	owner int // the user that must be listening on the socket, or anyUser
}

// anyUser turns off the check of who listens on a socket.
const anyUser = -1

// Dial makes a client for a socket; nothing is connected before the first call.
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

// connect opens a connection. It checks who listens, so that a path written by another user cannot
// direct root's requests to some other program.
func (c *Client) connect(ctx context.Context) (net.Conn, error) {
	path, release, err := shortPath(c.path)
	if err != nil {
		return nil, err
	}
	defer release()
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	if uid, _, known := peer(conn); known && c.owner != anyUser && uid != c.owner {
		conn.Close()
		return nil, fmt.Errorf("socket %s is served by user %d, not by user %d", c.path, uid, c.owner)
	}
	return conn, nil
}

// reach connects and hangs up.
func (c *Client) reach(ctx context.Context) error {
	conn, err := c.connect(ctx)
	if err != nil {
		return err
	}
	return conn.Close()
}

// gone reports whether an error of reach says that nobody listens there any more.
func gone(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, os.ErrNotExist)
}

// How long a broker may take to say that it is there, which needs neither its loop nor its disk,
// and to answer what needs both.
const (
	answerTime = 2 * time.Second
	lookTime   = 30 * time.Second
)

// Ping asks whether the broker's process answers at all.
func (c *Client) Ping(ctx context.Context) (*manage.Presence, error) {
	return within[manage.Presence](ctx, c, answerTime, "/ping", "its process is paused or hung")
}

// within asks and gives up after a time; why is then the likely reason.
func within[T any](ctx context.Context, c *Client, most time.Duration, path, why string,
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

// tooBusy is why a broker that is there does not tell more.
const tooBusy = "the process is alive, but the broker is stuck or very slow; see its log"

// Status asks how the broker stands.
func (c *Client) Status(ctx context.Context) (*manage.Status, error) {
	return within[manage.Status](ctx, c, lookTime, "/status", tooBusy)
}

// Explain asks why a queue's messages, or one, are where they are.
func (c *Client) Explain(ctx context.Context, queue, id string) (*manage.Explanation, error) {
	q := url.Values{"queue": {queue}}
	if id != "" {
		q.Set("message", id)
	}
	return within[manage.Explanation](ctx, c, lookTime, "/explain?"+q.Encode(), tooBusy)
}

// Decide commits or rolls back a prepared transaction.
func (c *Client) Decide(ctx context.Context, xid string, commit bool) error {
	outcome := "rollback"
	if commit {
		outcome = commits
	}
	q := url.Values{"xid": {xid}, "outcome": {outcome}}
	_, err := call[struct{}](ctx, c, http.MethodPost, "/decide?"+q.Encode())
	return err
}

// Steer starts, stops, adds or removes a network connector.
func (c *Client) Steer(ctx context.Context, action, what string) ([]string, error) {
	q := url.Values{"action": {action}, "what": {what}}
	notices, err := call[[]string](ctx, c, http.MethodPost, "/connector?"+q.Encode())
	if err != nil {
		return nil, err
	}
	return *notices, nil
}

// Purge drops what waits in a queue and nobody has. It takes as long as that takes.
func (c *Client) Purge(ctx context.Context, queue string) (*manage.Purged, error) {
	q := url.Values{"queue": {queue}}
	return call[manage.Purged](ctx, c, http.MethodPost, "/purge?"+q.Encode())
}

// Remove deletes a destination that nobody uses.
func (c *Client) Remove(ctx context.Context, destination string) (*manage.Removed, error) {
	q := url.Values{"destination": {destination}}
	return call[manage.Removed](ctx, c, http.MethodPost, "/remove?"+q.Encode())
}

// AdoptDurable has a bridge forward an orphaned durable subscription.
func (c *Client) AdoptDurable(ctx context.Context, clientID, name, peer string,
) (*manage.Adopted, error) {
	q := url.Values{"client": {clientID}, "name": {name}, "peer": {peer}}
	return call[manage.Adopted](ctx, c, http.MethodPost, "/adopt-durable?"+q.Encode())
}

// RemoveDurable ends a durable subscription whose consumer is away.
func (c *Client) RemoveDurable(ctx context.Context, clientID, name string,
) (*manage.Removed, error) {
	q := url.Values{"client": {clientID}, "name": {name}}
	return call[manage.Removed](ctx, c, http.MethodPost, "/remove-durable?"+q.Encode())
}

// Stop begins a clean stop of the broker.
func (c *Client) Stop(ctx context.Context) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/stop")
	return err
}

func call[T any](ctx context.Context, c *Client, method, path string) (*T, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://broker"+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.http.Do(r)
	if e, ok := errors.AsType[*url.Error](err); ok {
		e.URL, _, _ = strings.Cut(e.URL, "?") // a connector may have a password
	}
	if errors.Is(err, os.ErrPermission) {
		return nil, message.Errorf(message.Unavailable, "no permission to use %s; run the command as"+
			" the broker's user or as root", c.path)
	}
	if err != nil {
		return nil, message.Errorf(message.Unavailable, "broker %s does not answer: %w", c.Name, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		var f failure
		if json.NewDecoder(resp.Body).Decode(&f) != nil || f.Error == "" {
			f.Error = resp.Status
		}
		if strings.HasPrefix(f.Error, "broker "+c.Name+" ") { // it names the broker itself
			return nil, message.Errorf(kinds[f.Kind], "%s", f.Error)
		}
		return nil, message.Errorf(kinds[f.Kind], "broker %s: %s", c.Name, f.Error)
	}
	out := new(T)
	if err := json.NewDecoder(resp.Body).Decode(out); err != nil {
		return nil, fmt.Errorf("broker %s sent an invalid response: %w", c.Name, err)
	}
	return out, nil
}

// AwaitEnd waits until the broker no longer answers.
func (c *Client) AwaitEnd(ctx context.Context) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !gone(c.reach(ctx)) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return message.Errorf(message.Unavailable, "broker %s has not stopped yet", c.Name)
		}
	}
	return nil
}
