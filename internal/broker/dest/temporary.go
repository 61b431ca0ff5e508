package dest

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// FailoverTime is how long a temporary queue in a network outlives the lost connection of a
// failover client. Its owner may be on its way to another broker, which has yet to say so.
const FailoverTime = 10 * time.Second

// Ownership says where the owner of a temporary destination is connected. If only Peer is set, the
// destination is a remote temporary destination: a stand-in for one that exists on another broker.
// Owner and Peer are both set for a moment when the owner fails over from one broker to the other.
type Ownership struct {
	Owner *conn.Conn
	Peer  message.BrokerID
	OwnerRoute
	// Creator is the user who has created the destination. It is unknown if the owner's broker has no
	// logins or does not tell, as ActiveMQ does not. Once it is known, it never changes.
	Creator network.User

	// WasWithheld is set when a bridge was refused a message that is not for its peer.
	WasWithheld bool
	// Unconfirmed is set while Peer has not advertised the destination over its current link.
	Unconfirmed bool
	// Routed is set if a route to its consumer has existed since the last sweep.
	Routed bool
	// Withdrawn is set if a peer has advertised the removal while another still had the owner's
	// consumer. That peer may only be late, so the destination ends with its last subscription.
	Withdrawn bool
	// AwaitsSubscriber is set for a remote temporary topic until its first subscriber is advertised.
	// Replies wait meanwhile.
	AwaitsSubscriber bool
	// CreatedBySend is set if allowTempAutoCreationOnSend created it and no owner has claimed it.
	// Nobody will remove such a destination.
	CreatedBySend bool
	// OwnerHasLeft is set once a connection of the owner to this broker has ended.
	OwnerHasLeft bool
	// HasReportedReplies is set once a stand-in has told the owner's broker that a reply waits here.
	HasReportedReplies bool
	// awaitedUntil is the end of the last FailoverTime; monotonic.
	awaitedUntil time.Duration
	// Generation is the value of Registry.TempGeneration when the destination or its latest consumer
	// was advertised.
	Generation uint64
}

// OwnerRoute says how the owner of a remote temporary destination is reached.
type OwnerRoute struct {
	Path []message.BrokerID // from the owner's broker to Ownership.Peer
	// PeerLogin is the user as which that peer has logged in, or unknown on a dialled link.
	PeerLogin network.User
}

type temps struct {
	owned      map[*conn.Conn][]*Destination
	creators   lists.Recent[message.ConnectionID, network.User] // see RememberCreator
	generation uint64
}

// NoteAdvertised is called when a destination or a new consumer of it is advertised.
func (r *Registry) NoteAdvertised(name message.Destination) {
	if !name.IsTemp() {
		return
	}
	if d := r.Find(name); d != nil {
		r.temps.generation++
		d.Temp.Generation = r.temps.generation
	}
}

// OwnedTemps returns the number of a connection's temporary destinations.
func (r *Registry) OwnedTemps(c *conn.Conn) int { return len(r.temps.owned[c]) }

// TempGeneration counts the advertisements of temporary destinations and their consumers.
func (r *Registry) TempGeneration() uint64 { return r.temps.generation }

// CheckReachable returns an error for a temporary destination that does not exist. An ActiveMQ
// bridge drops the message only if the error's text is the bare name.
func (r *Registry) CheckReachable(name message.Destination) error {
	if name.IsTemp() && !r.Exists(name) {
		return message.Errorf(message.NoTempDestination, "%s", name)
	}
	return nil
}

// dropUnreachable drops a message whose temporary destination was removed after the send had been
// accepted.
func (r *Registry) dropUnreachable(name message.Destination, m *message.Message) {
	r.rt.Report(event.Event{Kind: event.MessageDropped, Reason: message.NoConsumer, Dest: name,
		Text:  m.ID.String() + ": the temporary destination was deleted when its connection closed",
		Count: 1})
}

// SetOwnerRoute records how the owner is reached. The zero value means through no peer.
func (d *Destination) SetOwnerRoute(route OwnerRoute) {
	t := &d.Temp
	t.OwnerRoute = route
	t.Peer = ""
	t.Unconfirmed = false
	t.Withdrawn = false
	t.CreatedBySend = false
	if n := len(route.Path); n > 0 {
		t.Peer = route.Path[n-1]
	}
}

// Own makes a connection the owner of a temporary destination, if the destination has no owner or
// its name contains the connection's id.
func (d *Destination) Own(c *conn.Conn) {
	t := &d.Temp
	wasRemote := t.Peer != ""
	named := d.Name.TempOwner() == c.ID
	switch {
	case t.Owner == c, !named && (t.Owner != nil || t.Peer != ""):
		return
	case t.Owner != nil:
		d.leaveOwner()
	case t.Unconfirmed:
		d.SetOwnerRoute(OwnerRoute{})
	}
	t.Owner, t.CreatedBySend = c, false
	d.r.temps.owned[c] = append(d.r.temps.owned[c], d)
	if named {
		d.LearnCreator(d.r.userOf(c))
		d.RememberCreator()
	}
	if wasRemote { // other brokers still believe that the owner is on its last broker
		d.r.Events.OwnerChanged.Notify(d)
	}
}

// leaveOwner takes the destination out of its owner's list.
func (d *Destination) leaveOwner() {
	c, owned := d.Temp.Owner, d.r.temps.owned
	if c == nil {
		return
	}
	list := owned[c]
	lists.Remove(&list, d)
	if len(list) > 0 {
		owned[c] = list
	} else {
		delete(owned, c)
	}
}

// ReleaseTemps removes the temporary destinations of a connection that is closing. One whose owner
// has already failed over to a peer stays, as a remote temporary destination. hasPeers says that
// the owner has other brokers to fail over to.
func (r *Registry) ReleaseTemps(c *conn.Conn, hasPeers bool) {
	// The owner is on its way to another broker, and its replies must be accepted meanwhile.
	willMove := r.rt.Evacuating() && c.FailsOver()
	mayMove := hasPeers && c.Lost && c.FailsOver() && !r.rt.Stopping()
	for len(r.temps.owned[c]) > 0 {
		d := r.temps.owned[c][0]
		r.Events.OwnerLeaving.Notify(d)
		switch {
		case d.Temp.Peer != "", willMove:
		case mayMove && d.Name.IsQueue(): // a topic would accept replies and drop them
			d.awaitOwner()
		default:
			_ = d.RemoveTemp() // a forced removal of a temporary destination cannot fail
			continue
		}
		d.leaveOwner()
		d.Temp.Owner = nil
		if d.Temp.Peer != "" {
			r.Events.OwnerChanged.Notify(d)
		}
	}
}

// awaitOwner keeps a temporary queue and its replies for the FailoverTime.
func (d *Destination) awaitOwner() {
	t, rt := &d.Temp, d.r.rt
	until := rt.Mono() + FailoverTime
	t.awaitedUntil = until
	rt.After(FailoverTime, func() {
		if d.Gone || t.awaitedUntil != until || t.Owner != nil || t.Peer != "" {
			return
		}
		d.r.Events.OwnerLeaving.Notify(d)
		if t.Peer == "" {
			_ = d.RemoveTemp() // a forced removal of a temporary destination cannot fail
		} else {
			d.r.Events.OwnerChanged.Notify(d)
		}
	})
}

// RemoveTemp removes a temporary destination whose owner is gone.
func (d *Destination) RemoveTemp() error {
	return d.RemoveFor(true, message.NoConsumer, "the connection that owned the temporary"+
		" destination has closed")
}
