package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Client is a JMS-like application: one connection at a time, to one broker, with consumers and a
// producer.
type Client struct {
	// Anonymous means that it sets no client id of its own, so its login waits for no other broker.
	Anonymous bool

	w    *World
	name string
	// User and Password are the client's credentials.
	User, Password string

	node  *Node // the broker it is connected to, or nil
	first *Node // the broker on which its connection began
	end   *end
	conns int
	id    message.ConnectionID

	commands    int32
	answers     map[int32]func(error) // by command id
	consumers   map[message.ConsumerID]*Consumer
	order       []*Consumer // oldest first
	numbers     int64       // the last id given to a consumer, transaction or destination
	sequence    int64
	renewals    int64 // of the producer
	tx          *Transaction
	prepared    []message.TransactionID // the result of the last XA recovery
	onDown      func()
	fixedID     string        // the client id of every connection, or ""
	unconfirmed []pendingSend // synchronous sends without a response yet
	failover    bool          // it uses Reconnect
}

// Client creates an application that is not connected yet.
func (w *World) Client(name string) *Client { return &Client{w: w, name: name} }

// Name returns the client's name.
func (c *Client) Name() string { return c.name }

// Node returns the broker that the client is connected to, or nil.
func (c *Client) Node() *Node { return c.node }

// OnDown sets the callback for a connection that ends without the client closing it.
func (c *Client) OnDown(f func()) { c.onDown = f }

// Connect opens a connection, closing the current one first. It returns false if the broker is
// down.
func (c *Client) Connect(n *Node) bool {
	c.Close()
	if n.process == nil || n.stopping || n.process.isWithdrawn() {
		return false
	}
	c.conns++
	c.id = message.ConnectionID(fmt.Sprintf("ID:%s-%d", c.name, c.conns))
	c.sequence, c.unconfirmed = 0, nil
	c.first = n
	c.open(n, false)
	return true
}

// ConnectWithFailover is Connect for a new process that uses the failover transport.
func (c *Client) ConnectWithFailover(n *Node) bool {
	c.failover = true
	return c.Connect(n)
}

// pendingSend is a synchronous send that has no response yet.
type pendingSend struct {
	m       *message.Message
	history *History
	answer  func(error)
}

// Reconnect connects as the failover transport does: it keeps its ids and resends the unconfirmed
// messages. A failover client also opens its first connection this way.
func (c *Client) Reconnect(n *Node) bool {
	c.failover = true
	if c.conns == 0 || c.node != nil {
		return c.Connect(n)
	}
	if n.process == nil || n.stopping || n.process.isWithdrawn() {
		return false
	}
	if n != c.first && !c.w.ledger.HasMoved(c.id) {
		c.w.ledger.moved = append(c.w.ledger.moved, c.id)
	}
	c.open(n, true)
	again := c.unconfirmed
	c.unconfirmed = nil
	for _, u := range again {
		u.history.Resent = true
		u.history.ResentTo, u.history.ResentAt = n, c.w.now
		if n != u.history.At {
			u.history.ResentElsewhere = true
		}
		c.submit(u)
	}
	return true
}

func (c *Client) open(n *Node, again bool) {
	c.node = n
	c.answers = map[int32]func(error){}
	c.consumers, c.order = map[message.ConsumerID]*Consumer{}, nil
	c.tx = nil
	s := c.w.cable("client "+c.name, n.cfg.Name).connect("client "+c.name, n.cfg.Name)
	c.end = s.ends[0]
	c.end.onExecuted, c.end.recv, c.end.down = map[int32]func(*process){}, c.receive, c.onDisconnect
	n.process.accept(s.ends[1], broker.Remote{Connector: "openwire"}, 0)
	c.w.trace("%s: connects to %s", c.name, n.cfg.Name)
	c.send(&message.ConnectionInfo{ID: c.id, ClientID: c.clientID(),
		UserName: c.user(), Password: c.Password,
		FaultTolerant: c.failover, FailoverReconnect: again})
	c.send(&message.SessionInfo{ID: message.SessionID{Connection: c.id, Value: 1}})
	c.send(&message.ProducerInfo{ID: c.producer()})
}

// WithFixedID makes all connections use the same client id, as durable subscriptions require.
func (c *Client) WithFixedID() *Client { return c.WithID(c.name) }

// WithID is WithFixedID for an id that other clients may use too.
func (c *Client) WithID(id string) *Client {
	c.fixedID = id
	return c
}

func (c *Client) user() string {
	if c.User == "" && c.w.opt.Trusted {
		return trustedUser
	}
	return c.User
}

