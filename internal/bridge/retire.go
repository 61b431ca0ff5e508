package bridge

import (
	"slices"

	"hopwire/internal/message"
)

// Remove stops the connector as Stop does, and the home forgets it. Copies that it leaves in doubt
// are asked about by any other link to that peer.
func (c *Connector) Remove(done func()) {
	c.retired = nil
	c.Stop(func() {
		c.home.connectors = slices.DeleteFunc(c.home.connectors,
			func(x *Connector) bool { return x == c })
		if !c.opts.Discovered { // its peer may just be away
			c.home.watchOrphans(orphanWait)
		}
		done()
	})
}

// Retire removes a connector whose address is not announced any more, as soon as it has no link:
// one that works says more of the peer than datagrams that do not come.
func (c *Connector) Retire(done func()) {
	if c.retired = done; c.bridge == nil {
		c.Remove(done)
	}
}

// Keep takes Retire back.
func (c *Connector) Keep() { c.retired = nil }

// Needless reports whether discovery found an address at which no bridge is wanted: this broker's
// own, or a second one of a peer. That is usual, and nobody is told.
func (c *Connector) Needless() bool { return c.opts.Discovered && c.spare != "" }

// needless ends a link to this broker itself, or to a peer that a connector of the same name has a
// link to, before it logs in: with one client id each would end the other's link, for ever.
func (b *Bridge) needless() bool {
	twin := slices.IndexFunc(b.home.bridges, func(x *Bridge) bool {
		return !x.accepted && x.peer.ID == b.peer.ID && x.opts.Name == b.opts.Name
	})
	switch {
	case b.peer.ID == b.self.ID:
		b.spare = message.SelfConnect
		b.count.add(b.spare)
		b.end(selfConnect(b.opts.Name, b.hello.Remote))
	case twin >= 0:
		b.spare = message.SamePeer
		b.count.add(b.spare)
		b.fail(message.IllegalState, "a network connector with this name is already connected to"+
			" that broker, at %s (%s), so this one is on standby; to get two bridges, give the"+
			" connectors different names",
			b.home.bridges[twin].hello.Remote, b.spare)
	}
	return b.spare != ""
}

// relieve lets those dial that stood by for a link which has ended.
func (h *Home) relieve(b *Bridge) {
	for _, c := range h.connectors {
		if c.state == Backoff && c.spare == message.SamePeer && c.last == b.peer.ID {
			c.dial()
		}
	}
}
