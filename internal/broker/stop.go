package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// The time limits of a clean stop.
const (
	// settleTime is how long clients may continue their open work. Options.StopGracePeriod replaces
	// it, and settleSilence too.
	settleTime = 2 * time.Second
	// settleSilence is how long a client with open work may be silent meanwhile.
	settleSilence = 500 * time.Millisecond
	// settleTick is how often the connections are checked.
	settleTick = 10 * time.Millisecond
	// graceReport is how often the wait of a long grace period counts as progress.
	graceReport = 5 * time.Second
	// leaveTime is how long clients may take to close their side. It is longer than a session waits.
	leaveTime = 6 * time.Second
)

// stop is a clean stop in progress. Its goal is that a client gets a response for exactly the
// commands that were executed, and that persistent sends which need no response are stored.
// Deliveries are cut first, which makes it final what each client has received.
type stop struct {
	phase     phase
	began     time.Duration // the start of the phase; monotonic
	reported  time.Duration // when settling last reported progress, counted from began
	unsettled []*Connection
	tick      bool  // it is time to check unsettled
	together  bool  // see StopForSuccessor
	batches   int64 // Journal.Batches when storeBlocked last reported progress
	storing   bool  // the last result of storeBlocked
	progress  func()
	done      func()

	evacuation *evacuation // nil from Stop on
}

type phase int

const (
	// settling: clients continue their open work. A connection is finished when it has no
	// unacknowledged message and no transaction, or is silent, or time is up. From then on its
	// commands that need a response are ignored, and it is half-closed after its last response.
	settling phase = iota
	// answering: pending writes finish and are confirmed.
	answering
	// leaving: acknowledgements and unconfirmed persistent sends that are still arriving are
	// executed, until all clients have closed and no such send is blocked.
	leaving
	// closing: unacknowledged messages return to their queues, and that is written.
	closing
)

// Stop stops the broker cleanly. When done is called, everything confirmed is in the store, and so
// are the persistent sends that need no confirmation. Other blocked sends are dropped; their
// clients repeat them. Each phase may wait for the store. progress is called at the start of each
// later phase, after each write while blocked sends are being stored, and during a long grace
// period.
func (b *Broker) Stop(progress, done func()) {
	b.beginStop(&stop{progress: progress, done: done}, b.conns.All())
}

// beginStop cuts the deliveries of some connections, and begins to settle them.
func (b *Broker) beginStop(s *stop, conns []*conn.Conn) {
	if b.stop == nil {
		b.scheduleStopTick()
	}
	s.began = b.rt.Mono()
	b.stop = s
	for _, c := range conns {
		c.Out.Cut()
		s.unsettled = append(s.unsettled, b.connections[c])
	}
	b.rt.BeginStop()
	b.rt.SetEvacuating(s.evacuation != nil)
}

// StopForSuccessor is Stop for a broker whose clients go on with another as soon as it has stopped.
// It finishes no connection while a consumer is still acknowledging, so that producers do not spend
// that time without a broker.
func (b *Broker) StopForSuccessor(progress, done func()) {
	b.Stop(progress, done)
	b.stop.together = true
}

// DropGracePeriod makes the stop that follows use the default limits. Call it if the broker stops
// because it is too sick to serve its clients, who would otherwise wait for its successor.
func (b *Broker) DropGracePeriod() { b.gracePeriod = 0 }

func (b *Broker) scheduleStopTick() {
	b.rt.After(settleTick, func() {
		b.stop.tick = true
		if b.stop.phase != closing {
			b.scheduleStopTick()
		}
	})
}

func (b *Broker) beginPhase(p phase) {
	b.stop.phase, b.stop.began = p, b.rt.Mono()
	b.stop.progress()
}

// advanceStop ends the current phase of a stop if it is complete.
func (b *Broker) advanceStop() {
	s := b.stop
	if s == nil {
		return
	}
	if s.evacuation != nil {
		b.advanceEvacuation()
		return
	}
	switch s.phase {
	case settling:
		if !s.tick && len(s.unsettled) > 0 {
			return // checking all windows in every iteration would be too slow
		}
		s.tick = false
		if waited := b.rt.Mono() - s.began; waited < b.gracePeriod && waited-s.reported >= graceReport {
			s.reported = waited
			s.progress()
		}
		if s.together && slices.ContainsFunc(s.unsettled, (*Connection).isAcknowledging) {
			return
		}
		s.together = false
		if s.unsettled = slices.DeleteFunc(s.unsettled, (*Connection).settle); len(s.unsettled) == 0 {
			b.beginPhase(answering)
			b.journal.Drain(b.beginLeaving)
		}
	case answering:
		b.storeBlocked()
	case leaving:
		storing := b.storeBlocked()
		clientsLeft := len(b.conns.All()) == 0 || b.rt.Mono()-s.began >= leaveTime
		if clientsLeft && !storing {
			b.beginClosing()
		}
	}
}

