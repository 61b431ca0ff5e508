package virtualqueues

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Without roamingClients, two sites may use one name for the queues of different applications. So
// no broker speaks for another. A broker whose file declares the queue, or on which a client has
// consumed it, is a home of the queue until the queue is deleted there. It says so to each broker
// whose messages may reach it, and those keep a copy of the queue for as long as they know a home.
//
// A copy that has lost its last home is removed if it is empty. Otherwise it keeps its messages,
// and is fed only while a consumer asks for it.

const (
	// homeCommand is the kind of the command that carries a homeUpdate in JSON.
	homeCommand = "virtual-home"
	// homePrefix and a queue's name are the key of its record, a sharedQueue in JSON.
	homePrefix        = "virtual-home/"
	homeRecordVersion = 1
	// maxHomes limits the homes of one queue. Further homes change nothing while one of those lasts.
	maxHomes = 64
	// sweepPeriod is the least time between two searches for old deletions, in milliseconds, unless a
	// link opens.
	sweepPeriod = 24 * 60 * 60 * 1000
)

// home is a broker's latest statement about a queue.
type home struct {
	Broker message.BrokerID `json:"broker"`
	// Time orders the statements of Broker. It is in ms of the network clock.
	Time    int64 `json:"time"`
	Deleted bool  `json:"deleted,omitempty"`
	// Inactive means that gcInactiveDestinations has deleted the queue.
	Inactive bool `json:"inactive,omitempty"`
	// Spans are those of this broker's best paths to Broker.
	Spans []channels.Span `json:"spans"`
	// Via is the peer that has passed the statement on to this broker. It is "" on Broker itself, and
	// in the records and commands of release 0.10.0.
	Via message.BrokerID `json:"via,omitempty"`
}

// homeUpdate is a home as it is sent, with the Spans of the sender.
type homeUpdate struct {
	Name string `json:"name"`
	home
	Selectors []string `json:"selectors,omitempty"` // as in a virtualUpdate
}

// sharedQueue is what a broker knows of one queue.
type sharedQueue struct {
	Version int    `json:"version"`
	Homes   []home `json:"homes"`
	// IsOwn means that the queue was here before any home was known, so it is no copy.
	IsOwn bool `json:"own,omitempty"`
}

func (q *sharedQueue) hasHome() bool {
	return slices.ContainsFunc(q.Homes, func(h home) bool { return !h.Deleted })
}

// find returns the statement of a broker, or nil. q may be nil.
func (q *sharedQueue) find(broker message.BrokerID) *home {
	if q == nil {
		return nil
	}
	if i := slices.IndexFunc(q.Homes, func(h home) bool { return h.Broker == broker }); i >= 0 {
		return &q.Homes[i]
	}
	return nil
}

// homes is the part of a Table that works without roamingClients.
type homes struct {
	*Table
	queues map[string]*sharedQueue
	// restored has the queues that existed at the start without a known home.
	restored map[string]bool
	sweptAt  int64 // when forgetOldDeletions last ran, in ms since the epoch

	offloads []*offload
	// hasLackedSpace means that a send has found no space since reviewOffloads last ran. isReviewing
	// means that it will run again.
	hasLackedSpace, isReviewing bool
}

func (v *Table) startHomes(records []store.Record) {
	t := &homes{Table: v, queues: map[string]*sharedQueue{}, restored: map[string]bool{}}
	for _, r := range records {
		if name, ok := strings.CutPrefix(r.Key, homePrefix); ok {
			t.restoreQueue(name, r.Value)
		}
	}
	for d := range v.dests.Named() {
		// At the start, only the configuration can have set Expected.
		if v.covers(d.Name) && (d.Expected || t.queues[d.Name.Name] == nil) {
			t.restored[d.Name.Name] = true
		}
		t.applyTo(d)
		if d.Expected {
			t.becomeHome(d.Name)
		}
	}
	v.dests.Events.Declared.Add(t.becomeHome)
	v.ingress.Events.NoSpace.Add(t.onNoSpace)
	v.dests.Events.Removed.Add(t.onRemoved)
	v.dests.Events.SelectorsCached.Add(t.onSelectors)
	v.consumers.Events.Opened.Add(t.onConsumer)
	v.consumers.Events.Closed.Add(t.onConsumer)
	v.channels.Opened.Add(t.tellAll)
	v.channels.Handle(homeCommand, t.onHome)
}

