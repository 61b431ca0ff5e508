package advisory

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// A summary is a route to the pseudo broker network.Beyond, which a hub advertises to its spokes in
// place of many routes to one destination. A message with that target gets its real targets on the
// hub. Only routes that a sender need not distinguish are summarized; see isPlain.
//
// A summary always has members behind at least two peers, so it leads somewhere for every spoke and
// is the same for all. Members come and go without an advisory.

// summaryKey identifies the routes that may share a summary.
type summaryKey struct {
	dest     message.Destination
	durable  bool
	priority int8
}

// memberKey identifies a bridge's subscription, or a network durable with or without one.
type memberKey struct {
	id      message.ConsumerID
	durable network.DurableKey
}

func keyOf(info *message.ConsumerInfo) memberKey {
	if info.SubscriptionName == "" {
		return memberKey{id: info.ID}
	}
	return memberKey{durable: network.DurableKey{ClientID: info.ClientID, Name: info.SubscriptionName}}
}

// member is a route that may be summarized.
type member struct {
	of     *summary // nil when it has left
	number uint64   // in the order of joining
	peer   message.BrokerID
}

func (m *member) isCovered() bool { return m.of != nil && m.of.info != nil }

type summary struct {
	key     summaryKey
	members map[memberKey]*member
	peers   map[message.BrokerID]int // how many members lead to each

	// Set while it is advertised.
	info  *message.ConsumerInfo
	props []message.Property
}

// summaries has the plain routes of a hub, by what they could share.
type summaries struct {
	byKey   map[summaryKey]*summary
	members map[memberKey]*member
	apart   map[memberKey]bool // routes that are not plain
	active  []*summary         // those that are advertised, oldest first
	counter uint64
}

// covers reports whether a summary is advertised in place of a consumer.
func (x *summaries) covers(info *message.ConsumerInfo) bool {
	return info.NetworkSubscription && x.coversKey(keyOf(info))
}

func (x *summaries) coversKey(k memberKey) bool {
	m := x.members[k]
	return m != nil && m.isCovered()
}

// isPlain reports whether a subscription is a route that takes any message of its destination, and
// has no claim on any in particular.
func (p *Publisher) isPlain(info *message.ConsumerInfo, demand network.RemoteDemand) bool {
	if info.SubscriptionName != "" {
		s := p.dests.FindDurable(info.ClientID, info.SubscriptionName)
		return s != nil && s.Metadata.Routed && !s.Metadata.Ruled &&
			!slices.ContainsFunc(s.Metadata.Ways, func(w network.DurableRoute) bool { return w.Ruled }) &&
			(!info.Retroactive || info.RetainedOnly)
	}
	d := info.Destination
	return demand.Routed && demand.Selectors == "" && !demand.OwnVirtual && !info.Exclusive &&
		demand.Since == 0 && demand.Groups == network.Buckets{} && !d.IsTemp() &&
		(!info.Retroactive || info.RetainedOnly) &&
		(d.IsTopic() || p.dests.Policies().Find(d).NetworkGroupLease <= 0)
}

// summarizeExisting enters the routes that a broker has when it becomes a hub.
func (p *Publisher) summarizeExisting() {
	for _, a := range nameindex.Overlapping(&p.demand.subs, dest.AdvisoryTopic("Consumer.>")) {
		p.routeChanged(a.sub.Info, a.sub.RemoteDemand)
	}
	for _, s := range p.dests.NetworkDurables() {
		p.routeChanged(s.ConsumerInfo(), network.RemoteDemand{})
	}
}

// routeChanged is called before a new or changed subscription is advertised.
func (p *Publisher) routeChanged(info *message.ConsumerInfo, demand network.RemoteDemand) {
	h := &p.hub
	if !h.on || !info.NetworkSubscription || info.Destination.IsAdvisory() {
		return
	}
	k := keyOf(info)
	switch plain := p.isPlain(info, demand); {
	case plain && h.members[k] == nil:
		p.join(k, info, demand)
	case !plain:
		h.apart[k] = true
		if h.coversKey(k) { // leaving may end the summary, which must not come first
			p.emitMember(k, p.toSpokes(info.Destination))
		}
		p.leave(k)
	}
	if a := p.demand.bySub[info.ID]; a != nil {
		a.member = h.members[k]
	}
}

// routeEnded is called after the end of a subscription or a network durable has been advertised.
func (p *Publisher) routeEnded(k memberKey) {
	if p.hub.on {
		delete(p.hub.apart, k)
		p.leave(k)
	}
}

