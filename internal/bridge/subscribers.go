package bridge

import (
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// syncVersion is the first version of OpenWire that has BrokerSubscriptionInfo.
const syncVersion = 12

// toldMost bounds proxies.told, which a peer could fill without end.
const toldMost = 4096

// unknownBroker is the path of a proxy that an ActiveMQ peer lists without one: its subscribers are
// at least one broker farther.
const unknownBroker message.BrokerID = "unknown"

// subscriberSeen takes a durable subscriber of the peer. A Hopwire peer tells of a proxy again when
// its path changes, which may make it one that is no demand here.
func (b *Bridge) subscriberSeen(c *message.ConsumerInfo, s network.Behind) {
	var left []*demand
	if b.hello.HopwireLevel > 0 {
		left = b.table.removeDurable(c.ClientID, c.SubscriptionName)
	} else {
		c = b.byItsBridge(c)
	}
	empty, why := b.table.add(c, network.Behind{Ruled: s.Ruled})
	if why != "" {
		b.notDemand(c, why)
	}
	left = slices.DeleteFunc(left, func(d *demand) bool { return len(d.members) > 0 })
	key := network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName}
	b.demanded(slices.Concat(left, empty, b.accountedFor(key)), c.ID)
}

// linkSuffix is what makes a bridge's connection id another with each link: HOME->PEER-port-time-n.
var linkSuffix = regexp.MustCompile(`(->.*)-\d+-\d+-[\d:]+$`)

// byItsBridge gives a proxy of an ActiveMQ peer a client id that tells it from those of the peer's
// other bridges. The advisory has that of its first subscriber, or none.
func (b *Bridge) byItsBridge(c *message.ConsumerInfo) *message.ConsumerInfo {
	if !strings.HasPrefix(c.SubscriptionName, network.ProxyPrefix) ||
		strings.HasSuffix(c.ClientID, b.opts.ClientIDToken+b.peer.Name) {
		return c
	}
	named := *c
	named.ClientID = linkSuffix.ReplaceAllString(string(c.ID.Connection), "$1")
	return &named
}

// unsubscribed takes the end of a durable subscription at the peer. A proxy of ActiveMQ ends under
// its true client id, CONNECTOR_PEER_inbound_HOME, in which either name may have the token.
func (b *Bridge) unsubscribed(k network.DurableKey) {
	b.waysGone(k)
	end := func() {
		b.removed(append(b.table.removeDurable(k.ClientID, k.Name), b.accountedFor(k)...))
	}
	end()
	t := b.opts.ClientIDToken
	rest, _, more := strings.Cut(k.ClientID, t+"inbound"+t)
	for more = more && k.IsProxy() && t != ""; more; {
		_, rest, more = strings.Cut(rest, t)
		k.ClientID = b.peer.Name + "->" + rest
		if len(b.proxies.remembered[k]) > 0 || b.table.hasSubscriber(k) {
			end()
			return
		}
	}
}

func (t *table) hasSubscriber(k network.DurableKey) bool {
	_, ok := t.subscribers[refusedKey{clientID: k.ClientID, durable: k.Name}]
	return ok
}

// accountedFor ends the remembering of a subscriber that the peer has told of. It gives the demands
// that this leaves empty.
func (b *Bridge) accountedFor(k network.DurableKey) (empty []*demand) {
	for _, d := range b.proxies.remembered[k] {
		p := d.proxy
		i := slices.Index(p.remembered, k)
		if i < 0 {
			continue
		}
		if p.remembered = slices.Delete(p.remembered, i, i+1); len(p.remembered) == 0 {
			empty = append(empty, b.dismiss(d)...)
		}
		b.tendSoon(d)
	}
	delete(b.proxies.remembered, k)
	return empty
}

// offerSubscribers lists the durable subscribers of the home broker for an ActiveMQ peer. A Hopwire
// peer has them from the advisories.
func (b *Bridge) offerSubscribers() {
	if b.opts.SyncDurableSubs && b.hello.HopwireLevel == 0 && b.hello.Version >= syncVersion {
		to := b.from()
		to.Forces = len(b.opts.ForceDurable) > 0
		b.send(b.home.local.Subscribers(to))
	}
}

// listed takes an ActiveMQ peer's list of its durable subscribers (syncDurableSubs).
func (b *Bridge) listed(list *message.BrokerSubscriptionInfo) {
	if !b.opts.SyncDurableSubs || b.opts.DynamicOnly || b.opts.StaticBridge || b.proxies.synced {
		b.useless(message.NotTarget)
		return
	}
	t := b.opts.ClientIDToken
	for _, c := range list.Subscriptions {
		switch {
		case c == nil, c.SubscriptionName == "" && !b.opts.forces(c.Destination):
		case !strings.HasPrefix(c.SubscriptionName, network.ProxyPrefix):
			b.consumerSeen(c, network.Behind{})
		case !strings.Contains(c.ClientID, t+b.self.Name+t+"inbound"+t): // else it is for us
			far := *c
			if far.NetworkSubscription = true; len(far.BrokerPath) == 0 {
				far.BrokerPath = []message.BrokerID{unknownBroker}
			}
			b.subscriberSeen(&far, network.Behind{})
		}
	}
	b.proxies.synced = true
	b.allTold(b.knowsAll)
}

// toldOf takes a Hopwire peer's word that it has named everybody of whom an advisory topic tells.
// Rights or a destinationFilter may keep the link from hearing of the others.
func (b *Bridge) toldOf(advisory message.Destination) {
	if len(b.proxies.told) < toldMost {
		b.proxies.told = append(b.proxies.told, advisory)
	}
	b.allTold(func(topic message.Destination) bool { return tellsOf(advisory, topic) })
}

func tellsOf(advisory, topic message.Destination) bool {
	topic.Name = consumerAdvisory + "Topic." + topic.Name
	return policy.Overlap(advisory, topic)
}

// allTold dismisses the stand-ins of some topics: the peer has named everybody who is there.
func (b *Bridge) allTold(of func(topic message.Destination) bool) {
	var empty []*demand
	for _, d := range b.table.ordered() {
		if d.proxy != nil && !d.proxy.closed && of(d.dest) {
			if len(d.proxy.ways) > 0 {
				b.home.survey(d.dest)
			}
			empty = append(empty, b.dismiss(d)...)
		}
	}
	b.removed(empty)
}

// knowsAll reports whether the peer has told of all subscribers of a topic: ActiveMQ lists those
// alone that dynamicallyIncludedDestinations names.
func (b *Bridge) knowsAll(topic message.Destination) bool {
	return b.proxies.synced && b.table.rules.dynamic.Covers(topic) ||
		slices.ContainsFunc(b.proxies.told, func(a message.Destination) bool { return tellsOf(a, topic) })
}