func queueNamed(name string) message.Destination {
	return message.Destination{Kind: message.Queue, Name: name}
}

func (t *homes) restoreQueue(name string, value []byte) {
	q := &sharedQueue{}
	if json.Unmarshal(value, q) != nil || q.Version != homeRecordVersion {
		t.journal.DeleteRecord(homePrefix + name)
		return
	}
	t.queues[name] = q
	if q.hasHome() && !t.dests.Exists(queueNamed(name)) { // deleted while this table was not in use
		t.withdraw(name, q, false)
	}
}

// applyTo marks a queue as a copy that has a home, or as one that has lost its homes.
func (t *homes) applyTo(d *dest.Destination) {
	q := t.queues[d.Name.Name]
	if q == nil || !d.IsPlainQueue() {
		return
	}
	own := q.find(t.rt.ID)
	isCopy := (own == nil || own.Deleted) && !q.IsOwn && !t.restored[d.Name.Name]
	d.IsSharedCopy = isCopy && q.hasHome()
	// A home's queue seems inactive if all messages are published elsewhere, so the copy goes on.
	isActive := func(h home) bool { return !h.Deleted || h.Inactive }
	d.IsOrphanedCopy = isCopy && !slices.ContainsFunc(q.Homes, isActive)
}

func (t *homes) save(name string) {
	q := t.queues[name]
	if d := t.dests.Find(queueNamed(name)); d != nil {
		t.applyTo(d)
	}
	if len(q.Homes) == 0 {
		delete(t.queues, name)
	}
	switch {
	case !t.rt.Persistent:
	case len(q.Homes) == 0:
		t.journal.DeleteRecord(homePrefix + name)
	default:
		value, _ := json.Marshal(q) // it cannot fail for these types
		t.journal.PutRecord(homePrefix+name, value, nil)
	}
}

// set replaces a broker's statement about a queue, and passes it on.
func (t *homes) set(name string, h home, from *channels.Link) {
	q := t.queues[name]
	if q == nil {
		q = &sharedQueue{Version: homeRecordVersion, IsOwn: t.restored[name]}
		t.queues[name] = q
	}
	if old := q.find(h.Broker); old != nil {
		*old = h
	} else {
		q.Homes = append(q.Homes, h)
	}
	t.save(name)
	for _, l := range t.channels.All() {
		if from == nil || l.Peer != from.Peer {
			t.tell(l, name, h)
		}
	}
}

// state records and spreads this broker's own statement about a queue.
func (t *homes) state(name string, h home) {
	h.Broker = t.rt.ID
	h.Time = t.channels.Clock.Millis()
	h.Spans = []channels.Span{channels.NoSpan}
	if old := t.queues[name].find(t.rt.ID); old != nil {
		h.Time = max(h.Time, old.Time+1)
	}
	t.set(name, h, nil)
}

func (t *homes) isHome(name string) bool {
	own := t.queues[name].find(t.rt.ID)
	return own != nil && !own.Deleted
}

// onConsumer makes this broker a home. The queue of an MQTT session belongs to that session, which
// takes it along when it moves.
func (t *homes) onConsumer(c *consumer.Consumer) {
	if c.Conn().IsBridge || c.Conn().Remote.Protocol == conn.MQTT || c.Info().Browser {
		return
	}
	for _, name := range c.Members() {
		t.becomeHome(name)
	}
}

// becomeHome makes this broker a home of a destination, if that is a virtual topic's queue.
func (t *homes) becomeHome(name message.Destination) {
	if t.covers(name) && t.dests.Exists(name) && !t.isHome(name.Name) {
		t.state(name.Name, home{})
	}
}

