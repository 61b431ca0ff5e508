package amqp

import (
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/amqp/mapping"
	"hopwire/internal/front/converter"
)

// consumer is a link on which the client receives.
//
// The broker dispatches only against the link's credit, so a consumer holds no message that its
// client has not asked for. While the session's window is closed, the broker sees no credit.
type consumer struct {
	*link
	info           message.ConsumerInfo    // info.ID is zero until info is sent to the broker
	shared         network.JMSSubscription // "" unless it is a member of one
	presettled     bool
	maxMessageSize uint64
	dispatched     int64 // number of messages that the broker has dispatched
	drain          bool  // the client's drain request has not been answered yet
	unsettled      int
	keptBytes      int // see maxKeptBytes
}

// defaultOutcome applies to a delivery that has no outcome when the client detaches its link. Qpid
// JMS asks for a failed delivery instead, but leaves the messages that it has prefetched unsettled,
// so each short-lived consumer would raise their delivery-count.
var defaultOutcome = codec.State{Outcome: codec.Released}

// open implements role.
func (k *consumer) open(a *codec.Attach) error {
	c, source := k.s.c, a.Source
	var err error
	if source == nil {
		source, err = k.resume(a.Desired)
	} else {
		err = k.subscribe(source)
	}
	if err != nil || k.released {
		return err
	}
	k.presettled, k.maxMessageSize = a.SenderMode == codec.Settled, a.MaxMessageSize
	k.answer.MaxMessageSize = a.MaxMessageSize // go-amqp drops its limit if the answer has none
	source.DefaultOutcome = defaultOutcome
	source.Outcomes = []string{codec.Accepted.Symbol(), codec.Rejected.Symbol(),
		codec.Released.Symbol(), codec.Modified.Symbol()}
	k.answer.Source = source
	if slices.Contains(a.Desired, sharedSubscriptions) {
		k.answer.Offered = []string{sharedSubscriptions}
	}
	k.info.ID, k.info.DispatchAsync, k.info.NoRangeAcks = c.client.NewConsumerID(), true, true
	k.info.AckedOnDelivery = k.presettled
	c.consumers[k.info.ID.Value] = k
	c.client.Execute(k.openCommand(), k.await(func(err error) {
		if k.opened(err) {
			k.grant()
		}
	}))
	return nil
}

// subscribe fills in the ConsumerInfo from the source. It updates the source, which is returned to
// the client, to list only the filters that the broker applies.
func (k *consumer) subscribe(source *codec.Terminus) error {
	info := &k.info
	from, options, err := k.resolve(source)
	if err != nil {
		return err
	}
	info.Destination = from
	if from.IsZero() {
		return codec.Errorf(codec.InvalidField, "the source needs an address, such as queue://orders")
	}
	if err := setConsumerOptions(info, options); err != nil {
		return err
	}
	info.Browser = source.DistributionMode == "copy" && from.IsQueue()
	if source.Filters, err = applyFilters(info, source.Filters); err != nil {
		return err
	}
	switch {
	case from.IsTopic() && slices.Contains(source.Capabilities, capabilityShared):
		return k.share(source)
	case from.Kind == message.Topic && source.Durable > 0:
		return k.nameDurable()
	}
	return nil
}

// nameDurable makes the consumer that of an unshared durable subscription.
func (k *consumer) nameDurable() error {
	c := k.s.c
	if k.name == "" || c.containerID == "" {
		return codec.Errorf(codec.InvalidField, "a durable subscription needs a container-id and a"+
			" link name")
	}
	_, resumes := c.client.Core.DurableSubscription(k.name)
	_, shared := c.client.Core.SharedSubscription(k.sharedID(nil, true))
	if shared && !resumes {
		return nameInUse(k.name, "a shared")
	}
	k.info.SubscriptionName = k.name
	return nil
}

// applyFilters sets the selector and noLocal. It returns the filters that are in effect.
func applyFilters(info *message.ConsumerInfo, filters codec.Value) (codec.Value, error) {
	applied, hasSelector := codec.BeginMap(nil), false
	err := filters.EachEntry(func(name, filter codec.Value) error {
		switch kind, v := filter.Described(); {
		case kind == codec.NoLocalFilter:
			info.NoLocal = true
		case kind != codec.SelectorFilter || hasSelector:
			return nil
		case !v.IsText() || !mapping.IsShort(string(v.Bytes())):
			return codec.Errorf(codec.InvalidField, "a selector must be a string of less than 32 KiB")
		default:
			hasSelector = true
			if strings.TrimSpace(string(v.Bytes())) != "" {
				info.Selector = string(v.Bytes())
			}
		}
		applied.Value(name)
		applied.Value(filter)
		return nil
	})
	if applied.Len() == 0 {
		return nil, err
	}
	return applied.End(), err
}

