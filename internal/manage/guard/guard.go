// Package guard makes the management model obey a broker's authorization map. Every view gets its
// operate.Operations from New, so none of them checks a permission on a destination itself.
//
// A request without manage.OperatorLimits is an administrator's, and passes unchanged. For any
// other:
//
//   - Names and figures pass, because monitoring needs them.
//   - A message is shown only with the permission read on the destination that it belongs to. For a
//     dead letter that is its origin (messages.go).
//   - A change is refused by the model, because such a context is read-only. The guard lifts that
//     for the few changes that concern one destination, after it has checked them (changes.go).
//   - Findings, events and explanations lose the texts that may quote a message (texts.go).
//
// A broker without an authorizationPlugin gives every operator all permissions.
package guard

import (
	"context"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Map is an authorization map that never changes.
type Map interface {
	May(p *message.Principal, perm access.Permission, d message.Destination) bool
	// Granted returns the names and wildcards for which a user has a permission.
	Granted(p *message.Principal, perm access.Permission) []message.Destination
}

// Broker is what the guard needs besides the operations.
type Broker interface {
	// AuthorizationMap returns the map that is in force, or nil if the broker has none. It does not
	// block, and may be called on the loop.
	AuthorizationMap() Map
	DeadLetterTargets(ctx context.Context) (*inspect.DeadLetterTargets, error)
}

type guard struct {
	operate.Operations
	broker Broker
}

// New returns the operations with the limits of each request's operator.
func New(ops operate.Operations, b Broker) operate.Operations { return guard{ops, b} }

// The permissions that the uses of a destination need. As in ActiveMQ, Admin alone only creates.
var (
	toRead   = []access.Permission{access.Read}
	toSend   = []access.Permission{access.Write}
	toCreate = []access.Permission{access.Admin}
	toManage = []access.Permission{access.Read, access.Admin}
)

// everything stands for all queues and topics.
var everything = message.Destination{Kind: message.Queue, Name: ">,topic://>"}

// operator judges what one operator with limits may do, by the map that is in force at each call.
type operator struct {
	*manage.OperatorLimits
	user        *message.Principal
	broker      Broker
	deadLetters *inspect.DeadLetterTargets   // empty for an operator who is Blind
	seen        map[message.Destination]bool // the results of seesAll
}

// operatorOf returns nil for an operator from whom no destination is hidden.
func (g guard) operatorOf(ctx context.Context) (*operator, error) {
	limits := manage.LimitsOf(ctx)
	if limits == nil || (!limits.Blind && g.broker.AuthorizationMap() == nil) {
		return nil, nil
	}
	o := &operator{OperatorLimits: limits, user: limits.Principal(), broker: g.broker,
		deadLetters: &inspect.DeadLetterTargets{}, seen: map[message.Destination]bool{}}
	if !limits.Blind { // a scrape makes thousands of queries, and needs no more of the loop
		var err error
		if o.deadLetters, err = g.broker.DeadLetterTargets(ctx); err != nil {
			return nil, err
		}
	}
	return o, nil
}

// has reports whether the operator has permissions on a destination, on each member of a list, and
// on every name that a wildcard matches.
func (o *operator) has(perms []access.Permission, d message.Destination) bool {
	members := d.Split()
	if o.Blind || d.IsZero() || len(members) == 0 {
		return false
	}
	m := o.broker.AuthorizationMap()
	for _, member := range members {
		// The map opens temporary destinations to all users, because only the connection that has
		// created one can consume from it. An operator is not that connection.
		if member.IsTemp() && slices.Contains(perms, access.Read) && !o.has(perms, everything) {
			return false
		}
		for _, name := range policy.Probes(member) {
			lacks := func(p access.Permission) bool { return !m.May(o.user, p, name) }
			if slices.ContainsFunc(perms, lacks) {
				return false
			}
		}
	}
	return true
}

// hasSome is has, except that it also accepts a dead letter queue for some of whose sources the
// operator has the permissions.
func (o *operator) hasSome(perms []access.Permission, d message.Destination) bool {
	if o.has(perms, d) {
		return true
	}
	sources := o.deadLetters.Sources(d)
	if len(sources) == 0 {
		return false
	}
	for _, perm := range perms {
		for _, granted := range o.broker.AuthorizationMap().Granted(o.user, perm) {
			for _, source := range sources {
				both, overlap := policy.Intersect(granted, source)
				if overlap && !both.IsAdvisory() && o.has(perms, both) {
					return true
				}
			}
		}
	}
	return false
}

// seesAll reports whether the operator may read every message that a destination can have,
// including the dead letters of others. The zero value stands for all destinations.
func (o *operator) seesAll(d message.Destination) bool {
	if sees, isKnown := o.seen[d]; isKnown {
		return sees
	}
	isHidden := func(source message.Destination) bool { return !o.has(toRead, source) }
	hasHidden := func(member message.Destination) bool {
		return slices.ContainsFunc(o.deadLetters.Sources(member), isHidden)
	}
	// Most users may read the advisory topics, whose texts are about the messages of others.
	o.seen[d] = o.has(toRead, everything) ||
		(!d.IsAdvisory() && o.has(toRead, d) && !slices.ContainsFunc(d.Split(), hasHidden))
	return o.seen[d]
}

var permissionNames = [...]string{access.Read: "read", access.Write: "write", access.Admin: "admin"}

// refuse returns the error for an operator who lacks permissions on a destination.
func (o *operator) refuse(perms []access.Permission, d message.Destination) error {
	needed := "the permission " + permissionNames[perms[0]]
	if len(perms) > 1 {
		needed = "the permissions " + permissionNames[perms[0]] + " and " + permissionNames[perms[1]]
	}
	switch {
	case o.Blind && o.User == "":
		return message.Errorf(message.Denied, manage.LoginNeeded)
	case o.Blind:
		return message.Errorf(message.Denied, "user %.100q is for monitoring, and may see no message",
			o.User)
	case d.IsTemp():
		d = everything
	}
	return message.Errorf(message.Denied, "user %.100q is not authorized: this needs %s on %.200s;"+
		" add one of the user's roles to an authorizationEntry", o.User, needed, d)
}

// require returns an error unless the operator has permissions on a destination.
func (o *operator) require(perms []access.Permission, d message.Destination) error {
	if !o.has(perms, d) {
		return o.refuse(perms, d)
	}
	return nil
}

// parse reads a name as the model does. The model refuses a name with options.
func parse(text string) message.Destination {
	d, _ := message.ParseDestination(text, message.Queue)
	return d
}
