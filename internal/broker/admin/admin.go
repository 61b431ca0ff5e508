// Package admin executes an operator's commands: it deletes, moves, copies and retries the messages
// of queues, lists them, and removes destinations and durable subscriptions.
//
// Every command takes by, the operator's name or "", and calls done when its effect is durable. It
// is logged at that moment. A move, a copy and a retry can also run in steps, so that their caller
// can continue them after a crash; see steps.go.
package admin

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
)

// Admin executes the commands for one broker.
type Admin struct {
	Moved MovedSubscribers // must be set before the first retry

	rt      *core.Runtime
	journal *journal.Journal
	conns   *conn.Table
	dests   *dest.Registry
	ingress *ingress.Ingress
	scans   []*Scan // in progress
	series  map[uint64]*series

	neighbours Neighbours
}

// Neighbours is what a move needs to know of other brokers.
type Neighbours interface {
	// AskAboutForwards calls done with selectors for those messages of a topic that the virtual
	// destinations of a neighbour put into a queue. It may call done before it returns.
	AskAboutForwards(topic *dest.Destination, done func([]*selector.Selector))
}

// New creates an Admin.
func New(rt *core.Runtime, j *journal.Journal, conns *conn.Table, dests *dest.Registry,
	in *ingress.Ingress, neighbours Neighbours) *Admin {
	return &Admin{rt: rt, journal: j, conns: conns, dests: dests, ingress: in, neighbours: neighbours,
		series: map[uint64]*series{}}
}

// logWhenDurable logs a command and calls done when the changes made so far are durable.
func (a *Admin) logWhenDurable(e event.Event, done func()) {
	e.Kind = event.AdminAction
	a.journal.WhenDurable(func() {
		a.rt.Emit(e)
		done()
	})
}

// Create adds a queue or a topic, unless it exists.
func (a *Admin) Create(name message.Destination, by string, done func(error)) {
	switch err := dest.CheckName(name); {
	case err != nil:
		done(err)
	case name.IsTemp() || name.IsComposite() || name.IsPattern():
		done(message.Errorf(message.IllegalState, "cannot create %s: name one ordinary queue or topic,"+
			" without wildcards", name))
	case a.dests.Exists(name):
		a.journal.WhenDurable(func() { done(nil) })
	default:
		a.dests.Create(name)
		a.logWhenDurable(event.Event{Dest: name, By: by, Text: "created"}, func() { done(nil) })
	}
}

// Removed is the result of removing a destination or a durable subscription.
type Removed struct {
	Dropped int64  // messages
	InDoubt int64  // how many of them a peer may have received
	Remark  string // may be ""
}

func (r *Removed) addRemark(text string) { r.Remark = strings.TrimPrefix(r.Remark+"; "+text, "; ") }

func (r *Removed) text() string {
	text := ": " + plural.Of(r.Dropped, "message") + " discarded"
	if r.InDoubt > 0 {
		text += ", " + strconv.FormatInt(r.InDoubt, 10) + " of them in doubt (a peer may have" +
			" received them)"
	}
	if r.Remark != "" {
		text += "; " + r.Remark
	}
	return text
}

// Remove deletes a destination. It fails with an error of kind IllegalState if the destination has
// any subscriber or a prepared transaction holds its messages.
func (a *Admin) Remove(name message.Destination, by string, done func(Removed, error)) {
	d := a.dests.Find(name)
	switch {
	case d == nil:
		done(Removed{}, a.dests.NotFound(name))
		return
	case len(d.Consumers)+len(d.Bridges) > 0:
		done(Removed{}, message.Errorf(message.IllegalState, "cannot delete %s: it has %s and %s of"+
			" bridges", name, plural.Of(len(d.Consumers), "consumer"),
			plural.Of(len(d.Bridges), "subscription")))
		return
	case len(d.Bindings) > 0:
		done(Removed{}, message.Errorf(message.IllegalState, "cannot delete %s: it has %s, for"+
			" example %s", name, plural.Of(len(d.Bindings), "durable subscription"), d.Bindings[0].Sub))
		return
	}
	var out Removed
	if d.Queue != nil {
		out.Dropped = d.Queue.Len()
		d.Queue.EachHeld(func(e *queue.Entry) {
			if e.InDoubt() {
				out.InDoubt++
			}
		})
		if n := d.Queue.PagedOut(); n > 0 && len(d.Forwarding.BootMarks) > 0 {
			out.Remark = strconv.FormatInt(n, 10) + " of them were not loaded from the store, and a" +
				" peer may have received some"
		}
	}
	if n := d.KeptStatus().Messages; n > 0 {
		out.addRemark("also deleted: " + plural.Of(n, "consumed message"))
	}
	if n := a.journal.JobCount(name); n > 0 {
		out.addRemark("not deleted: " + plural.Of(n, "scheduled message") +
			", which will create it again")
	}
	if err := d.RemoveFor(false, message.DestinationRemoved, ""); err != nil {
		done(Removed{}, err)
		return
	}
	a.logWhenDurable(event.Event{Reason: message.DestinationRemoved, Dest: name, By: by,
		Count: out.Dropped, Text: "deleted" + out.text()}, func() { done(out, nil) })
}

