package compare

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
)

const (
	// answerTimeout is the longest that a client may have to wait for a broker.
	answerTimeout = 6 * time.Second

	confirmed  = "ok"
	unanswered = "no answer"
)

// side is one of the two worlds in which a program runs.
type side struct {
	script      *script.Script
	w           *sim.World
	isSingle    bool
	connections map[string]*connection // by application
	receivers   map[string]*receiver   // by consumer
	lines       []*line                // all that there have been

	delay     time.Duration // see longDelay
	busyUntil time.Duration // when the last load has crossed its link
}

// until runs the world until a condition holds, for at most a time.
func (s *side) until(limit time.Duration, holds func() bool) bool {
	for start := s.w.Now(); !holds(); {
		waited := s.w.Now() - start
		if waited >= limit {
			return false
		}
		s.w.Run(max(time.Millisecond/2, waited/16))
	}
	return true
}

// connection is a JMS connection with one session, and speaks as ActiveMQ's Java client does.
type connection struct {
	side     *side
	name     string
	id       message.ConnectionID
	clientID string
	user     string // also the password
	clock    string // the option of the step connect
	socket   *sim.Socket
	line     *line // of the socket
	lost     bool  // the broker has closed the socket

	commands  int32
	response  *message.Response // the latest one
	numbers   int64             // the last id given to a consumer or a destination
	sequence  int64             // of the last message
	temps     []message.Destination
	receivers []*receiver
	sending   message.TransactionID // zero unless its sends are in a transaction

	exposers map[message.ConsumerID]func(*message.MessageDispatch) // also of closed consumers
}

// line follows what a broker dispatches to one socket.
type line struct {
	c          *connection
	broker     string
	dispatched []*message.MessageDispatch
	isCutOff   bool
}

func (l *line) onDispatch(d *message.MessageDispatch) {
	l.dispatched = append(l.dispatched, d)
	if l.isCutOff {
		l.cutOff()
	}
}

// cutOff records that the socket is broken, so that the broker cannot know what the client has had.
func (l *line) cutOff() {
	l.isCutOff = true
	l.exposeAll()
}

func (l *line) exposeAll() {
	for _, d := range l.dispatched {
		if expose := l.c.exposers[d.Consumer]; expose != nil {
			expose(d)
		}
	}
	l.dispatched = nil
}

// connect logs in on a broker, and restores what the connection had before.
func (c *connection) connect(broker string) (answer string) {
	node := c.side.w.Nodes()[0]
	if !c.side.isSingle {
		node = c.side.w.Node(broker)
	}
	again := c.socket != nil
	c.lost = false
	c.socket = c.side.w.Dial(c.name, node, c.receive, func() { c.lost = true })
	c.line = &line{c: c, broker: broker}
	c.side.lines = append(c.side.lines, c.line)
	c.socket.OnDispatch(c.line.onDispatch)
	answer = c.request(&message.ConnectionInfo{ID: c.id, ClientID: c.clientID, FaultTolerant: true,
		FailoverReconnect: again, UserName: c.user, Password: c.user})
	if answer != confirmed {
		c.socket.Close()
		return answer
	}
	var restore []message.Command
	for _, temp := range c.temps {
		restore = append(restore, &message.DestinationInfo{Connection: c.id, Destination: temp})
	}
	c.send(&message.SessionInfo{ID: message.SessionID{Connection: c.id, Value: 1}})
	c.send(&message.ProducerInfo{ID: c.producer()})
	for _, r := range c.receivers {
		r.prefetched = nil
		restore = append(restore, new(r.info))
	}
	for _, cmd := range restore {
		if answer = c.request(cmd); answer != confirmed {
			return answer
		}
	}
	return confirmed
}

func (c *connection) disconnect() (answer string) {
	for len(c.receivers) > 0 {
		c.send(c.receivers[0].remove())
	}
	answer = c.request(&message.RemoveInfo{Object: c.id, LastDelivered: message.LastDeliveredUnknown})
	c.send(&message.ShutdownInfo{})
	c.socket.Close()
	return answer
}

func (c *connection) producer() message.ProducerID {
	return message.ProducerID{Connection: c.id, Session: 1, Value: 1}
}