func (t *homes) onSelectors(queue message.Destination) {
	if t.isHome(queue.Name) {
		t.state(queue.Name, home{})
	}
}

func (t *homes) onRemoved(d *dest.Destination) {
	if !d.IsPlainQueue() {
		return
	}
	delete(t.restored, d.Name.Name)
	if q := t.queues[d.Name.Name]; q != nil {
		t.withdraw(d.Name.Name, q, d.RemovedFor == message.Inactive)
		t.sweepIfDue()
	}
}

// withdraw is called when a queue has been deleted here. A former home goes on collecting for the
// other homes. If a mere copy is deleted, its homes are forgotten until a new link reports them.
func (t *homes) withdraw(name string, q *sharedQueue, isInactive bool) {
	wasHome := t.isHome(name)
	switch {
	case !wasHome:
	case t.channels.Directory().AnyCounts():
		t.state(name, home{Deleted: true, Inactive: isInactive})
	default: // No peer has a copy.
		q.Homes = nil
	}
	q.IsOwn = false
	// Nobody can delete the queue on a retired home, so a deletion here speaks for that home too. An
	// inactive queue is still wanted: the retired home's service may return on any broker.
	if !isInactive {
		q.Homes = slices.DeleteFunc(q.Homes, func(h home) bool {
			return !h.Deleted && t.channels.Directory().IsRetired(h.Broker)
		})
	}
	if wasHome && q.hasHome() {
		t.rt.Soon(func() { t.createCopy(name) })
	} else {
		q.Homes = slices.DeleteFunc(q.Homes, func(h home) bool { return !h.Deleted })
	}
	t.save(name)
}

func (t *homes) createCopy(name string) {
	if q := t.queues[name]; q != nil && q.hasHome() && !t.rt.Stopping() {
		t.applyTo(t.dests.Get(queueNamed(name)))
	}
}

// sweepIfDue is called after a deletion. A network whose links never break would otherwise keep a
// record of every queue that it has had.
func (t *homes) sweepIfDue() {
	if since := t.rt.Wall() - t.sweptAt; since >= sweepPeriod || since < 0 {
		t.forgetOldDeletions()
	}
}

// forgetOldDeletions forgets the deletions that are too old to matter to a peer that returns.
func (t *homes) forgetOldDeletions() {
	t.sweptAt = t.rt.Wall()
	isOld := func(h home) bool { return h.Deleted && h.Time < t.rt.Wall()-deletedFor }
	for _, name := range slices.Sorted(maps.Keys(t.queues)) {
		q := t.queues[name]
		if slices.ContainsFunc(q.Homes, isOld) && (q.hasHome() || !t.dests.Exists(queueNamed(name))) {
			q.Homes = slices.DeleteFunc(q.Homes, isOld)
			t.save(name)
		}
	}
}

// tellAll sends all statements over a new link.
func (t *homes) tellAll(l *channels.Link) {
	t.forgetOldDeletions()
	for _, name := range slices.Sorted(maps.Keys(t.queues)) {
		for _, h := range t.queues[name].Homes {
			t.tell(l, name, h)
		}
	}
}

// tell sends a statement, if the peer's messages may reach the statement's broker through this one.
func (t *homes) tell(l *channels.Link, name string, h home) {
	if l.Peer == h.Broker || len(spansBefore(h.Spans, l)) == 0 || !mayTell(l, queueNamed(name)) {
		return
	}
	u := homeUpdate{Name: name, home: h, Selectors: t.dests.CachedSelectors(name)}
	body, _ := json.Marshal(u) // it cannot fail for these types
	if len(body) > maxSentSelectors && len(u.Selectors) > 0 {
		u.Selectors = []string{""} // select everything, so the peer loses no message
		body, _ = json.Marshal(u)
	}
	l.Send(homeCommand, string(body))
}

