package drain

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// conn is a blocking interface to a bridge link.
type conn struct {
	loop  *loop.Loop
	login Login
	id    message.ConnectionID
	link  bridge.Link
	hello bridge.Hello
	info  *message.BrokerInfo
	last  int32 // id of the last command sent
	sent  int64 // sequence of the last message id

	silent func(broker string) // see Drain.WhenSilent; may be nil

	changed chan struct{} // signalled when inbox or err changes
	mu      sync.Mutex
	inbox   []message.Command
	open    map[message.ConsumerID]bool // open consumers; true if an empty dispatch is an answer
	err     error                       // why the link closed
}

func newConnectionID() message.ConnectionID {
	return message.ConnectionID(network.DrainPrefix + rand.Text() + ":1")
}

// dial connects and waits for the broker to introduce itself.
func (d *Drain) dial(ctx context.Context, l Login) (*conn, error) {
	c := &conn{loop: d.loop, login: l,
		id:      newConnectionID(),
		changed: make(chan struct{}, 1), open: map[message.ConsumerID]bool{}}
	d.loop.Post(func() {
		d.dialer.Dial(l.URL, func(l bridge.Link, h bridge.Hello) { c.link, c.hello = l, h },
			func(cmd message.Command) { c.receive(cmd, nil) },
			func(err error) {
				c.receive(nil, cmp.Or(err, message.Errorf(message.Unavailable, "the connection was closed")))
			})
	})
	infos, err := await(ctx, c, func(*message.BrokerInfo) bool { return true })
	if err != nil {
		return nil, err
	}
	c.info = infos[0]
	return c, nil
}

// receive records a command or the end of the link. It runs on the loop.
func (c *conn) receive(cmd message.Command, end error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch x := cmd.(type) {
	case *message.MessageDispatch:
		if takesEmpty, ok := c.open[x.Consumer]; ok && (takesEmpty || x.Message != nil) {
			c.inbox = append(c.inbox, x)
		}
	case *message.Response, *message.BrokerInfo, *message.BrokerSubscriptionInfo:
		c.inbox = append(c.inbox, x)
	case *message.Oversized:
		end = x.Err()
	}
	c.err = cmp.Or(c.err, end)
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// take removes the matching commands from the inbox. err is set once the link has closed.
func take[T message.Command](c *conn, matches func(T) bool) (found []T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inbox = slices.DeleteFunc(c.inbox, func(cmd message.Command) bool {
		x, ok := cmd.(T)
		if ok = ok && matches(x); ok {
			found = append(found, x)
		}
		return ok
	})
	return found, c.err
}

// await is take, but waits for at least one command.
func await[T message.Command](ctx context.Context, c *conn, matches func(T) bool) ([]T, error) {
	for {
		switch found, err := take(c, matches); {
		case len(found) > 0:
			return found, nil
		case err != nil:
			return nil, err
		}
		select {
		case <-c.changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *conn) send(cmd message.Command) {
	c.last++
	cmd.Head().CommandID = c.last
	c.loop.Post(func() { c.link.Send(cmd) })
}

// request sends a command that requires a response, and returns its id.
func (c *conn) request(cmd message.Command) int32 {
	cmd.Head().ResponseRequired = true
	c.send(cmd)
	return c.last
}

// RefusedError means that a broker refused one request. The drain can continue with other queues.
type RefusedError struct {
	Broker string
	Cause  *message.Throwable
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("broker %s refused: %v", e.Broker, e.Cause)
}

func (c *conn) answer(ctx context.Context, to int32) (*message.Response, error) {
	r, err := await(ctx, c, func(r *message.Response) bool { return r.Correlation == to })
	switch {
	case err != nil:
		return nil, err
	case r[0].Exception != nil:
		return nil, &RefusedError{c.info.Name, r[0].Exception}
	}
	return r[0], nil
}

func (c *conn) ask(ctx context.Context, cmd message.Command) (*message.Response, error) {
	return c.answer(ctx, c.request(cmd))
}

// answers waits for the responses to requests, and returns the first error.
func (c *conn) answers(ctx context.Context, to ...int32) (first error) {
	if c.silent != nil {
		defer time.AfterFunc(silence, func() { c.silent(c.info.Name) }).Stop()
	}
	for _, id := range to {
		_, err := c.answer(ctx, id)
		first = cmp.Or(first, err)
	}
	return first
}

func (c *conn) logIn(ctx context.Context) error { return c.logInAs(ctx, string(c.id)) }

func (c *conn) logInAs(ctx context.Context, clientID string) error {
	_, err := c.ask(ctx, &message.ConnectionInfo{ID: c.id, ClientID: clientID,
		UserName: c.login.User, Password: c.login.Password, ClientMaster: true})
	if err == nil {
		c.send(&message.SessionInfo{ID: message.SessionID{Connection: c.id, Value: 1}})
	}
	return err
}

func isClientIDInUse(err error) bool {
	r, refused := errors.AsType[*RefusedError](err)
	return refused && strings.Contains(r.Cause.Class, "InvalidClientID")
}

// logOut frees the client id and closes the link. No message counts as delivered.
func (c *conn) logOut(ctx context.Context) {
	for _, id := range slices.Collect(maps.Keys(c.open)) { // only this goroutine changes the map
		c.unconsume(id)
	}
	// If this fails, the broker frees the id when the link has closed.
	_, _ = c.ask(ctx, &message.RemoveInfo{Object: c.id, LastDelivered: message.LastDeliveredUnset})
	c.loop.Post(func() { c.link.Close("finished") })
}

func (c *conn) openProducer(ctx context.Context) error {
	_, err := c.ask(ctx, &message.ProducerInfo{ID: c.producer()})
	return err
}

func (c *conn) newMessageID() message.MessageID {
	c.sent++
	return message.MessageID{Producer: c.producer(), Sequence: c.sent}
}

// newMessage returns a non-persistent message without a body.
func (c *conn) newMessage(to message.Destination) *message.Message {
	return &message.Message{ID: c.newMessageID(), Producer: c.producer(), Destination: to,
		Body: message.PlainBody, Priority: 4, Timestamp: time.Now().UnixMilli()}
}

func (c *conn) producer() message.ProducerID {
	return message.ProducerID{Connection: c.id, Session: 1, Value: 1}
}

// shutDown sends ShutdownInfo and waits briefly for the broker to close the link.
func (c *conn) shutDown() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	c.send(&message.ShutdownInfo{})
	_, _ = await(ctx, c, func(message.Command) bool { return false }) // returns when the link closes
}
