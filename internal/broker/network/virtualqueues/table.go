package virtualqueues

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

const (
	// virtualCommand is the kind of the command that carries a virtualUpdate in JSON.
	virtualCommand = "virtual"
	// virtualPrefix and a queue's name are the key of its record, a virtualRecord in JSON.
	virtualPrefix        = "virtual/"
	virtualRecordVersion = 1

	// maxDeleted limits the states that peers can add for queues which this broker does not have.
	maxDeleted = 100_000
	// maxVirtualTime limits the times that peers send, so that incrementing one cannot overflow.
	maxVirtualTime = 1 << 53
	// deletedFor is the least time for which the state of a deleted queue is kept, in milliseconds.
	deletedFor = peers.RetentionDays * 24 * 60 * 60 * 1000
	// useStep is the least time between two records of a queue's use, in milliseconds.
	useStep = 1000
	// maxSentSelectors limits the bytes of a command with selectors, which must fit an OpenWire
	// string.
	maxSentSelectors = 16 << 10
	// A peer's deletion waits up to bridgeSteps times bridgeStep for the bridges' subscriptions on the
	// queue to end. The news that the last consumer has closed may be taking a slower path.
	bridgeSteps = int(2 * time.Second / bridgeStep)
	bridgeStep  = time.Millisecond
)

// virtualQueue is the state of a virtual topic's queue in the network.
type virtualQueue struct {
	Name string `json:"name"`
	// Time is when the state changed, in ms of the network clock, but always later than the state that
	// it replaced. It is 0 for a queue that was created before roamingClients was set.
	Time    int64 `json:"time"`
	Deleted bool  `json:"deleted,omitempty"`
	// Inactive means that gcInactiveDestinations has deleted the queue. Other brokers then delete
	// theirs only if it is empty.
	Inactive bool `json:"inactive,omitempty"`
	// SelectorTime is when the queue's cached selectors last changed, counted like Time.
	SelectorTime int64 `json:"selectorTime,omitempty"`
}

type virtualUpdate struct {
	virtualQueue
	// Selectors are the queue's cached selectors. "" matches every message.
	Selectors []string `json:"selectors,omitempty"`
	// IsCovered means that the sender sends the update to all its direct peers, so they need no relay.
	IsCovered bool `json:"covered,omitempty"`
}

// source is the link over which a state has arrived. It is zero for this broker's own changes.
type source struct {
	*channels.Link
	isCovered bool
}

// replaces reports whether q is later than another state. In a tie, the existing queue wins.
func (q virtualQueue) replaces(other virtualQueue) bool {
	if q.Time != other.Time {
		return q.Time > other.Time
	}
	return other.Deleted && !q.Deleted
}

func (q virtualQueue) destination() message.Destination {
	return message.Destination{Kind: message.Queue, Name: q.Name}
}

type virtualRecord struct {
	Version int `json:"version"`
	virtualQueue
}

// Deps are the parts of the core that the Table uses.
type Deps struct {
	Runtime   *core.Runtime
	Journal   *journal.Journal
	Dests     *dest.Registry
	Consumers *consumer.Manager
	Ingress   *ingress.Ingress
	Channels  *channels.Table
	Clients   *roaming.Network
}

// Table has the states that a broker knows. Without roamingClients, homes.go does its work.
type Table struct {
	rt        *core.Runtime
	journal   *journal.Journal
	dests     *dest.Registry
	consumers *consumer.Manager
	ingress   *ingress.Ingress
	channels  *channels.Table
	clients   *roaming.Network

	byName map[string]virtualQueue
	// usedUnder has, for each queue with a use that is not recorded yet, the Time of the queue's state
	// at that use.
	usedUnder map[string]int64
	// applying is the queue that is being created or deleted for a peer.
	applying message.Destination
}

// New returns a Table that does nothing until Start.
func New(d Deps) *Table {
	return &Table{
		rt:        d.Runtime,
		journal:   d.Journal,
		dests:     d.Dests,
		consumers: d.Consumers,
		ingress:   d.Ingress,
		channels:  d.Channels,
		clients:   d.Clients,
		byName:    map[string]virtualQueue{},
		usedUnder: map[string]int64{},
	}
}

