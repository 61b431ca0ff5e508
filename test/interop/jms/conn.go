package jms

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// Conn is a JMS connection.
type Conn struct {
	t  testing.TB
	p  *process
	id string

	beforeBrowse func() // may be nil

	mu         sync.Mutex
	auto       *Session // for Consumer and Send
	faults     []*Error // reported to the exception listener
	interrupts int      // how often the transport was interrupted
	resumes    int      // how often it resumed
	changed    chan struct{}
	closed     bool
}

// Mode is how a session acknowledges.
type Mode string

// The JMS modes, ActiveMQ's individual acknowledgement, and XA.
const (
	Auto       Mode = "auto"
	Client     Mode = "client"
	DupsOK     Mode = "dups"
	Transacted Mode = "transacted"
	Individual Mode = "individual"
	XA         Mode = "xa" // of a connection with ConnectOptions.XA
)

func (c *Conn) onEvent(l line) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case l.word == "exception":
		c.faults = append(c.faults, &Error{"exception listener", l.pairs["class"], l.pairs["text"]})
	case l.pairs["state"] == "interrupted":
		c.interrupts++
	case l.pairs["state"] == "resumed":
		c.resumes++
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

// Session opens a session.
func (c *Conn) Session(mode Mode) *Session {
	c.t.Helper()
	s := &Session{t: c.t, p: c.p, id: name("s"), mode: mode}
	args := pairs{"on": c.id, "id": s.id, "mode": string(mode)}
	if _, _, err := c.p.call("session", args, 0); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// Consumer listens on a destination in a new auto-acknowledging session.
func (c *Conn) Consumer(dest string) *Consumer {
	c.t.Helper()
	return c.Session(Auto).Consumer(ConsumerOptions{Dest: dest})
}

// Send sends n persistent text messages, confirmed one by one, and returns their ids. In the body
// {} becomes 0, 1, 2 and so on.
func (c *Conn) Send(dest string, n int, body string) []string {
	c.t.Helper()
	return c.session().Send(SendOptions{Dest: dest, N: n, Body: body})
}

// Put sends the messages that o describes, in the connection's default session.
func (c *Conn) Put(o SendOptions) []string {
	c.t.Helper()
	return c.session().Send(o)
}

// session returns the connection's default, auto-acknowledging session.
func (c *Conn) session() *Session {
	c.t.Helper()
	if c.auto == nil {
		c.auto = c.Session(Auto)
	}
	return c.auto
}

// Request sends a text message with a temporary queue as reply-to and returns at most n replies,
// each awaited for the given time.
func (c *Conn) Request(o SendOptions, n int, wait time.Duration) []Msg {
	c.t.Helper()
	replies, err := c.session().Request(o, n, wait)
	if err != nil {
		c.t.Fatal(err)
	}
	return replies
}

// Ask sends a request with a temporary queue as reply-to, then sends a marker to that queue, and
// returns the messages that arrive before the marker. This collects the broker's own replies, if
// any, without a timeout.
func (c *Conn) Ask(o SendOptions, wait time.Duration) []Msg {
	c.t.Helper()
	args := o.pairs()
	args["session"] = c.session().id
	args["fence"] = "true"
	args.setInt("n", 1<<30)
	args.setInt("wait", wait.Milliseconds())
	_, replies, err := c.p.call("request", args, wait)
	if err != nil {
		c.t.Fatal(err)
	}
	return replies
}

// Browse lists the messages of a queue that match a selector, all if it is empty.
func (c *Conn) Browse(dest, selector string) []Msg {
	c.t.Helper()
	messages, err := c.TryBrowse(dest, selector)
	if err != nil {
		c.t.Fatal(err)
	}
	return messages
}

// TryBrowse is Browse, but returns the broker's refusal as an *Error.
func (c *Conn) TryBrowse(dest, selector string) ([]Msg, error) {
	if c.beforeBrowse != nil {
		c.beforeBrowse()
	}
	c.t.Helper()
	args := pairs{"session": c.session().id, "dest": dest}
	args.set("selector", selector)
	_, messages, err := c.p.call("browse", args, 0)
	return messages, err
}

// Destroy removes a destination, which may be a temporary destination of this connection.
func (c *Conn) Destroy(dest string) error {
	_, _, err := c.p.call("destroy", pairs{"on": c.id, "dest": dest}, 0)
	return err
}

// SetClientID sets the client id. It must be the first call on the connection.
func (c *Conn) SetClientID(id string) error {
	_, _, err := c.p.call("clientid", pairs{"on": c.id, "clientid": id}, 0)
	return err
}

// Start resumes delivery after Stop.
func (c *Conn) Start() error { return c.do("start") }

// Stop pauses delivery.
func (c *Conn) Stop() error { return c.do("stop") }

// BrokerName returns the name of the broker that the connection last reached, or an error text.
func (c *Conn) BrokerName() string {
	reply, _, err := c.p.call("broker", pairs{"on": c.id}, 0)
	if err != nil {
		return err.Error()
	}
	return reply.pairs["name"]
}

func (c *Conn) do(verb string) error {
	_, _, err := c.p.call(verb, pairs{"on": c.id}, 0)
	return err
}

// Close closes the connection and everything opened on it.
func (c *Conn) Close() error { return c.end(0) }

func (c *Conn) end(wait time.Duration) error {
	c.mu.Lock()
	was := c.closed
	c.closed = true
	c.mu.Unlock()
	if was || !c.p.alive() {
		return nil
	}
	_, _, err := c.p.call("close", pairs{"on": c.id}, wait)
	c.p.listen(c.id, nil)
	return err
}

// Faults returns the errors reported to the exception listener so far.
func (c *Conn) Faults() []*Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]*Error(nil), c.faults...)
}

// WaitFault waits for the exception listener's first call.
func (c *Conn) WaitFault(within time.Duration) *Error {
	c.t.Helper()
	c.await(within, "an exception", func() bool { return len(c.faults) > 0 })
	return c.Faults()[0]
}

// Interrupted returns how often a failover: connection has lost its broker.
func (c *Conn) Interrupted() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.interrupts
}

// WaitResumed waits until a failover: connection was interrupted and resumed n times in all.
func (c *Conn) WaitResumed(n int, within time.Duration) {
	c.t.Helper()
	c.await(within, fmt.Sprintf("resumed %d times", n), func() bool { return c.resumes >= n })
}

func (c *Conn) await(within time.Duration, what string, seen func() bool) {
	c.t.Helper()
	deadline := time.After(within)
	for {
		c.mu.Lock()
		done, changed := seen(), c.changed
		state := fmt.Sprintf("%d interrupted, %d resumed, exceptions %v",
			c.interrupts, c.resumes, c.faults)
		c.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			c.t.Fatalf("after %v no %s: %s", within, what, state)
		}
	}
}