func (c *connection) send(cmd message.Command) {
	c.commands++
	cmd.Head().CommandID = c.commands
	c.socket.Send(cmd)
}

// request sends a command and waits for the answer. That of a refusal is the exception's class.
func (c *connection) request(cmd message.Command) (answer string) {
	cmd.Head().ResponseRequired = true
	c.send(cmd)
	id := c.commands
	isAnswered := func() bool { return c.response != nil && c.response.Correlation == id }
	c.side.until(c.side.slowed(answerTimeout), func() bool { return c.lost || isAnswered() })
	switch {
	case isAnswered() && c.response.Exception != nil:
		return c.response.Exception.Class
	case isAnswered():
		return confirmed
	case c.lost:
		return "connection closed"
	}
	return unanswered
}

func (c *connection) receive(cmd message.Command) {
	switch cmd := cmd.(type) {
	case *message.Response:
		c.response = cmd
	case *message.MessageDispatch:
		for _, r := range c.receivers {
			if r.info.ID == cmd.Consumer {
				r.onDispatch(cmd)
			}
		}
	}
}

// publish sends a persistent message synchronously.
func (c *connection) publish(m message.Message, properties ...message.Property) (answer string) {
	c.sequence++
	m.Producer = c.producer()
	m.ID = message.MessageID{Producer: m.Producer, Sequence: c.sequence}
	m.Persistent = true
	m.Transaction = c.sending
	m.Priority = 4
	m.Body = message.TextBody
	if c.clock != "none" {
		ahead, _ := time.ParseDuration(c.clock)
		m.Timestamp = c.side.w.Wall() + ahead.Milliseconds()
	}
	if err := m.SetProperties(properties...); err != nil {
		return err.Error()
	}
	return c.request(&m)
}

// isBehindABroker reports whether the connection's timestamps are earlier than a broker's clock.
func (c *connection) isBehindABroker() bool {
	ahead, _ := time.ParseDuration(c.clock)
	return c.clock != "none" && ahead < c.side.w.ClockLead()
}

func (c *connection) begin() message.TransactionID {
	c.numbers++
	id := message.TransactionID{Connection: c.id, Value: c.numbers}
	c.send(&message.TransactionInfo{Connection: c.id, ID: id, Type: message.Begin})
	return id
}

// endSending ends the transaction of the sends.
func (c *connection) endSending(commits bool) (answer string) {
	end := &message.TransactionInfo{Connection: c.id, ID: c.sending, Type: message.Rollback}
	if commits {
		end.Type = message.CommitOnePhase
	}
	c.sending = message.TransactionID{}
	return c.request(end)
}

func (c *connection) createTemp() (temp message.Destination, answer string) {
	c.numbers++
	temp = message.Destination{Kind: message.TempQueue, Name: fmt.Sprintf("%s:%d", c.id, c.numbers)}
	c.temps = append(c.temps, temp)
	return temp, c.request(&message.DestinationInfo{Connection: c.id, Destination: temp,
		Op: message.AddDestination})
}

func (c *connection) deleteTemp(temp message.Destination) (answer string) {
	c.temps = slices.DeleteFunc(c.temps, func(d message.Destination) bool { return d == temp })
	return c.request(&message.DestinationInfo{Connection: c.id, Destination: temp,
		Op: message.RemoveDestination})
}

// manner is how an application takes its messages.
type manner struct {
	listens       bool
	isTransacted  bool // it commits each message
	rejectsMarked bool // see sim.ConsumerSpec
	handle        func(*message.MessageDispatch)
	// expose, if not nil, is called for each message that the broker may have to deliver again.
	expose func(*message.MessageDispatch)
}

// receiver is a consumer as the client library sees it.
type receiver struct {
	manner
	c          *connection
	info       message.ConsumerInfo
	prefetched []*message.MessageDispatch
	pulling    bool
	last       int64 // the broker's sequence of the last message taken
}

