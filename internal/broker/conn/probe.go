package conn

import (
	"time"

	"hopwire/internal/domain/message"
)

// probeChecks is the number of periods into which a probe's time is divided. The time during which
// the whole broker stands still then does not count as the client's silence.
const probeChecks = 10

// probe is a request for a keep-alive that the client has not answered yet.
type probe struct{ waiting []func(isAlive bool) }

// Probe asks the client for a keep-alive, and returns false if its protocol has no such request.
// Otherwise it calls done in a later event, with whether the client has answered within limit.
func (c *Conn) Probe(limit time.Duration, done func(isAlive bool)) (waits bool) {
	if p := c.Remote.Protocol; p == STOMP || p == MQTT || p == AMQP || c.Closed {
		return false
	}
	if c.probe == nil {
		c.probe = &probe{}
		c.Out.Send(&message.KeepAliveInfo{ResponseRequired: true})
		c.checkProbe(c.probe, limit/probeChecks, probeChecks)
	}
	c.probe.waiting = append(c.probe.waiting, done)
	return true
}

func (c *Conn) checkProbe(p *probe, period time.Duration, checksLeft int) {
	c.rt.After(period, func() {
		switch {
		case c.probe != p: // the client has answered
		case c.Closed || checksLeft == 1:
			c.endProbe(false)
		default:
			c.checkProbe(p, period, checksLeft-1)
		}
	})
}

// KeepAliveAnswered must be called when the client has answered a request for a keep-alive.
func (c *Conn) KeepAliveAnswered() {
	if c.probe != nil {
		c.endProbe(true)
	}
}

func (c *Conn) endProbe(isAlive bool) {
	for _, done := range c.probe.waiting {
		c.rt.Soon(func() { done(isAlive) })
	}
	c.probe = nil
}
