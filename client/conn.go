package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/openwire"
)

// Conn is a connection to a broker, or with failover to one of several.
type Conn struct {
	target   *target
	settings settings
	cluster  cluster
	id       *openwire.ConnectionId
	info     *openwire.ConnectionInfo
	done     chan struct{}   // closed when the connection has ended
	tasks    *rungroup.Group // supervisor and handlers
	calls    *rungroup.Group // the goroutine for callbacks

	// guards the fields below, and the state of sessions, producers and consumers
	mu         sync.Mutex
	link       *link         // nil while disconnected
	up         chan struct{} // closed when link is set
	epoch      int           // counts links; a delivery from an older one is stale
	closing    bool          // Close was called
	ending     bool          // Close has also removed the connection at the broker
	err        error         // why the connection has ended
	broker     *openwire.BrokerInfo
	commands   int32
	nextTemp   int64
	nextTx     int64
	nextID     int64 // of sessions
	pending    map[int32]*call
	sessions   []*Session
	consumers  map[openwire.ConsumerId]*Consumer
	producers  map[openwire.ProducerId]*Producer
	temps      []*openwire.DestinationInfo
	audit      audit
	events     []func()
	eventKick  chan struct{}
	callbackID string              // the id of the callback goroutine
	handlers   map[string]*Session // by the id of a handler's goroutine
}

// call is a command that waits for its response. done is called once, with Conn.mu held.
type call struct {
	cmd  openwire.Command
	kind callKind
	open func() error // returns an error once its sender is closed; nil if it cannot be
	done func(answer openwire.DataStructure, err error)
}

// callKind says what a failover does to a pending call.
type callKind int

const (
	callRepeat  callKind = iota // it is sent again
	callInDoubt                 // a commit: it fails as in doubt
	callImplied                 // losing the link had the same effect, so it succeeds
)

var connCount atomic.Int64

// Dial connects to uri, which is tcp://host:port or failover:(tcp://a,tcp://b). ctx bounds only the
// connecting.
//
// ActiveMQ's options may follow a '?': wireFormat.*, jms.*, and for failover initialReconnectDelay,
// maxReconnectDelay, maxReconnectAttempts, startupMaxReconnectAttempts, randomize, timeout,
// backOffMultiplier, useExponentialBackOff, updateURIsSupported, reconnectSupported, and nested.*
// for an option of every address. An unknown option is an error. In a value, and in a password
// before an @, the characters / , ( ) ? and @ must be percent-encoded, as in %2F.
//
// With failover, an address that does not answer within a second is dialled on beside the next.
// maxReconnectAttempts is used up when every address has failed that often. connectionTimeout also
// limits the handshake, so that the client leaves a frozen broker whose machine still accepts
// connections. A lower soTimeout replaces connectionTimeout, and never closes an idle connection.
//
// The error wraps ErrUnavailable if no broker could be reached, a *BrokerError if one refused the
// connection, and the context's error if ctx ended first.
func Dial(ctx context.Context, uri string, opts ...Option) (*Conn, error) {
	t, err := parseURI(uri)
	if err != nil {
		return nil, err
	}
	c := &Conn{
		target: t, settings: t.settings, done: make(chan struct{}), up: make(chan struct{}),
		commands: 1, pending: map[int32]*call{}, consumers: map[openwire.ConsumerId]*Consumer{},
		producers: map[openwire.ProducerId]*Producer{}, eventKick: make(chan struct{}, 1),
		tasks: rungroup.New(context.Background()), calls: rungroup.New(context.Background()),
		handlers: map[string]*Session{},
	}
	for _, o := range opts {
		o(&c.settings)
	}
	host, err := os.Hostname()
	if err != nil {
		host = "localhost"
	}
	seed := fmt.Sprintf("ID:%s-%d-%d-%d", host, os.Getpid(), time.Now().UnixMilli(),
		connCount.Add(1))
	c.id = &openwire.ConnectionId{Value: seed + ":1"}
	clientID := cmp.Or(c.settings.clientID, seed+"-0:1")
	c.info = &openwire.ConnectionInfo{
		CommandID: 1, ResponseRequired: true,
		ConnectionID: c.id, ClientID: clientID, UserName: c.settings.user,
		Password: c.settings.password, Manageable: true, ClientMaster: true,
		FaultTolerant: t.failover != nil,
	}
	l, err := c.establish(ctx, false)
	if err != nil {
		return nil, err
	}
	c.link = l
	close(c.up)
	c.tasks.Go("supervise", func(ctx context.Context) error { return c.supervise(ctx, l) })
	c.calls.Go("call back", func(context.Context) error { return c.callbackLoop() })
	return c, nil
}

