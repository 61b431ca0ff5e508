package drain

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"

	"hopwire/internal/bridge"
	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// conn is a link to a broker for who wants to wait for what comes.
type conn struct {
	loop  *loop.Loop
	login Login
	id    message.ConnectionID
	link  bridge.Link
	hello bridge.Hello
	info  *message.BrokerInfo
	last  int32 // number of the last command

	news  chan struct{} // has one when there may be more in inbox or err
	mu    sync.Mutex
	inbox []message.Command
	open  map[message.ConsumerID]bool // consumers, and whether they browse
	err   error                       // why it ended
}

// dial connects and waits for the broker to introduce itself.
func (d *Drain) dial(ctx context.Context, l Login) (*conn, error) {
	c := &conn{loop: d.loop, login: l,
		id:   message.ConnectionID(network.DrainPrefix + rand.Text() + ":1"),
		news: make(chan struct{}, 1), open: map[message.ConsumerID]bool{}}
	d.loop.Post(func() {
		d.dialer.Dial(l.URL, func(l bridge.Link, h bridge.Hello) { c.link, c.hello = l, h },
			func(cmd message.Command) { c.note(cmd, nil) },
			func(err error) {
				c.note(nil, cmp.Or(err, message.Errorf(message.Unavailable, "the connection was closed")))
			})
	})
	infos, err := await(ctx, c, func(*message.BrokerInfo) bool { return true })
	if err != nil {
		return nil, err
	}
	c.info = infos[0]
	return c, nil
}

// note takes what came, or the end; it runs on the loop.
func (c *conn) note(cmd message.Command, end error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch x := cmd.(type) {
	case *message.MessageDispatch:
		if browses, ok := c.open[x.Consumer]; ok && (browses || x.Message != nil) {
			c.inbox = append(c.inbox, x)
		}
	case *message.Response, *message.BrokerInfo, *message.BrokerSubscriptionInfo:
		c.inbox = append(c.inbox, x)
	case *message.Oversized:
		end = x.Err()
	}
	c.err = cmp.Or(c.err, end)
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// take takes all such commands out of the inbox; err is why no more will come.
func take[T message.Command](c *conn, such func(T) bool) (found []T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inbox = slices.DeleteFunc(c.inbox, func(cmd message.Command) bool {
		x, ok := cmd.(T)
		if ok = ok && such(x); ok {
			found = append(found, x)
		}
		return ok
	})
	return found, c.err
}

// await is take that waits for one at least.
func await[T message.Command](ctx context.Context, c *conn, such func(T) bool) ([]T, error) {
	for {
		switch found, err := take(c, such); {
		case len(found) > 0:
			return found, nil
		case err != nil:
			return nil, err
		}
		select {
		case <-c.news:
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

// request sends a command that asks for an answer, and gives its number.
func (c *conn) request(cmd message.Command) int32 {
	cmd.Head().ResponseRequired = true
	c.send(cmd)
	return c.last
}

// RefusedError is a broker's no to one thing; the drain can go on with others.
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

func (c *conn) logIn(ctx context.Context) error {
	_, err := c.ask(ctx, &message.ConnectionInfo{ID: c.id, ClientID: string(c.id),
		UserName: c.login.User, Password: c.login.Password, ClientMaster: true})
	if err == nil {
		c.send(&message.SessionInfo{ID: message.SessionID{Connection: c.id, Value: 1}})
	}
	return err
}

func (c *conn) producer() message.ProducerID {
	return message.ProducerID{Connection: c.id, Session: 1, Value: 1}
}

func (c *conn) consume(ctx context.Context, x *message.ConsumerInfo) (message.ConsumerID, error) {
	x.ID = message.ConsumerID{Connection: c.id, Session: 1, Value: int64(c.last)}
	c.mu.Lock()
	c.open[x.ID] = x.Browser
	c.mu.Unlock()
	_, err := c.ask(ctx, x)
	return x.ID, err
}

func (c *conn) unconsume(id message.ConsumerID) {
	c.mu.Lock()
	delete(c.open, id)
	c.mu.Unlock()
	_, _ = take(c, func(x *message.MessageDispatch) bool { return x.Consumer == id }) // they go back
	c.send(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnset})
}

func (c *conn) dispatches(ctx context.Context, id message.ConsumerID,
) ([]*message.MessageDispatch, error) {
	return await(ctx, c, func(x *message.MessageDispatch) bool { return x.Consumer == id })
}

// leave says good-bye, and waits a little for the broker to close.
func (c *conn) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), farewell)
	defer cancel()
	c.send(&message.ShutdownInfo{})
	_, _ = await(ctx, c, func(message.Command) bool { return false }) // its end is what is wanted
}