func (c *Client) clientID() string {
	if c.fixedID != "" {
		return c.fixedID
	}
	if c.Anonymous {
		return string(c.id)
	}
	return fmt.Sprintf("%s-%d", c.name, c.conns)
}

func (c *Client) producer() message.ProducerID {
	return message.ProducerID{Connection: c.id, Session: 1, Value: 1 + c.renewals}
}

// RenewProducer replaces the connection's producer, as Spring's JmsTemplate does for each message.
func (c *Client) RenewProducer() {
	if c.node == nil {
		return
	}
	c.send(&message.RemoveInfo{Object: c.producer()})
	c.renewals++
	c.sequence = 0
	c.send(&message.ProducerInfo{ID: c.producer()})
}

func (c *Client) send(cmd message.Command) int32 {
	c.commands++
	cmd.Head().CommandID = c.commands
	if isMessage(cmd) {
		cmd = duplicate(cmd) // the original may be resent
	}
	c.watchSubscription(c.commands, cmd)
	c.end.sendOwned(cmd)
	return c.commands
}

// request sends a command and calls answer with the broker's response.
func (c *Client) request(cmd message.Command, answer func(error)) int32 {
	cmd.Head().ResponseRequired = true
	id := c.send(cmd)
	c.answers[id] = answer
	return id
}

func (c *Client) receive(cmd message.Command) {
	switch cmd := cmd.(type) {
	case *message.MessageDispatch:
		if s := c.consumers[cmd.Consumer]; s != nil {
			s.onDispatch(cmd)
		}
	case *message.Response:
		if cmd.Shape == message.DataArrayResponse {
			c.prepared = cmd.Array
		}
		f := c.answers[cmd.Correlation]
		delete(c.answers, cmd.Correlation)
		if f != nil && cmd.Exception != nil {
			f(cmd.Exception)
		} else if f != nil {
			f(nil)
		}
	case *message.KeepAliveInfo:
		if cmd.ResponseRequired {
			c.end.send(&message.KeepAliveInfo{})
		}
	case *message.ConnectionError:
		isInUse := strings.Contains(cmd.Exception.Class, "InvalidClientID")
		if c.fixedID != "" && c.onDown != nil && isInUse {
			c.end.close() // the broker has not yet noticed the end of the previous connection
			c.onDisconnect(nil)
			return
		}
		if c.node.stopping || strings.Contains(cmd.Exception.Class, "ResourceAllocation") {
			return
		}
		c.w.note("%s: %s reports %s: %s", c.name, c.node.cfg.Name, cmd.Exception.Class,
			cmd.Exception.Message)
	}
}

// onDisconnect handles the loss of the connection.
func (c *Client) onDisconnect(error) {
	c.w.trace("%s: lost its connection", c.name)
	c.forget()
	if c.onDown != nil {
		c.onDown()
	}
}

func (c *Client) forget() {
	for _, s := range c.order {
		s.closed = true
	}
	if m := c.w.txManager; m != nil {
		m.onDisconnect(c)
	}
	c.node, c.end = nil, nil
	c.answers = nil
	c.consumers, c.order, c.tx = nil, nil, nil
}

// Close closes the consumers and the connection cleanly.
func (c *Client) Close() {
	if c.node == nil {
		return
	}
	c.w.trace("%s: closes its connection to %s", c.name, c.node.cfg.Name)
	for _, s := range c.order {
		s.Close()
	}
	c.send(&message.RemoveInfo{Object: c.id, LastDelivered: message.LastDeliveredUnknown})
	c.send(&message.ShutdownInfo{})
	c.end.close()
	c.forget()
}

// Crash kills the application. Its last commands may be lost, and the broker notices within detect.
func (c *Client) Crash(detect time.Duration) {
	if c.node == nil {
		return
	}
	c.w.trace("%s: crashes", c.name)
	c.end.socket.sever(detect)
	c.end.closed = true
	c.forget()
}

// MessageSpec describes a message to send.
type MessageSpec struct {
	To            message.Destination
	ReplyTo       message.Destination // none if zero
	Volatile      bool                // not persistent
	Properties    []byte
	Body          []byte
	Expiration    int64  // Unix milliseconds
	Priority      *uint8 // nil for the default, 4
	Group         string
	Type          string // JMSType
	GroupSequence int32  // JMSXGroupSeq
	NoTimestamp   bool   // as after setDisableMessageTimestamp
	StoredUnasked bool   // as a STOMP SEND with a receipt, and without the header persistent
}

var errNotConnected = errors.New("not connected")