// Start is called when the destinations and the neighbours have been restored.
func (v *Table) Start(records []store.Record) {
	if !v.rt.Roaming {
		v.startHomes(records)
		return
	}
	v.restore(records)
	for d := range v.dests.Named() {
		if !v.covers(d.Name) {
			continue
		}
		state, isKnown := v.byName[d.Name.Name]
		// The queue received these messages before roamingClients was set. A deletion on another broker
		// must not remove them.
		wasInUse := !isKnown && d.Queue.Len() > 0
		// At the start, only the configuration can have set Expected. A configured queue overrides a
		// deletion.
		if d.Expected || state.Deleted || wasInUse {
			v.change(virtualQueue{Name: d.Name.Name})
		}
	}
	v.dests.Events.Created.Add(v.created)
	v.dests.Events.Removed.Add(v.removed)
	v.dests.Events.SelectorsCached.Add(v.selectorsCached)
	v.consumers.Events.Opened.Add(v.used)
	v.consumers.Events.Closed.Add(v.used)
	v.channels.Opened.Add(v.sendAll)
	v.channels.Handle(virtualCommand, v.onCommand)
	v.dests.ShareVirtualQueues(v.isSharedWith)
}

// isSharedWith reports whether a queue is advertised to a peer with roamingClients.
func (v *Table) isSharedWith(peer message.BrokerID, name message.Destination) bool {
	return v.clients.IsNeighbour(peer) &&
		slices.ContainsFunc(v.channels.All(), func(l *channels.Link) bool {
			return l.Peer == peer && mayTell(l, name)
		})
}

// CheckNotDeleted returns an error for a peer's message that was under way when its queue was
// deleted. The message is refused rather than dropped: the peer deletes it with its own queue,
// unless the peer has a later state, which brings the queue back here.
func (v *Table) CheckNotDeleted(queue message.Destination, peer message.BrokerID) error {
	if queue.Kind != message.Queue {
		return nil
	}
	state := v.byName[queue.Name]
	if !state.Deleted || state.Inactive || v.dests.Exists(queue) || !v.isSharedWith(peer, queue) {
		return nil
	}
	return &message.Throwable{Class: message.DestinationRemoved.Class(), Kind: message.IllegalState,
		Message: queue.String() + " was deleted while the message was under way"}
}

func (v *Table) restore(records []store.Record) {
	for _, r := range records {
		if !strings.HasPrefix(r.Key, virtualPrefix) {
			continue
		}
		q, readable := decodeVirtualQueue(r.Value)
		expired := q.Deleted && q.Time < v.rt.Wall()-deletedFor
		missing := !q.Deleted && !v.dests.Exists(q.destination())
		if !readable || expired || missing {
			v.journal.DeleteRecord(r.Key)
			continue
		}
		v.byName[q.Name] = q
	}
}

func decodeVirtualQueue(value []byte) (q virtualQueue, readable bool) {
	var r virtualRecord
	err := json.Unmarshal(value, &r)
	return r.virtualQueue, err == nil && r.Version == virtualRecordVersion
}

// covers reports whether a virtual topic of this broker feeds a queue of that name.
func (v *Table) covers(name message.Destination) bool {
	return name.Kind == message.Queue && v.dests.Virtual().Feeder(name) != nil
}

func (v *Table) created(d *dest.Destination) {
	if d.Name != v.applying && v.covers(d.Name) {
		v.change(virtualQueue{Name: d.Name.Name})
	}
}

func (v *Table) removed(d *dest.Destination) {
	if d.Name == v.applying || !v.covers(d.Name) {
		return
	}
	// An MQTT session deletes its queue even if it has only moved, so other brokers must keep theirs.
	if d.RemovedFor == message.Unsubscribed {
		delete(v.byName, d.Name.Name)
		if v.rt.Persistent {
			v.journal.DeleteRecord(virtualPrefix + d.Name.Name)
		}
		return
	}
	v.change(virtualQueue{Name: d.Name.Name, Deleted: true,
		Inactive: d.RemovedFor == message.Inactive})
}

