package consumer

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// With roamingClients, a job may connect to any broker and call receiveNoWait until that returns
// null. So before a pull without a timeout, or a drain, is answered with "no message", the other
// brokers are asked to forward one (Network.Fetch).
//
// Polling an empty queue must stay cheap, so a consumer asks all brokers only once. A broker that
// had no message then knows the consumer, and forwards its next message unasked. Only a neighbour
// that has supplied a message may be holding more back, and is asked again.
//
// No pull waits for a fetch while its queue is full, because the message could not arrive.

// Intake knows the queues that have no space. Package ingress implements it.
type Intake interface {
	// BlocksForwards reports whether a peer's message would have to wait until somebody frees space.
	BlocksForwards(d *dest.Destination) bool
}

// SetIntake connects flow control.
func (m *Manager) SetIntake(in Intake) { m.intake = in }

// fetchState is what a consumer knows about the messages for it on other brokers.
type fetchState struct {
	hasAskedAll bool
	sources     []message.BrokerID // neighbours that have supplied a message since the last fetch
	running     *fetches           // nil unless a fetch is unanswered
	// isIdle means that the consumer has taken nothing since it last found no message.
	isIdle bool
}

type fetches struct{ open int }

func (f *fetchState) noteTaken(m *message.Message) {
	f.isIdle = false
	if n := len(m.BrokerPath); n > 0 && !slices.Contains(f.sources, m.BrokerPath[n-1]) {
		f.sources = append(f.sources, m.BrokerPath[n-1])
	}
}

// fetchLimit returns how long a pull may wait for other brokers, or 0 if they are not asked.
func (c *Consumer) fetchLimit() time.Duration {
	first := c.members[0]
	if !c.m.rt.Roaming || c.conn.IsBridge || first.Kind != message.Queue || c.m.rt.Stopping() {
		return 0
	}
	return c.m.dests.Policies().Find(first).PullWait()
}

// awaitsOtherBrokers reports whether the answer that there is no message must wait for a fetch. If
// so, it arranges for answerEmpty to be called again.
func (p *pull) awaitsOtherBrokers() bool {
	c := p.c
	if !p.mayFetch {
		return false
	}
	limit := c.fetchLimit()
	if limit == 0 {
		return false
	}
	c.startFetch()
	if c.fetch.running == nil && !p.awaitsEarlierOfGroup() {
		c.fetch.isIdle = true
		return false
	}
	if p.timer == nil {
		p.timer = c.m.rt.After(limit, p.giveUpFetch)
	}
	return true
}

// startFetch fetches from all brokers the first time, and later from those that supplied messages.
func (c *Consumer) startFetch() {
	if c.fetch == nil {
		c.fetch = &fetchState{}
	}
	f := c.fetch
	queues := c.queuesWithSpace()
	var only []message.BrokerID // nil stands for all brokers
	switch {
	case queues.IsZero():
		f.abandon()
		return
	case !f.hasAskedAll:
		f.hasAskedAll = true
	case len(f.sources) > 0:
		only = f.sources
	default:
		return
	}
	f.sources = nil
	if f.running == nil {
		f.running = &fetches{}
	}
	running := f.running
	running.open++
	c.m.network.Fetch(queues, only, func() {
		running.open--
		if running.open > 0 || f.running != running {
			return
		}
		f.running = nil
		if p := c.pull; p != nil && p.mayFetch {
			// Answer in a later event: Fetch may not have returned yet, or a message may be in this batch.
			c.m.rt.Soon(p.answerEmpty)
		}
	})
}

// queuesWithSpace returns the consumer's destination without the queues that are too full for a
// peer's message. The result is zero if all of its queues are.
func (c *Consumer) queuesWithSpace() message.Destination {
	isFull := func(x cursor) bool { return c.m.intake.BlocksForwards(x.dest) }
	if !slices.ContainsFunc(c.cursors, isFull) {
		return c.info.Destination
	}
	var names []string
	for _, x := range c.cursors {
		if !isFull(x) {
			names = append(names, x.dest.Name.Name)
		}
	}
	if len(names) == 0 {
		return message.Destination{}
	}
	return message.Destination{Kind: message.Queue, Name: strings.Join(names, ",")}
}

// abandon stops waiting for the outstanding answers. The next fetch asks all brokers again.
func (f *fetchState) abandon() {
	if f.running != nil {
		f.running = nil
		f.hasAskedAll = false
	}
}

// ForwardBlocked is called when flow control has blocked a peer's message. If the queue is full,
// the fetches that may be waiting for that message are abandoned.
func (m *Manager) ForwardBlocked(d *dest.Destination) {
	if !m.rt.Roaming || !d.IsPlainQueue() || !m.intake.BlocksForwards(d) {
		return
	}
	for _, x := range d.Consumers {
		c := x.(*Consumer)
		if c.fetch == nil || c.fetch.running == nil {
			continue
		}
		c.fetch.abandon()
		if p := c.pull; p != nil && p.mayFetch {
			m.rt.Soon(p.answerEmpty)
		}
	}
}

// awaitsEarlierOfGroup reports whether the consumer's next message waits for an earlier message of
// its message group, which is on its way here. That can take long, so a consumer that has taken
// nothing since its last empty pull does not wait again.
func (p *pull) awaitsEarlierOfGroup() bool {
	if p.c.fetch.isIdle {
		return false
	}
	for _, x := range p.c.cursors {
		if _, isWaiting := x.AwaitsEarlier(); isWaiting {
			p.awaitDispatch(x.dest)
			return true
		}
	}
	return false
}

// giveUpFetch answers the pull when a fetch has taken networkPullWait. Later pulls do not wait for
// that fetch.
func (p *pull) giveUpFetch() {
	p.mayFetch = false
	p.c.fetch.running = nil
	p.c.fetch.isIdle = true
	loop.Stop(&p.timer)
	p.answerEmpty()
}
