package bridge

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// A connector dials its addresses in turn. An address that neither answers nor refuses has a head
// start, after which the round goes on beside its dial. A silent address therefore does not hold up
// the others, and a slow one still has all of dialTimeout. The first handshake wins.
const (
	// dialTimeout limits connecting and the exchange of WireFormatInfo.
	dialTimeout      = 40 * time.Second
	initialHeadStart = time.Second
)

// address is the state of one of a connector's URIs.
type address struct {
	dial     *dial  // under way, or that of the current link; nil if there is neither
	err      string // its last failure; cleared when a link runs
	denied   bool   // that failure was a refused login
	failures int    // those that count toward MaxReconnectAttempts
}

// dial is one attempt to connect to an address.
type dial struct {
	index   int // of the address
	cancel  func()
	timeout loop.Timer
}

// dial gives the current address its turn.
func (c *Connector) dial() {
	loop.Stop(&c.timer)
	c.enter(Connecting)
	if c.addresses[c.round].dial != nil { // it is still being dialled from an earlier round
		c.moveOn()
		return
	}
	env, uri := c.manager.env, c.uri()
	d := &dial{index: c.round, cancel: func() {}}
	c.addresses[d.index].dial = d
	c.awaited = d
	if len(c.addresses) > 1 {
		c.timer = env.After(c.headStart, c.moveOn)
	}
	d.timeout = env.After(dialTimeout, func() {
		d.timeout = nil
		c.onDown(d, message.Errorf(message.Unavailable,
			"bridge %s: %s: no connection and OpenWire handshake within %v",
			c.opts.Name, uri, dialTimeout))
		d.cancel()
	})
	d.cancel = c.dialer.Dial(uri,
		func(l Link, hello Hello) { c.onUp(d, l, hello) },
		func(cmd message.Command) { c.receive(d, cmd) },
		func(err error) { c.onDown(d, err) })
}

// moveOn goes to the next address without the result of the current one.
func (c *Connector) moveOn() {
	c.awaited = nil
	c.round = (c.round + 1) % len(c.addresses)
	c.scheduleDial()
}

// scheduleDial dials the current address: at once within a round, and after a delay if it begins
// a round.
func (c *Connector) scheduleDial() {
	loop.Stop(&c.timer)
	wait := time.Duration(0)
	if c.round == 0 {
		wait = c.backOff()
	}
	c.next = c.manager.env.Mono() + wait
	c.timer = c.manager.env.After(wait, c.dial)
}

// wants reports whether the callbacks of a dial still count.
func (c *Connector) wants(d *dial) bool { return c.addresses[d.index].dial == d }

// forget makes the connector ignore a dial from now on.
func (c *Connector) forget(d *dial) {
	loop.Stop(&d.timeout)
	c.addresses[d.index].dial = nil
	if c.awaited == d {
		c.awaited = nil
	}
}

// cancelDials ends all dials except keep, which may be nil. It reports whether there were any.
func (c *Connector) cancelDials(keep *dial) (cancelled bool) {
	for _, a := range c.addresses {
		if d := a.dial; d != nil && d != keep {
			c.forget(d)
			d.cancel()
			cancelled = true
		}
	}
	return cancelled
}