// consume opens a consumer. It returns nil if the broker does not confirm that.
func (c *connection) consume(info message.ConsumerInfo, m manner) (r *receiver, answer string) {
	c.numbers++
	info.ID = message.ConsumerID{Connection: c.id, Session: 1, Value: c.numbers}
	info.DispatchAsync = true
	r = &receiver{c: c, info: info, manner: m, last: message.LastDeliveredUnset}
	if c.exposers == nil {
		c.exposers = map[message.ConsumerID]func(*message.MessageDispatch){}
	}
	c.exposers[info.ID] = m.expose
	c.receivers = append(c.receivers, r)
	if answer = c.request(&info); answer != confirmed {
		r.remove()
		return nil, answer
	}
	return r, confirmed
}

// remove forgets the consumer, and returns the command that closes it.
func (r *receiver) remove() message.Command {
	r.c.receivers = slices.DeleteFunc(r.c.receivers, func(x *receiver) bool { return x == r })
	// After a failover, the sequence is one of the former broker. If a prefetched message happens to
	// have it too, the command says that the application has seen that message; see markedRepeat.
	named := slices.IndexFunc(r.prefetched, func(d *message.MessageDispatch) bool {
		return d.Message.BrokerSequence == r.last
	})
	if r.expose != nil {
		for _, d := range r.prefetched[:named+1] {
			r.expose(d)
		}
	}
	return &message.RemoveInfo{Object: r.info.ID, LastDelivered: r.last}
}

func (r *receiver) close() (answer string) { return r.c.request(r.remove()) }

func (r *receiver) onDispatch(d *message.MessageDispatch) {
	r.pulling = false
	if d.Message == nil {
		return
	}
	r.prefetched = append(r.prefetched, d)
	if r.listens {
		r.take()
	}
}

// take hands the oldest prefetched message to the application, and acknowledges it.
func (r *receiver) take() {
	d := r.next()
	r.handle(d)
	switch {
	case r.rejectsMarked && sim.ExceedsNoRedeliveries(d):
		r.c.send(sim.PoisonAck(d))
	case r.isTransacted:
		tx := r.c.begin()
		r.acknowledge(d, tx)
		r.c.send(&message.TransactionInfo{Connection: r.c.id, ID: tx, Type: message.CommitOnePhase})
	default:
		r.acknowledge(d, message.TransactionID{})
	}
}

func (r *receiver) next() *message.MessageDispatch {
	d := r.prefetched[0]
	r.prefetched = r.prefetched[1:]
	r.last = d.Message.BrokerSequence
	return d
}

func (r *receiver) acknowledge(d *message.MessageDispatch, tx message.TransactionID) {
	r.c.send(&message.MessageAck{Consumer: r.info.ID, Destination: d.Destination, Transaction: tx,
		Type: message.StandardAck, First: d.Message.ID, Last: d.Message.ID, HasFirst: true,
		HasLast: true, Count: 1})
}

// abort receives up to n messages in a transaction, and rolls it back.
func (r *receiver) abort(n int) (answer string) {
	tx := r.c.begin()
	for ; n > 0 && r.await(time.Second); n-- {
		d := r.next()
		if r.expose != nil {
			r.expose(d)
		}
		r.acknowledge(d, tx)
	}
	return r.c.request(&message.TransactionInfo{Connection: r.c.id, ID: tx, Type: message.Rollback})
}

// receive is JMS's receive, or receiveNoWait if the timeout is 0. It reports whether it has taken a
// message.
func (r *receiver) receive(timeout time.Duration) bool {
	if !r.await(timeout) {
		return false
	}
	r.take()
	return true
}

// await reports whether the consumer has a message within a time.
func (r *receiver) await(timeout time.Duration) bool {
	if r.info.PrefetchSize > 0 {
		r.c.side.until(timeout, func() bool { return len(r.prefetched) > 0 })
	} else if len(r.prefetched) == 0 {
		pull := &message.MessagePull{Consumer: r.info.ID, Destination: r.info.Destination, Timeout: -1}
		if timeout > 0 {
			pull.Timeout = timeout.Milliseconds()
		}
		r.pulling = true
		r.c.send(pull)
		r.c.side.until(timeout+r.c.side.slowed(answerTimeout), func() bool { return !r.pulling })
	}
	return len(r.prefetched) > 0
}