// spansBefore returns the spans of a link's sender, given those of its receiver.
func spansBefore(spans []channels.Span, l *channels.Link) (before []channels.Span) {
	for _, s := range spans {
		if next, ok := s.Before(&l.Terms); ok {
			before, _ = joinSpans(before, next)
		}
	}
	return before
}

// joinSpans returns the best of some spans and of further ones, and whether a further one is among
// them.
func joinSpans(spans []channels.Span, further ...channels.Span) (all []channels.Span, isNew bool) {
	all = slices.Clone(spans)
	for _, s := range further {
		if !slices.ContainsFunc(all, func(x channels.Span) bool { return x.Covers(s) }) {
			all = append(slices.DeleteFunc(all, s.Covers), s)
			isNew = true
		}
	}
	return all, isNew
}

func (u *homeUpdate) isValid() bool {
	name := queueNamed(u.Name)
	isInvalid := func(s channels.Span) bool { return !s.IsValid() }
	return dest.CheckName(name) == nil && !name.IsComposite() && u.Broker != "" &&
		u.Time >= 0 && u.Time <= maxVirtualTime && !slices.ContainsFunc(u.Spans, isInvalid)
}

func (t *homes) onHome(l *channels.Link, body string) (valid bool) {
	var u homeUpdate
	if len(body) > 2*maxSentSelectors || json.Unmarshal([]byte(body), &u) != nil || !u.isValid() {
		return false
	}
	u.Spans = spansBefore(u.Spans, l)
	if !t.mayHear(l, &u) {
		return true
	}
	// The peer leads to the home unless it has the statement from this broker, or cannot say.
	leadsHome := l.Peer == u.Broker || (u.Via != "" && u.Via != t.rt.ID)
	u.Via = l.Peer
	q := t.queues[u.Name]
	switch old := q.find(u.Broker); {
	case old == nil && q != nil && len(q.Homes) >= maxHomes && q.hasHome():
		return true
	case old == nil && u.Deleted && len(t.queues) >= maxDeleted:
		return true
	case old != nil && u.Time < old.Time:
		return true
	case old != nil && u.Time == old.Time:
		var isNew bool
		u.Spans, isNew = joinSpans(old.Spans, u.Spans...)
		replacesVia := leadsHome && !u.Deleted && !t.channels.Directory().Counts(old.Via)
		if !isNew && !replacesVia {
			return true
		}
	}
	name := queueNamed(u.Name)
	if !u.Deleted {
		t.dests.Get(name)
		t.dests.MergeSelectors(name, u.Selectors, false)
	}
	t.set(u.Name, u.home, l)
	t.removeIfOrphaned(name, bridgeSteps)
	if u.Deleted {
		t.sweepIfDue()
	}
	return true
}

// mayHear reports whether a peer's statement concerns this broker, and the link's user may make it.
func (t *homes) mayHear(l *channels.Link, u *homeUpdate) bool {
	name := queueNamed(u.Name)
	isCarried := l.Forwards && len(u.Spans) > 0 && t.covers(name) && carriesWhole(l, name)
	switch {
	case !isCarried, u.Broker == t.rt.ID, !l.Permissions.Has(access.Read, name):
		return false
	case u.Deleted:
		return l.Trusted || l.Permissions.Check(access.Delete, name) == nil
	}
	return l.Permissions.CheckAutoCreate(name) == nil
}

// removeIfOrphaned removes an empty copy that has no home. It checks up to steps more times whether
// the bridges' subscriptions on the queue have ended.
func (t *homes) removeIfOrphaned(name message.Destination, steps int) {
	switch d := t.dests.Find(name); {
	case d == nil || !d.IsOrphanedCopy || d.Queue.Len() > 0:
	case len(d.Bridges) == 0:
		// The error means that the queue has consumers, or that a prepared transaction needs it.
		_ = d.RemoveFor(false, message.DestinationRemoved, "")
	case steps > 0:
		t.rt.After(bridgeStep, func() { t.removeIfOrphaned(name, steps-1) })
	}
}