// RemoveUpTo is Remove, but also fails if a message has arrived since a cutoff, which may be zero.
func (a *Admin) RemoveUpTo(name message.Destination, cutoff dest.Cutoff, by string,
	done func(Removed, error)) {
	switch now := a.Cutoff(name); {
	case cutoff.IsZero(), now.IsZero(), now == cutoff:
		a.Remove(name, by, done)
	case !cutoff.IsOfSameQueue(&now):
		done(Removed{}, errCountedEarlier(name))
	default:
		done(Removed{}, message.Errorf(message.IllegalState, "%s was not deleted, because messages have"+
			" arrived since it was counted; look at it again", name))
	}
}

// Cutoff returns the present cutoff of a queue, or the zero value if there is no such queue.
func (a *Admin) Cutoff(name message.Destination) dest.Cutoff {
	return a.dests.Cutoff(a.dests.Find(name))
}

// RemoveSubscription deletes a durable subscription. It fails with an error of kind NotFound if
// there is none, and of kind IllegalState if it is in use.
func (a *Admin) RemoveSubscription(clientID, name, by string, done func(Removed, error)) {
	s := a.dests.FindDurable(clientID, name)
	switch {
	case s == nil:
		done(Removed{}, message.Errorf(message.NotFound, "broker %s has no durable subscription %s of"+
			" client %s", a.rt.Name, name, clientID))
		return
	case s.InUse():
		done(Removed{}, message.Errorf(message.IllegalState, "durable subscription %s is in use: its"+
			" consumer is connected from %s", s, s.User()))
		return
	}
	out := Removed{Dropped: s.Size(), Remark: s.PreparedRemark()}
	if s.Elsewhere && out.Remark == "" {
		out.Remark = "other brokers have this shared subscription too, so it returns here until it is" +
			" removed there"
	}
	a.rt.Counts.Reasons[message.Unsubscribed] += out.Dropped
	s.Delete()
	a.logWhenDurable(event.Event{Reason: message.Unsubscribed, Dest: s.Dest.Name, By: by,
		Count: out.Dropped, Text: "durable subscription " + s.String() + " removed" + out.text()},
		func() { done(out, nil) })
}

// Pause stops or resumes the deliveries of a queue to consumers and bridges. done is called when
// that is stored.
func (a *Admin) Pause(name message.Destination, paused bool, by string, done func(error)) {
	d := a.dests.Find(name)
	switch {
	case name.IsTopic():
		done(message.Errorf(message.IllegalState, "%s is a topic; only queues can be paused", name))
		return
	case d == nil:
		done(a.dests.NotFound(name))
		return
	}
	a.journal.SetPaused(&d.State, paused)
	text := "resumed"
	if paused {
		text = "paused"
	}
	a.logWhenDurable(event.Event{Dest: name, By: by, Text: text}, func() { done(nil) })
}

// CloseConnection closes the connection with that client id or connection id. Its unacknowledged
// messages return to their queues. A failover client or a bridge connects again.
func (a *Admin) CloseConnection(id, by string) error {
	c := cmp.Or(a.conns.ByClientID(id), a.conns.ByID(message.ConnectionID(id)))
	if c == nil {
		return message.Errorf(message.NotFound, "broker %s has no connection with the client id or"+
			" connection id %s", a.rt.Name, id)
	}
	a.rt.Emit(event.Event{Kind: event.AdminAction, By: by,
		Text: "closed the connection of client " + c.ClientID + " at " + c.Remote.Address})
	c.Close("closed by an operator")
	return nil
}

// CloseClients closes the connections of all clients outside the broker's process, for a reason
// code. The bridges of peers stay connected.
func (a *Admin) CloseClients(reason message.Reason, why string) {
	for _, c := range slices.Clone(a.conns.All()) {
		if !c.IsBridge && !c.Remote.InProcess {
			c.CloseFor(reason, why)
		}
	}
}

// Adopted logs that package bridge has given an orphaned network durable subscription to a bridge.
func (a *Admin) Adopted(p *network.NetworkDurable, by string, done func()) {
	a.logWhenDurable(event.Event{Reason: message.Orphaned, Dest: p.Topic, By: by, Count: p.Size,
		Text: "durable subscription " + p.String() + " adopted by connector " + p.Connector}, done)
}

// Retired logs that an operator has retired a peer.
func (a *Admin) Retired(p network.KnownPeer, by string, done func()) {
	a.logWhenDurable(event.Event{By: by, Peer: p.Name,
		Text: "retired broker " + p.Name + " (" + string(p.ID) + ")"}, done)
}
