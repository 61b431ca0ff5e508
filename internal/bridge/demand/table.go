package demand

import (
	"cmp"
	"slices"

	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MaxDistance is the largest number of hops in a route.
const MaxDistance = 64

// Entry is a pointer to a struct that embeds Demand. The user of a Table keeps its own state about
// each demand in that struct.
type Entry interface {
	comparable
	Number() uint64
	base() *Demand
}

// Config holds the arguments of NewTable.
type Config struct {
	Options *options.Options
	Self    message.BrokerID // the local broker
	Routed  bool             // the link uses routing
	Roaming bool             // the local broker has roamingClients
	// ParseSelector parses a JMS selector. If it is nil, every selector matches every message.
	ParseSelector func(text string) (selectorset.Selector, error)
	// Seniority returns ConsumerOptions.Since for a consumer, given the value that it advertised.
	Seniority func(c *message.ConsumerInfo, d message.Destination, advertised int64) int64
	// OnDestination, if set, is called when the table gets its first demand for a destination, and
	// when it loses the last.
	OnDestination func(d message.Destination, has bool)
}

// Table holds the remote consumers of one link and groups them into demands. A change examines only
// the demands that overlap its destination.
type Table[E Entry] struct {
	Config
	Rules options.Rules
	Peer  message.BrokerID // the caller sets it before adding consumers

	newEntry      func() E
	all           []E    // unordered
	created       uint64 // the last Demand.Number
	changed       []E
	patterns      nameindex.Index[E] // the demands for topic patterns
	topics        nameindex.Index[E] // all demands for topics
	buffer        []E                // for lookups in patterns
	byConsumer    map[message.ConsumerID][]E
	byDestination map[message.Destination][]E        // oldest first
	subscribers   map[consumerKey]message.ConsumerID // the member of each durable subscription
	tooFar        tooFar
}

// NewTable returns an empty table. newEntry allocates the struct that holds a new demand.
func NewTable[E Entry](c Config, newEntry func() E) *Table[E] {
	return &Table[E]{Config: c, Rules: options.NewRules(c.Options), newEntry: newEntry,
		byConsumer: map[message.ConsumerID][]E{}, byDestination: map[message.Destination][]E{},
		subscribers: map[consumerKey]message.ConsumerID{}, tooFar: newTooFar()}
}

// All returns the demands in no particular order. Like OfConsumer, OfDestination and Changed, it
// returns the table's own slice: clone it before iterating if the table may change meanwhile.
func (t *Table[E]) All() []E { return t.all }

// Ordered returns a new slice of all demands, oldest first.
func (t *Table[E]) Ordered() []E {
	return slices.SortedFunc(slices.Values(t.all), func(a, b E) int {
		return cmp.Compare(a.Number(), b.Number())
	})
}

// OfConsumer returns the demands that a remote consumer is a member of.
func (t *Table[E]) OfConsumer(id message.ConsumerID) []E { return t.byConsumer[id] }

// OfDestination returns the demands for exactly this destination, oldest first.
func (t *Table[E]) OfDestination(d message.Destination) []E { return t.byDestination[d] }

// Consumers returns the number of remote consumers that are members of a demand.
func (t *Table[E]) Consumers() int { return len(t.byConsumer) }

// Changed returns the demands whose members have changed since the last TakeChanged. It may list a
// demand more than once.
func (t *Table[E]) Changed() []E { return t.changed }

// MarkChanged adds a demand to Changed.
func (t *Table[E]) MarkChanged(e E) { t.changed = append(t.changed, e) }

// TakeChanged returns Changed and resets it.
func (t *Table[E]) TakeChanged() []E {
	changed := t.changed
	t.changed = nil
	return changed
}

// HasSubscriber reports whether a durable subscription of the peer is a member of a demand.
func (t *Table[E]) HasSubscriber(k network.DurableKey) bool {
	_, ok := t.subscribers[consumerKey{clientID: k.ClientID, durable: k.Name}]
	return ok
}

// OptionsOf returns the options that the subscription of a demand should have now.
func (t *Table[E]) OptionsOf(e E) ConsumerOptions {
	d := e.base()
	o := d.leadingOptions()
	// With roamingClients, all brokers must choose the same exclusive consumer. Each would choose its
	// own if the distance counted.
	keepsPriority := t.Roaming && o.Since != 0
	if t.Options.DecreaseNetworkConsumerPriority && !keepsPriority {
		o.Priority = t.Options.Priority(len(d.ShortestPath()) + 1)
	}
	return o
}

// IsRoute reports whether a remote consumer is a route of the peer that continues over this link.
func (t *Table[E]) IsRoute(c *message.ConsumerInfo, remote network.RemoteDemand) bool {
	return t.Routed && remote.Routed && c.NetworkSubscription && len(c.BrokerPath) > 0
}

// CheckRoute returns why this broker cannot use a route of the peer, or "" if it can.
func (t *Table[E]) CheckRoute(path []message.BrokerID) message.Reason {
	switch {
	case message.Visited(path, t.Self):
		return message.AlreadyVisited
	case len(path) > 1 && network.IsBeyond(path[0]): // a summary is only for the hub's own spokes
		return message.OtherRoute
	case len(path) >= MaxDistance, message.Brokers(path) < len(path), message.Visited(path, t.Peer),
		slices.Contains(path, ""):
		return message.Implausible
	}
	return ""
}

// admit returns why the kind or the path of a remote consumer rules out demand, or "".
func (t *Table[E]) admit(c *message.ConsumerInfo, remote network.RemoteDemand) message.Reason {
	switch path := t.usablePath(c, remote); {
	case c.Browser:
		return message.NotTarget
	case c.Destination.IsAdvisory(): // no correct broker advertises these
		return message.Implausible
	case t.IsRoute(c, remote):
		return t.CheckRoute(c.BrokerPath)
	case t.isTooFar(path):
		return message.TTLConsumer
	case message.Visited(path, t.Self):
		return message.AlreadyVisited
	}
	return ""
}

// Add enters an advertised consumer, or returns why it creates no demand. A known consumer changes
// nothing. A durable subscriber that returns with a new id replaces its old member; empty lists the
// demands that this leaves without members.
func (t *Table[E]) Add(c *message.ConsumerInfo,
	remote network.RemoteDemand) (empty []E, why message.Reason) {
	if why = t.admit(c, remote); why != "" {
		if why == message.TTLConsumer {
			t.rememberTooFar(c)
		}
		return nil, why
	}
	t.ForgetTooFar(c)
	if len(t.byConsumer[c.ID]) > 0 {
		return nil, ""
	}
	permitted := false
	for _, part := range c.Destination.Split() {
		dests, refusal := t.Rules.Permit(part)
		if refusal != "" {
			why = refusal
			continue
		}
		for _, d := range dests {
			permitted = true
			t.enter(c, remote, d)
		}
	}
	if permitted {
		why = ""
	}
	return t.removePredecessor(c), why
}

// AddDirect is Add for a consumer that the peer opened on a duplex link itself. Destination lists
// and path checks do not apply to it.
func (t *Table[E]) AddDirect(c *message.ConsumerInfo) (empty []E) {
	if len(t.byConsumer[c.ID]) > 0 {
		return nil
	}
	for _, part := range c.Destination.Split() {
		t.enter(c, network.RemoteDemand{}, part)
	}
	return t.removePredecessor(c)
}

// AddStatic creates a demand with one static member for each destination of the static list. These
// members are in no index, so a peer cannot remove one by sending its id.
func (t *Table[E]) AddStatic() {
	for i, dest := range t.Rules.Static {
		if t.Rules.Excluded.Covers(dest) {
			continue
		}
		d := Demand{Dest: dest, Durable: t.Options.ForcesDurable(dest)}
		d.join(Member{ID: message.ConsumerID{Session: -1, Value: int64(i)}, Static: true,
			selectors: []string{""}}, nil)
		t.Insert(d)
	}
}

// AddOffload creates a demand with one static member, which no consumer joins.
func (t *Table[E]) AddOffload(queue message.Destination) E {
	d := Demand{Dest: queue, Alone: true, Offloads: true}
	d.join(Member{ID: message.ConsumerID{Session: -1}, Static: true, selectors: []string{""}}, nil)
	return t.Insert(d)
}

// RemoveOffload removes the member that AddOffload has added, and returns its demand.
func (t *Table[E]) RemoveOffload(queue message.Destination) (empty []E) {
	for _, e := range t.byDestination[queue] {
		if d := e.base(); d.Offloads && len(d.Members) > 0 {
			d.memberSet = memberSet{}
			d.Selectors = selectorset.Set{}
			empty = append(empty, e)
		}
	}
	return empty
}

// AddSynthetic adds a member without a selector that the peer has not advertised, such as a
// placeholder for offline subscribers. Remove takes it out again. paths are as the peer sees them.
func (t *Table[E]) AddSynthetic(e E, id message.ConsumerID, path []message.BrokerID,
	paths ...network.DemandPath) {
	m := Member{ID: id, selectors: []string{""}, Path: path}
	m.setPaths(paths)
	e.base().join(m, nil)
	t.byConsumer[id] = []E{e}
}

// removePredecessor removes the member that represented c's durable subscription before c.
func (t *Table[E]) removePredecessor(c *message.ConsumerInfo) (empty []E) {
	if c.SubscriptionName == "" {
		return nil
	}
	if t.subscribers[keyOf(c)] != c.ID {
		empty = t.RemoveDurable(c.ClientID, c.SubscriptionName)
	}
	if len(t.byConsumer[c.ID]) > 0 {
		t.subscribers[keyOf(c)] = c.ID
	}
	return empty
}

// enter makes a consumer a member of a demand for one destination.
func (t *Table[E]) enter(c *message.ConsumerInfo, remote network.RemoteDemand,
	dest message.Destination) {
	subscriber := dest.Kind == message.Topic && c.SubscriptionName != ""
	alone, durable := !t.merges(c, dest), subscriber || t.Options.ForcesDurable(dest)
	var origin message.BrokerID
	if t.IsRoute(c, remote) {
		origin, alone, durable = c.BrokerPath[0], false, false
	}
	e, found := t.joinable(dest, origin, alone, durable)
	switch {
	case !found:
		e = t.Insert(Demand{Dest: dest, Origin: origin, Alone: alone, Durable: durable})
	case e.base().Member(c.ID) != nil:
		return // its composite destination names dest twice
	default:
		t.MarkChanged(e)
	}
	d := e.base()
	if dest == c.Destination { // The advisory of a composite names no creator for its members.
		d.Creator = cmp.Or(d.Creator, remote.Creator)
	}
	if c.Retroactive && !d.State.Subscribed() && !d.Renewed {
		d.RetainedOnly = c.RetainedOnly && (d.RetainedOnly || !d.Retroactive)
		d.Retroactive = true
	}
	selectors, parsed := t.selectorsOf(c, remote.Selectors, &d.Selectors)
	m := Member{ID: c.ID, Path: t.usablePath(c, remote),
		network: c.NetworkSubscription, selectors: selectors,
		others: int32(remote.Others), groups: remote.Groups, ownVirtual: remote.OwnVirtual,
		named: slices.Contains(c.Destination.Split(), dest), prefetch: prefetchOf(c, remote),
		options: ConsumerOptions{Exclusive: c.Exclusive && dest.IsQueue(), Priority: c.Priority,
			Since: t.Seniority(c, dest, remote.Since)}}
	if subscriber {
		m.ClientID, m.SubscriptionName = c.ClientID, c.SubscriptionName
	}
	m.setPaths(t.pathsOf(c, remote))
	m.IsAlternative = !slices.Equal(m.Path, c.BrokerPath)
	// Offline ids are not unique across brokers.
	if c.ID.Connection != network.Offline && !m.IsAlternative {
		m.Origins = append(slices.Clone(c.NetworkConsumerPath), c.ID)
	}
	d.Widened = d.Widened || m.named && dest.IsPattern() && !d.Named()
	d.join(m, parsed)
	t.byConsumer[c.ID] = append(t.byConsumer[c.ID], e)
}

// merges reports whether a consumer shares a subscription with others of its destination.
func (t *Table[E]) merges(c *message.ConsumerInfo, d message.Destination) bool {
	if d.IsTopic() {
		return true
	}
	if !t.Options.ConduitSubscriptions {
		return false
	}
	return !c.NetworkSubscription || t.Options.ConduitNetworkQueueSubscriptions
}

// joinable finds the demand that a consumer joins. It returns a closing one only as a last resort.
func (t *Table[E]) joinable(dest message.Destination, origin message.BrokerID,
	alone, durable bool) (closing E, found bool) {
	for _, e := range t.byDestination[dest] {
		d := e.base()
		fits := !alone || d.IsStatic() && t.Options.ConduitSubscriptions
		if !fits || d.Alone || d.Durable != durable || d.Origin != origin {
			continue
		}
		if !d.State.Closing() {
			return e, true
		}
		closing, found = e, true
	}
	return closing, found
}

// selectorsOf returns the selectors of a remote consumer, and the parsed form of those that are not
// in known. It returns a single "" if the consumer accepts every message, or if a selector cannot
// be evaluated on this broker.
func (t *Table[E]) selectorsOf(c *message.ConsumerInfo, advertised network.Selectors,
	known *selectorset.Set) ([]string, map[string]selectorset.Selector) {
	var texts []string
	switch {
	case c.NetworkSubscription && advertised != "":
		texts, _ = advertised.Split() // an invalid set accepts every message
	case c.Selector != "":
		texts = []string{c.Selector}
	}
	parsed := map[string]selectorset.Selector{}
	for _, text := range texts {
		if known.Has(text) {
			continue
		}
		if t.ParseSelector == nil {
			return []string{""}, nil
		}
		x, err := t.ParseSelector(text)
		if err != nil || !selectorset.Portable(x) {
			return []string{""}, nil
		}
		parsed[text] = x
	}
	if len(texts) == 0 {
		texts = []string{""}
	}
	return texts, parsed
}

// Update applies a new advisory of a known consumer, and returns the demands that it belongs to.
func (t *Table[E]) Update(c *message.ConsumerInfo, remote network.RemoteDemand) []E {
	in := t.byConsumer[c.ID]
	for _, e := range in {
		d := e.base()
		m := d.Member(c.ID)
		if m.ownVirtual != remote.OwnVirtual {
			d.count(m, -1)
			m.ownVirtual = remote.OwnVirtual
			d.count(m, 1)
			t.MarkChanged(e)
		}
		if !m.network && d.Dest.IsTopic() {
			continue
		}
		selectors, parsed := t.selectorsOf(c, remote.Selectors, &d.Selectors)
		for _, text := range selectors {
			d.Widened = d.Selectors.Add(text, parsed[text], m.Path) || d.Widened
		}
		for _, text := range m.selectors {
			d.Selectors.Remove(text, m.Path)
		}
		d.count(m, -1)
		m.selectors, m.others, m.groups = selectors, int32(remote.Others), remote.Groups
		m.prefetch = prefetchOf(c, remote)
		m.setPaths(t.pathsOf(c, remote))
		d.count(m, 1)
		t.MarkChanged(e)
	}
	return in
}

// Remove removes a remote consumer, and returns the demands that this leaves without members. A
// durable subscriber stays until RemoveDurable. Unknown ids are ignored.
func (t *Table[E]) Remove(id message.ConsumerID) (empty []E) {
	t.tooFar.remove(consumerKey{id: id})
	return t.removeIf(id, func(m *Member) bool { return m.SubscriptionName == "" })
}

// RemoveDurable is Remove for a durable subscription of the peer.
func (t *Table[E]) RemoveDurable(clientID, name string) (empty []E) {
	key := consumerKey{clientID: clientID, durable: name}
	id := t.subscribers[key]
	delete(t.subscribers, key)
	t.tooFar.remove(key)
	return t.removeIf(id, func(m *Member) bool {
		return m.SubscriptionName == name && m.ClientID == clientID && name != ""
	})
}

// removeIf removes a consumer from each of its demands in which its member matches.
func (t *Table[E]) removeIf(id message.ConsumerID, match func(*Member) bool) (empty []E) {
	for _, e := range t.byConsumer[id] {
		d := e.base()
		m := d.Member(id)
		if !match(m) {
			continue
		}
		for _, text := range m.selectors {
			d.Selectors.Remove(text, m.Path)
		}
		d.remove(id)
		t.unindex(id, e)
		t.MarkChanged(e)
		if len(d.Members) == 0 {
			empty = append(empty, e)
		}
	}
	return empty
}

// unindex removes e from the demands of a consumer. It copies the slice, because callers may be
// iterating over it.
func (t *Table[E]) unindex(id message.ConsumerID, e E) {
	rest := without(slices.Clone(t.byConsumer[id]), e)
	if len(rest) == 0 {
		delete(t.byConsumer, id)
		return
	}
	t.byConsumer[id] = rest
}

func without[E Entry](list []E, e E) []E {
	return slices.DeleteFunc(list, func(x E) bool { return x == e })
}

// Insert adds a demand with the given initial fields, and returns its entry.
func (t *Table[E]) Insert(d Demand) E {
	t.created++
	d.index = len(t.all)
	d.number = t.created
	e := t.newEntry()
	*e.base() = d
	t.all = append(t.all, e)
	t.byDestination[d.Dest] = append(t.byDestination[d.Dest], e)
	if len(t.byDestination[d.Dest]) == 1 && t.OnDestination != nil {
		t.OnDestination(d.Dest, true)
	}
	t.markOverlaps(e)
	return e
}

// DurableFor returns the durable demand for a topic, and creates it if there is none.
func (t *Table[E]) DurableFor(topic message.Destination) E {
	if e, found := t.joinable(topic, "", false, true); found {
		return e
	}
	return t.Insert(Demand{Dest: topic, Durable: true})
}

// HasDurableFor reports whether DurableFor would find an existing demand.
func (t *Table[E]) HasDurableFor(topic message.Destination) bool {
	_, found := t.joinable(topic, "", false, true)
	return found
}

// Renew moves the members of a demand to a new one, which it returns. The old demand stays in the
// table without members.
func (t *Table[E]) Renew(old E) E {
	d := old.base()
	e := t.Insert(Demand{Dest: d.Dest, Origin: d.Origin, Alone: d.Alone, Durable: d.Durable,
		memberSet: d.memberSet, Selectors: d.Selectors, Renewed: true, Creator: d.Creator})
	d.memberSet, d.Selectors = memberSet{}, selectorset.Set{}
	for _, m := range e.base().Members {
		for i, x := range t.byConsumer[m.ID] {
			if x == old {
				t.byConsumer[m.ID][i] = e
			}
		}
	}
	return e
}

// Drop removes a demand from the table.
func (t *Table[E]) Drop(e E) {
	d := e.base()
	for _, m := range d.Members {
		t.unindex(m.ID, e)
	}
	if last := len(t.all) - 1; d.index <= last && t.all[d.index] == e {
		t.all[last].base().index = d.index
		t.all[d.index] = t.all[last]
		t.all = slices.Delete(t.all, last, last+1)
	}
	t.byDestination[d.Dest] = without(t.byDestination[d.Dest], e)
	if len(t.byDestination[d.Dest]) == 0 {
		delete(t.byDestination, d.Dest)
		if t.OnDestination != nil {
			t.OnDestination(d.Dest, false)
		}
	}
	t.unmarkOverlaps(e)
}
