package stomp

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
)

// ActiveMQ's default prefetch sizes.
const (
	queuePrefetch   = 1000
	browserPrefetch = 500
	durablePrefetch = 100
	topicPrefetch   = math.MaxInt16
)

type ackMode uint8

const (
	auto       ackMode = iota
	cumulative         // ack:client
	individual
)

// parseAckMode reads the header ack. As in ActiveMQ, an unknown value means auto: libraries send
// "none", "false" or the modes of other brokers. But a client that has misspelled one of the two
// client modes counts on its messages being kept until it acknowledges them, so it is refused.
func parseAckMode(value string) (ackMode, error) {
	switch value {
	case "", "auto":
		return auto, nil
	case "client":
		return cumulative, nil
	case "client-individual":
		return individual, nil
	}
	letters := strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, value)
	namesMode := strings.Contains(letters, "client") || strings.Contains(letters, "individual")
	if namesMode || isTypoOf(letters, "client") || isTypoOf(letters, "clientindividual") {
		return auto, refuse("header ack: %.40q is no mode; write client, client-individual or auto",
			value)
	}
	return auto, nil
}

// isTypoOf reports whether text differs from word only by one missing, added or wrong letter, or by
// two neighbouring letters that are swapped.
func isTypoOf(text, word string) bool {
	for text != "" && word != "" && text[0] == word[0] {
		text = text[1:]
		word = word[1:]
	}
	for text != "" && word != "" && text[len(text)-1] == word[len(word)-1] {
		text = text[:len(text)-1]
		word = word[:len(word)-1]
	}
	isSwap := len(text) == 2 && len(word) == 2 && text[0] == word[1] && text[1] == word[0]
	return isSwap || max(len(text), len(word)) <= 1
}

// subscription is a SUBSCRIBE. The encoder reads id, hasID, transformation, ackPrefix and
// info.Browser.
type subscription struct {
	id             string
	hasID          bool // a client of 1.0 need not give one
	transformation string
	info           message.ConsumerInfo
	mode           ackMode
	ackPrefix      string // the header ack up to the serial; set before the first delivery
	onlyCounted    bool   // the broker counts its acknowledgements, and does not match them
	prefixesIDs    bool   // see messageID
	polled         bool   // see mayPoll
	followsReceipt bool   // its next MESSAGE needs padding; see polling.go
	closed         bool

	unacked int         // deliveries, including those in transactions
	open    unackedList // those that are in no transaction and not in uncommitted
	// uncommitted has the deliveries whose COMMIT has failed. The client may have missed that, so the
	// cumulative ACK of a later message must not consume them.
	uncommitted unackedList
}

// subscribe opens a subscription. As in ActiveMQ, several may have the same id.
func (c *connection) subscribe(f *frame) error {
	s, err := c.parseSubscription(f)
	if err != nil {
		return err
	}
	s.info.ID = c.client.NewConsumerID()
	s.info.AckedOnDelivery = s.mode == auto
	s.prefixesIDs = c.likeActiveMQ
	s.polled = c.mayPoll(f)
	s.followsReceipt = s.polled
	s.onlyCounted = s.info.Browser || s.info.SubscriptionName == "" &&
		!slices.ContainsFunc(s.info.Destination.Split(), message.Destination.IsQueue)
	c.consumers[s.info.ID.Value] = s
	if s.hasID {
		c.subscriptions[s.id] = append(c.subscriptions[s.id], s)
	}
	info, done := s.info, c.receiptOrError(f)
	// The receipt of a durable subscription waits for the store, and no message may overtake it.
	_, hasReceipt := f.lookup("receipt")
	paused := hasReceipt && info.SubscriptionName != ""
	if paused {
		info.PrefetchSize = 0
	} else if hasReceipt && c.client.Core.Roams() {
		done = c.holdDeliveriesUntil(done)
	}
	c.client.Execute(&info, func(err *message.Throwable) {
		done(err)
		if err != nil {
			c.forgetSubscription(s)
		} else if paused {
			c.client.Execute(&message.ConsumerControl{Consumer: info.ID, Destination: info.Destination,
				Prefetch: s.info.PrefetchSize}, nil)
		}
	})
	return nil
}

