package consumer

import (
	"math"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// pull is the open request of a consumer with prefetch 0 for one message, or the drain of a
// consumer with link credit.
type pull struct {
	c     *Consumer
	timer loop.Timer
	// The answer that there is no message waits for a queue's dispatch pass, or for a read of the
	// backlog, because either may still produce one.
	awaitsQueue *dest.Destination
	awaitsRead  bool
	// mayFetch means that other brokers may be asked for a message: the client wants an immediate
	// answer, as with receiveNoWait, and has received nothing yet.
	mayFetch bool
}

// request says whether a polling consumer wants work. Such a consumer has no open pull most of the
// time, so a pull that finds nothing counts as a request until the consumer takes a message.
type request uint8

const (
	noRequest request = iota
	requested
	// passedOver means that a message for the consumer has left for another broker before its next
	// pull. The consumer must then pull twice to count as asking again. Otherwise two consumers that
	// poll in turn would move one message back and forth between their brokers, and never get it.
	passedOver
)

func (r *request) foundNothing() {
	if *r == passedOver {
		*r = noRequest
	} else {
		*r = requested
	}
}

// PassOver implements dest.Consumer.
func (c *Consumer) PassOver(m *message.Message, redelivery int32) {
	if c.window.Prefetch() == 0 && c.Decide(m, redelivery).Outcome == message.Deliver {
		c.request = passedOver
	}
}

// prefetchFor returns the effective prefetch for the one that a client asks for, after the policy.
func (c *Consumer) prefetchFor(asked int32) int {
	if c.info.PrefetchIsChosen {
		return int(asked)
	}
	first := c.members[0]
	n := c.m.dests.Policies().Find(first).Window(first, int(asked), c.info.SubscriptionName != "",
		c.info.Browser)
	if n == 0 && asked > 0 && !c.canPull() {
		return 1
	}
	return n
}

// canPull reports whether the client can be told to pull each message. STOMP, MQTT and bridges have
// no such command, and the Java client never pulls the advisories that it subscribes to itself.
func (c *Consumer) canPull() bool {
	p := c.conn.Remote.Protocol
	return p != conn.STOMP && p != conn.MQTT && !c.conn.IsBridge && !c.members[0].IsAdvisory()
}

// announcePull tells the client if a policy has replaced its prefetch by 0. A client pulls only if
// it knows that, so each side would otherwise wait for the other. As in ActiveMQ, no other change
// of the prefetch is announced.
func (c *Consumer) announcePull(asked int32) {
	if asked > 0 && c.prefetchFor(asked) == 0 {
		c.conn.Out.Send(&message.ConsumerControl{Consumer: c.info.ID})
	}
}

// MustPull reports whether the consumer receives only the messages that its client pulls.
func (c *Consumer) MustPull() bool { return c.credit == nil && c.window.Prefetch() == 0 }

// Pull executes a MessagePull.
func (s *Set) Pull(cmd *message.MessagePull) {
	c := s.byID[cmd.Consumer]
	if c == nil || c.window.Prefetch() > 0 {
		return
	}
	if c.browser != nil {
		c.browser.pull()
		return
	}
	if c.pull != nil {
		c.pull.cancel()
	}
	c.window.Pull()
	p := &pull{c: c, mayFetch: cmd.Timeout < 0}
	c.pull = p
	c.resume()
	switch {
	case c.pull != p: // the pull was answered from the backlog
	case cmd.Timeout < 0:
		p.answerEmpty()
	case cmd.Timeout > 0:
		ms := min(cmd.Timeout, math.MaxInt64/int64(time.Millisecond))
		p.timer = s.m.rt.After(time.Duration(ms)*time.Millisecond, p.answerEmpty)
	}
}

func (p *pull) finish() {
	p.c.pull = nil
	if p.timer != nil {
		p.timer.Stop()
	}
}

func (p *pull) cancel() {
	p.c.window.CancelPull()
	p.finish()
}

// answerEmpty sends the empty dispatch that means "no message", once that is certain.
func (p *pull) answerEmpty() {
	c := p.c
	if c.pull != p || c.credit != nil && c.credit.choked { // Set.Resume retries a choked drain
		return
	}
	for _, x := range c.cursors {
		if x.dest.Queue.MayDeliverLater(x.Cursor) {
			p.awaitDispatch(x.dest)
			return
		}
	}
	if c.backlog.AwaitsRead() {
		p.awaitsRead = true
		return
	}
	if p.awaitsOtherBrokers() {
		return
	}
	if c.credit != nil {
		c.setCredit(0)
	}
	p.cancel()
	c.request.foundNothing()
	c.conn.Out.Send(&message.MessageDispatch{Consumer: c.info.ID})
}

// awaitDispatch has answerEmpty called again after a queue's next dispatch pass.
func (p *pull) awaitDispatch(d *dest.Destination) {
	p.awaitsQueue = d
	q := p.c.m.queues.Get(d)
	q.pulls = append(q.pulls, p)
}

// couldPull reports whether the consumer has prefetch 0 and one of its queues has messages.
func (c *Consumer) couldPull() bool {
	return c.browser == nil && c.window != nil && c.window.Prefetch() == 0 &&
		slices.ContainsFunc(c.cursors, func(x cursor) bool { return x.dest.Queue.Len() > 0 })
}
