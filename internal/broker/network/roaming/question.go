package roaming

import (
	"encoding/json"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// A question about a queue travels as a notice, so it follows the asker's advisories and takes
// every route. A broker replies to each copy, along that copy's path. One link that is silent
// therefore hides no broker, and a message that moves between two brokers meanwhile is seen on one
// of them.

// question is the part of a notice that asks.
type question struct {
	Queue string          `json:"queue"`
	Text  json.RawMessage `json:"text"`
}

// allows reports whether the user of a link has a right to the queue.
func (q *question) allows(n *neighbour, right access.Right) bool {
	return n.Rights.Has(right, message.Destination{Kind: message.Queue, Name: q.Queue})
}

// reply is the JSON of a reply.
type reply struct {
	Key  uint64          `json:"key"` // of the notice
	Text json.RawMessage `json:"text"`
}

// QuestionHandler returns the reply to another broker's question, or nil if it has nothing to say.
// Both are JSON.
type QuestionHandler func(from message.BrokerID, queue string, text []byte) []byte

// HandleQuestions sets the receiver of other brokers' calls of Ask.
func (w *Network) HandleQuestions(h QuestionHandler) { w.notices.answer = h }

// Ask sends a question, which is JSON, to the brokers that may have a queue. It calls heard for
// each reply, possibly several times for one broker. In a later event it calls done, when all
// brokers have had the question or EchoTimeout is over.
func (w *Network) Ask(queue string, text []byte, heard func(from message.BrokerID, text []byte),
	done func()) {
	x := w.newNotice()
	x.Notice.Question = &question{Queue: queue, Text: text}
	w.expectReplies(x, heard)
	w.passNotice(x, func(bool) {
		delete(w.notices.asked, x.Notice.Key)
		w.rt.Soon(done)
	})
}

// expectReplies passes the replies to a notice to heard, until its key is deleted from asked.
func (w *Network) expectReplies(x *command, heard func(from message.BrokerID, text []byte)) {
	if w.notices.asked == nil {
		w.notices.asked = map[uint64]func(message.BrokerID, []byte){}
	}
	w.notices.asked[x.Notice.Key] = heard
}

// reply sends JSON to the origin of a notice, back along its path.
func (w *Network) reply(to *command, text []byte) {
	w.sendAlong(&command{Reply: &reply{Key: to.Notice.Key, Text: text}, Hops: maxHops}, to.Path)
}

// answerAndPass replies before a notice goes on, and again when the brokers behind this one have
// replied. A message that came from them in between would otherwise be in no reply.
func (w *Network) answerAndPass(x *command, done func(doubt bool)) {
	w.onQuestion(x)
	hasGoneOn := false
	w.passNotice(x, func(doubt bool) {
		if hasGoneOn && !doubt {
			w.onQuestion(x)
		}
		done(doubt)
	})
	hasGoneOn = true
}

func (w *Network) onQuestion(x *command) {
	q, from := x.Notice.Question, x.route()
	if q == nil || w.notices.answer == nil {
		return
	}
	if text := w.notices.answer(from.Broker(), q.Queue, q.Text); text != nil {
		w.reply(x, text)
	}
}

func (w *Network) onReply(x *command) {
	if heard := w.notices.asked[x.Reply.Key]; heard != nil {
		heard(x.route().Broker(), x.Reply.Text)
	}
}