// storeBlocked stores the blocked sends that no client will repeat, and reports whether some still
// wait for the disk. That may take longer than a phase may, so each write counts as progress.
func (b *Broker) storeBlocked() (waiting bool) {
	waiting = b.ingress.StoreBlocked()
	if batches := b.journal.Batches(); (waiting || b.stop.storing) && batches != b.stop.batches {
		b.stop.batches = batches
		b.stop.progress()
	}
	b.stop.storing = waiting
	return waiting
}

// mayContinue reports whether the connection still has time for its open work.
func (c *Connection) mayContinue() bool {
	began, now := c.b.stop.began, c.b.rt.Mono()
	if period := c.b.gracePeriod; period > 0 {
		return now-began < period // a consumer is silent while it works on a message
	}
	return now-began < settleTime && now-max(began, c.lastActive) < settleSilence
}

func (c *Connection) isAcknowledging() bool {
	return !c.conn.Closed && c.mayContinue() && c.consumers.HasUnacknowledged()
}

// settle finishes the connection if it is ready for that, and reports whether it needs no further
// check.
func (c *Connection) settle() bool {
	cn := c.conn
	if !cn.Closed && !cn.Finished {
		if c.mayContinue() && (c.transactions.Any() || c.consumers.HasUnacknowledged()) {
			return false
		}
		// A blocked send that completed later would get no response, and the client would repeat it.
		cn.Finished = true
		c.sender.Disconnected(false)
		c.transactions.Finish()
	}
	if c.transactions.AwaitsOutcome() {
		return false
	}
	if !cn.Closed && !c.b.stop.evacuation.holds(c) {
		c.b.journal.WhenAllDurable(c.finishOutput)
	}
	return true
}

// finishOutput ends the output of a connection. A Hopwire peer first hears of the stop, so that it
// does not take the end of its link for a failure.
func (c *Connection) finishOutput() {
	if cn := c.conn; cn.IsBridge && cn.Peer.Hopwire && !cn.Closed {
		cn.Out.Send(&message.ShutdownInfo{})
	}
	c.conn.Out.Finish()
}

func (b *Broker) beginLeaving() {
	b.journal.StopRetrying()
	for _, c := range b.conns.All() {
		c.Out.Finish()
	}
	b.beginPhase(leaving)
	b.rt.RequestIteration()
}

func (b *Broker) beginClosing() {
	b.beginPhase(closing)
	b.CancelScans()
	for _, c := range slices.Clone(b.conns.All()) {
		c.Close("the broker is stopping")
	}
	b.ingress.DropLeft()
	b.ingress.RecordCleanStop()
	b.ClearMarks()
	b.journal.Drain(func() {
		for _, d := range b.dests.All() {
			b.journal.SettleDelivered(&d.State)
		}
		b.journal.Drain(func() {
			b.journal.Close()
			b.stop.done()
		})
	})
}

// TooLate reports whether a command would be ignored because the broker is stopping.
func (c *Connection) TooLate(cmd message.Command) bool {
	if !c.b.rt.Stopping() || (c.conn.Opened && !c.conn.Finished) {
		return false
	}
	if m, isSend := cmd.(*message.Message); isSend {
		return !c.sender.TakesLate(m)
	}
	return !onlyReleases(cmd)
}

// onlyReleases reports whether a command only gives something back. An acknowledgement in a
// transaction does not, because its commit would be ignored.
func onlyReleases(cmd message.Command) bool {
	switch cmd := cmd.(type) {
	case *message.MessageAck:
		return cmd.Transaction.IsZero()
	case *message.RemoveInfo, *message.ShutdownInfo, *message.MessageRelease:
		return true
	}
	return false
}

// ignore handles a command that is too late. Its transaction must not commit without it, and an
// asynchronous send is logged, because its sender will not notice.
func (c *Connection) ignore(cmd message.Command) {
	c.releaseUnlessResent(cmd)
	switch cmd := cmd.(type) {
	case *message.MessageAck:
		if consumer.Consumes(cmd) {
			c.transactions.CommandIgnored(cmd.Transaction)
		}
	case *message.Oversized:
		c.transactions.CommandIgnored(cmd.Transaction)
		c.sender.ReportOversized(cmd)
	case *message.Message:
		c.transactions.CommandIgnored(cmd.Transaction)
		unnoticed := !cmd.ResponseRequired || cmd.NeverResent
		if unnoticed && !cmd.Destination.IsAdvisory() {
			c.b.rt.Report(event.Event{Kind: event.MessageDropped, Reason: message.ConnectionGone,
				Dest: cmd.Destination, Text: cmd.ID.String() + ": the broker is stopping", Count: 1})
		}
	}
}
