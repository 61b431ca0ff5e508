package broker

import "hopwire/internal/message"

// makeTemps makes the temporary destinations that a connection sends to and that are not there, if
// the broker allows that. They are the sender's until the connection in their names announces them.
// One that a bridge is about to tell of is waited for instead.
func (c *Connection) makeTemps(to message.Destination) {
	if c == nil || !c.b.opt.MakeTempsOnSend || c.closed || testName(to) != nil {
		return
	}
	for _, name := range to.Split() {
		if name.IsTemp() && c.b.find(name) == nil && c.b.expects(name) == 0 &&
			c.rights.allow(writing, name) == nil && c.rights.allow(making, name) == nil {
			c.own(c.b.destination(name))
		}
	}
}

// steals reports whether the connection may not consume from a destination, as it is a temporary
// one of another.
func (c *Connection) steals(name message.Destination) bool {
	if !c.b.opt.GuardTemps || !name.IsTemp() || c.network || name.TempOwner() == c.id {
		return false
	}
	d := c.b.find(name)
	return d != nil && d.owner != c && !d.policy.AllowTempDestinationStealing
}
