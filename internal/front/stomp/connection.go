package stomp

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"hopwire/internal/front"
	"hopwire/internal/front/converter"
	"hopwire/internal/message"
)

const (
	// maxTemps limits the temporary destinations of one connection.
	maxTemps = 100_000
	// maxName limits the names that a connection keeps for its client: of subscriptions,
	// transactions, receipts and temporary destinations.
	maxName = 1024
	// errorDelay is how long an ERROR waits for the receipts of earlier frames.
	errorDelay = 2 * time.Second
)

// connection is the converter.Protocol of STOMP.
type connection struct {
	*Settings
	client   *converter.Client
	version  version
	clientID string // "" if the client has none of its own
	opened   bool   // CONNECT has arrived
	closing  bool   // after DISCONNECT or an error; no further frame is executed
	leaving  bool   // DISCONNECT has arrived
	errorDue bool   // an ERROR is on its way

	subscriptions map[string]*subscription // by id
	consumers     map[int64]*subscription  // by the value of the consumer's id
	delivered     uint64                   // the serial number of the last delivery to acknowledge
	transactions  map[string]*transaction
	temps         map[string]message.Destination // by the client's name
	tempNames     map[message.Destination]string

	failOnError func(*message.Throwable) // the callback of a frame without a receipt
}

// transaction is an open transaction, with the deliveries that were acknowledged in it.
type transaction struct {
	id             message.TransactionID
	acked, refused []*unacked
}

func newConnection(conn *front.Conn, s *Settings) *connection {
	c := &connection{Settings: s, subscriptions: map[string]*subscription{},
		consumers: map[int64]*subscription{}, transactions: map[string]*transaction{},
		temps: map[string]message.Destination{}, tempNames: map[message.Destination]string{}}
	c.client = converter.New(conn, c)
	c.failOnError = func(err *message.Throwable) {
		if err != nil {
			c.Fail(err)
		}
	}
	return c
}

// Frame implements converter.Protocol.
func (c *connection) Frame(cmd message.Command) {
	f, ok := cmd.(*frame)
	if !ok || c.closing {
		return
	}
	err := f.err
	if err == nil {
		err = c.execute(f)
	}
	if err != nil {
		c.client.Refuse(err)
		c.abort(err, f.get("receipt"))
	}
}

func (c *connection) execute(f *frame) error {
	if len(f.get("receipt")) > maxName { // flow control does not count it while a send is blocked
		return refuse("header receipt exceeds %d bytes", maxName)
	}
	switch f.command {
	case "CONNECT", "STOMP": // the reader lets no other frame come first
		return c.connect(f)
	case "SEND":
		return c.send(f)
	case "ACK", "NACK":
		return c.acknowledge(f)
	case "SUBSCRIBE", "SUB":
		return c.subscribe(f)
	case "UNSUBSCRIBE", "UNSUB":
		return c.unsubscribe(f)
	case "BEGIN":
		return c.begin(f)
	case "COMMIT", "ABORT":
		return c.end(f)
	case "DISCONNECT":
		c.disconnect(f)
		return nil
	}
	return refuse("Unknown STOMP action: %.20q", f.command)
}

func (c *connection) connect(f *frame) error {
	if c.opened {
		return refuse("Already connected")
	}
	c.opened, c.clientID = true, strings.Clone(f.get("client-id"))
	if err := cmp.Or(checkShort(header{"client-id", c.clientID}),
		checkShort(header{"login", f.get("login")})); err != nil {
		return err
	}
	if accepted, ok := f.lookup("accept-version"); ok {
		if _, ok := negotiate(accepted); !ok {
			return refuse("none of the versions %.40q is supported; these are 1.0, 1.1 and 1.2", accepted)
		}
	}
	beat := c.heartBeat
	if text, ok := f.lookup("heart-beat"); ok {
		var err error
		if beat, err = parseHeartBeat(text); err != nil {
			return refuse("header heart-beat: %w", err)
		}
	}
	c.client.Login(c.clientID, f.get("login"), f.get("passcode"), func(err *message.Throwable) {
		if err != nil {
			c.abort(err, f.get("receipt"))
			return
		}
		c.version = f.version
		headers := []header{{"version", versionNames[c.version]},
			{"heart-beat", fmt.Sprint(beat.wants.Milliseconds(), ",", beat.sends.Milliseconds())},
			{"session", cmp.Or(c.clientID, string(c.client.ID))}, {"server", serverName}}
		if id := cmp.Or(f.get("request-id"), f.get("receipt")); id != "" {
			headers = append(headers, header{"response-id", id}, header{"receipt-id", id})
		}
		c.client.Session.Send(&reply{command: "CONNECTED", headers: headers}) // never escaped
		// Like ActiveMQ, allow for one missed beat. Ours go out a little early, to arrive in time.
		c.client.Session.Watch(time.Duration(2*max(1, c.grace)*float64(beat.sends)), beat.wants*9/10)
	})
	return nil
}

// serverName begins with ActiveMQ, because client libraries choose their dialect by it.
const serverName = "ActiveMQ/Hopwire"

// receipt returns the callback that answers a frame, or nil if it asks for no receipt.
func (c *connection) receipt(f *frame) func(*message.Throwable) {
	id, wanted := f.lookup("receipt")
	if !wanted {
		return nil
	}
	id = strings.Clone(id)
	return func(err *message.Throwable) {
		if err != nil {
			c.abort(err, id)
			return
		}
		c.reply("RECEIPT", "", header{"receipt-id", id})
	}
}