// used records that a consumer has opened or closed. An earlier deletion on another broker must not
// take the queue from an application that has asked for it since. This broker cannot tell whether
// such a deletion is still to come, because it may wait on a busy link, or behind a broken link
// that is further away.
func (v *Table) used(c *consumer.Consumer) {
	for _, name := range c.Members() {
		if !v.covers(name) || !v.dests.Exists(name) {
			continue
		}
		// The state is dated useStep ahead, so that it also covers the uses until the next record.
		if now := v.channels.Clock.Millis(); now >= v.byName[name.Name].Time {
			v.change(virtualQueue{Name: name.Name, Time: now + useStep})
		} else {
			v.recordUseLater(name)
		}
	}
}

// recordUseLater advances a state's Time after useStep, for a use that falls before that Time.
// Otherwise a deletion on a broker that knows the state would be dated just after the state, and
// would win even if it preceded the use.
func (v *Table) recordUseLater(name message.Destination) {
	_, hasTimer := v.usedUnder[name.Name]
	v.usedUnder[name.Name] = v.byName[name.Name].Time
	if hasTimer {
		return
	}
	v.rt.After(useStep*time.Millisecond, func() {
		at := v.usedUnder[name.Name]
		delete(v.usedUnder, name.Name)
		if q := v.byName[name.Name]; q.Time == at && v.dests.Exists(name) && !v.rt.Stopping() {
			q.Time++ // enough to tie with such a deletion, and the existing queue wins a tie
			v.set(q, source{})
		}
	})
}

// selectorsCached tells the peers of a consumer's selector. That must not bring a deleted queue
// back, so the state's Time stays.
func (v *Table) selectorsCached(name message.Destination) {
	q := v.byName[name.Name]
	q.Name = name.Name
	q.SelectorTime = max(v.channels.Clock.Millis(), q.SelectorTime+1)
	v.set(q, source{})
}

// change records a change that this broker has made to a queue, with a new Time.
func (v *Table) change(q virtualQueue) {
	q.SelectorTime = v.byName[q.Name].SelectorTime
	q.Time = max(v.channels.Clock.Millis(), q.Time+1, v.byName[q.Name].Time+1)
	v.set(q, source{})
}

// set stores a state, and sends it to the neighbours that may lack it.
func (v *Table) set(q virtualQueue, from source) {
	v.byName[q.Name] = q
	if v.rt.Persistent {
		value, _ := json.Marshal(virtualRecord{virtualRecordVersion, q}) // it cannot fail
		v.journal.PutRecord(virtualPrefix+q.Name, value, nil)
	}
	var leftOut []message.BrokerID
	if from.isCovered {
		leftOut = v.channels.Relay(from.Link, func(to *channels.Link) {
			if v.byName[q.Name] == q { // else a later state has been sent to the peers since
				v.send(to, q)
			}
		})
	}
	isTold := func(l *channels.Link) bool { return mayTell(l, q.destination()) }
	isCovered := v.channels.Covers(func(peer message.BrokerID) bool {
		return slices.ContainsFunc(v.channels.To(peer), isTold)
	})
	isSent := false
	for _, l := range v.channels.All() {
		if l != from.Link && !slices.Contains(leftOut, l.Peer) {
			v.sendUpdate(l, virtualUpdate{virtualQueue: q, IsCovered: isCovered})
			isSent = true
		}
	}
	if isSent && isCovered {
		v.channels.NoteFlood()
	}
}

func (v *Table) sendAll(l *channels.Link) {
	for d := range v.dests.Named() {
		if v.covers(d.Name) {
			own := v.byName[d.Name.Name]
			v.send(l, virtualQueue{Name: d.Name.Name, Time: own.Time, SelectorTime: own.SelectorTime})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.byName)) {
		if q := v.byName[name]; q.Deleted {
			v.send(l, q)
		}
	}
}

// send sends the state of a queue, if the peer may forward messages to that queue.
func (v *Table) send(l *channels.Link, q virtualQueue) {
	v.sendUpdate(l, virtualUpdate{virtualQueue: q})
}

func (v *Table) sendUpdate(l *channels.Link, u virtualUpdate) {
	if !mayTell(l, u.destination()) {
		return
	}
	u.Selectors = v.dests.CachedSelectors(u.Name)
	body, _ := json.Marshal(u) // it cannot fail for these types
	if len(body) > maxSentSelectors && len(u.Selectors) > 0 {
		u.Selectors = []string{""} // select everything, so the peer loses no message
		body, _ = json.Marshal(u)
	}
	l.Send(virtualCommand, string(body))
}

