package stomp

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/front/converter"
	"hopwire/internal/message"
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

var ackModes = map[string]ackMode{"": auto, "auto": auto, "client": cumulative,
	"client-individual": individual}

// subscription is an open SUBSCRIBE. The encoder reads id and transformation.
type subscription struct {
	id             string // "" if a client of 1.0 has given none
	transformation string
	info           message.ConsumerInfo
	mode           ackMode
	unacked        []*unacked // by serial number
	// covered is a serial number up to which all of unacked are in a transaction.
	covered uint64
}

// maxUnacked limits what a subscription remembers for open transactions. The prefetch size does
// not, because the broker counts a topic's message as acknowledged before the commit.
const maxUnacked = 1_000_000

// unacked is a delivery that the client has to acknowledge.
type unacked struct {
	converter.Receipt
	of            *subscription
	serial        uint64
	inTransaction bool // it was acknowledged or refused in an open transaction
	counted       bool // the broker has counted this topic message as acknowledged
}

func (c *connection) subscribe(f *frame) error {
	s, err := c.parseSubscription(f)
	if err != nil {
		return err
	}
	s.info.ID = c.client.NewConsumerID()
	c.consumers[s.info.ID.Value] = s
	if s.id != "" {
		c.subscriptions[s.id] = s
	}
	info, done := s.info, c.receipt(f)
	if done == nil || info.SubscriptionName == "" {
		c.client.Execute(&info, done)
		return nil
	}
	// The receipt of a durable subscription waits for the store, and no message may overtake it.
	info.PrefetchSize = 0
	c.client.Execute(&info, func(err *message.Throwable) {
		done(err)
		c.client.Execute(&message.ConsumerControl{Consumer: info.ID, Destination: info.Destination,
			Prefetch: s.info.PrefetchSize}, nil)
	})
	return nil
}

