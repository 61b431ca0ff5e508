package mqtt

import (
	"cmp"
	"log/slog"
	"strings"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
)

// ActiveMQ's prefetch sizes.
const (
	topicPrefetch   = 32767
	durablePrefetch = 100
	queuePrefetch   = 1000
)

// subscription is the consumer of one topic filter.
type subscription struct {
	// The fields of this group never change, so the encoder may read them.
	peer     *peer
	virtual  bool // the connector has virtualStrategy
	prefixed bool // the client does not see the prefix of virtual topics
	verbatim bool // the filter has control characters, so the client expects them in topics

	options    *sessions.Subscription // replaced, but never modified
	consumer   message.ConsumerID
	skipDollar bool // the filter begins with a wildcard, which must not match "$"
	closed     bool
}

// counted reports whether the subscription is a non-durable topic consumer. The broker never
// redelivers to such a consumer, so it only counts the deliveries.
func (s *subscription) counted() bool { return s.options.Durable == "" && s.options.Queue == "" }

var subscribeCodes = map[message.ErrorKind]code{message.Denied: notAuthorized,
	message.InvalidDestination: invalidFilter, message.Limit: quotaExceeded,
	message.IllegalState: quotaExceeded}

// changeSubscriptions executes a SUBSCRIBE or UNSUBSCRIBE. It answers when the changes are durable,
// and holds back deliveries until then, so that a SUBACK precedes its messages.
func (c *connection) changeSubscriptions(p *subscribePacket) {
	ack := &reply{kind: p.kind + 1, id: p.id, details: &details{codes: make([]code, len(p.requests))}}
	c.out.holds++
	due := countdown{left: 1, done: func() {
		c.send(ack)
		c.out.holds--
		c.pump()
	}}
	for i, q := range p.requests {
		var refused *refusal
		switch {
		case c.closing:
			return
		case !validFilter(q.Filter):
			refused = refuse(invalidFilter, "%.80q is not a topic filter", q.Filter)
		case p.kind == unsubscribe:
			ack.codes[i] = c.unsubscribe(q.Filter)
		default:
			ack.codes[i], refused = c.subscribe(q, &due)
		}
		if refused != nil {
			c.client.CountRefusal(refused)
		}
		switch {
		case refused == nil:
		case refused.code == notAuthorized && c.peer.version == v31:
			// 3.1 has no code for a failure, and its clients take 0x80 for a broken packet.
			ack.codes[i] = code(q.QoS)
		default:
			ack.codes[i], ack.reason = refused.code, cmp.Or(ack.reason, refused.text)
		}
	}
	c.state.WhenStored(due.tick)
}

// countdown calls done at the last tick.
type countdown struct {
	left int
	done func()
}

func (n *countdown) tick() {
	if n.left--; n.left == 0 {
		n.done()
	}
}

// subscribe adds one subscription and returns the granted QoS. If it opens a consumer, it makes due
// wait for the broker's response.
func (c *connection) subscribe(q request, due *countdown) (code, *refusal) {
	sub, old, open := c.plan(q), c.state.Subscription(q.Filter), c.subscriptions[q.Filter]
	switch {
	case old == nil && c.state.SubscriptionCount() >= maxSubscriptions:
		return 0, refuse(quotaExceeded, "a session may have %d subscriptions", maxSubscriptions)
	case len(q.Filter) > maxName:
		return 0, refuse(invalidFilter, "the filter is longer than %d bytes", maxName)
	case old != nil && (old.KeepsOwn() || !sub.KeepsOwn()):
		// Keep the old durable subscription or queue even if the QoS changes, so that its pending
		// messages are not lost.
		sub.Topic, sub.Durable, sub.Queue = old.Topic, old.Durable, old.Queue
	default:
		open = nil
		// The messages on the device's previous broker need the same kind of subscription here.
		if previous := c.state.Previous(q.Filter); previous != nil && previous.KeepsOwn() {
			sub.Topic = previous.Topic
			sub.Queue = previous.Queue
			sub.Durable = ""
			if previous.Queue == "" {
				sub.Durable = sessions.DurableName(sub.Filter, max(1, sub.QoS))
			}
		}
	}
	retained := !sub.Shared && (q.retained == retainedAlways ||
		q.retained == retainedIfNew && old == nil)
	if open == nil {
		// A retroactive consumer also receives the retained messages of other brokers.
		retroactive := retained && sub.Queue == ""
		retained = retained && !retroactive
		var failure *message.Throwable
		replaced := c.subscriptions[q.Filter]
		due.left++
		open = c.open(sub, retroactive, func(err *message.Throwable) {
			failure = err
			due.tick()
		})
		if failure != nil { // a refusal is reported before open returns
			c.forget(open)
			if replaced != nil {
				c.subscriptions[q.Filter] = replaced
			}
			return 0, refusalOf(failure, subscribeCodes)
		}
		if replaced != nil {
			c.close(replaced)
		}
	}
	if c.closing {
		return 0, nil
	}
	open.options = sub
	c.state.Subscribe(sub)
	if retained {
		c.client.Execute(&message.SendRetained{Consumer: open.consumer, Topic: topicOf(sub)}, nil)
	}
	return code(sub.QoS), nil
}

