package consumer

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// With roamingClients, a job may connect to any broker and call receiveNoWait until that returns
// null. So before a pull without a timeout, or a drain, is answered with "no message", the other
// brokers are asked to forward one (Network.Fetch).
//
// Polling an empty queue must stay cheap, so a consumer asks all brokers only once. A broker that
// had nothing then knows the consumer, and forwards its next message by itself. Only a neighbour
// from which the consumer has got a message may be holding further ones back, and is asked again.

// fetchState is what a consumer knows about the messages for it on other brokers.
type fetchState struct {
	sources []message.BrokerID // the neighbours whose messages it has taken since they were asked
	running *fetches           // nil unless an answer is outstanding
	// isIdle means that the consumer has taken nothing since it last found no message.
	isIdle bool
}

// fetches counts the unanswered calls of Network.Fetch.
type fetches struct{ open int }

// noteTaken is called for each queue message that the consumer takes.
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

// awaitsOtherBrokers reports whether the answer that there is no message must wait for them. If so,
// it arranges for answerEmpty to be called again.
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

// startFetch asks the brokers that may have a message which they do not forward by themselves.
func (c *Consumer) startFetch() {
	var only []message.BrokerID // nil stands for all brokers
	switch {
	case c.fetch == nil:
		c.fetch = &fetchState{}
	case len(c.fetch.sources) > 0:
		only = c.fetch.sources
		c.fetch.sources = nil
	default:
		return
	}
	f := c.fetch
	if f.running == nil {
		f.running = &fetches{}
	}
	running := f.running
	running.open++
	c.m.network.Fetch(c.info.Destination, only, func() {
		running.open--
		if running.open > 0 || f.running != running {
			return
		}
		f.running = nil
		if p := c.pull; p != nil && p.mayFetch {
			// The answer may have come before Fetch has returned, or in one batch with a message.
			c.m.rt.Soon(p.answerEmpty)
		}
	})
}

// awaitsEarlierOfGroup reports whether the consumer's next message waits for an earlier one of its
// group, which is on its way here. That wait can last, so an idle consumer does not repeat it.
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

// giveUpFetch answers the pull after networkPullWait. The next pulls do not wait for the same
// answers again.
func (p *pull) giveUpFetch() {
	p.mayFetch = false
	p.c.fetch.running = nil
	p.c.fetch.isIdle = true
	loop.Stop(&p.timer)
	p.answerEmpty()
}
