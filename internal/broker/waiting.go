package broker

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
)

// A login or a durable subscribe may have to wait for other brokers. The connection's later
// commands then wait behind it, because clients send them without waiting for its answer.

// waiting is the state of a connection with such a command.
type waiting struct {
	count int               // the calls of suspend without a resume
	held  []message.Command // the commands that the front has passed on nevertheless
}

// suspend holds the connection's further commands back until resume.
func (c *Connection) suspend() {
	c.waiting.count++
	if gate, ok := c.conn.Out.(conn.LoginGate); ok && c.waiting.count == 1 {
		gate.Suspend()
	}
}

// hold keeps a command that has arrived during a wait.
func (c *Connection) hold(cmd message.Command) {
	if ack, ok := cmd.(*message.MessageAck); ok { // the fronts reuse these
		cmd = new(*ack)
	}
	c.waiting.held = append(c.waiting.held, cmd)
}

// resume ends a wait, and executes the commands behind it.
func (c *Connection) resume() {
	w := &c.waiting
	w.count--
	for w.count == 0 && len(w.held) > 0 {
		cmd := w.held[0]
		w.held = w.held[1:]
		c.Handle(cmd)
	}
	if w.count > 0 {
		return
	}
	w.held = nil
	if c.conn.IsGone {
		c.Gone()
	}
	if gate, ok := c.conn.Out.(conn.LoginGate); ok {
		gate.Resume()
	}
}

func endsConnection(cmd message.Command) bool {
	switch cmd := cmd.(type) {
	case *message.ShutdownInfo:
		return true
	case *message.RemoveInfo:
		_, isConnection := cmd.Object.(message.ConnectionID)
		return isConnection
	}
	return false
}

// endAfterRecalls holds back a command that ends the connection, while earlier commands wait for
// the send grant of a message group. The end would roll back a waiting commit, and the client's
// next connection could overtake a waiting send.
func (c *Connection) endAfterRecalls(cmd message.Command) {
	c.suspend()
	c.waiting.held = append([]message.Command{cmd}, c.waiting.held...)
	c.sender.AfterRecalls(c.resume)
}

// after returns the end of a wait. It calls execute unless the command has become pointless.
// During a stop there is no response, so that a failover client tries the next broker.
func (c *Connection) after(cmd message.Command, execute func(error)) func(error) {
	return func(err error) {
		if !c.conn.Closed && !c.TooLate(cmd) {
			execute(err)
		}
		c.resume()
	}
}

// openConsumer executes a ConsumerInfo. Its durable subscription may be on another broker.
func (c *Connection) openConsumer(info *message.ConsumerInfo) {
	if c.conn.YieldsClientID {
		info.SubscriptionName = "" // nobody could resume a durable subscription of this client id
	}
	name := info.SubscriptionName
	if name != "" && c.b.subscribers.Follows(c.conn, name) {
		attaches, err := c.consumers.CheckSubscriber(info)
		if err != nil {
			c.conn.Answer(info, err)
			return
		}
		if attaches && c.fetch(info, name, info, func() { c.consumers.Open(info) }) {
			return
		}
	}
	c.consumers.Open(info)
}

// unsubscribe executes a RemoveSubscriptionInfo, wherever the subscription is.
func (c *Connection) unsubscribe(cmd *message.RemoveSubscriptionInfo) {
	name := cmd.SubscriptionName
	follows := c.b.subscribers.Follows(c.conn, name)
	if !follows || !c.fetch(cmd, name, nil, func() { c.consumers.Unsubscribe(cmd) }) {
		c.consumers.Unsubscribe(cmd)
	}
}

// fetch is sessions.Subscribers.Fetch for a command. If it waits, it calls execute later.
func (c *Connection) fetch(cmd message.Command, name string, wanted *message.ConsumerInfo,
	execute func()) (waits bool) {
	waits = c.b.subscribers.Fetch(c.conn, name, wanted, c.after(cmd, func(err error) {
		if err != nil {
			c.conn.Answer(cmd, err)
		} else {
			execute()
		}
	}))
	if waits {
		c.suspend()
	}
	return waits
}

// FetchDurable brings one of the client's durable subscriptions to this broker, for
// DurableSubscription. If it returns true, it calls ready in a later event, before any further
// frame is passed to the front.
func (c *Connection) FetchDurable(name string, ready func()) (waits bool) {
	subscribers := c.b.subscribers
	waits = subscribers.Follows(c.conn, name) && subscribers.Fetch(c.conn, name, nil, func(error) {
		if !c.conn.Closed && !c.b.rt.Stopping() {
			ready() // a subscription that the user may not resume does not exist
		}
		c.resume()
	})
	if waits {
		c.suspend()
	}
	return waits
}
