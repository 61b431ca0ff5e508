package groups

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// senders are the sends and commits that wait for a census. Before a message gets its order time, a
// census recalls another broker's send grant. Afterwards, a census moves the other brokers' clocks
// past that time, and tells the group's owner that a message is under way.
type senders struct {
	waiting []sender // oldest first
	// isSent has the groups of the next census for which a sender waits.
	isSent map[key]bool
}

type sender struct {
	group    key
	time     orderTime // only a census that begins after this time lets the sender proceed
	isRecall bool
	proceed  func()
}

// ordersSends reports whether a queue keeps the order of sends to different brokers.
func (t *Table) ordersSends(d *dest.Destination) bool {
	return t.Runtime.Roaming && d.LeasesGroups() && !d.Policy.IgnoresGroupOrder
}

// Recall implements dest.MessageGroups.
func (t *Table) Recall(d *dest.Destination, m *message.Message, w dest.Awaiter) {
	if !t.ordersSends(d) {
		return
	}
	o := t.orderFor(d, m)
	if o == nil {
		return
	}
	k := o.keyOf(m)
	if k == noGroup {
		return
	}
	o.keepPart()
	o.noteSend(k)
	shares := func(n *neighbour) bool { return n.shares(d.Name.Name) }
	if o.needsRecall(k) && slices.ContainsFunc(t.neighbours, shares) {
		o.addSender(sender{group: k, time: t.clock.next(), isRecall: true, proceed: w.Await()})
	}
}

// Announce implements dest.MessageGroups.
func (t *Table) Announce(to dest.Target, await func() (confirm func())) {
	o := orderOf(to.Dest)
	k := o.keyOf(to.Message)
	if k == noGroup || !t.ordersSends(to.Dest) {
		return
	}
	if r := o.heldGrant(k); r != nil {
		r.usedAt = max(r.usedAt, to.Message.Arrival)
		return
	}
	o.addSender(sender{group: k, time: to.Message.Arrival, proceed: await()})
}

func (o *order) addSender(s sender) {
	o.waiting = append(o.waiting, s)
	o.wantFor(s)
	o.schedule()
}

func (o *order) wantFor(s sender) {
	o.isSent[s.group] = true
	o.want(s.group)
}

// releaseSenders lets the senders proceed that have waited for c, a complete census.
func (o *order) releaseSenders(c *census) {
	var done []func() // called after the loop, because each may cause the next send
	o.waiting = slices.DeleteFunc(o.waiting, func(s sender) bool {
		_, isNamed := slices.BinarySearch(c.question.Sends, s.group)
		isDone := (isNamed && c.askedAt > s.time) || (s.isRecall && !o.needsRecall(s.group))
		if isDone {
			done = append(done, s.proceed)
		}
		return isDone
	})
	for _, proceed := range done {
		proceed()
	}
}
