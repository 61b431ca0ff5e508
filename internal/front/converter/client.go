package converter

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
	"hopwire/internal/front"
)

// Protocol is the state of one connection. Its methods run on the loop, and may call any method of
// the Client.
type Protocol interface {
	// Frame handles a frame that the Reader has added to a batch.
	Frame(f message.Command)
	// Deliver handles a message for a consumer. It must call Client.Deliver exactly once, at once or
	// later but in order, because the broker identifies deliveries by their number.
	Deliver(d Delivery)
	// Notify handles a *message.MessageDispatch without a message, which ends a browse or a pull, and
	// a *message.ConsumerControl, with which the broker closes a slow consumer.
	Notify(c message.Command)
	// Fail handles the failure of a command that was executed without a callback, and the broker's
	// reason for closing the connection.
	Fail(err *message.Throwable)
	// Down is called once at the end. Unless the broker has closed the connection itself, it still
	// executes commands.
	Down(err error)
}

// Lingerer is a Protocol that may keep a connection in the broker after its socket has closed.
type Lingerer interface {
	// Linger reports whether it does. It then calls down later, unless the broker ends the connection.
	Linger(down func()) bool
}

// Credentials are a user's name and password.
type Credentials struct{ User, Password string }

// Client is one connection's client of the broker, and its session.Handler. It belongs to the loop.
type Client struct {
	*front.Conn
	// Session is that of the Conn, from Up on.
	Session Session
	// ID is the connection's id. It is unique in a network, also across restarts.
	ID message.ConnectionID
	// OtherLogin, if set before Login, is tried if the credentials given to Login are denied.
	OtherLogin *Credentials

	env      loop.Env
	protocol Protocol
	lastID   int32 // of a command
	pending  callbacks
	answered []func() // see WhenAnswered
	sequence int64    // of the last message
	objects  int64    // consumers, transactions and temporary destinations

	// The broker must not be called while it calls the Client. depth counts such calls, and deferred
	// has the commands that wait for their end.
	depth     int
	deferred  []message.Command
	scheduled bool

	holding bool   // see HoldDeliveries
	onRoom  func() // the broker's callback, to resume deliveries

	deliveries uint64
	unwritten  []autoAck
	ack        message.MessageAck // reused
}

var (
	idPrefix    = fmt.Sprintf("ID:hopwire-%016x-%d-1:", rand.Uint64(), time.Now().UnixMilli())
	connections atomic.Int64
)

// New returns the Client of a connection.
func New(c *front.Conn, p Protocol) *Client {
	return &Client{Conn: c, protocol: p,
		ID: message.ConnectionID(idPrefix + strconv.FormatInt(connections.Add(1), 10))}
}

// Loop returns the broker's loop, for its clock and timers.
func (c *Client) Loop() loop.Env { return c.env }

// Up implements session.Handler.
func (c *Client) Up() { c.UpOn(c.Conn.Session, c.Options.Hub.Loop()) }

// UpOn is Up for a connection without a socket.
func (c *Client) UpOn(s Session, env loop.Env) {
	c.Session, c.env = s, env
	c.ConnectThrough(outbox{c.Session, c})
	c.Session.OnWritten(c.ackWritten)
}

// Receive implements session.Handler.
func (c *Client) Receive(f message.Command) {
	c.flush()
	c.protocol.Frame(f)
}

// Unsent implements session.Handler. An Encoder that cannot encode a frame ends the connection.
func (c *Client) Unsent(_ message.Command, err error) { outbox{c.Session, c}.Close(err.Error()) }

// Part implements session.Parting.
func (c *Client) Part(why error) bool {
	if c.Core == nil {
		return false
	}
	c.Session.Cut() // a silent client does not read either
	outbox{c.Session, c}.Close(why.Error())
	return true
}

// Down implements session.Handler.
func (c *Client) Down(err error) {
	if l, ok := c.protocol.(Lingerer); ok && l.Linger(func() { c.Down(err) }) {
		return
	}
	if c.Core != nil {
		c.Session.Cut()
		c.ackWritten()
		c.flush()
		c.protocol.Down(err)
		c.flush()
	}
	c.Conn.Down(err)
}

// Execute passes a command to the broker. Commands are executed in the order of the calls. done, if
// not nil, is called with the result when the effect is durable, possibly before Execute returns.
// It is never called if the connection ends or the broker stops first.
func (c *Client) Execute(cmd message.Command, done func(*message.Throwable)) {
	if c.lastID++; c.lastID < 0 {
		c.lastID = 1
	}
	header := cmd.Head()
	header.CommandID = c.lastID
	header.ResponseRequired = done != nil
	if done != nil {
		c.pending.add(c.lastID, done)
	}
	c.deferred = append(c.deferred, cmd)
	if c.depth == 0 {
		c.flush()
	} else if !c.scheduled {
		c.scheduled = true
		c.Loop().Soon(func() {
			c.scheduled = false
			c.flush()
		})
	}
}

// task is a function among a Client's deferred commands.
type task struct {
	message.Header
	run func()
}

// Defer calls f in order with the commands of Execute, at a time when the broker is not calling the
// Client. That may be at once. f may call the broker directly.
func (c *Client) Defer(f func()) { c.Execute(&task{run: f}, nil) }

