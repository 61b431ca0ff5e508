package access

import (
	"slices"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Action is an operation that needs a permission.
type Action struct {
	perm Permission
	verb string // as in ActiveMQ's error messages
}

// The actions.
var (
	Consume = Action{Read, "read from"}
	Send    = Action{Write, "write to"}
	Create  = Action{Admin, "create"}
	Delete  = Action{Admin, "remove"}

	sendToAll = Action{Write, "write to every topic that matches"}
)

// Limits of a connection's cache of decisions. Clients can name any number of destinations that do
// not exist.
const (
	maxCached          = 1000
	maxCachedNameBytes = 256
)

// Permissions checks the actions of one connection or bridge. A nil *Permissions allows everything.
type Permissions struct {
	control  *Control
	user     message.Principal
	label    string
	isBridge bool
	peer     string // the name of a bridge's peer
	cache    map[message.Destination]cached
	lastSend message.Destination // the latest destination that passed CheckSend

	generation int  // of the Control when the cache was last valid
	forgotRead bool // a granted permission to read may be missing from the cache

	everything *bool // the result of HasEverything, or nil
}

// Principal returns the user, or nil if everything is allowed.
func (r *Permissions) Principal() *message.Principal {
	if r == nil {
		return nil
	}
	return &r.user
}

// cached has one bit for each Permission.
type cached struct{ asked, granted uint8 }

// Has reports whether the user has a permission on a destination that is not a composite. It
// neither counts nor logs a denial.
func (r *Permissions) Has(perm Permission, d message.Destination) bool {
	if r == nil {
		return true
	}
	if r.generation != r.control.generation {
		r.Refresh()
	}
	bit := uint8(1) << perm
	k := r.cache[d]
	if k.asked&bit == 0 {
		if len(r.cache) >= maxCached {
			clear(r.cache)
			r.forgotRead = true
		}
		k.asked |= bit
		if r.control.authenticated && r.ask(perm, d) {
			k.granted |= bit
		}
		if len(d.Name) <= maxCachedNameBytes {
			r.cache[d] = k
		} else if perm == Read {
			r.forgotRead = true
		}
	}
	return k.granted&bit != 0
}

// HasEverything reports whether the user has all permissions to all destinations.
func (r *Permissions) HasEverything() bool {
	if r == nil {
		return true
	}
	if r.generation != r.control.generation {
		r.Refresh()
	}
	if r.everything == nil {
		names := slices.Concat(
			policy.Probes(message.Destination{Kind: message.Queue, Name: ">"}),
			policy.Probes(message.Destination{Kind: message.Topic, Name: ">"}),
			[]message.Destination{{Kind: message.TempQueue}, {Kind: message.TempTopic}})
		isDenied := func(d message.Destination) bool {
			return !r.ask(Read, d) || !r.ask(Write, d) || !r.ask(Admin, d)
		}
		r.everything = new(r.control.authenticated && !slices.ContainsFunc(names, isDenied))
	}
	return *r.everything
}

// Refresh discards the decisions of a replaced authorizer. It reports whether a permission to read
// that was granted may have been lost.
func (r *Permissions) Refresh() (lostRead bool) {
	const read = 1 << Read
	r.everything = nil
	r.generation, r.lastSend = r.control.generation, message.Destination{}
	for d, k := range r.cache {
		if k.granted&read != 0 && r.ask(Read, d) {
			r.cache[d] = cached{read, read}
			continue
		}
		lostRead = lostRead || k.granted&read != 0
		delete(r.cache, d)
	}
	return lostRead || r.forgotRead
}

// ask consults the authorizer. A wildcard queue receives the messages of every name that it
// matches, so it needs the permission on all of those names.
func (r *Permissions) ask(perm Permission, d message.Destination) bool {
	names := []message.Destination{d}
	if r.control.dests.IsWildcardQueue(d) {
		names = policy.Probes(d)
	}
	return !slices.ContainsFunc(names, func(name message.Destination) bool {
		return !r.control.authorizer.May(&r.user, perm, name)
	})
}

// Check returns an error of kind Denied unless the action is allowed on the destination, or on all
// members of a composite.
func (r *Permissions) Check(a Action, d message.Destination) error {
	if r == nil {
		return nil
	}
	if !d.IsComposite() {
		if r.Has(a.perm, d) {
			return nil
		}
		return r.deny(a, d, d)
	}
	for _, m := range d.Split() {
		if !r.Has(a.perm, m) {
			return r.deny(a, m, d)
		}
	}
	return nil
}

// CheckAutoCreate returns an error if using the destination would create one that the user may not
// create.
func (r *Permissions) CheckAutoCreate(d message.Destination) error {
	if r == nil {
		return nil
	}
	if !d.IsComposite() {
		if r.MayAutoCreate(d) {
			return nil
		}
		return r.deny(Create, d, d)
	}
	for _, m := range d.Split() {
		if !r.MayAutoCreate(m) {
			return r.deny(Create, m, m)
		}
	}
	return nil
}

// MayAutoCreate reports whether a destination exists or the user may create it. Advisory topics
// always exist, and temporary destinations are never created by use.
func (r *Permissions) MayAutoCreate(d message.Destination) bool {
	return r == nil || r.control.dests.Exists(d) || d.IsAdvisory() || d.IsTemp() || r.Has(Admin, d)
}

// CheckSend combines Check and CheckAutoCreate for a message. Repeated sends to one destination
// take a short path.
func (r *Permissions) CheckSend(to message.Destination) error {
	if r == nil || r.lastSend == to && r.generation == r.control.generation &&
		r.control.dests.Exists(to) {
		return nil
	}
	if err := r.Check(Send, to); err != nil {
		return err
	}
	if err := r.CheckAutoCreate(to); err != nil {
		return err
	}
	if !to.IsComposite() && !to.IsPattern() {
		r.lastSend = to
		return nil
	}
	return r.checkWildcardTopics(to) // each time, because a reload can make a topic virtual
}

// checkWildcardTopics refuses a send to a virtual topic with a wildcard in its name, unless the
// user may write to all topics that the name matches. The message goes to the queues of them all.
func (r *Permissions) checkWildcardTopics(to message.Destination) error {
	isDenied := func(name message.Destination) bool { return !r.Has(Write, name) }
	for _, m := range to.Split() {
		if m.IsPattern() && r.control.dests.IsVirtualTopic(m) &&
			slices.ContainsFunc(policy.Probes(m), isDenied) {
			return r.deny(sendToAll, m, m)
		}
	}
	return nil
}

// MayReceive reports whether a wildcard consumer may receive from a matching destination. A denial
// is counted but is not an error.
func (r *Permissions) MayReceive(d message.Destination) bool {
	if r.Has(Read, d) {
		return true
	}
	r.count(Consume, d)
	return false
}

// deny records and logs a denial on d, which is the destination that the command named or a member
// of it. The error has ActiveMQ's text.
func (r *Permissions) deny(a Action, d, named message.Destination) error {
	r.count(a, d)
	text := "User is not authenticated."
	if r.control.authenticated {
		target := named.String()
		if named.IsComposite() {
			target = named.Name
		}
		text = "User " + r.user.User + " is not authorized to " + a.verb + ": " + target
	}
	label := r.label
	if r.user.User == "" {
		label += ", which has no user name"
	}
	if cause := r.causeOf(a.perm, d); cause != "" {
		label += "; " + cause
	}
	if r.isBridge { // a client's connection counts its own refusals
		r.control.rt.Fail(failure.Failure{Reason: message.AccessDenied, Dest: d, Peer: r.peer,
			Text: text + " (" + label + ")"})
	}
	r.control.rt.Emit(event.Event{Kind: event.AccessDenied, Reason: message.AccessDenied, Dest: d,
		Count: 1, Of: "user " + r.user.User + " " + a.verb, Text: text + " (" + label + ")"})
	return message.Errorf(message.Denied, "%s", text)
}

func (r *Permissions) count(a Action, d message.Destination) {
	c := r.control
	c.dests.CountReason(d, message.AccessDenied)
	c.denials.add(denialKey{r.user.User, a, d}, r, c.rt.Mono())
}
