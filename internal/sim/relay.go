package sim

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// Ending is how a Relay ends a transaction.
type Ending string

// The endings. A fault at a random time would seldom hit the moments of the last three.
const (
	EndCommit   Ending = "commit"
	EndRollback Ending = "rollback"
	// EndCut breaks the connection while the commit or its answer is under way.
	EndCut Ending = "cut"
	// EndLate gives up the connection. The commit arrives when the relay has reconnected.
	EndLate Ending = "late"
	// EndReplay breaks the connection between the acknowledgements and the commit. A relay that fails
	// over replays the transaction, and commits it on the next connection.
	EndReplay Ending = "replay"
)

// Endings lists all endings.
var Endings = []Ending{EndCommit, EndRollback, EndCut, EndLate, EndReplay}

const (
	relayRetry  = 100 * time.Millisecond // before a relay reconnects
	maxLateness = 300 * time.Millisecond // of a commit with EndLate, beyond relayRetry
)

// RelaySpec describes a relay.
type RelaySpec struct {
	Brokers  []*Node // its connections use them in turn
	From     message.Destination
	Prefetch int
	Batch    int           // the most messages that one transaction receives
	Work     time.Duration // from a transaction's sends to its end
	Failover bool          // it keeps its ids when it reconnects
	Endings  []Ending      // of its first transactions; the later ones commit
	// Handle is called in the transaction for each message, and makes the sends.
	Handle func(*Delivery)
}

// Relay is an application that receives messages and sends others in the same transaction.
type Relay struct {
	c           *Client
	spec        RelaySpec
	consumer    *Consumer
	connects    int
	busy        bool         // a transaction has begun, and its end is not known yet
	interrupted *Transaction // to be replayed on the next connection
	stopped     bool
}

// Relay makes the client a relay, which reconnects whenever it loses its connection.
func (c *Client) Relay(spec RelaySpec) *Relay {
	r := &Relay{c: c, spec: spec}
	c.OnDown(r.retry)
	r.connect()
	return r
}

// Stop ends the relay's reconnects. Its work ends with its client's connection.
func (r *Relay) Stop() { r.stopped = true }

func (r *Relay) retry() { r.c.w.After(relayRetry, r.connect) }

func (r *Relay) connect() {
	if r.stopped {
		return
	}
	connect := r.c.Connect
	if r.spec.Failover {
		connect = r.c.Reconnect
	}
	n := r.spec.Brokers[r.connects%len(r.spec.Brokers)]
	r.connects++
	lastCommand := r.c.commands
	if !connect(n) {
		r.retry()
		return
	}
	r.consume()
	if tx := r.interrupted; tx != nil {
		r.interrupted = nil
		r.busy = true
		r.c.commands = lastCommand // a real client uses up no command ids to restore its state
		r.c.replay(tx)
		r.c.Commit(r.onAnswer)
	}
}

func (r *Relay) consume() {
	r.busy = false
	r.consumer = r.c.Consume(ConsumerSpec{From: r.spec.From, Prefetch: r.spec.Prefetch, Mode: Manual,
		Handle: func(*message.Message) { r.c.w.After(0, r.begin) }})
}

// begin starts a transaction if the relay is free and has messages.
func (r *Relay) begin() {
	s := r.consumer
	if r.busy || s.closed || len(s.open) == 0 {
		return
	}
	r.busy = true
	batch := slices.Clone(s.open[:min(r.spec.Batch, len(s.open))])
	s.open = s.open[len(batch):]
	r.c.Begin()
	for _, d := range batch {
		r.spec.Handle(d)
	}
	r.c.w.After(r.spec.Work, func() {
		if s.closed {
			return
		}
		for _, d := range batch { // the JMS client, too, acknowledges just before the end
			s.enlist(d)
		}
		r.end()
	})
}

func (r *Relay) end() {
	ending := EndCommit
	if len(r.spec.Endings) > 0 {
		ending = r.spec.Endings[0]
		r.spec.Endings = r.spec.Endings[1:]
	}
	c, w := r.c, r.c.w
	socket := c.end.socket
	w.trace("%s: ends %s with %s", c.name, c.tx, ending)
	switch ending {
	case EndCommit:
		c.Commit(r.onAnswer)
	case EndRollback:
		c.Rollback()
		r.giveBack()
	case EndCut:
		c.Commit(r.onAnswer)
		roundTrip := 4*w.opt.Latency + 2*w.opt.Jitter + w.opt.DiskJitter
		w.After(within(socket.cable.rnd, roundTrip), func() { socket.sever(2 * relayRetry) })
	case EndLate:
		c.Commit(r.onAnswer)
		w.Linger(c.end.name, c.node.Name(), relayRetry+within(socket.cable.rnd, maxLateness))
	case EndReplay:
		if r.spec.Failover {
			r.interrupted = c.tx
		}
		socket.sever(2 * relayRetry)
	}
}

func (r *Relay) onAnswer(err error) {
	if err != nil {
		r.giveBack()
		return
	}
	r.busy = false
	r.begin()
}

// giveBack replaces the consumer after a rollback, so that the broker delivers its messages again.
func (r *Relay) giveBack() {
	r.consumer.Close()
	r.consume()
}
