package inquiry

import (
	"encoding/json"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

// hopwire move leaves a message in its queue if no subscriber of the target topic selects it. But
// the message also crosses to a neighbour that has a durable subscriber, and a virtual destination
// of that neighbour may put it into a queue. This file asks for which messages that holds.

// forwardsKind is the kind of a forwardsCommand.
const forwardsKind = "forwards"

// maxSelectorBytes keeps an answer within the size of a command, even if JSON escapes each byte.
const maxSelectorBytes = 8 << 10

// forwardsCommand is the JSON of a question, which has a Topic, or of its answer.
type forwardsCommand struct {
	ID        uint64   `json:"id"`
	Topic     string   `json:"topic,omitempty"`
	Selectors []string `json:"selectors,omitempty"` // see virtual.Table.QueueSelectors
}

func sendForwards(l *channels.Link, c forwardsCommand) {
	body, _ := json.Marshal(c) // it cannot fail for these types
	l.Send(forwardsKind, string(body))
}

// forwardsQuestion is an open question.
type forwardsQuestion struct {
	link *channels.Link
	wait *channels.Wait
	done func([]*selector.Selector)
}

// AskAboutForwards implements admin.Neighbours.
func (x *Exchange) AskAboutForwards(topic *dest.Destination, done func([]*selector.Selector)) {
	var all []*selector.Selector
	left := 1
	finishOne := func() {
		left--
		if left == 0 {
			done(all)
		}
	}
	for _, h := range topic.PeerBindings {
		for _, l := range x.channels.To(h.Sub.Metadata.Peer) {
			if l.Forwards && l.Terms.Permits(topic.Name) {
				left++
				x.askLinkAboutForwards(l, topic.Name, func(selectors []*selector.Selector) {
					all = append(all, selectors...)
					finishOne()
				})
				break
			}
		}
	}
	finishOne()
}

func (x *Exchange) askLinkAboutForwards(l *channels.Link, topic message.Destination,
	done func([]*selector.Selector)) {
	x.lastID++
	id := x.lastID
	sendForwards(l, forwardsCommand{ID: id, Topic: topic.Name})
	wait := l.Await("a virtual destination", func() {
		delete(x.forwards, id)
		done(nil)
	})
	x.forwards[id] = &forwardsQuestion{link: l, wait: wait, done: done}
}

func (x *Exchange) onForwards(l *channels.Link, body string) (valid bool) {
	var c forwardsCommand
	if json.Unmarshal([]byte(body), &c) != nil {
		return false
	}
	if c.Topic != "" {
		sendForwards(l, forwardsCommand{ID: c.ID, Selectors: x.queueSelectors(l, c.Topic)})
	} else if q := x.forwards[c.ID]; q != nil && q.link == l {
		delete(x.forwards, c.ID)
		q.wait.Stop()
		var selectors []*selector.Selector
		for _, text := range c.Selectors {
			if parsed, err := selector.Parse(text); err == nil {
				selectors = append(selectors, parsed)
			}
		}
		q.done(selectors)
	}
	return true
}

// queueSelectors answers a peer. A selector that it leaves out only keeps a message in its queue.
func (x *Exchange) queueSelectors(asker *channels.Link, name string) []string {
	topic := message.Destination{Kind: message.Topic, Name: name}
	isPlain := dest.CheckName(topic) == nil && !topic.IsComposite() && !topic.IsPattern()
	if !isPlain || !asker.Permissions.Has(access.Write, topic) {
		return nil
	}
	selectors := x.dests.Virtual().QueueSelectors(topic)
	size := 0
	for i, text := range selectors {
		if size += len(text) + 1; size > maxSelectorBytes {
			return selectors[:i]
		}
	}
	return selectors
}
