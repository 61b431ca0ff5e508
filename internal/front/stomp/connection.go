package stomp

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/front/converter"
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
	clientID string // the connection's id if the client has none of its own
	closing  bool   // after DISCONNECT or a fatal error; no further frame is executed
	leaving  bool   // DISCONNECT has arrived
	errorDue bool   // a fatal ERROR is on its way
	// unconfirmed is the first failure of a persistent SEND or a COMMIT that had no receipt.
	unconfirmed error

	subscriptions map[string][]*subscription // by id, the oldest first
	consumers     map[int64]*subscription    // by the value of the consumer's id
	holds         int                        // see addHolds
	order         receiptOrder
	acks          ackTable
	transactions  map[string]*transaction
	temps         map[string]message.Destination // by the client's name
	tempNames     map[message.Destination]string

	reportError func(*message.Throwable) // the callback of a frame without a receipt
	reportLoss  func(*message.Throwable) // the same, but it also sets unconfirmed
}

func newConnection(conn *front.Conn, s *Settings) *connection {
	c := &connection{Settings: s, subscriptions: map[string][]*subscription{},
		consumers: map[int64]*subscription{}, transactions: map[string]*transaction{},
		temps: map[string]message.Destination{}, tempNames: map[message.Destination]string{}}
	c.client = converter.New(conn, c)
	c.reportError = func(err *message.Throwable) {
		if err != nil {
			c.Fail(err)
		}
	}
	c.reportLoss = func(err *message.Throwable) {
		if err != nil {
			c.unconfirmed = cmp.Or(c.unconfirmed, error(err))
			c.Fail(err)
		}
	}
	return c
}

// Frame implements converter.Protocol. As in ActiveMQ, the connection outlives an ERROR unless the
// frame could not be read or was its CONNECT. Closing it would lose the messages that are on their
// way to a subscription with ack:auto.
func (c *connection) Frame(cmd message.Command) {
	f, ok := cmd.(*frame)
	if !ok || c.closing {
		return
	}
	err := f.err
	if err == nil {
		err = c.execute(f)
	}
	switch {
	case err == nil:
	case f.fatal || f.isConnect():
		c.client.Refuse(err)
		c.abort(err, f.get("receipt"))
	default:
		if tx, _ := c.transactionOf(f); tx != nil && f.command == "SEND" {
			tx.fail(err)
		} else if f.reliesOnDisconnect() {
			c.unconfirmed = cmp.Or(c.unconfirmed, err)
		}
		c.client.Warn(err)
		c.sendError(err, f.get("receipt"))
	}
}

// execute executes a frame. The reader has checked that its command is known and may come now.
func (c *connection) execute(f *frame) error {
	if len(f.get("receipt")) > maxName { // flow control does not count it while a send is blocked
		return refuse("header receipt exceeds %d bytes", maxName)
	}
	switch f.command {
	case "SEND":
		return c.send(f)
	case "ACK", "NACK":
		return c.acknowledge(f)
	case "SUBSCRIBE":
		return c.subscribe(f)
	case "UNSUBSCRIBE":
		return c.unsubscribe(f)
	case "BEGIN":
		return c.begin(f)
	case "COMMIT", "ABORT":
		return c.end(f)
	case "DISCONNECT":
		c.disconnect(f)
		return nil
	}
	return c.connect(f)
}

func (c *connection) connect(f *frame) error {
	c.clientID = cmp.Or(strings.Clone(f.get("client-id")), string(c.client.ID))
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
	// A client sends CORP\chris as it is, unless it was adapted to ActiveMQ, which reads escapes here.
	given := converter.Credentials{User: f.get("login"), Password: f.get("passcode")}
	decoded := converter.Credentials{User: unescape(given.User, false),
		Password: unescape(given.Password, false)}
	if f.hasLiteralLogin() && decoded != given {
		c.client.OtherLogin = &decoded
	}
	c.client.Login(c.clientID, given.User, given.Password, func(err *message.Throwable) {
		if err != nil {
			c.abort(err, f.get("receipt"))
			return
		}
		c.version = f.version
		headers := []header{{"version", versionNames[c.version]},
			{"heart-beat", fmt.Sprint(beat.wants.Milliseconds(), ",", beat.sends.Milliseconds())},
			{"session", c.clientID}, {"server", serverName}}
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

func (c *connection) reply(command, body string, headers ...header) {
	c.client.Session.Send(&reply{version: c.version, command: command, headers: headers, body: body})
}

// abort sends an ERROR and closes the connection. The receipts of earlier frames go first, so that
// the client knows which messages it has to send again.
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
			c.client.Session.Close(err.Error())
		}
	}
	c.client.WhenAnswered(send)
	if !sent {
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
		// A part of the frame would keep all of it in memory, beyond what the queue counts.
		headers = append(headers, header{"receipt-id", strings.Clone(receipt)})
	}
	c.reply("ERROR", text, headers...)
}

// Fail implements converter.Protocol. If the cause ends the connection, the broker closes it.
func (c *connection) Fail(err *message.Throwable) { c.sendError(err, "") }

// Down implements converter.Protocol. A client that has sent DISCONNECT has left in order, even if
// it did not wait for the end, so its sends that flow control blocks are still delivered.
func (c *connection) Down(error) {
	c.stopWaitingForReceipts() // the session is cut, so this writes nothing
	if c.leaving {
		c.client.Execute(&message.ShutdownInfo{}, nil)
	}
}

// disconnect answers when all earlier frames have taken effect, so that its receipt confirms the
// persistent messages and commits that had none. If one of them has failed, it gets an ERROR.
func (c *connection) disconnect(f *frame) {
	c.closing, c.leaving = true, true
	c.client.Session.Cut() // the client may have stopped reading
	c.stopWaitingForReceipts()
	done := c.receiptOrError(f)
	_, confirms := f.lookup("receipt")
	c.client.WhenAnswered(func() {
		c.client.Logout(func(err *message.Throwable) {
			if confirms && c.unconfirmed != nil {
				err = message.Exception(refuse("a persistent SEND or a COMMIT without a receipt has"+
					" failed: %v", c.unconfirmed))
			}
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
	var done func(*message.Throwable)
	if tx != nil {
		m.Transaction = tx.id
		done = c.transactedResult(f, tx)
	} else if done = c.receipt(f); m.Persistent && done == nil {
		done = c.reportLoss
		m.NeverResent = true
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