func (p *Publisher) join(k memberKey, info *message.ConsumerInfo, demand network.RemoteDemand) {
	h, key := &p.hub, summaryKey{dest: info.Destination, durable: info.SubscriptionName != ""}
	if key.dest.IsQueue() {
		key.priority = info.Priority
	}
	x := h.byKey[key]
	if x == nil {
		x = &summary{key: key, members: map[memberKey]*member{}, peers: map[message.BrokerID]int{}}
		h.byKey[key] = x
	}
	h.counter++
	m := &member{of: x, number: h.counter, peer: info.BrokerPath[len(info.BrokerPath)-1]}
	x.members[k], h.members[k] = m, m
	x.peers[m.peer]++
	switch {
	case x.info == nil && len(x.members) > p.channels.HubLinks() && len(x.peers) > 1:
		p.activate(x, demand.Prefetch)
	case x.info != nil && h.apart[k]:
		p.withdraw(info, p.toSpokes(key.dest))
	}
	delete(h.apart, k)
}

func (p *Publisher) leave(k memberKey) {
	h := &p.hub
	m := h.members[k]
	if m == nil {
		return
	}
	x := m.of
	m.of = nil
	delete(h.members, k)
	delete(x.members, k)
	x.peers[m.peer]--
	if x.peers[m.peer] == 0 {
		delete(x.peers, m.peer)
	}
	if x.info != nil && len(x.peers) < 2 {
		emit, info := p.toSpokes(x.key.dest), x.info
		x.info = nil
		lists.Remove(&h.active, x)
		for _, k := range x.ordered() {
			p.emitMember(k, emit)
		}
		p.withdraw(info, emit)
	}
	if len(x.members) == 0 {
		delete(h.byKey, x.key)
	}
}

// activate advertises a summary. prefetch is a spoke's first credit for it (network.RemoteDemand).
func (p *Publisher) activate(x *summary, prefetch int) {
	beyond, number := network.Beyond(p.rt.ID), int64(p.hub.counter)
	id := message.ConsumerID{Connection: p.rt.ConnectionID() + "<summary", Value: number}
	x.info = &message.ConsumerInfo{Destination: x.key.dest, Priority: x.key.priority,
		ID: id, NetworkSubscription: true, BrokerPath: []message.BrokerID{beyond}}
	x.props = network.RemoteDemand{Routed: true, Prefetch: prefetch,
		Others: len(x.members) - 1}.Properties()
	if x.key.durable {
		x.info.ClientID = string(beyond)
		x.info.SubscriptionName = network.DurablePrefix + strconv.FormatInt(number, 10)
		route := network.DurableMetadata{Routed: true, Peer: beyond}
		x.props = append(x.props, route.Properties()...)
	}
	p.hub.active = append(p.hub.active, x)
	p.replaceMembers(x, p.toSpokes(x.key.dest))
}

// replaceMembers advertises a summary, and then the end of its members.
func (p *Publisher) replaceMembers(x *summary, emit emitter) {
	p.emitConsumer(emit, x.info, false, x.props)
	for _, k := range x.ordered() {
		if info, _ := p.memberInfo(k); info != nil {
			p.withdraw(info, emit)
		}
	}
}

func (x *summary) ordered() []memberKey {
	return slices.SortedFunc(maps.Keys(x.members), func(a, b memberKey) int {
		return cmp.Compare(x.members[a].number, x.members[b].number)
	})
}

// memberInfo returns the advisory of a member, or nil while its network durable is being removed.
func (p *Publisher) memberInfo(k memberKey) (*message.ConsumerInfo, []message.Property) {
	if k.durable != (network.DurableKey{}) {
		s := p.dests.FindDurable(k.durable.ClientID, k.durable.Name)
		switch {
		case s == nil:
			return nil, nil
		case s.Bridge == nil:
			return s.ConsumerInfo(), nil
		}
		k.id = s.Bridge.Subscription().Info.ID
	}
	if a := p.demand.bySub[k.id]; a != nil {
		return a.sub.Info, a.sub.Properties()
	}
	return nil, nil
}

func (p *Publisher) emitMember(k memberKey, emit emitter) {
	if info, props := p.memberInfo(k); info != nil {
		p.emitConsumer(emit, info, false, props)
	}
}

// withdraw advertises the end of a route, and of its durable routes.
func (p *Publisher) withdraw(info *message.ConsumerInfo, emit emitter) {
	p.emitConsumer(emit, info, true, nil)
	if info.SubscriptionName != "" {
		emit(consumerTopic(info.Destination), unsubscribeInfo(info))
	}
}

// toSpokes publishes to the filtered spokes that hear of a destination's consumers.
func (p *Publisher) toSpokes(d message.Destination) emitter {
	to := audience{hopwireOnly: true, spokesOnly: true}
	if isFiltered(d) {
		to.visible.queue = d
	}
	return func(name string, data message.Command, props ...message.Property) {
		p.publishTo(to, name, data, props)
	}
}

// emitSummaries advertises the summaries whose advisories may be on one of the topics.
func (p *Publisher) emitSummaries(emit emitter, topics policy.List) {
	for _, x := range p.hub.active {
		if topics.Overlaps(dest.ConsumerAdvisory(x.key.dest)) {
			p.emitConsumer(emit, x.info, false, x.props)
		}
	}
}