// setConsumerOptions applies the options of an address, such as "consumer.exclusive=true".
func setConsumerOptions(info *message.ConsumerInfo, options string) error {
	values, _ := url.ParseQuery(options) // on error, the valid options are still returned
	for _, name := range slices.Sorted(maps.Keys(values)) {
		var n int64
		var err error
		text := values.Get(name)
		switch on := strings.EqualFold(text, "true"); name {
		case "consumer.exclusive":
			info.Exclusive = on
		case "consumer.retroactive":
			info.Retroactive = on
		case "consumer.priority":
			n, err = strconv.ParseInt(text, 10, 8)
			info.Priority = int8(n)
		case "consumer.maximumPendingMessageLimit":
			n, err = strconv.ParseInt(text, 10, 32)
			info.MaximumPendingMessageLimit = int32(n)
		case "consumer.prefetchSize", "consumer.dispatchAsync", "consumer.noLocal", "consumer.selector":
			// Ignored, as in ActiveMQ: the link's own settings take precedence.
		default:
			if strings.HasPrefix(name, "consumer.") {
				return codec.Errorf(codec.InvalidField, "the address has the unknown option %.80q", name)
			}
		}
		if err != nil {
			return codec.Errorf(codec.InvalidField, "option %s: %.40q is not a number in its range", name,
				text)
		}
	}
	return nil
}

// resume fills in the ConsumerInfo for a link without a source, which names a durable subscription.
// desired are the link's capabilities.
func (k *consumer) resume(desired []string) (*codec.Terminus, error) {
	core := k.s.c.client.Core
	info, exists := core.DurableSubscription(k.name)
	if !exists {
		k.shared = k.sharedID(desired, true)
		info, exists = core.SharedSubscription(k.shared)
	}
	k.info = info
	if !exists {
		return nil, codec.Errorf(codec.NotFound, "the link has no source, and its container has no"+
			" durable subscription %.80q, shared or not", k.name)
	}
	source := &codec.Terminus{Kind: codec.Source, Address: info.Destination.String(), Durable: 2,
		ExpiryPolicy: "never", DistributionMode: "copy",
		Capabilities: []string{capabilities[message.Topic]}}
	if k.shared != "" {
		source.Capabilities = append(source.Capabilities, capabilityShared)
		if slices.Contains(desired, capabilityGlobal) {
			source.Capabilities = append(source.Capabilities, capabilityGlobal)
		}
	}
	filters := codec.BeginMap(nil)
	if info.NoLocal {
		filters.Symbol("no-local")
		filter := codec.BeginComposite(filters.Next(), codec.NoLocalFilter)
		filters.Set(filter.End())
	}
	if info.Selector != "" {
		filters.Symbol("jms-selector")
		filters.Set(codec.AppendString(codec.AppendDescriptor(filters.Next(), codec.SelectorFilter),
			info.Selector))
	}
	if filters.Len() > 0 {
		source.Filters = filters.End()
	}
	return source, nil
}

// close implements role.
func (k *consumer) close(closed bool) {
	s, c, id := k.s, k.s.c, k.info.ID
	if c.consumers[id.Value] != k {
		return
	}
	delete(c.consumers, id.Value)
	if k.unsettled > 0 {
		for d := range s.unsettled.All() {
			if d.to == k {
				s.unsettled.Delete(uint64(d.id))
			}
		}
	}
	s.dropWaiting(k)
	if done := k.await(func(error) {}); k.presettled || !k.detachReceived {
		c.client.CloseConsumer(id, done) // counts the unsettled deliveries as failed
	} else {
		seen := message.LastDeliveredAny
		if c.reportsSeen {
			seen = message.LastDeliveredUnset
		}
		c.client.Execute(&message.RemoveInfo{Object: id, LastDelivered: seen}, done)
	}
	k.keep(-k.keptBytes)
	if cmd := k.unsubscribeCommand(); closed && cmd != nil {
		c.client.Execute(cmd, k.await(func(err error) { k.failure = err }))
	}
}

// flow implements role.
func (k *consumer) flow(p *codec.Flow) {
	if p.Credit.Set {
		// Deliveries that were still in transit when the client sent this flow use up part of the credit.
		unseen := k.deliveryCount - p.DeliveryCount.N
		k.credit = min(p.Credit.N-min(unseen, p.Credit.N), math.MaxInt32)
	}
	if k.drain = p.Drain; p.Echo && k.answer == nil && (!k.drain || k.credit > 0) {
		k.sendFlow()
	}
	k.grant()
}

