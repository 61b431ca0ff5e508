package groups

import (
	"cmp"
	"encoding/json"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file has the commands between neighbours; see docs/contributing/bridge-protocol.md.

const (
	commandKind      = "groups"
	maxQuestionBytes = 1 << 20
	maxAnswerBytes   = 64 << 20
)

// command is the JSON of a command. Without an ID, it only shows that the sender takes part and is
// responsive. With an ID but neither a question nor an answer, it is a marker (flood.go).
type command struct {
	Clock    orderTime `json:"clock"`
	ID       uint64    `json:"id,omitempty"`
	Queue    string    `json:"queue,omitempty"`
	Question *question `json:"question,omitempty"`
	Answer   *answer   `json:"answer,omitempty"`
	// KnowsParts is set in the first command of a release that implements parties.go and grants.go.
	KnowsParts bool `json:"parts,omitempty"`
	IsRelinked bool `json:"relinked,omitempty"` // see Table.noteRelink
	// Markers are the IDs of several markers; see markers.go.
	Markers []uint64 `json:"markers,omitempty"`
	// HasSameAsked means that the question has the same Asked as the last one on the link.
	HasSameAsked bool `json:"same,omitempty"`

	answeredQueue string // the Queue of the question that Answer answers; it is not sent
}

type question struct {
	Asker      message.BrokerID   `json:"asker"`
	Groups     []key              `json:"groups"`         // sorted
	Held       []key              `json:"held,omitempty"` // those that the asker's consumers have
	IsOneGroup bool               `json:"exclusive,omitempty"`
	HasChanged bool               `json:"changed,omitempty"` // see order.noteChange
	AsksAll    bool               `json:"all,omitempty"`     // see order.knowsItsPeers
	Asked      []message.BrokerID `json:"asked"`             // the brokers that have the question
	// Number counts the asker's censuses. Its censuses of this queue below Oldest have ended.
	Number uint64 `json:"number,omitempty"`
	Oldest uint64 `json:"oldest,omitempty"`
	// IsNarrow means that the question goes only toward brokers with a part in the queue (parties.go).
	IsNarrow bool `json:"narrow,omitempty"`
	// Stalls are the messages at which idle subscribers wait for another broker's unread blocks.
	Stalls []groupTime `json:"stalls,omitzero"`
	// Selectors are those of the asker's consumers; see selectors.go.
	Selectors []selectorHash `json:"selectors,omitempty"`

	// Sends are the groups for which a sender waits, sorted. Other brokers' send grants for these
	// groups end, and so does that for the whole queue. With RecallsAll, all their grants end.
	Sends      []key `json:"sends,omitempty"`
	RecallsAll bool  `json:"recall,omitempty"`
	// Claims are the send grants that the asker wants. noGroup stands for the whole queue.
	Claims []key `json:"claims,omitempty"`

	// Kept has the oldest stored message of each group on a broker that is stopping. noGroup stands
	// for all groups.
	Kept []groupTime `json:"kept,omitzero"`
}

// isOlder reports whether release 0.6.0 has asked a question or passed it on. Later releases always
// send Stalls, even if there are none.
func (q *question) isOlder() bool { return q.Stalls == nil }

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

	knowsParts bool
	hasAsked   bool // since it was last told of a changed link
	wasAsked   bool // it has been sent the question of a census
	// askedIn and askedOut are the last question.Asked from the neighbour, and to it.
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
	// A false answer can hold up the queue, as any of its consumers could.
	return n.Permissions.Has(access.Read, d) ||
		(n.Trusted && n.Receives && n.Permissions.Has(access.Write, d))
}

func (t *Table) send(n *neighbour, x command) {
	x.Clock = t.clock.next()
	text, _ := json.Marshal(x) // it cannot fail
	// A census must see the queue's messages that were sent before it, and no later ones. Its markers
	// must also precede the responses that follow them.
	order := message.Order{IsBarrier: true}
	if queue := cmp.Or(x.Queue, x.answeredQueue); queue != "" {
		order.Follows = queueNamed(queue)
	}
	n.SendInParts(commandKind, string(text), order)
}

// SendClock sends this broker's clock to a spoke that has a new queue, and has missed its censuses.
func (t *Table) SendClock(l *channels.Link) {
	if n := t.byLink[l]; n != nil && t.Runtime.Roaming {
		t.send(n, command{})
	}
}

func (t *Table) linkOpened(l *channels.Link) {
	t.linkChangedAt = t.Runtime.Mono()
	if l.Level < network.RoamingLevel {
		return
	}
	n := &neighbour{Link: l}
	t.neighbours = append(t.neighbours, n)
	t.byLink[l] = n
	t.send(n, command{KnowsParts: true})
	t.send(n, command{}) // the greeting of release 0.6.0 keeps its bytes
}

func (t *Table) linkClosed(l *channels.Link) {
	t.linkChangedAt = t.Runtime.Mono()
	n := t.byLink[l]
	if n == nil {
		return
	}
	delete(t.byLink, l)
	lists.Remove(&t.neighbours, n)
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
	if !n.takesPart || (n.isOverdue && x.Answer != nil) { // earlier censuses have missed it
		n.takesPart = true
		n.isOverdue = false
		t.linkOpenedAt = t.clock.next()
		t.noteRelink(nil)
	}
	n.knowsParts = n.knowsParts || x.KnowsParts
	switch {
	case x.IsRelinked:
		// A broker sends this news only to those that have asked it. A peer without a permission for any
		// queue with groups is never asked, and must not end the send grants of those queues.
		if n.wasAsked {
			t.noteRelink(n)
		}
	case x.Answer != nil:
		if i := slices.IndexFunc(n.awaitedBy, func(v *visit) bool { return v.id == x.ID }); i >= 0 {
			t.collect(n.awaitedBy[i], n, x.Answer)
		}
	case x.Question != nil:
		return t.onQuestion(n, &x)
	case x.ID != 0:
		t.onMarkers(n, x.Queue, []uint64{x.ID})
	case x.Markers != nil:
		t.onMarkers(n, x.Queue, x.Markers)
	}
	return true
}