func mayTell(l *channels.Link, name message.Destination) bool {
	return l.Receives && carriesWhole(l, name) && l.Permissions.Has(access.Write, name)
}

// carriesWhole reports whether a link's lists permit a queue, whose name may be a pattern.
func carriesWhole(l *channels.Link, name message.Destination) bool {
	t := &l.Terms
	if !name.IsPattern() {
		return t.Permits(name)
	}
	if slices.ContainsFunc(t.Excluded, func(x message.Destination) bool {
		return policy.Covers(x, name)
	}) {
		return false
	}
	return !t.StaticBridge && (len(t.Dynamic) == 0 || t.Dynamic.Covers(name))
}

func (v *Table) onCommand(l *channels.Link, body string) (valid bool) {
	var u virtualUpdate
	if json.Unmarshal([]byte(body), &u) != nil {
		return false
	}
	q := u.virtualQueue
	if min(q.Time, q.SelectorTime) < 0 || max(q.Time, q.SelectorTime) > maxVirtualTime {
		return false
	}
	name := q.destination()
	if dest.CheckName(name) != nil || name.IsComposite() {
		return false
	}
	switch {
	case !l.Forwards, !v.covers(name), !carriesWhole(l, name):
	case q.Deleted:
		if v.isNews(q) {
			v.onDeleted(source{l, u.IsCovered}, q)
		}
	case l.Permissions.Has(access.Read, name):
		v.onExisting(source{l, u.IsCovered}, u)
	}
	return true
}

// onExisting applies what is new in a peer's state of a queue that exists on that peer.
func (v *Table) onExisting(from source, u virtualUpdate) {
	name := u.destination()
	own := v.byName[u.Name]
	next := own
	next.Name = u.Name
	isNews := v.isNews(u.virtualQueue) && from.Permissions.CheckAutoCreate(name) == nil
	if isNews {
		v.applying = name
		v.dests.Get(name)
		v.applying = message.Destination{}
		next = u.virtualQueue
	} else if !v.dests.Exists(name) {
		return
	}
	next.SelectorTime = max(own.SelectorTime, u.SelectorTime)
	areLater := u.SelectorTime > own.SelectorTime
	if v.dests.MergeSelectors(name, u.Selectors, areLater) || areLater || isNews {
		v.set(next, from)
	}
}

func (v *Table) isNews(q virtualQueue) bool {
	own, known := v.byName[q.Name]
	if !known && !v.dests.Exists(q.destination()) {
		return true
	}
	return q.replaces(own)
}

func (v *Table) onDeleted(from source, q virtualQueue) {
	if from.Permissions.Check(access.Delete, q.destination()) == nil {
		v.removeAfterBridges(from, q, bridgeSteps)
	}
}

// removeAfterBridges applies a deletion once the queue has no bridge, or after steps more checks.
func (v *Table) removeAfterBridges(from source, q virtualQueue, steps int) {
	d := v.dests.Find(q.destination())
	hasBridge := d != nil && len(d.Bridges) > 0
	if hasBridge && steps > 0 {
		v.rt.After(bridgeStep, func() { v.removeAfterBridges(from, q, steps-1) })
		return
	}
	if v.isNews(q) {
		v.remove(from, q)
	}
}

// remove deletes a queue for a peer, or tells the peers that it is still needed.
func (v *Table) remove(from source, q virtualQueue) {
	d := v.dests.Find(q.destination())
	if d == nil {
		if _, known := v.byName[q.Name]; known || len(v.byName) < maxDeleted {
			v.set(q, from)
		}
		return
	}
	reason := message.DestinationRemoved
	if q.Inactive {
		reason = message.Inactive
	}
	if !q.Inactive || d.Queue.Len() == 0 {
		v.applying = d.Name
		// The error means that the queue has consumers, or that a prepared transaction needs it.
		_ = d.RemoveFor(false, reason, "the queue was deleted on or behind broker "+from.PeerName)
		v.applying = message.Destination{}
	}
	if !d.Gone {
		v.change(virtualQueue{Name: q.Name, Time: q.Time})
		return
	}
	v.set(q, from)
	v.ingress.SpaceFreed()
}
