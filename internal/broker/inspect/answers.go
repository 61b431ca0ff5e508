package inspect

import (
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file has the findings about the question --clients: a peer has another answer, or a client
// id is on two brokers although nobody has answered.

// answerCommand is the kind of the command by which a broker tells a peer its answer.
const answerCommand = "answer"

// Answers knows the answers of the linked peers. Only findings depend on them.
type Answers struct {
	own    network.Answer
	byLink map[*channels.Link]network.Answer
}

// NewAnswers begins to compare a broker's answer with those of its peers. A broker without an
// answer only replies, so a network without answers sends nothing.
func NewAnswers(links *channels.Table, own network.Answer) *Answers {
	a := &Answers{own: own, byLink: map[*channels.Link]network.Answer{}}
	if own == "" {
		return a
	}
	links.Handle(answerCommand, a.onAnswer)
	links.Closed.Add(func(l *channels.Link) { delete(a.byLink, l) })
	if own != network.NoAnswer {
		links.Opened.Add(func(l *channels.Link) { l.Send(answerCommand, string(own)) })
	}
	return a
}

func (a *Answers) onAnswer(from *channels.Link, body string) (valid bool) {
	answer := network.Answer(body)
	isKnown := answer == network.AnyBroker || answer == network.OwnBroker || answer == network.NoAnswer
	if !isKnown || answer == a.own { // a later release may have further answers
		return true
	}
	if _, hasReplied := a.byLink[from]; a.own == network.NoAnswer && !hasReplied {
		from.Send(answerCommand, string(a.own))
	}
	a.byLink[from] = answer
	return true
}

// differences has one warning that names the peers with another answer, if there are any.
func (a *Answers) differences() []Failing {
	var peers []string
	for l, answer := range a.byLink {
		peers = append(peers, l.PeerName+" has "+wordsFor(answer))
	}
	if len(peers) == 0 {
		return nil
	}
	slices.Sort(peers)
	peers = slices.Compact(peers) // two brokers may have several links
	if more := len(peers) - maxNamedPeers; more > 0 {
		peers = append(peers[:maxNamedPeers], "and "+plural.Of(more, "other peer")+" too")
	}
	return []Failing{{Severity: Warning, Reason: message.AnswersDiffer,
		Text: "this broker has " + wordsFor(a.own) + ", but " + strings.Join(peers, ", ") +
			"; the backlog of a client that changes between them may wait on its old broker",
		Fix: message.AnswersDiffer.Releases()}}
}

func wordsFor(answer network.Answer) string {
	if answer == network.NoAnswer {
		return "no answer for --clients"
	}
	return "--clients=" + string(answer)
}

// sharedIDs collects, during a scan, the durable subscriptions that have a namesake on another
// broker, and no finding of their own. Such a finding names both answers already.
type sharedIDs struct {
	count int
	first string // describes the first of them
}

func (s *sharedIDs) add(j *judge, d *dest.Destination, v verdict) {
	sub := d.Durable
	if sub == nil || !sub.MayBeAbandoned || v.severity != Fine || j.Answers.own != network.NoAnswer {
		return
	}
	s.count++
	if s.count == 1 {
		s.first = "durable subscription " + sub.String() + " is also on broker " + sub.SeenOn
	}
}

func (s *sharedIDs) findings() []Failing {
	if s.count == 0 {
		return nil
	}
	return []Failing{{Severity: Notice, Reason: message.ClientsUnknown,
		Text: "the client id of " + plural.Of(s.count, "durable subscription") + " is also in use on" +
			" another broker, and each of the two brokers delivers all messages",
		Details: s.first, Fix: message.ClientsUnknown.Releases()}}
}