// holdDeliveriesUntil keeps messages from overtaking a receipt that has to wait. A
// prefetch of 0 would do that too, but a topic's limit of pending messages may depend on it.
func (c *connection) holdDeliveriesUntil(done func(*message.Throwable)) func(*message.Throwable) {
	c.addHolds(1)
	return func(err *message.Throwable) {
		done(err)
		c.addHolds(-1)
	}
}

// addHolds changes the number of reasons for which the broker must deliver nothing more.
func (c *connection) addHolds(n int) {
	c.holds += n
	c.client.HoldDeliveries(c.holds > 0)
}

func (c *connection) parseSubscription(f *frame) (s *subscription, err error) {
	id, hasID := f.lookup("id")
	s = &subscription{id: strings.Clone(id), hasID: hasID,
		transformation: strings.Clone(f.get("transformation"))}
	to := f.get("destination")
	switch {
	case !hasID && c.version != v10:
		return nil, refuse("SUBSCRIBE needs the header id")
	case to == "":
		return nil, refuse("Invalid empty or 'null' Destination header")
	case len(s.id)+len(s.transformation) > maxName:
		return nil, refuse("the headers id and transformation exceed %d bytes", maxName)
	}
	if s.mode, err = parseAckMode(f.get("ack")); err != nil {
		return nil, err
	}
	info := &s.info
	if info.Destination, err = parseDestination(to, c.temp); err != nil {
		return nil, err
	}
	if err := setConsumerOptions(info, f); err != nil {
		return nil, err
	}
	switch durable := info.SubscriptionName != ""; {
	case durable && info.Destination.IsQueue():
		return nil, refuse("Invalid Subscription: cannot durably subscribe to a Queue destination")
	case f.get("browser") == "true" && c.version == v10:
		return nil, refuse("browsing a queue needs STOMP 1.1 or later")
	case info.PrefetchSize > 0:
	case info.Browser:
		info.PrefetchSize = browserPrefetch
	case durable:
		info.PrefetchSize = durablePrefetch
	case info.Destination.IsQueue():
		info.PrefetchSize = queuePrefetch
	default:
		info.PrefetchSize = topicPrefetch
	}
	return s, nil
}

// setConsumerOptions applies the selector and the headers that begin with "activemq.". As in
// ActiveMQ, an option with an invalid number is ignored.
func setConsumerOptions(info *message.ConsumerInfo, f *frame) error {
	info.DispatchAsync, info.Browser = true, f.get("browser") == "true"
	if selector := f.get("selector"); strings.TrimSpace(selector) != "" {
		info.Selector = "convert_string_expressions:" + selector // all headers are strings
	}
	for _, h := range slices.Backward(f.headers) { // so that the first of a name counts
		switch on := strings.EqualFold(h.value, "true"); h.name {
		case "activemq.prefetchSize":
			if n, err := number(h, 0, math.MaxInt32); err == nil {
				info.PrefetchSize = max(1, int32(n)) // a STOMP client cannot pull
			}
		case "activemq.maximumPendingMessageLimit":
			n, _ := number(h, -1, math.MaxInt32)
			info.MaximumPendingMessageLimit = int32(n)
		case "activemq.priority":
			n, _ := number(h, math.MinInt8, math.MaxInt8)
			info.Priority = int8(n)
		case "activemq.subscriptionName", "activemq.subcriptionName": // ActiveMQ knows both
			info.SubscriptionName = strings.Clone(h.value)
		case "activemq.selector":
			info.Selector = strings.Clone(h.value)
		case "activemq.noLocal":
			info.NoLocal = on
		case "activemq.exclusive":
			info.Exclusive = on
		case "activemq.retroactive":
			info.Retroactive = on
		case "activemq.browser":
			info.Browser = on
		}
	}
	return cmp.Or(checkShort(header{"selector", info.Selector}),
		checkShort(header{"activemq.subscriptionName", info.SubscriptionName}))
}

