package broker

import "hopwire/internal/message"

// makeTemps makes the temporary destinations that a connection sends to and that are not there, if
// the broker allows that. They are the sender's until the connection in their names announces them.
// One that a bridge is about to tell of is waited for instead, unless a static list takes it.
func (c *Connection) makeTemps(to message.Destination) {
	if c == nil || !c.b.opt.CreateTempsOnSend || c.closed || testName(to) != nil {
		return
	}
	for _, name := range to.Split() {
		if name.IsTemp() && c.b.find(name) == nil && (c.b.expects(name) == 0 || c.b.listed(name)) &&
			c.rights.allow(writing, name) == nil && c.rights.allow(making, name) == nil {
			d := c.b.destination(name)
			c.own(d)
			d.madeOnSend = name.TempOwner() != c.id
		}
	}
}

// listed reports whether the static list of a bridge takes a name.
func (b *Broker) listed(name message.Destination) bool {
	for _, n := range b.networks.mayTake(name) {
		if n.sub.Static && n.matches(n.sub.Info.Destination, name) {
			return true
		}
	}
	return false
}

// relayTemp is makeTemps for a reply that comes in over a bridge of ours, and leaves by a static
// list.
func (b *Broker) relayTemp(a *arrival) {
	if a.conn == nil && a.peer != nil && b.opt.CreateTempsOnSend && a.wire.IsTemp() &&
		!a.wire.IsComposite() && testName(a.wire) == nil && b.listed(a.wire) &&
		b.networks.rightsOf(b, a.peer.As, a.peer.ID).allow(making, a.wire) == nil {
		b.demanded(a.wire, a.peer.ID).madeOnSend = true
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