// awaited is receipt for a frame whose result a DISCONNECT must wait for in any case.
func (c *connection) awaited(f *frame) func(*message.Throwable) {
	if done := c.receipt(f); done != nil {
		return done
	}
	return c.failOnError
}

func (c *connection) reply(command, body string, headers ...header) {
	c.client.Session.Send(&reply{version: c.version, command: command, headers: headers, body: body})
}

// abort sends an ERROR and closes the connection, as the specification demands. The receipts of
// earlier frames go first, so that the client knows which messages it has to send again.
func (c *connection) abort(err error, receipt string) {
	if c.errorDue {
		return
	}
	c.closing, c.errorDue = true, true
	sent := false
	send := func() {
		if !sent {
			sent = true
			c.sendError(err, receipt)
		}
	}
	if c.client.WhenAnswered(send); !sent {
		c.client.Loop().After(errorDelay, send)
	}
}

func (c *connection) sendError(err error, receipt string) {
	text := err.Error()
	if message.Exception(err).Kind == message.NoTempDestination {
		text = "the temporary destination " + text + " does not exist"
	}
	headers := []header{{"message", text}, {"content-type", "text/plain"}}
	if receipt != "" {
		headers = append(headers, header{"receipt-id", receipt})
	}
	c.reply("ERROR", text, headers...)
	c.client.Session.Close(text)
}

// Fail implements converter.Protocol.
func (c *connection) Fail(err *message.Throwable) { c.abort(err, "") }

// Down implements converter.Protocol. A client that has sent DISCONNECT has left in order, even if
// it did not wait for the end, so its sends that flow control blocks are still delivered.
func (c *connection) Down(error) {
	if c.leaving && !c.errorDue {
		c.client.Execute(&message.ShutdownInfo{}, nil)
	}
}

// disconnect answers when all earlier frames have taken effect, so that its receipt confirms the
// persistent messages that had none.
func (c *connection) disconnect(f *frame) {
	c.closing, c.leaving = true, true
	c.client.Session.Cut() // the client may have stopped reading
	done := c.awaited(f)
	c.client.WhenAnswered(func() {
		if c.errorDue {
			return
		}
		c.client.Logout(func(err *message.Throwable) {
			done(err)
			c.client.Execute(&message.ShutdownInfo{}, nil)
		})
	})
}

func (c *connection) send(f *frame) (err error) {
	m := f.message
	if m.Destination.IsZero() {
		if m.Destination, err = parseDestination(f.get("destination"), c.temp); err != nil {
			return err
		}
	}
	if to := cmp.Or(f.get("reply-to"), f.get("JMSReplyTo")); namesOwnTemp(to) && hasPrefix(to) {
		if m.ReplyTo, err = parseDestination(to, c.temp); err != nil {
			return err
		}
	}
	tx, err := c.transactionOf(f)
	if err != nil {
		return err
	}
	done := c.receipt(f)
	if tx != nil {
		m.Transaction = tx.id
	} else if m.Persistent && done == nil {
		done = c.failOnError
	}
	c.client.Send(m, done)
	return nil
}

// temp is a tempFunc. It creates the destination when the client first names it.
func (c *connection) temp(kind message.Kind, name string) (message.Destination, error) {
	d, exists := c.temps[name]
	switch {
	case exists:
		return d, nil
	case len(name) > maxName:
		return d, refuse("the name of a temporary destination exceeds %d bytes", maxName)
	case len(c.temps) == maxTemps:
		return d, message.Errorf(message.Limit, "a connection may have %d temporary destinations; use"+
			" one for many requests", maxTemps)
	}
	d, name = c.client.CreateTemp(kind, nil), strings.Clone(name)
	c.temps[name], c.tempNames[d] = d, name
	return d, nil
}

// transactionOf returns the transaction that a frame names, or nil if it names none.
func (c *connection) transactionOf(f *frame) (*transaction, error) {
	name, ok := f.lookup("transaction")
	if !ok {
		return nil, nil
	}
	if tx := c.transactions[name]; tx != nil {
		return tx, nil
	}
	return nil, refuse("Invalid transaction id: %.80s has not begun", name)
}

func (c *connection) begin(f *frame) error {
	name, err := f.require("transaction")
	switch {
	case err != nil:
		return err
	case c.transactions[name] != nil:
		return refuse("The transaction was already started: %s", name)
	case len(name) > maxName:
		return refuse("header transaction exceeds %d bytes", maxName)
	}
	c.transactions[strings.Clone(name)] = &transaction{id: c.client.Begin(c.receipt(f))}
	return nil
}

// end executes COMMIT and ABORT. After an ABORT the client still holds the messages that it has
// acknowledged in the transaction, and may acknowledge them again.
func (c *connection) end(f *frame) error {
	name, err := f.require("transaction")
	if err != nil {
		return err
	}
	tx, err := c.transactionOf(f)
	if err != nil {
		return err
	}
	delete(c.transactions, name)
	info := &message.TransactionInfo{Connection: c.client.ID, ID: tx.id, Type: message.Rollback}
	if f.command == "ABORT" {
		for _, u := range append(tx.acked, tx.refused...) {
			u.inTransaction, u.of.covered = false, 0
		}
		c.client.Execute(info, c.receipt(f))
		return nil
	}
	info.Type = message.CommitOnePhase
	for _, u := range tx.acked {
		u.of.forget(u)
	}
	done := c.awaited(f)
	c.client.Execute(info, func(err *message.Throwable) {
		// The broker cannot dead-letter within a transaction, so that follows its success.
		for i := 0; i < len(tx.refused) && err == nil; i++ {
			c.settle(tx.refused[i], message.PoisonAck, nil, c.failOnError)
		}
		done(err)
	})
	return nil
}