func topicOf(s *sessions.Subscription) message.Destination {
	return message.Destination{Kind: message.Topic, Name: s.Topic}
}

// plan builds the Subscription for a request, and chooses the durable subscription or queue, if
// any, that holds its messages.
func (c *connection) plan(q request) *sessions.Subscription {
	sub := new(q.Subscription)
	filter, shared := cutShare(sub.Filter)
	topic := c.destination(filter)
	sub.Topic = topic.Name
	if c.peer.isBridge {
		sub.NoLocal = !shared
		sub.RetainAsPublished = true
	}
	switch {
	case shared:
		// A message that one member leaves unacknowledged is redelivered to another. QoS 2 forbids that,
		// so at most QoS 1 is granted.
		sub.Shared, sub.Durable, sub.QoS = true, sub.Filter, min(sub.QoS, 1)
	case sub.QoS == 0 || c.state.Expiry() == 0 || topic.IsAdvisory():
	default:
		queue, ok := sessions.VirtualQueue(c.clientID, sub.QoS, topic)
		if ok && hidesPrefix(sub) {
			sub.Queue = queue.Name
		} else {
			sub.Durable = sessions.DurableName(sub.Filter, sub.QoS)
		}
	}
	return sub
}

// hidesPrefix reports whether the prefix of virtual topics was added to a subscription's filter.
func hidesPrefix(s *sessions.Subscription) bool {
	filter, _ := cutShare(s.Filter)
	return s.Topic != sessions.DestinationName(shorten(filter))
}

// restore opens the consumer of a subscription that the session had before this connection. If the
// broker refuses it, the subscription keeps its messages for a later connection or SUBSCRIBE.
func (c *connection) restore(sub *sessions.Subscription) {
	var s *subscription
	s = c.open(sub, false, func(err *message.Throwable) {
		if err == nil {
			return
		}
		// s is still nil if the broker refuses before open returns.
		c.forget(cmp.Or(s, c.subscriptions[sub.Filter]))
		if err.Kind != message.Denied { // the broker logs a denial itself
			c.client.Options.Log.Warn("cannot resume an MQTT subscription", slog.String("client",
				c.clientID), slog.String("filter", sub.Filter), slog.String("error", err.Error()))
		}
	})
}

func (c *connection) open(sub *sessions.Subscription, retroactive bool,
	done func(*message.Throwable)) *subscription {
	filter, _ := cutShare(sub.Filter)
	s := &subscription{peer: c.peer, virtual: c.virtual, prefixed: hidesPrefix(sub), options: sub,
		consumer: c.client.NewConsumerID(), skipDollar: strings.IndexAny(filter, "#+") == 0,
		verbatim: !isPrintable(filter)}
	if c.subscriptions == nil {
		c.subscriptions, c.consumers = map[string]*subscription{}, map[int64]*subscription{}
	}
	c.subscriptions[sub.Filter], c.consumers[s.consumer.Value] = s, s
	info := &message.ConsumerInfo{ID: s.consumer, Destination: topicOf(sub),
		SubscriptionName: sub.Durable, Retroactive: retroactive, RetainedOnly: retroactive,
		DispatchAsync: true, PrefetchSize: topicPrefetch}
	switch {
	case sub.Queue != "":
		info.Destination = message.Destination{Kind: message.Queue, Name: sub.Queue}
		info.PrefetchSize = queuePrefetch
	case sub.Shared: // prefetch no more than the client's Receive Maximum
		info.PrefetchSize = int32(min(durablePrefetch, c.peer.window))
	case sub.Durable != "":
		info.PrefetchSize = durablePrefetch
	}
	info.PrefetchSize = cmp.Or(c.prefetch, info.PrefetchSize)
	info.PrefetchIsChosen = c.prefetch > 0
	if sub.Shared {
		c.client.Execute(message.SharedConsumerInfo{ConsumerInfo: info}, done)
	} else {
		c.client.Execute(info, done)
	}
	return s
}

func (c *connection) forget(s *subscription) {
	s.closed = true
	delete(c.consumers, s.consumer.Value)
	if c.subscriptions[s.options.Filter] == s {
		delete(c.subscriptions, s.options.Filter)
	}
}

func (c *connection) close(s *subscription) {
	c.forget(s)
	c.client.CloseConsumer(s.consumer, nil)
}

func (c *connection) unsubscribe(filter string) code {
	result := success
	if c.state.Subscription(filter) == nil {
		result = noSubscription // but a broker that cannot be reached may have one
	}
	if s := c.subscriptions[filter]; s != nil {
		c.close(s)
	}
	c.client.Defer(func() {
		if !c.closing {
			c.state.Unsubscribe(filter)
		}
	})
	return result
}
