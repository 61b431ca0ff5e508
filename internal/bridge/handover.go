package bridge

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// handover forwards a durable subscription of the home broker to its successor at the peer, where
// its subscriber has connected (followDurable). It is in no table: it is nobody's demand here.
type handover struct {
	*demand    // of this try; nil while there is none
	subscriber *message.ConsumerInfo
	successor  int64
	connected  bool          // the subscriber is at the peer still
	again      time.Duration // no try begins before
}

// successorSeen takes the advisory of a consumer, which may have left a subscription behind here.
func (b *Bridge) successorSeen(c *message.ConsumerInfo, advisory *message.Message) {
	if c.SubscriptionName == "" || b.hello.HopwireLevel == 0 || len(b.table.where[c.ID]) == 0 {
		return
	}
	v, _ := advisory.Property(network.SuccessorProperty)
	successor, _ := v.(int64)
	if there, _ := b.home.local.LeftBehind(c); !there || successor == 0 ||
		slices.ContainsFunc(b.proxies.handovers, func(h *handover) bool {
			return h.connected && h.subscriber.ID == c.ID
		}) {
		return
	}
	h := &handover{subscriber: c, successor: successor, connected: true}
	b.proxies.handovers = append(b.proxies.handovers, h)
	b.tryHandover(h)
}

// consumerLeft lets no handover begin for a subscriber who may be elsewhere by now.
func (b *Bridge) consumerLeft(id message.ConsumerID) {
	for _, h := range b.proxies.handovers {
		h.connected = h.connected && h.subscriber.ID != id
	}
}

func (b *Bridge) tryHandover(h *handover) {
	c, now := h.subscriber, b.home.env.Mono()
	there, free := b.home.local.LeftBehind(c)
	h.connected = h.connected && there
	if !h.connected || !free || now < h.again || b.phase != running || b.stopping {
		return
	}
	b.consumers++
	h.demand = &demand{bridge: b, dest: c.Destination, state: active, handover: h,
		id:     message.ConsumerID{Connection: b.local, Session: 1, Value: b.consumers},
		window: min(rampStart, int(b.opts.PrefetchSize))}
	// To other bridges it is the subscriber still: what they keep for it has to come here.
	info := &message.ConsumerInfo{ID: h.id, Destination: c.Destination, ClientID: c.ClientID,
		SubscriptionName: c.SubscriptionName, Selector: c.Selector, PrefetchSize: b.opts.PrefetchSize}
	if err := b.home.local.Subscribe(&network.Subscription{Info: info, Peer: b.peer.ID, Filter: h,
		Sink: h, Hopwire: true, As: b.as, Successor: h.successor}); err != nil {
		b.demandRefused(c.Destination, err)
		h.demand, h.again = nil, now+parkMax
	}
}

// tendHandovers begins those that had to wait, and ends those that are through.
func (b *Bridge) tendHandovers() {
	b.proxies.handovers = slices.DeleteFunc(b.proxies.handovers, func(h *handover) bool {
		return h.demand == nil && !h.connected
	})
	for _, h := range b.proxies.handovers {
		if h.demand == nil {
			b.tryHandover(h)
			continue
		}
		b.home.local.Ready(h.id)
		b.home.local.EndHandover(h.id)
	}
}

// Verdict implements network.Filter. Path and TTL do not count: the message goes no farther.
func (h *handover) Verdict(c network.Candidate) message.Verdict {
	b, m := h.bridge, c.Message()
	if r := cmp.Or(b.table.rules.refuses(m.Destination), b.misfit(m)); r != "" {
		return message.Refused(r)
	}
	return message.Verdict{}
}

// Closed implements network.Closer, and ends the try. What was not answered stays at home.
func (h *handover) Closed(string) {
	if d := h.demand; d != nil {
		d.bridge.flush()
		d.bridge.home.local.Unsubscribe(d.id)
		d.state, h.demand = gone, nil
	}
}

// handoverRefused ends a try of which the peer did not take a message.
func (b *Bridge) handoverRefused(d *demand, x *message.Throwable) {
	if d.state == gone {
		return
	}
	d.handover.Closed("")
	d.handover.again = b.home.env.Mono() + parkMax
	b.count.add(reasonOf(x))
	b.event(Event{Kind: ForwardRefused, Destination: d.dest, Reason: reasonOf(x), Text: x.Error()})
}
