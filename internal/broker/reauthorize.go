package broker

import (
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// ReplaceAuthorizer changes the rights of a broker that has an authorizer. All further checks use
// the new one. narrowed says that some user may have lost the right to read some destination.
//
// A consumer is checked only when it subscribes, so a connection that has lost a right to read is
// closed. So are the bridges of peers, whose subscriptions belong to no connection.
func (b *Broker) ReplaceAuthorizer(a Authorizer, narrowed bool) {
	b.access.Replace(a)
	b.dests.UpdateScopes()
	for _, c := range b.conns.All() { // before any is closed, which may publish a will
		b.consumers.UpdateScopes(c)
	}
	for _, c := range slices.Clone(b.conns.All()) {
		if lost := c.Rights.Refresh(); narrowed && (lost || c.IsBridge) {
			b.revoke(c, "rights to read were withdrawn")
		}
	}
}

// CloseOutdatedLogins closes the connections whose user has been removed or has left a group.
func (b *Broker) CloseOutdatedLogins() {
	for _, c := range slices.Clone(b.conns.All()) {
		if c.Principal.IsOutdated() {
			b.revoke(c, "the user was removed, or has left a group")
		}
	}
}

// revoke closes a connection without an error, so that a failover client logs in again.
func (b *Broker) revoke(c *conn.Conn, why string) {
	if c.Closed {
		return
	}
	b.rt.Report(event.Event{Kind: event.AccessDenied, Reason: message.AccessDenied, Count: 1,
		Of: "user " + c.Principal.User + " revoked", Text: "client " + c.ClientID + " of user " +
			c.Principal.User + " at " + c.Remote.Address + " is disconnected: " + why})
	c.Close(why)
}
