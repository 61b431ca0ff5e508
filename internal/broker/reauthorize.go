package broker

import (
	"slices"

	"hopwire/internal/domain/message"
)

// ReplaceAuthorizer changes the permissions of a broker that has an authorizer. All further checks
// use the new one. narrowed says that a user may have lost the permission to read a destination.
//
// A consumer is checked only when it subscribes, so a connection that has lost a permission to read
// is closed. So are the bridges of peers, whose subscriptions belong to no connection.
func (b *Broker) ReplaceAuthorizer(a Authorizer, narrowed bool) {
	b.access.Replace(a)
	b.dests.UpdateScopes()
	b.channels.Distances.Review()
	for _, c := range b.conns.All() { // before any is closed, which may publish a will
		b.consumers.UpdateScopes(c)
	}
	for _, c := range slices.Clone(b.conns.All()) {
		if lost := c.Permissions.Refresh(); narrowed && (lost || c.IsBridge) {
			c.CloseFor(message.AccessDenied, "read permissions were withdrawn")
		}
	}
}

// CloseOutdatedLogins closes the connections whose user has been removed or has left a group.
func (b *Broker) CloseOutdatedLogins() {
	for _, c := range slices.Clone(b.conns.All()) {
		if c.Principal.IsOutdated() {
			c.CloseFor(message.AccessDenied, "the user was removed, or has left a group")
		}
	}
}
