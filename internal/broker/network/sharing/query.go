package sharing

import (
	"bytes"
	"encoding/json"
	"slices"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// This file has the commands about loans in doubt, and how a borrower answers a query.

// The body of each of these commands is a keysCommand.
const (
	// kindQuery asks what has become of loans. Each key is answered once, when its loan has ended.
	kindQuery = "share-query"
	// kindConsumed answers that a member has consumed the queried loans.
	kindConsumed = "share-consumed"
	// kindReturned answers that no member on or behind this broker holds or has consumed the loans.
	kindReturned = "share-returned"
)

// keysPerCommand keeps a keysCommand with the longest name below maxCommandBytes.
const keysPerCommand = 512

// loanKey identifies a message in a group, on every broker.
type loanKey message.DedupKey

const keyBytes = len(loanKey{})

// keyOfLoan returns a message's key. It includes the topic, because a wildcard can match two topics
// of one composite send.
func (g *group) keyOfLoan(m *message.Message) loanKey {
	return loanKey(message.DedupKeyAfter(m, topicNamed(g.name+" "+m.Destination.Name), 0))
}

func compareKeys(a, b loanKey) int { return bytes.Compare(a[:], b[:]) }

func joinKeys(keys []loanKey) (joined []byte) {
	for _, k := range keys {
		joined = append(joined, k[:]...)
	}
	return joined
}

func splitKeys(joined []byte) (keys []loanKey, valid bool) {
	if len(joined)%keyBytes != 0 {
		return nil, false
	}
	for k := range slices.Chunk(joined, keyBytes) {
		keys = append(keys, loanKey(k))
	}
	return keys, true
}

type keysCommand struct {
	Group string `json:"group"`
	// Via lists the brokers that the messages or their query have passed. The query is not relayed to
	// those brokers, because they wait for its answer.
	Via  []message.BrokerID `json:"via,omitempty"`
	Keys []byte             `json:"keys"`
}

// batch collects the keys of one keysCommand until the end of the loop iteration.
type batch struct {
	kind, group string
	via         []message.BrokerID
	keys        []loanKey
}

func (t *Table) sendKey(l *link, kind, group string, via []message.BrokerID, key loanKey) {
	if len(l.batches) == 0 {
		t.Runtime.Soon(l.sendBatches)
	} else if b := l.batches[len(l.batches)-1]; b.takes(kind, group, via) {
		b.keys = append(b.keys, key)
		return
	}
	l.batches = append(l.batches, &batch{kind: kind, group: group, via: via, keys: []loanKey{key}})
}

func (b *batch) takes(kind, group string, via []message.BrokerID) bool {
	isSame := b.kind == kind && b.group == group && slices.Equal(b.via, via)
	return isSame && len(b.keys) < keysPerCommand
}

// behindLoans keeps a command behind all topic messages on its link, and so behind the loans.
var behindLoans = message.Order{Follows: message.AllTopics}

func (l *link) sendBatches() {
	for _, b := range l.batches {
		c := keysCommand{Group: b.group, Via: b.via, Keys: joinKeys(b.keys)}
		text := encode(c)
		for len(text) > maxCommandBytes { // a client can forge a broker path of any length
			c.Via = c.Via[(len(c.Via)+1)/2:]
			text = encode(c)
		}
		// A query must not overtake the loans that it asks about.
		l.SendInOrder(b.kind, string(text), behindLoans)
	}
	l.batches = nil
}

func parseKeys(body string) (c keysCommand, keys []loanKey, valid bool) {
	if json.Unmarshal([]byte(body), &c) != nil || !validName(c.Group) {
		return c, nil, false
	}
	keys, valid = splitKeys(c.Keys)
	return c, keys, valid && len(keys) <= keysPerCommand
}

func (t *Table) reply(asker *link, group string, key loanKey, consumed bool) {
	kind := kindReturned
	if consumed {
		kind = kindConsumed
	}
	t.sendKey(asker, kind, group, nil, key)
}

func (t *Table) onQuery(l *link, body string) bool {
	c, keys, valid := parseKeys(body)
	if !l.Receives || !valid {
		return false
	}
	t.doubtAnswers(l.Peer) // the peer has lost a link, which may still seem open here
	g := t.byName[c.Group]
	via := slices.Concat(c.Via, []message.BrokerID{l.Peer, t.Runtime.ID})
	for _, key := range keys {
		isOpen := g != nil && g.loans.open[key] != nil
		switch {
		case !isOpen && t.consumed.has(key): // an open loan would be a later message with the same id
			t.reply(l, c.Group, key, true)
		case g == nil || !g.answerLater(l, key, via):
			t.reply(l, c.Group, key, false)
		}
	}
	return true
}

// answerQueriesOnly sets up a broker without advisorySupport. It shares no group, but its peers may
// ask about loans from before advisorySupport was turned off.
func (t *Table) answerQueriesOnly() {
	t.Channels.Handle(kindQuery, func(from *channels.Link, body string) bool {
		return len(body) <= maxCommandBytes && t.onQuery(&link{Link: from}, body)
	})
}

// answerLater reports whether a member may still have a queried loan. If so, the query is answered
// once the loan's outcome is known.
func (g *group) answerLater(asker *link, key loanKey, via []message.BrokerID) bool {
	b := g.loans.open[key]
	switch {
	case b == nil:
		return g.passQueryOn(asker, key, via)
	case b.from != asker.Peer: // the loan came from another peer, which sends its own query
		return false
	}
	b.asker = asker
	return true
}

func (t *Table) onReply(l *link, body string, consumed bool) bool {
	c, keys, valid := parseKeys(body)
	if !l.Forwards || !valid {
		return false
	}
	if g := t.byName[c.Group]; g != nil {
		if p := g.borrowerOf(l.Peer); p != nil {
			g.resolve(p, keys, consumed)
		}
	}
	return true
}