// ClientID returns the client id under which the broker knows the connection.
func (c *Conn) ClientID() string { return c.info.ClientID }

// BrokerName returns the name of the connected broker, or "" if it has not sent one.
func (c *Conn) BrokerName() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.broker == nil {
		return ""
	}
	return c.broker.BrokerName
}

// Addr returns the host:port of the connected broker, or "" while disconnected.
func (c *Conn) Addr() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.link == nil {
		return ""
	}
	return c.link.addr
}

// Done returns a channel that is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Err returns why the connection has ended, which is ErrClosed after Close. It returns nil before
// that.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Close closes all sessions, disconnects from the broker, and waits for the connection's
// goroutines, including handlers. If ctx ends first, Close cuts the connection, stops waiting and
// returns the context's error. A second Close only waits.
//
// Called from a message handler of this connection, Close does nothing and returns ErrOwnHandler.
// The error and state handlers may call it, and are then not waited for.
func (c *Conn) Close(ctx context.Context) error {
	me := goroutineID()
	c.mu.Lock()
	if c.handlers[me] != nil {
		c.mu.Unlock()
		return fmt.Errorf("closing the connection: %w", ErrOwnHandler)
	}
	groups := []*rungroup.Group{c.tasks, c.calls}
	if c.callbackID == me {
		groups = groups[:1]
	}
	if c.closing || c.err != nil {
		c.mu.Unlock()
		return waitForGroups(ctx, groups)
	}
	c.closing = true
	sessions := append([]*Session(nil), c.sessions...)
	c.mu.Unlock()
	var err error
	for _, s := range sessions {
		err = errors.Join(err, s.Close(ctx))
	}
	err = errors.Join(err, c.disconnect(ctx))
	c.mu.Lock()
	c.failLocked(ErrClosed)
	c.mu.Unlock()
	return cmp.Or(err, waitForGroups(ctx, groups))
}

