// Package access enforces the authorizationPlugin and remembers recent denials for hopwire explain.
//
// A Control belongs to one broker. It creates a Permissions value for each connection and for each
// bridge that acts as a user. A nil *Permissions allows everything, so a broker without an
// authorizer pays one nil test per check.
package access

import (
	"strings"

	"hopwire/internal/broker/core"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Permission is a permission on a destination.
type Permission uint8

// The permissions, as in ActiveMQ's authorizationEntry.
const (
	Read  Permission = iota // consume and browse
	Write                   // send
	Admin                   // create and delete
)

// Authorizer decides what users may do. It is called on the loop and must not block.
type Authorizer interface {
	// May reports whether a user has a permission on a destination that is not a composite. A wildcard
	// consumer is checked for the wildcard as written and for each destination that matches it.
	// Results are cached and must stay the same. To change permissions, call Control.Replace.
	May(p *message.Principal, r Permission, d message.Destination) bool
	// Groups returns the groups that have a permission on a destination, for explanations.
	Groups(r Permission, d message.Destination) []string
	// Readable returns the names and patterns, without composites, of the topics that a user may read.
	// It may add those of queues.
	Readable(p *message.Principal) []message.Destination
}

// Surveyor is an Authorizer that can answer for all possible users at once.
type Surveyor interface {
	// AllMayCreate reports whether every user with a permission on a destination also has Admin on it.
	AllMayCreate(r Permission, d message.Destination) bool
}

// Destinations is the part of the destination registry that access checks need.
type Destinations interface {
	Exists(name message.Destination) bool
	// IsWildcardQueue reports whether a wildcard is itself the name of a virtual topic's queue.
	IsWildcardQueue(name message.Destination) bool
	// IsVirtualTopic reports whether the messages of a topic are copied to consumer queues.
	IsVirtualTopic(name message.Destination) bool
	// CountReason counts a reason for the broker and, if it exists, for the destination.
	CountReason(name message.Destination, r message.Reason)
}

// Control is the access control of one broker.
type Control struct {
	rt            *core.Runtime
	dests         Destinations
	authorizer    Authorizer
	generation    int  // counts the calls of Replace
	authenticated bool // the broker has an authenticator
	bridges       map[bridgeUser]*Permissions
	denials       denials
}

// bridgeUser identifies the user that a bridge to a peer acts as on this broker.
type bridgeUser struct {
	user, groups, names string
	peer                message.BrokerID
}

// maxBridgeUsers bounds the cache of bridges' permissions. An ActiveMQ peer has a new id after each
// restart.
const maxBridgeUsers = 1000

// New creates the access control. A nil authorizer allows everything. With an authorizer but
// without authentication everything is denied, as in ActiveMQ.
func New(rt *core.Runtime, dests Destinations, a Authorizer, authenticated bool) *Control {
	return &Control{rt: rt, dests: dests, authorizer: a, authenticated: authenticated,
		bridges: map[bridgeUser]*Permissions{}}
}

// Enabled reports whether the broker has an authorizer.
func (c *Control) Enabled() bool { return c.authorizer != nil }

// AllMayCreate reports whether it is certain that every user with a permission on a destination
// could also create it.
func (c *Control) AllMayCreate(r Permission, d message.Destination) bool {
	if c.authorizer == nil {
		return true
	}
	s, ok := c.authorizer.(Surveyor)
	return ok && s.AllMayCreate(r, d)
}

// Replace changes the authorizer of a Control that has one. Cached decisions become invalid.
func (c *Control) Replace(a Authorizer) {
	c.authorizer = a
	c.generation++
}

// For returns a user's permissions, or nil without an authorizer. label names the client in logs.
func (c *Control) For(p message.Principal, label string) *Permissions {
	if c.authorizer == nil {
		return nil
	}
	return &Permissions{control: c, user: p, label: label, generation: c.generation,
		cache: map[message.Destination]cached{}}
}

// Reader returns a test of whether a user may read a destination, or everything that a wildcard or
// a composite matches. It leaves no trace in caches and counters. A nil user may read everything.
func (c *Control) Reader(as *message.Principal) func(message.Destination) bool {
	return func(d message.Destination) bool {
		if as == nil || c.authorizer == nil {
			return true
		}
		for _, member := range d.Split() {
			for _, name := range policy.Probes(member) {
				if !c.authenticated || !c.authorizer.May(as, Read, name) {
					return false
				}
			}
		}
		return true
	}
}

// PeerNames gives peers a readable name.
type PeerNames interface {
	Label(id message.BrokerID) string
	Name(id message.BrokerID) string
}

// ForBridge returns the permissions of a bridge that acts as a user, or nil if it acts as none.
func (c *Control) ForBridge(as *message.Principal, peer message.BrokerID,
	names PeerNames) *Permissions {
	if as == nil || c.authorizer == nil {
		return nil
	}
	k := bridgeUser{as.User, strings.Join(as.Groups, "\x00"), strings.Join(as.Names, "\x00"), peer}
	if c.bridges[k] == nil {
		if len(c.bridges) >= maxBridgeUsers {
			clear(c.bridges)
		}
		c.bridges[k] = c.For(*as, "bridge to "+names.Label(peer))
		c.bridges[k].isBridge = true
		c.bridges[k].peer = names.Name(peer)
	}
	return c.bridges[k]
}
