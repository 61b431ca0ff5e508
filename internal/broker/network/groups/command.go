package groups

import (
	"cmp"
	"encoding/json"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// This file has the commands between neighbours; see docs/contributing/bridge-protocol.md.

const (
	commandKind      = "groups"
	maxQuestionBytes = 1 << 20
	maxAnswerBytes   = 64 << 20
)

// command is the JSON of a command. Without an ID, it only shows that the sender answers censuses
// and is responsive. With an ID but neither a query nor an answer, it is a marker (flood.go).
type command struct {
	Clock      orderTime `json:"clock"`
	ID         uint64    `json:"id,omitempty"`
	Queue      string    `json:"queue,omitempty"`
	Question   *question `json:"question,omitempty"`
	Answer     *answer   `json:"answer,omitempty"`
	IsRelinked bool      `json:"relinked,omitempty"` // a link has opened or closed somewhere
	// Markers are the IDs of censuses that the sender announces without asking (markers.go).
	Markers []uint64 `json:"markers,omitempty"`
	// HasSameAsked means that Question.Asked is omitted, as it equals that of the link's last query.
	HasSameAsked bool `json:"same,omitempty"`
	// IsOneGroup tells a spoke that Queue is one group on its hub; see SendMode.
	IsOneGroup bool `json:"exclusive,omitempty"`

	answeredQueue string // the queue that Answer is about; it is not sent
}

type question struct {
	Asker      message.BrokerID   `json:"asker"`
	Groups     []key              `json:"groups"`         // sorted
	Held       []key              `json:"held,omitempty"` // groups of the asker's own consumers
	IsOneGroup bool               `json:"exclusive,omitempty"`
	HasChanged bool               `json:"changed,omitempty"` // consumers or routes have changed
	AsksAll    bool               `json:"all,omitempty"`     // ask all neighbours that share the queue
	Asked      []message.BrokerID `json:"asked"`             // the brokers that are sent the query
	// Number is this census's serial number at the asker. The asker's censuses of this queue with
	// numbers below Oldest have ended.
	Number uint64 `json:"number,omitempty"`
	Oldest uint64 `json:"oldest,omitempty"`
	// IsNarrow means that the query goes only toward the brokers that have a part in the queue.
	IsNarrow bool `json:"narrow,omitempty"`
	// Stalls are the messages at which idle subscribers wait for another broker's unread blocks.
	Stalls []groupTime `json:"stalls,omitempty"`
	// Selectors are the hashed selectors of the asker's consumers, by which a broker can tell that its
	// route to the asker is outdated.
	Selectors []selectorHash `json:"selectors,omitempty"`
	// IsSparing means that the asker has default settings (sparing.go). Opens then has its oldest
	// message of each group that one of its consumers may be about to get.
	IsSparing bool        `json:"sparing,omitempty"`
	Opens     []groupTime `json:"opens,omitempty"`

	// Sends are the groups for which a sender waits, sorted. The other brokers lose their send grants
	// for these groups and for the whole queue. With RecallsAll, they lose all their grants.
	Sends      []key `json:"sends,omitempty"`
	RecallsAll bool  `json:"recall,omitempty"`
	// Claims are the send grants that the asker wants. noGroup stands for the whole queue.
	Claims []key `json:"claims,omitempty"`

	// Kept has the oldest stored message of each group on a broker that is stopping. noGroup stands
	// for all groups.
	Kept []groupTime `json:"kept,omitzero"`

	// origins, unless nil, are the one-hop spokes from which all messages of Groups have come, and
	// spared the other such spokes with consumers. Only the asker has them.
	origins map[message.BrokerID]bool
	spared  []message.BrokerID
}

type groupTime struct {
	Group key       `json:"group"`
	Time  orderTime `json:"stamp"`
}

type answer struct {
	Reports []report `json:"reports,omitempty"`
	// IsIncomplete means that a link has closed or become unresponsive during the census.
	IsIncomplete bool `json:"incomplete,omitempty"`
}

type neighbour struct {
	*channels.Link
	parts     channels.Parts
	takesPart bool
	// isOverdue means that a census has given up waiting for the neighbour, which is not asked again
	// before it has answered.
	isOverdue bool
	awaitedBy []*visit

	hasAsked bool // it has sent a query since it was last told of a changed link
	wasAsked bool // this broker has sent it a query
	// askedIn and askedOut are the Asked lists of the last queries from the neighbour and to it.
	askedIn, askedOut []message.BrokerID
}

func queueNamed(name string) message.Destination {
	return message.Destination{Kind: message.Queue, Name: name}
}

// shares reports whether a link carries a queue, and its user has a permission for that queue here.
func (n *neighbour) shares(name string) bool {
	d := queueNamed(name)
	if !n.takesPart || !n.Terms.Permits(d) {
		return false
	}
	// A false answer can hold up the queue, but so could any user who may consume from that queue.
	return n.Permissions.Has(access.Read, d) ||
		(n.Trusted && n.Receives && n.Permissions.Has(access.Write, d))
}

func (t *Table) send(n *neighbour, x command) {
	x.Clock = t.clock.next()
	text, _ := json.Marshal(x) // it cannot fail
	// The command keeps its position among the queue's messages, because a census must see those sent
	// before it, and no later ones. A marker must also not be overtaken by a later confirmation.
	order := message.Order{IsBarrier: true}
	if queue := cmp.Or(x.Queue, x.answeredQueue); queue != "" {
		order.Follows = queueNamed(queue)
	}
	n.SendInParts(commandKind, string(text), order)
}

// SendClock sends this broker's clock to a spoke that has just created a queue, and so was left out
// of the censuses that would have advanced the spoke's clock.
func (t *Table) SendClock(l *channels.Link) {
	if n := t.byLink[l]; n != nil && t.Runtime.Roaming {
		t.send(n, command{})
	}
}

// SendMode tells a spoke that has just reported a queue if that queue is one group. The spoke has
// missed the advisories of earlier exclusive consumers, and the censuses. Between two such
// consumers, it would otherwise confirm sends without ordering them.
func (t *Table) SendMode(l *channels.Link, queue string) {
	n, o := t.byLink[l], t.find(queue)
	if n != nil && o != nil && o.isOneGroup && n.shares(queue) {
		t.send(n, command{Queue: queue, IsOneGroup: true})
	}
}

func (t *Table) onOneGroup(from *neighbour, queue string) {
	d := t.Dests.Find(queueNamed(queue))
	if d != nil && t.Runtime.Roaming && d.LeasesGroups() && from.shares(queue) {
		t.open(d).hearOneGroup()
	}
}

func (t *Table) linkOpened(l *channels.Link) {
	t.linkChangedAt = t.Runtime.Mono()
	n := &neighbour{Link: l}
	t.neighbours = append(t.neighbours, n)
	t.byLink[l] = n
	t.send(n, command{}) // the peer learns that this broker answers censuses
	t.reviewDefaultOwners()
}

func (t *Table) linkClosed(l *channels.Link) {
	t.linkChangedAt = t.Runtime.Mono()
	n := t.byLink[l]
	if n == nil {
		return
	}
	delete(t.byLink, l)
	lists.Remove(&t.neighbours, n)
	t.reviewDefaultOwners()
	t.noteRelink(nil)
	for _, v := range n.awaitedBy {
		if o := t.find(v.queue); o != nil && v.question.Asker == o.self() {
			o.expected = append(o.expected, n.Peer)
		}
	}
}

func (t *Table) onCommand(l *channels.Link, body string) (valid bool) {
	n := t.byLink[l]
	if n == nil {
		return true
	}
	limit := maxQuestionBytes
	if len(n.awaitedBy) > 0 || n.isOverdue || n.Trusted {
		limit = maxAnswerBytes
	}
	text, valid := n.parts.Add(body, limit)
	if text == "" {
		return valid
	}
	var x command
	if json.Unmarshal([]byte(text), &x) != nil {
		return false
	}
	t.clock.observe(x.Clock, n.Trusted)
	if !n.takesPart || (n.isOverdue && x.Answer != nil) { // earlier censuses have missed n
		n.takesPart = true
		n.isOverdue = false
		t.linkOpenedAt = t.clock.next()
		t.noteRelink(nil)
	}
	switch {
	case x.IsRelinked:
		// A broker sends IsRelinked only to brokers that have queried it. A peer without a permission for
		// any queue with groups is never queried, and must not end the send grants of those queues.
		if n.wasAsked {
			t.noteRelink(n)
		}
	case x.Answer != nil:
		if i := slices.IndexFunc(n.awaitedBy, func(v *visit) bool { return v.id == x.ID }); i >= 0 {
			t.collect(n.awaitedBy[i], n, x.Answer)
		}
	case x.Question != nil:
		return t.onQuestion(n, &x)
	case x.IsOneGroup:
		t.onOneGroup(n, x.Queue)
	case x.ID != 0:
		t.onMarkers(n, x.Queue, []uint64{x.ID})
	case x.Markers != nil:
		t.onMarkers(n, x.Queue, x.Markers)
	}
	return true
}