func (c *connection) parseSubscription(f *frame) (s *subscription, err error) {
	s = &subscription{id: strings.Clone(f.get("id")),
		transformation: strings.Clone(f.get("transformation"))}
	mode, known := ackModes[f.get("ack")]
	to, err := f.require("destination")
	switch s.mode = mode; {
	case err != nil:
		return nil, err
	case s.id == "" && c.version != v10:
		return nil, refuse("SUBSCRIBE needs the header id")
	case len(s.id)+len(s.transformation) > maxName:
		return nil, refuse("the headers id and transformation exceed %d bytes", maxName)
	case c.subscriptions[s.id] != nil:
		return nil, refuse("the subscription id %s is already in use on this connection", s.id)
	case !known:
		return nil, refuse("header ack: %.40q is not auto, client or client-individual", f.get("ack"))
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
	case durable && c.clientID == "":
		return nil, refuse("a durable subscription needs a client-id header in CONNECT")
	case info.Browser && c.version == v10:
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

// setConsumerOptions applies the selector and the headers that begin with "activemq.".
func setConsumerOptions(info *message.ConsumerInfo, f *frame) error {
	info.DispatchAsync, info.Browser = true, f.get("browser") == "true"
	if selector := f.get("selector"); strings.TrimSpace(selector) != "" {
		info.Selector = "convert_string_expressions:" + selector // all headers are strings
		if err := checkShort(header{"selector", info.Selector}); err != nil {
			return err
		}
	}
	for _, h := range slices.Backward(f.headers) { // so that the first of a name counts
		var n int64
		var err error
		switch on := strings.EqualFold(h.value, "true"); h.name {
		case "activemq.prefetchSize":
			n, err = number(h, 0, math.MaxInt32)
			info.PrefetchSize = max(1, int32(n)) // a STOMP client cannot pull
		case "activemq.maximumPendingMessageLimit":
			n, err = number(h, -1, math.MaxInt32)
			info.MaximumPendingMessageLimit = int32(n)
		case "activemq.priority":
			n, err = number(h, math.MinInt8, math.MaxInt8)
			info.Priority = int8(n)
		case "activemq.subscriptionName", "activemq.subcriptionName": // ActiveMQ knows both
			info.SubscriptionName, err = shortText(h)
		case "activemq.noLocal":
			info.NoLocal = on
		case "activemq.exclusive":
			info.Exclusive = on
		case "activemq.retroactive":
			info.Retroactive = on
		case "activemq.browser":
			info.Browser = on
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unsubscribe closes a subscription. With activemq.subscriptionName it deletes a durable one.
func (c *connection) unsubscribe(f *frame) error {
	s, durable := c.subscriptions[f.get("id")], f.get("activemq.subscriptionName")
	if _, hasID := f.lookup("id"); !hasID && durable == "" {
		if c.version != v10 || f.get("destination") == "" {
			return refuse("UNSUBSCRIBE needs the header id")
		}
		to, err := parseDestination(f.get("destination"), c.temp)
		if err != nil {
			return err
		}
		s = c.oldest(func(s *subscription) bool { return s.info.Destination == to })
	}
	if durable != "" {
		s = c.oldest(func(s *subscription) bool { return s.info.SubscriptionName == durable })
	}
	switch {
	case durable != "":
		if s != nil {
			c.closeSubscription(s, nil)
		}
		c.client.Execute(&message.RemoveSubscriptionInfo{Connection: c.client.ID, ClientID: c.clientID,
			SubscriptionName: durable}, c.awaited(f))
	case s == nil:
		return refuse("No subscription matched %.80q", cmp.Or(f.get("id"), f.get("destination")))
	default:
		c.closeSubscription(s, c.receipt(f))
	}
	return nil
}

// oldest returns the oldest subscription that matches, or nil.
func (c *connection) oldest(matches func(*subscription) bool) (found *subscription) {
	for number, s := range c.consumers {
		if (found == nil || number < found.info.ID.Value) && matches(s) {
			found = s
		}
	}
	return found
}

func (c *connection) closeSubscription(s *subscription, done func(*message.Throwable)) {
	c.client.CloseConsumer(s.info.ID, done)
	delete(c.subscriptions, s.id)
	delete(c.consumers, s.info.ID.Value)
	s.unacked = nil
}

// Deliver implements converter.Protocol.
func (c *connection) Deliver(d converter.Delivery) {
	s, m := c.consumers[d.Consumer.Value], d.Message
	out := &delivery{Delivery: d, version: c.version, to: s}
	if len(c.tempNames) > 0 {
		out.destination, out.replyTo = c.tempNames[m.Destination], c.tempNames[m.ReplyTo]
	}
	if s.mode == auto {
		c.client.DeliverAndAck(out, &d)
		return
	}
	c.delivered++
	out.serial = c.delivered
	s.unacked = append(s.unacked, &unacked{Receipt: d.Receipt(), of: s, serial: c.delivered})
	c.client.Deliver(out, &d)
}

// Notify implements converter.Protocol.
func (c *connection) Notify(cmd message.Command) {
	switch cmd := cmd.(type) {
	case *message.MessageDispatch:
		if s := c.consumers[cmd.Consumer.Value]; s != nil && s.info.Browser {
			c.reply("MESSAGE", "", header{"subscription", s.id}, header{"browser", "end"},
				header{"destination", formatDestination(s.info.Destination)}, header{"message-id", "0"})
		}
	case *message.ConsumerControl:
		if s := c.consumers[cmd.Consumer.Value]; s != nil && cmd.Close {
			c.abort(message.Errorf(message.Limit, "subscription %s was closed as a slow consumer", s.id),
				"")
		}
	}
}

// acknowledge executes ACK and NACK. A NACK sends the message to the dead letter queue. As in
// ActiveMQ, it never applies to earlier messages.
func (c *connection) acknowledge(f *frame) error {
	nack := f.command == "NACK"
	if nack && c.version == v10 {
		return refuse("NACK needs STOMP 1.1 or later")
	}
	tx, err := c.transactionOf(f)
	if err != nil {
		return err
	}
	u, err := c.find(f)
	done := c.receipt(f)
	switch {
	case err != nil:
		return err
	case u != nil && tx != nil && len(u.of.unacked) > maxUnacked:
		return refuse("more than %d messages are acknowledged in open transactions; commit sooner",
			maxUnacked)
	case u != nil && nack && u.of.info.Browser:
		return refuse("a message of a queue browser cannot be refused with NACK")
	case u != nil && nack && tx != nil && !u.inTransaction:
		u.inTransaction, tx.refused = true, append(tx.refused, u)
		fallthrough
	case u == nil || u.inTransaction:
		if done != nil {
			done(nil)
		}
	case nack:
		c.settle(u, message.PoisonAck, nil, done)
	default:
		if u.of.mode == cumulative {
			for _, earlier := range u.of.cover(u) {
				c.settle(earlier, message.IndividualAck, tx, nil)
			}
		}
		c.settle(u, message.IndividualAck, tx, done)
	}
	return nil
}

// cover returns the deliveries before u that are in no transaction, for the caller to settle.
func (s *subscription) cover(u *unacked) (earlier []*unacked) {
	for _, e := range slices.Backward(s.unacked[:s.index(u.serial)]) {
		if e.serial <= s.covered {
			break
		}
		if !e.inTransaction {
			earlier = append(earlier, e)
		}
	}
	slices.Reverse(earlier)
	s.covered = u.serial
	return earlier
}

// settle acknowledges one message to the broker. tx and done may be nil.
func (c *connection) settle(u *unacked, kind message.AckType, tx *transaction,
	done func(*message.Throwable)) {
	ack := u.Ack(kind)
	if kind == message.PoisonAck {
		ack.PoisonCause = &message.Throwable{Class: "java.lang.Throwable", Message: "STOMP NACK"}
	}
	if tx != nil {
		ack.Transaction, u.inTransaction, tx.acked = tx.id, true, append(tx.acked, u)
	} else {
		u.of.forget(u)
	}
	if u.counted {
		if done != nil {
			done(nil)
		}
		return
	}
	info := &u.of.info
	u.counted = info.Browser || info.SubscriptionName == "" &&
		!slices.ContainsFunc(info.Destination.Split(), message.Destination.IsQueue)
	c.client.Execute(ack, done)
}

// find returns the delivery that an ACK or NACK names. It returns nil for one that has been
// acknowledged already, or whose subscription is closed.
func (c *connection) find(f *frame) (*unacked, error) {
	if c.version == v12 {
		id, err := f.require("id")
		if err != nil {
			return nil, err
		}
		return c.findByAckID(f, id)
	}
	text, err := f.require("message-id")
	if err != nil {
		return nil, err
	}
	var found *unacked
	id := message.ParseMessageID(text)
	holds := func(s *subscription) bool {
		i := slices.IndexFunc(s.unacked, func(u *unacked) bool { return u.ID == id || u.ID.Text == text })
		if i >= 0 {
			found = s.unacked[i]
		}
		return i >= 0
	}
	name, named := f.lookup("subscription")
	switch {
	case text == "":
	case !named && c.version == v11:
		return nil, refuse("%s needs the header subscription", f.command)
	case !named:
		c.oldest(holds)
	case c.subscriptions[name] != nil:
		holds(c.subscriptions[name])
	}
	if found == nil && !strings.HasPrefix(text, "ID:") {
		return nil, unexpected(f, text)
	}
	if found == nil && c.subscriptions[name] == nil {
		return nil, checkNotTransacted(f)
	}
	return found, nil
}

// findByAckID looks up the value of an ack header, which is "consumer-serial".
func (c *connection) findByAckID(f *frame, id string) (*unacked, error) {
	first, second, _ := strings.Cut(id, "-")
	consumer, invalid := strconv.ParseInt(first, 10, 64)
	serial, err := strconv.ParseUint(second, 10, 64)
	if invalid != nil || err != nil || serial > c.delivered {
		return nil, unexpected(f, id)
	}
	s := c.consumers[consumer]
	if s == nil {
		return nil, checkNotTransacted(f)
	}
	if i := s.index(serial); i >= 0 {
		return s.unacked[i], nil
	}
	return nil, nil
}

// checkNotTransacted refuses an ACK or NACK in a transaction for a message that no open
// subscription holds. It has returned to its queue, so a commit would let it be processed twice.
func checkNotTransacted(f *frame) error {
	if name, ok := f.lookup("transaction"); ok {
		return refuse("%s in transaction %s: no open subscription holds the message", f.command, name)
	}
	return nil
}

func unexpected(f *frame, id string) error {
	return refuse("Unexpected %s received for message-id [%.200s]: no such message was delivered on"+
		" this connection", f.command, id)
}

// index returns the position of a delivery in s.unacked, or -1.
func (s *subscription) index(serial uint64) int {
	i, found := slices.BinarySearchFunc(s.unacked, serial, func(u *unacked, serial uint64) int {
		return cmp.Compare(u.serial, serial)
	})
	if !found {
		return -1
	}
	return i
}

func (s *subscription) forget(u *unacked) {
	switch i := s.index(u.serial); {
	case i == 0:
		s.unacked[0], s.unacked = nil, s.unacked[1:]
	case i > 0:
		s.unacked = slices.Delete(s.unacked, i, i+1)
	}
}