// flush executes the deferred commands, and those that they cause.
func (c *Client) flush() {
	c.depth++
	for i := 0; i < len(c.deferred); i++ {
		if t, ok := c.deferred[i].(*task); ok {
			t.run()
		} else {
			c.Core.Handle(c.deferred[i])
		}
	}
	clear(c.deferred)
	c.deferred = c.deferred[:0]
	c.depth--
}

// WhenAnswered calls f as soon as no command waits for its result.
func (c *Client) WhenAnswered(f func()) {
	if c.pending.isEmpty() {
		f()
		return
	}
	c.answered = append(c.answered, f)
}

// Login opens the connection with one session and one anonymous producer. Without a client id, the
// connection's id is used. Frames that arrive meanwhile are held back. Call it from Protocol.Frame.
func (c *Client) Login(clientID, user, password string, done func(*message.Throwable)) {
	c.Open(clientID, user, password, func(err *message.Throwable) {
		if err != nil {
			done(err)
			return
		}
		c.Execute(&message.ProducerInfo{ID: c.producer()}, done)
	})
}

// Open is Login without the producer, for a protocol that has producers of its own and does not
// call Send.
func (c *Client) Open(clientID, user, password string, done func(*message.Throwable)) {
	clientID = cmp.Or(clientID, string(c.ID))
	info := &message.ConnectionInfo{ID: c.ID, ClientID: clientID, UserName: user, Password: password,
		ClientMaster: true} // ActiveMQ's default, which advisories show
	c.Execute(info, func(err *message.Throwable) {
		if err != nil {
			done(err)
			return
		}
		c.Execute(&message.SessionInfo{ID: c.producer().SessionID()}, done)
	})
}

// Logout releases everything that the connection holds, as a client that closes in order does.
func (c *Client) Logout(done func(*message.Throwable)) {
	c.Session.Cut()
	c.ackWritten()
	c.Execute(&message.RemoveInfo{Object: c.ID, LastDelivered: message.LastDeliveredUnknown}, done)
}

// sessionNumber identifies a connection's only session.
const sessionNumber = 1

func (c *Client) producer() message.ProducerID {
	return message.ProducerID{Connection: c.ID, Session: sessionNumber, Value: 1}
}

// Send gives a message its producer and sequence, and executes it. m.ID.Text is kept.
func (c *Client) Send(m *message.Message, done func(*message.Throwable)) {
	c.Number(m)
	c.Execute(m, done)
}

// errUnreadReply has no names, so that the log folds its repetitions.
var errUnreadReply = errors.New("a reply in a transaction is dropped, because its temporary" +
	" destination no longer exists; the rest of the transaction can commit")

// DropUnreadReply takes the result of a send in a transaction, and returns it unless it only says
// that the requester has gone. Such a reply has nobody left to read it. If it failed the commit,
// the responder would get the same request again without end, and never the ones behind it.
func (c *Client) DropUnreadReply(to message.Destination,
	err *message.Throwable) *message.Throwable {
	// The other members of a composite destination may still have readers.
	if err == nil || err.Kind != message.NoTempDestination || to.IsComposite() {
		return err
	}
	if c.Core.MayMissTemps() {
		return err // the requester may be behind a bridge that is not up yet
	}
	c.LogRefusal(errUnreadReply)
	return nil
}

// Number gives a message its producer and sequence without executing it.
func (c *Client) Number(m *message.Message) {
	c.sequence++
	m.Producer = c.producer()
	m.ID.Producer, m.ID.Sequence = m.Producer, c.sequence
}

// NewConsumerID returns an id for a message.ConsumerInfo.
func (c *Client) NewConsumerID() message.ConsumerID {
	c.objects++
	return message.ConsumerID{Connection: c.ID, Session: sessionNumber, Value: c.objects}
}

// NewProducerID returns an id for a message.ProducerInfo, after Open.
func (c *Client) NewProducerID() message.ProducerID {
	return message.ProducerID(c.NewConsumerID())
}

// NewTransactionID returns an id for a message.TransactionInfo.
func (c *Client) NewTransactionID() message.TransactionID {
	c.objects++
	return message.TransactionID{Connection: c.ID, Value: c.objects}
}

// CloseConsumer closes a consumer. Its unacknowledged messages return to their queues.
func (c *Client) CloseConsumer(id message.ConsumerID, done func(*message.Throwable)) {
	c.settleQueued(id)
	c.Execute(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnknown}, done)
	c.settleQueued(id) // the acknowledgements may have made room for further deliveries
}

// Begin starts a local transaction.
func (c *Client) Begin(done func(*message.Throwable)) message.TransactionID {
	id := c.NewTransactionID()
	c.Execute(&message.TransactionInfo{Connection: c.ID, ID: id, Type: message.Begin}, done)
	return id
}

// CreateTemp creates a temporary destination, which lasts as long as the connection.
func (c *Client) CreateTemp(kind message.Kind, done func(*message.Throwable)) message.Destination {
	c.objects++
	d := message.Destination{Kind: kind, Name: string(c.ID) + ":" + strconv.FormatInt(c.objects, 10)}
	c.Execute(&message.DestinationInfo{Connection: c.ID, Destination: d}, done)
	return d
}

func (c *Client) answer(correlation int32, err *message.Throwable) {
	done := c.pending.take(correlation)
	if done == nil {
		return
	}
	done(err)
	for c.pending.isEmpty() && len(c.answered) > 0 {
		f := c.answered[0]
		c.answered = c.answered[1:]
		f()
	}
}