// unsubscribe closes a subscription. With activemq.subscriptionName it deletes a durable one,
// which the broker refuses while that subscription is open.
func (c *connection) unsubscribe(f *frame) error {
	if durable := f.get("activemq.subscriptionName"); durable != "" {
		c.client.Execute(&message.RemoveSubscriptionInfo{Connection: c.client.ID,
			ClientID: c.clientID, SubscriptionName: strings.Clone(durable)}, c.receiptOrError(f))
		return nil
	}
	var s *subscription
	id, hasID := f.lookup("id")
	switch same := c.subscriptions[id]; {
	case hasID && len(same) > 0:
		s = same[len(same)-1]
	case hasID:
	case c.version != v10 || f.get("destination") == "":
		return refuse("UNSUBSCRIBE needs the header id")
	default:
		to, err := parseDestination(f.get("destination"), c.temp)
		if err != nil {
			return err
		}
		s = c.oldestOf(to)
	}
	if s == nil {
		return refuse("No subscription matched %.80q", cmp.Or(id, f.get("destination")))
	}
	c.closeSubscription(s, c.receipt(f))
	return nil
}

// oldestOf returns the oldest subscription of a destination, or nil.
func (c *connection) oldestOf(d message.Destination) (found *subscription) {
	for number, s := range c.consumers {
		if s.info.Destination == d && (found == nil || number < found.info.ID.Value) {
			found = s
		}
	}
	return found
}

func (c *connection) closeSubscription(s *subscription, done func(*message.Throwable)) {
	s.closed = true
	c.stopWaitingForReceipts() // the broker must know the number of each delivery of s
	c.client.CloseConsumer(s.info.ID, done)
	c.forgetSubscription(s)
}

func (c *connection) forgetSubscription(s *subscription) {
	c.stopWaitingForReceipts()
	s.closed = true
	delete(c.consumers, s.info.ID.Value)
	c.acks.forgetAll(s)
	others := slices.DeleteFunc(c.subscriptions[s.id], func(x *subscription) bool { return x == s })
	if len(others) == 0 {
		delete(c.subscriptions, s.id)
	} else {
		c.subscriptions[s.id] = others
	}
}

// Deliver implements converter.Protocol.
func (c *connection) Deliver(d converter.Delivery) {
	if c.consumers[d.Consumer.Value].closed {
		c.stopWaitingForReceipts()
	} else if c.keepBehindReceipts(&d) {
		return
	}
	c.write(d)
}

// write queues the MESSAGE of a delivery.
func (c *connection) write(d converter.Delivery) {
	s, m := c.consumers[d.Consumer.Value], d.Message
	out := &delivery{Delivery: d, version: c.version, to: s, padded: s.followsReceipt}
	s.followsReceipt = false
	if len(c.tempNames) > 0 {
		out.destination, out.replyTo = c.tempNames[m.Destination], c.tempNames[m.ReplyTo]
	}
	if s.mode == auto {
		c.client.DeliverAndAck(out, &d)
		return
	}
	out.ack = c.acks.add(&d, s, c.version)
	c.client.Deliver(out, &d)
}

// Notify implements converter.Protocol.
func (c *connection) Notify(cmd message.Command) {
	switch cmd := cmd.(type) {
	case *message.MessageDispatch:
		if s := c.consumers[cmd.Consumer.Value]; s != nil && s.info.Browser {
			c.stopWaitingForReceipts() // the end must follow the messages
			c.reply("MESSAGE", "", header{"subscription", s.id}, header{"browser", "end"},
				header{"destination", formatDestination(s.info.Destination)}, header{"message-id", "0"})
		}
	case *message.ConsumerControl:
		if s := c.consumers[cmd.Consumer.Value]; s != nil && cmd.Close {
			c.client.Loop().Soon(func() { c.closeSlow(s) }) // when the broker is not calling
		}
	}
}

func (c *connection) closeSlow(s *subscription) {
	if !s.closed && !c.closing {
		c.closeSubscription(s, nil)
		c.sendError(message.Errorf(message.Limit, "subscription %s was closed as a slow consumer",
			cmp.Or(s.id, formatDestination(s.info.Destination))), "")
	}
}

// messageID returns the header message-id of a message.
func (s *subscription) messageID(m *message.Message) string {
	const prefix = "ID:" // JMS requires it; an AMQP sender may choose an id without it
	if s.prefixesIDs && m.ID.Text != "" && !strings.HasPrefix(m.ID.Text, prefix) {
		return prefix + m.ID.Text
	}
	return m.ID.String()
}