// sendFlow sends the link's flow state. The frame must follow the deliveries that its
// delivery-count includes, so it queues behind any waiting frames.
func (k *consumer) sendFlow() {
	s, p := k.s, k.flowFrame()
	p.Drain = k.drain
	if len(s.waiting) == 0 {
		s.sendFlow(p)
		return
	}
	// Only the newest flow frame matters. Drop older ones, so that they do not pile up while the
	// client keeps its window closed.
	s.waiting = slices.DeleteFunc(s.waiting, func(w waitingFrames) bool {
		return w.to == k && w.flow != nil
	})
	s.waiting = append(s.waiting, waitingFrames{to: k, flow: p})
}

// grant passes the link's credit to the broker. It passes none while the session's window is closed
// or maxKeptBytes stops this consumer.
func (k *consumer) grant() {
	if k.released || k.answer != nil {
		return
	}
	if k.credit == 0 {
		k.drained()
	}
	cmd := &message.ConsumerCredit{Consumer: k.info.ID, Limit: k.dispatched,
		MaxMessageSize: k.maxMessageSize}
	if !k.s.blocked() && (k.keptBytes == 0 || k.s.c.keptBytes < maxKeptBytes) {
		cmd.Limit, cmd.Drain = k.dispatched+int64(k.credit), k.drain
	}
	k.s.c.client.Execute(cmd, nil)
}

// drained answers a request to drain the link, if there is one, by using up its credit.
func (k *consumer) drained() {
	if k.drain {
		k.deliveryCount, k.credit = k.deliveryCount+k.credit, 0
		k.sendFlow()
		k.drain = false
	}
}

// Deliver implements converter.Protocol.
func (c *connection) Deliver(d converter.Delivery) {
	k := c.consumers[d.Consumer.Value]
	if k == nil { // the consumer is closing, and the broker will take the message back
		c.client.Deliver(skipped, &d)
		return
	}
	k.dispatched++
	payload, err := c.outbound.Encode(d.Message, d.Redelivery, c.client.Loop().Wall())
	queued := d
	if d.Message.Compressed { // the connection's output limit must count the decompressed bytes
		queued.Message = &message.Message{ID: d.Message.ID, Properties: payload.Head,
			Content: payload.Tail}
	}
	if err != nil || k.credit == 0 {
		c.client.Deliver(skipped, &queued)
		k.skip(&d, err)
		return
	}
	s := k.s
	var oversize uint64
	if size := uint64(payload.Len()); k.maxMessageSize > 0 && size > k.maxMessageSize {
		oversize = size
	}
	t := &transfer{payload: payload, perFrame: c.peerFrameSize - codec.MaxTransferBytes,
		channel: s.channel, handle: k.handle, settled: k.presettled && oversize == 0}
	k.credit--
	k.deliveryCount++
	wasBlocked := s.blocked()
	switch {
	case wasBlocked || int64(t.total()) > int64(s.peerWindow):
		c.client.Deliver(skipped, &queued)
		s.waiting = append(s.waiting, waitingFrames{to: k, delivery: k.track(&d, oversize), rest: t})
		s.sendWaiting()
	case t.settled:
		s.transmit(t, nil)
		c.client.DeliverAndAck(t, &queued)
	default:
		s.transmit(t, k.track(&d, oversize))
		c.client.Deliver(t, &queued)
	}
	if k.credit == 0 {
		k.drained()
	}
	if !wasBlocked && s.blocked() {
		s.grantAll()
	}
}

// skip handles a delivery that cannot be sent because its conversion failed with err, or the link
// has no credit.
func (k *consumer) skip(from *converter.Delivery, err error) {
	d := k.track(from, 0)
	if err == nil {
		d.giveBack(false, nil)
		return
	}
	d.apply(codec.State{Outcome: codec.Rejected, Error: codec.Errorf(codec.DecodeError,
		"the body cannot be converted for an AMQP consumer: %v", err)}, nil)
	k.grant()
}

// Notify implements converter.Protocol.
func (c *connection) Notify(cmd message.Command) {
	switch cmd := cmd.(type) {
	case *message.MessageDispatch:
		if k := c.consumers[cmd.Consumer.Value]; k != nil {
			k.drained()
		}
	case *message.ConsumerControl:
		if k := c.consumers[cmd.Consumer.Value]; k != nil && cmd.Close {
			k.fail(codec.Errorf(codec.DetachForced, "the link was closed as a slow consumer"))
		}
	}
}

var _ converter.Windowed = (*connection)(nil)

// KeepsBrowsed implements converter.Windowed.
func (c *connection) KeepsBrowsed() bool {
	for _, s := range c.sessions {
		for _, w := range s.waiting {
			if w.rest != nil && w.to != nil && w.to.info.Browser {
				return true
			}
		}
	}
	return false
}