// waitForGroups waits for all goroutines of the groups. Their errors have already gone to the
// handlers.
func waitForGroups(ctx context.Context, groups []*rungroup.Group) error {
	ended := make(chan struct{})
	rungroup.New(context.Background()).Go("wait", func(context.Context) error {
		for _, g := range groups {
			_ = g.Wait()
		}
		close(ended)
		return nil
	})
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// goroutineID identifies the calling goroutine. It is the only way to detect a handler that makes a
// call which would wait for that handler.
func goroutineID() string {
	text := make([]byte, 64)
	text = text[:runtime.Stack(text, false)]
	name, _, _ := bytes.Cut(text, []byte(" ["))
	return string(name)
}

// disconnect removes the connection at the broker, if there is a link, and closes the link.
func (c *Conn) disconnect(ctx context.Context) error {
	answer := make(chan error, 1)
	c.mu.Lock()
	l := c.link
	_, err := c.callLocked(&openwire.RemoveInfo{
		ObjectID: c.id, LastDeliveredSequenceID: -1,
	}, callImplied, func(_ openwire.DataStructure, err error) { answer <- err })
	// The broker refuses any later command, so this must be the last. Sessions that were opened
	// meanwhile end with it.
	c.ending = true
	for _, s := range c.sessions {
		s.endLocked(ErrClosed)
	}
	c.mu.Unlock()
	if l == nil {
		return nil
	}
	if err == nil {
		select {
		case err = <-answer:
		case <-l.closed:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if errors.Is(err, ErrClosed) {
		return nil // the link was lost meanwhile, which also ends the connection
	}
	if err == nil {
		if err = l.add(&openwire.ShutdownInfo{}); err == nil {
			err = l.flush(ctx)
		}
	}
	return err
}

// failLocked ends the connection permanently.
func (c *Conn) failLocked(err error) {
	if c.err != nil {
		return
	}
	c.err = err
	for id, k := range c.pending {
		delete(c.pending, id)
		if k.kind == callInDoubt {
			k.done(nil, fmt.Errorf("%w: %w", ErrInDoubt, err))
		} else {
			k.done(nil, err)
		}
	}
	for _, s := range c.sessions {
		s.endLocked(err)
	}
	if !errors.Is(err, ErrClosed) {
		if h := c.settings.onState; h != nil {
			c.postLocked(func() { h(Failed, err) })
		}
		c.reportLocked(err)
	}
	close(c.done)
	c.tasks.Stop()
	c.calls.Stop()
	if c.link != nil {
		c.link.close(err)
		c.link = nil
	}
}

// reportLocked passes an error to the error handler.
func (c *Conn) reportLocked(err error) {
	if h := c.settings.onError; h != nil {
		c.postLocked(func() { h(err) })
	}
}

// postLocked queues a function for the callback goroutine, which runs them in order.
func (c *Conn) postLocked(f func()) {
	c.events = append(c.events, f)
	signal(c.eventKick)
}

// callbackLoop is the goroutine that calls the program's callbacks.
func (c *Conn) callbackLoop() error {
	c.mu.Lock()
	c.callbackID = goroutineID()
	c.mu.Unlock()
	for {
		over := false
		select {
		case <-c.eventKick:
		case <-c.done:
			over = true
		}
		for {
			c.mu.Lock()
			events := c.events
			c.events = nil
			c.mu.Unlock()
			if len(events) == 0 {
				break
			}
			for _, f := range events {
				f()
			}
		}
		if over {
			return nil
		}
	}
}

// withLink calls f, with c.mu held, as soon as there is a link with buffer space. It waits as long
// as ctx and the failover option timeout allow.
func (c *Conn) withLink(ctx context.Context, f func(*link) error) error {
	var late <-chan time.Time
	if t := c.target.failover; t != nil && t.timeout > 0 {
		timer := time.NewTimer(t.timeout)
		defer timer.Stop()
		late = timer.C
	}
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		c.mu.Lock()
		if c.err != nil || c.ending {
			err := c.endErrorLocked()
			c.mu.Unlock()
			return err
		}
		if l := c.link; l != nil && l.causeOr(nil) != nil {
			c.interruptLocked(l, lost(l, nil))
			c.mu.Unlock()
			continue
		}
		l, up := c.link, c.up
		if l != nil && l.hasSpace() {
			err := f(l)
			c.mu.Unlock()
			return err
		}
		c.mu.Unlock()
		if l != nil {
			if err := l.waitForSpace(ctx); err != nil {
				return err
			}
			continue
		}
		select {
		case <-up:
		case <-c.done:
		case <-ctx.Done():
		case <-late:
			return fmt.Errorf("%w: no connection within failover's timeout of %v", ErrUnavailable,
				c.target.failover.timeout)
		}
	}
}

// endErrorLocked returns the error for a call on a connection that has ended.
func (c *Conn) endErrorLocked() error { return cmp.Or(c.err, ErrClosed) }

// sendLocked writes a command that gets no response. Without a link it does nothing.
func (c *Conn) sendLocked(cmd openwire.Command) error {
	if c.ending {
		return c.endErrorLocked()
	}
	c.commands++
	cmd.Base().CommandID = c.commands
	if c.link == nil {
		return nil
	}
	return c.link.add(cmd)
}

// callLocked writes a command that gets a response.
func (c *Conn) callLocked(cmd openwire.Command, kind callKind,
	done func(openwire.DataStructure, error),
) (*call, error) {
	cmd.Base().ResponseRequired = true
	if err := c.sendLocked(cmd); err != nil {
		return nil, err
	}
	k := &call{cmd: cmd, kind: kind, done: done}
	c.pending[cmd.Base().CommandID] = k
	return k, nil
}

// request sends a command and waits for its response. open and changed may be nil, and are called
// with c.mu held. open is called before each write of the command, and cancels it by returning an
// error. changed is called once the command is written.
func (c *Conn) request(ctx context.Context, cmd openwire.Command, open func() error,
	changed func()) error {
	result := make(chan error, 1)
	err := c.withLink(ctx, func(*link) error {
		if open != nil {
			if err := open(); err != nil {
				return err
			}
		}
		k, err := c.callLocked(cmd, callRepeat, func(answer openwire.DataStructure, err error) {
			if err == nil {
				err = answerError(answer)
			}
			result <- err
		})
		if err != nil {
			return err
		}
		k.open = open
		if changed != nil {
			changed()
		}
		return nil
	})
	if err != nil {
		return err
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		c.mu.Lock()
		delete(c.pending, cmd.Base().CommandID)
		c.mu.Unlock()
		return ctx.Err()
	}
}

// undoLocked sends cmd to undo a request that failed after it was written. That is unnecessary if
// the broker refused the request, if there is no link (the request is not repeated), or if the
// connection is being removed.
func (c *Conn) undoLocked(cause error, cmd openwire.Command) error {
	if _, refused := errors.AsType[*BrokerError](cause); refused || c.link == nil || c.ending {
		return nil
	}
	return c.sendLocked(cmd)
}

// dispatch handles one command from the broker; an error ends the link.
func (c *Conn) dispatch(l *link, cmd openwire.DataStructure) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch x := cmd.(type) {
	case *openwire.MessageDispatch:
		if x.ConsumerID == nil {
			return fmt.Errorf("MessageDispatch without a consumer")
		}
		if c.link != l { // a sender has given the link up, and the next one brings the message again
			return nil
		}
		if k := c.consumers[*x.ConsumerID]; k != nil {
			return k.onDispatchLocked(x)
		}
	case *openwire.Response:
		c.answerLocked(x.CorrelationID, x)
	case *openwire.ExceptionResponse:
		c.answerLocked(x.CorrelationID, x)
	case *openwire.DataResponse:
		c.answerLocked(x.CorrelationID, x)
	case *openwire.DataArrayResponse:
		c.answerLocked(x.CorrelationID, x)
	case *openwire.IntegerResponse:
		c.answerLocked(x.CorrelationID, x)
	case *openwire.ProducerAck:
		if x.ProducerID != nil {
			if p := c.producers[*x.ProducerID]; p != nil {
				p.acceptedLocked(int64(x.Size))
			}
		}
	case *openwire.ConnectionError:
		c.reportLocked(brokerError(x.Exception))
	case *openwire.KeepAliveInfo:
		if x.ResponseRequired {
			answer := &openwire.KeepAliveInfo{}
			answer.CommandID = x.CommandID // tells the answer from a periodic keep-alive
			return l.add(answer)
		}
	case *openwire.ConsumerControl:
		c.controlLocked(x)
	case *openwire.ConnectionControl:
		c.onConnectionControl(l, x)
	case *openwire.BrokerInfo:
		c.broker = x
	}
	return nil
}

func (c *Conn) answerLocked(id int32, answer openwire.DataStructure) {
	if k := c.pending[id]; k != nil {
		delete(c.pending, id)
		k.done(answer, nil)
	}
}

// controlLocked obeys a broker that closes a consumer or changes its prefetch.
func (c *Conn) controlLocked(x *openwire.ConsumerControl) {
	if x.ConsumerID == nil {
		return
	}
	k := c.consumers[*x.ConsumerID]
	if k == nil {
		return
	}
	if x.Close {
		k.abortLocked()
		return
	}
	info := *k.info
	info.PrefetchSize = x.Prefetch
	k.info = &info
}
