package bridge

import (
	"cmp"
	"slices"

	"hopwire/internal/bridge/wants"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// table is the demand of one peer: which remote consumers there are and which subscriptions they
// come to. It decides; Bridge acts. A change looks at the demands of its destination and at the
// patterns of topics, never at all; only that of such a pattern itself does.
type table struct {
	opts        *Options
	rules       rules
	self        message.BrokerID
	peer        message.BrokerID
	routed      bool // the link routes: see route.go
	selectors   func(text string) (Selector, error)
	seniority   func(*message.ConsumerInfo, message.Destination, int64) int64
	demands     []*demand // in no order; see ordered
	made        uint64    // how many there ever were
	touched     []*demand // whose members changed since Bridge looked
	where       map[message.ConsumerID][]*demand
	by          map[message.Destination][]*demand // in order of their making
	subscribers map[refusedKey]message.ConsumerID // the member that each durable subscription is
	patterns    []*demand                         // of topics
	refusals    refusals                          // what consumerTTL keeps away
}

func newTable(o *Options, self, peer message.BrokerID, h *Home) *table {
	return &table{opts: o, rules: newRules(o), self: self, peer: peer,
		selectors: h.selectors, seniority: h.local.Seniority,
		where: map[message.ConsumerID][]*demand{}, by: map[message.Destination][]*demand{},
		subscribers: map[refusedKey]message.ConsumerID{}, refusals: newRefusals()}
}

// admit tells why a remote consumer makes no demand here; "" when it does, as far as its path
// and kind go.
func (t *table) admit(c *message.ConsumerInfo, s network.Behind) message.Reason {
	switch {
	case c.Browser:
		return message.NotTarget
	case c.Destination.IsAdvisory(): // no broker tells of these
		return message.Implausible
	case t.isRoute(c, s):
		return t.admitRoute(c.BrokerPath)
	case len(c.BrokerPath) > 0 && t.opts.ConsumerTTL > -1 &&
		len(c.BrokerPath) >= int(t.opts.ConsumerTTL):
		return message.TTLConsumer
	case message.Visited(c.BrokerPath, t.self):
		return message.AlreadyVisited
	}
	return ""
}

// isRoute reports whether a consumer of the peer is a route of its that goes on over this link.
func (t *table) isRoute(c *message.ConsumerInfo, s network.Behind) bool {
	return t.routed && s.Routed && c.NetworkSubscription && len(c.BrokerPath) > 0
}

// add enters a remote consumer. It gives the reason when that makes no demand at all. A consumer
// that is known already changes nothing. A durable subscriber that is back under a new id takes its
// own place; empty are the demands that it is not behind any more.
func (t *table) add(c *message.ConsumerInfo,
	s network.Behind) (empty []*demand, why message.Reason) {
	if why = t.admit(c, s); why != "" {
		if why == message.TTLConsumer {
			t.tooFar(c)
		}
		return nil, why
	}
	t.refusals.remove(keyOf(c))
	if len(t.where[c.ID]) > 0 {
		return nil, ""
	}
	permitted := false
	for _, part := range c.Destination.Split() {
		dests, refusal := t.rules.permit(part)
		if refusal != "" {
			why = refusal
			continue
		}
		for _, d := range dests {
			permitted = true
			t.enter(c, s, d)
		}
	}
	if permitted {
		why = ""
	}
	return t.replaced(c), why
}

// replaced takes out what a durable subscription was before c took its place.
func (t *table) replaced(c *message.ConsumerInfo) (empty []*demand) {
	if c.SubscriptionName == "" {
		return nil
	}
	if t.subscribers[keyOf(c)] != c.ID {
		empty = t.removeDurable(c.ClientID, c.SubscriptionName)
	}
	if len(t.where[c.ID]) > 0 {
		t.subscribers[keyOf(c)] = c.ID
	}
	return empty
}

// addDirect enters a consumer that the peer opened on the link itself: lists and paths do not
// apply (OpenWire duplex).
func (t *table) addDirect(c *message.ConsumerInfo) (empty []*demand) {
	if len(t.where[c.ID]) > 0 {
		return nil
	}
	for _, part := range c.Destination.Split() {
		t.enter(c, network.Behind{}, part)
	}
	return t.replaced(c)
}

// addStatic enters the static list: one consumer more on each of its destinations. No peer can name
// these: they are in no index, whatever id a peer's consumer has.
func (t *table) addStatic() {
	for i, d := range t.rules.static {
		if t.rules.excluded.Covers(d) {
			continue
		}
		n := &demand{dest: d, durable: t.opts.forces(d)}
		n.join(member{id: message.ConsumerID{Session: -1, Value: int64(i)}, static: true,
			texts: []string{""}}, nil)
		t.enlist(n)
	}
}

// enter puts one consumer on one destination into a demand.
func (t *table) enter(c *message.ConsumerInfo, s network.Behind, d message.Destination) {
	alone := !t.folds(c, d)
	durable := d.Kind == message.Topic && c.SubscriptionName != "" || t.opts.forces(d)
	var origin message.BrokerID
	if t.isRoute(c, s) {
		origin, alone, durable = c.BrokerPath[0], false, false
	}
	into := t.joinable(routeKey{d, origin}, alone, durable)
	if into != nil && into.seated(c.ID) != nil {
		return // its composite names the destination twice
	}
	if into == nil {
		into = &demand{dest: d, origin: origin, alone: alone, durable: durable}
		t.enlist(into)
	} else {
		t.touched = append(t.touched, into)
	}
	into.recalls = into.recalls || c.Retroactive && !into.state.subscribed() && !into.renewed
	texts, parsed := t.texts(c, s.Selectors, &into.wants)
	m := t.member(c, texts, d)
	m.others, m.groups, m.ruled = s.Others, s.Groups, s.Ruled
	m.options = consumerOptions{c.Exclusive && d.IsQueue(), c.Priority, t.seniority(c, d, s.Since)}
	m.named = slices.Contains(c.Destination.Split(), d)
	into.wider = into.wider || m.named && d.IsPattern() && !into.Named()
	into.join(m, parsed)
	t.where[c.ID] = append(t.where[c.ID], into)
}

// enlist makes a demand part of the table.
func (t *table) enlist(n *demand) {
	t.made++
	n.place, n.number = len(t.demands), t.made
	t.demands = append(t.demands, n)
	t.by[n.dest] = append(t.by[n.dest], n)
	t.markOverlaps(n)
}

// ordered gives all demands in the order of their making.
func (t *table) ordered() []*demand {
	return slices.SortedFunc(slices.Values(t.demands), func(a, b *demand) int {
		return cmp.Compare(a.number, b.number)
	})
}

// joinable finds the demand that a consumer joins: one that is about to end only if there is
// no other.
func (t *table) joinable(to routeKey, alone, durable bool) (found *demand) {
	for _, old := range t.by[to.dest] {
		fits := !alone || old.isStatic() && t.opts.ConduitSubscriptions
		if !fits || old.alone || old.durable != durable || old.origin != to.origin {
			continue
		}
		if !old.state.ending() {
			return old
		}
		found = old
	}
	return found
}

// folds reports whether a consumer shares one subscription with others of its destination.
func (t *table) folds(c *message.ConsumerInfo, d message.Destination) bool {
	if d.IsTopic() {
		return true
	}
	if !t.opts.ConduitSubscriptions {
		return false
	}
	return !c.NetworkSubscription || t.opts.ConduitNetworkQueueSubscriptions
}

// remove takes a remote consumer out. It gives the demands that nobody wants any more, in order.
// A durable stays until its subscription is removed. Unknown ids are ignored.
func (t *table) remove(id message.ConsumerID) (empty []*demand) {
	t.refusals.remove(refusedKey{id: id})
	return t.removeIf(id, func(m *member) bool { return m.durable == "" })
}

// removeDurable takes a durable subscription of the peer out.
func (t *table) removeDurable(clientID, name string) (empty []*demand) {
	key := refusedKey{clientID: clientID, durable: name}
	id := t.subscribers[key]
	delete(t.subscribers, key)
	t.refusals.remove(key)
	return t.removeIf(id, func(m *member) bool {
		return m.durable == name && m.clientID == clientID && name != ""
	})
}

// removeIf takes a consumer out of those of its demands in which it is such a member.
func (t *table) removeIf(id message.ConsumerID, out func(*member) bool) (empty []*demand) {
	for _, d := range t.where[id] {
		m := d.seated(id)
		if !out(m) {
			continue
		}
		for _, text := range m.texts {
			d.wants.Part(text, m.path)
		}
		d.unseat(id)
		t.forget(id, d)
		t.touched = append(t.touched, d)
		if len(d.members) == 0 {
			empty = append(empty, d)
		}
	}
	return empty
}

func (t *table) forget(id message.ConsumerID, d *demand) {
	rest := slices.DeleteFunc(slices.Clone(t.where[id]), func(x *demand) bool { return x == d })
	if len(rest) == 0 {
		delete(t.where, id)
		return
	}
	t.where[id] = rest
}

// drop takes a demand out of the table.
func (t *table) drop(d *demand) {
	for _, m := range d.members {
		t.forget(m.id, d)
	}
	if last := len(t.demands) - 1; d.place <= last && t.demands[d.place] == d {
		t.demands[last].place = d.place
		t.demands[d.place] = t.demands[last]
		t.demands = slices.Delete(t.demands, last, last+1)
	}
	t.by[d.dest] = slices.DeleteFunc(t.by[d.dest], func(x *demand) bool { return x == d })
	if len(t.by[d.dest]) == 0 {
		delete(t.by, d.dest)
	}
	t.unmarkOverlaps(d)
}

// renew moves the members of a demand to a new one that takes its place.
func (t *table) renew(d *demand) *demand {
	n := &demand{dest: d.dest, alone: d.alone, durable: d.durable, roster: d.roster,
		origin: d.origin, wants: d.wants, renewed: true}
	d.roster, d.wants = roster{}, wants.Set{}
	for _, m := range n.members {
		for i, x := range t.where[m.id] {
			if x == d {
				t.where[m.id][i] = n
			}
		}
	}
	t.enlist(n)
	return n
}

// subscription is the consumer that stands for the demand at the home broker: it has the path of
// the nearest of its members.
func (t *table) subscription(d *demand, id message.ConsumerID,
	clientID string) *message.ConsumerInfo {
	near := d.nearest()
	path := message.AppendPath(near.path, t.peer)
	info := &message.ConsumerInfo{
		ID:                  id,
		Destination:         d.dest,
		ClientID:            clientID,
		PrefetchSize:        t.opts.PrefetchSize,
		Priority:            d.options.priority,
		Exclusive:           d.options.exclusive,
		DispatchAsync:       true,
		Retroactive:         d.recalls,
		NetworkSubscription: true,
		BrokerPath:          path,
		NetworkConsumerPath: slices.Clone(near.origins),
		Filter: &message.NetworkFilter{Broker: t.peer, MessageTTL: t.opts.MessageTTL,
			ConsumerTTL: t.opts.ConsumerTTL},
	}
	if m := &d.members[0]; d.alone && !m.network {
		info.Selector = m.texts[0]
	}
	return info
}