// Send sends a message and returns its id. If answer is nil the send is asynchronous. Otherwise
// answer receives the broker's response, and is not called if the connection ends first.
func (c *Client) Send(m MessageSpec, answer func(error)) message.MessageID {
	if c.node == nil {
		if answer != nil {
			answer(errNotConnected)
		}
		return message.MessageID{}
	}
	c.sequence++
	msg := &message.Message{
		ID:          message.MessageID{Producer: c.producer(), Sequence: c.sequence},
		Producer:    c.producer(),
		Destination: m.To, Persistent: !m.Volatile, Priority: 4, Body: message.TextBody,
		Timestamp: c.w.Wall(), Expiration: m.Expiration,
		Content: m.Body, Properties: m.Properties, GroupID: m.Group,
		GroupSequence: m.GroupSequence, ReplyTo: m.ReplyTo, Type: m.Type,
	}
	if m.Priority != nil {
		msg.Priority = *m.Priority
	}
	if m.NoTimestamp {
		msg.Timestamp = 0
	}
	if m.StoredUnasked {
		msg.Marks = message.StoredUnasked
	}
	history := c.w.ledger.sent(msg, c.node)
	if c.tx != nil {
		msg.Transaction = c.tx.id
		c.tx.Sends = append(c.tx.Sends, history)
	}
	if c.tx != nil || answer == nil {
		c.send(msg)
	} else {
		c.submit(pendingSend{msg, history, answer})
	}
	return msg.ID
}

// submit sends a message synchronously and keeps it for a resend until the response arrives.
func (c *Client) submit(u pendingSend) {
	c.unconfirmed = append(c.unconfirmed, u)
	c.request(u.m, func(err error) {
		c.unconfirmed = slices.DeleteFunc(c.unconfirmed, func(x pendingSend) bool { return x.m == u.m })
		if err == nil {
			c.w.ledger.confirmed(u.history)
		}
		u.answer(err)
	})
}

// CreateDestination creates a destination as applications do, by opening and closing a producer.
func (c *Client) CreateDestination(d message.Destination) {
	c.numbers++
	id := message.ProducerID{Connection: c.id, Session: 1, Value: 1 + c.numbers}
	c.send(&message.ProducerInfo{ID: id, Destination: d})
	c.send(&message.RemoveInfo{Object: id})
}

// Temp creates a temporary queue owned by the client's connection.
func (c *Client) Temp() message.Destination { return c.TempOf(message.TempQueue) }

// TempOf creates a temporary destination of the given kind.
func (c *Client) TempOf(k message.Kind) message.Destination {
	d := c.nextTemp(k)
	c.RestoreTemp(d)
	return d
}

// ConfirmedTempOf is TempOf as a JMS client does it. It calls then with the broker's answer.
func (c *Client) ConfirmedTempOf(k message.Kind, then func(message.Destination, error)) {
	d := c.nextTemp(k)
	c.request(&message.DestinationInfo{Connection: c.id, Destination: d, Op: message.AddDestination},
		func(err error) { then(d, err) })
}

func (c *Client) nextTemp(k message.Kind) message.Destination {
	c.numbers++
	return message.Destination{Kind: k, Name: fmt.Sprintf("%s:%d", c.id, c.numbers)}
}

// RestoreTemp creates a temporary destination again, as the failover transport does.
func (c *Client) RestoreTemp(d message.Destination) {
	c.send(&message.DestinationInfo{Connection: c.id, Destination: d, Op: message.AddDestination})
}

// DeleteDestination removes a destination.
func (c *Client) DeleteDestination(d message.Destination) {
	if !d.IsTemp() {
		c.w.ledger.deletions[d] = c.w.now
	}
	c.send(&message.DestinationInfo{Connection: c.id, Destination: d, Op: message.RemoveDestination})
}

// Unsubscribe removes a durable subscription of the client, over a new connection.
func (c *Client) Unsubscribe(n *Node, name string, answer func(error)) {
	cmd := &message.RemoveSubscriptionInfo{ClientID: c.clientID(), SubscriptionName: name}
	c.reconnectFor(n, cmd, answer)
}

// UnsubscribeShared is Unsubscribe for a shared subscription of JMS.
func (c *Client) UnsubscribeShared(n *Node, id network.JMSSubscription, answer func(error)) {
	cmd := &message.RemoveSubscriptionInfo{SubscriptionName: id.GroupName(message.Destination{}, "")}
	c.reconnectFor(n, message.SharedUnsubscribe{RemoveSubscriptionInfo: cmd}, answer)
}

func (c *Client) reconnectFor(n *Node, cmd message.Command, answer func(error)) {
	c.Close()
	c.w.After(10*c.w.opt.Latency, func() { // its client id is free by then
		if !c.Connect(n) {
			return
		}
		c.request(cmd, func(err error) {
			answer(err)
			c.Close()
		})
	})
}
