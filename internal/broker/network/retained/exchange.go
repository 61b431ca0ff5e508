package retained

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store/record"
)

// cause is why an entry is sent. The receiver concludes from it whether a live copy will follow. If
// an entry is queued for two causes, the higher value applies.
type cause byte

const (
	versionOnly cause = iota // the peer only needs the version; encoded as missed
	changed                  // the entry has just been published
	missed                   // the entry was published earlier, and the peer may have missed it
	asked                    // the entry matches a filter that the peer has asked for
)

// demandDelay is how long the subscribers behind a new link or subscription may be unknown to the
// publisher's broker.
const demandDelay = 5 * time.Second

// minSkewMs is the least difference between two wall clocks by which an expiration is adjusted.
const minSkewMs = 1000

// share passes a changed entry on to the peers that want it, or that store an older version.
func (t *Table) share(e *entry, why cause) { t.shareExcept(e, why, nil) }

// relay passes an entry that has come over l on to the other peers that need it.
func (l *link) relay(e *entry, why cause) {
	t := l.t
	if why != changed { // no new publication, so the other peers may not get it from the sender
		t.share(e, missed)
		return
	}
	// Hubs that are directly linked with the sender get the change from the sender itself.
	t.shareExcept(e, changed, t.Channels.Relay(l.Link, func(to *channels.Link) {
		if hub := t.byChannel[to]; hub != nil && hub.peerIsHub {
			hub.queue(e, missed)
		}
	}))
}

// hasUnsent reports whether changes wait for the window of a link.
func (t *Table) hasUnsent(c *channels.Link) bool {
	l := t.byChannel[c]
	return l != nil && (len(l.changes) > 0 || len(l.out) > 0)
}

func (t *Table) shareExcept(e *entry, why cause, leftOut []message.BrokerID) {
	if len(t.links) == 0 || e.cached {
		return
	}
	lacks := func(l *link) bool { return !message.Visited(e.path, l.Peer) }
	isFlooded := false
	for _, l := range t.hubLinks {
		if lacks(l) && !slices.Contains(leftOut, l.Peer) {
			l.queue(e, why)
			isFlooded = why == changed
		}
	}
	if isFlooded {
		t.Runtime.Soon(t.Channels.NoteFlood) // after the links have sent what their windows allow
	}
	var wanting []*link
	for _, w := range nameindex.Overlapping(&t.wants, e.name) {
		if lacks(w.link) && policy.Matches(w.filter, e.name) {
			wanting = append(wanting, w.link)
		}
	}
	holding := slices.DeleteFunc(e.holders, func(l *link) bool { return l.peerIsHub || !lacks(l) })
	e.holders = nil
	if len(wanting)+len(holding) == 0 {
		return
	}
	t.whenSafe(e, func() {
		for _, l := range wanting {
			l.queue(e, why)
		}
		for _, l := range holding {
			l.queue(e, versionOnly)
		}
	})
}

// whenSafe calls f when a crash of this broker can no longer lose an entry. A spoke must not hear
// of the entry sooner, because it drops its older message, and would not give the new one back.
func (t *Table) whenSafe(e *entry, f func()) {
	if e.isCopy() { // the broker that the copy came from has it too
		f()
	} else {
		t.Journal.WhenDurable(f)
	}
}

// queue schedules an entry for sending. The link sends the state that the entry has by then.
func (l *link) queue(e *entry, why cause) {
	if l.Closed || !l.Forwards {
		return
	}
	// On a new link the peer's subscribers may still be unknown, so no live copy may have been sent.
	if why == changed && l.t.Runtime.Mono()-l.opened < demandDelay {
		why = missed
	}
	c, queued := l.queued[e]
	if !queued {
		l.changes = append(l.changes, e)
	}
	c.why = max(why, c.why)
	l.queued[e] = c
	l.wake()
}

// queueMessage queues an entry with its message, which the peer has requested.
func (l *link) queueMessage(e *entry) {
	if e.isPagedOut() {
		l.queue(e, missed)
		return
	}
	l.queueWith(e, missed, e.message)
}

// queueWith queues an entry with its message, which the entry may no longer have in memory when the
// link sends it.
func (l *link) queueWith(e *entry, why cause, m *message.Message) {
	l.queue(e, why)
	if c, queued := l.queued[e]; queued {
		c.needed = m
		c.neededVersion = e.version
		l.queued[e] = c
	}
}

// encodeNext encodes the next change and the next step of a scan, so that neither holds up the
// other. It reports whether there was either.
func (l *link) encodeNext() (more bool) {
	if more = len(l.changes) > 0; more {
		e := l.changes[0]
		l.changes[0] = nil
		l.changes = l.changes[1:]
		l.encodeEntry(e, l.queued[e])
		delete(l.queued, e)
	}
	l.pageInNext()
	if len(l.scans) == 0 {
		return more
	}
	switch s := l.scans[0]; {
	case s.versionsOnly && !l.announces(): // the peer has become a spoke; no scan follows this one
		l.scans = nil
	case !s.begun:
		s.begun = true
		s.left = l.t.candidates(s.filter)
	case len(s.left) > 0:
		e := s.left[0]
		s.left = s.left[1:]
		if s.versionsOnly {
			l.encodeEntry(e, change{why: versionOnly})
		} else if policy.Matches(s.filter, e.name) {
			l.encodeEntry(e, change{why: asked})
		}
	case s.versionsOnly:
		l.scans = nil
	default: // all entries of the requested filter have been sent
		l.scans[0] = nil
		l.scans = l.scans[1:]
		l.wantBytes -= wantBytes + len(s.filter.Name)
		l.out = appendFrame(l.out, doneFrame, []byte(s.filter.Name))
	}
	return true
}

// carries reports whether an entry may cross the link, and returns the header that it then has.
func (l *link) carries(e *entry) (h header, crosses bool) {
	h, crosses = e.over(&l.Terms, e.name, l.t.Runtime.ID)
	return h, crosses && l.Forwards && !e.cached && l.Terms.Permits(e.name) &&
		l.Permissions.Has(access.Read, e.name)
}

// encodeEntry adds an entry to the stream, if it may cross the link. The payload is the cause, the
// topic with a length prefix, and a record.AppendKeyed of the header and the message. A
// versionFrame leaves the message out. In an entryFrame, no message or an empty one is a tombstone.
func (l *link) encodeEntry(e *entry, c change) {
	t := l.t
	h, crosses := l.carries(e)
	if !crosses || !t.has(e) {
		return
	}
	h.live = t.liveCopies(e)
	kind := entryFrame
	m := e.published()
	why := c.why
	if (e.isEvicted() || e.isPagedOut()) && c.neededVersion == e.version {
		m = c.needed
	}
	switch {
	case m == nil && e.isEvicted(): // the peer asks for the message if it needs it
		kind = versionFrame
	case m != nil && m.Expired(t.Runtime.Wall()):
		m = nil
	case why == versionOnly && e.message != nil:
		kind = versionFrame
		m = nil
	case m == e.message && e.isPagedOut():
		l.unread.add(e, why)
		return
	}
	if why == versionOnly {
		why = missed
	}
	head, _ := record.AppendKeyed(appendText([]byte{byte(why)}, e.name.Name), nil, h.encode(), m)
	if m == nil {
		l.out = appendFrame(l.out, kind, head)
	} else {
		l.out = appendFrame(l.out, kind, head, m.Properties, m.Content)
	}
}

// arrival is an entry as it has arrived from a peer.
type arrival struct {
	header
	topic         message.Destination
	why           cause
	isVersionOnly bool
	message       *message.Message // nil or empty for a tombstone; nil if isVersionOnly
}

func (a *arrival) hasMessage() bool { return a.message != nil && len(a.message.Content) > 0 }

func (a *arrival) isTombstone() bool { return !a.isVersionOnly && !a.hasMessage() }

func decodeEntry(kind frameKind, payload []byte) (a arrival, ok bool) {
	if len(payload) == 0 {
		return a, false
	}
	name, rest, ok := cutText(payload[1:])
	rec, err := record.DecodeKeyed("", rest)
	h, hasHeader := decodeHeader(rec.Value)
	a = arrival{h, topicNamed(name), cause(payload[0]), kind == versionFrame, rec.Message}
	if m := a.message; m != nil {
		knownBody := message.PlainBody <= m.Body && m.Body <= message.BlobBody
		if a.isVersionOnly || !knownBody {
			return a, false
		}
	}
	decoded := ok && err == nil && hasHeader
	knownCause := changed <= a.why && a.why <= asked
	return a, decoded && knownCause && len(h.path) > 0 && isFilter(a.topic)
}

// receiveEntry handles an entryFrame or a versionFrame, and reports whether it is valid.
func (l *link) receiveEntry(kind frameKind, payload []byte) (valid bool) {
	t := l.t
	a, ok := decodeEntry(kind, payload)
	if !ok || a.time > t.Runtime.Wall()*microsPerMs+2*channels.MaxLead {
		return false
	}
	if !l.mayWrite(&a) {
		return true
	}
	l.adopt(&a)
	e := t.entries[a.topic.Name]
	order := 1 // any version is higher than none
	if e != nil {
		// If the arrival has a lower version but was published later, and this broker's version is from a
		// clock that is ahead, let the arrival win.
		lowerButLater := a.time < e.time && a.wall >= e.wall+minSkewMs
		if lowerButLater && e.time > t.now()+minSkewMs*microsPerMs {
			a.time = e.time + 1
		}
		order = a.compare(e.version)
	}
	if a.isVersionOnly {
		l.quiet = false
	}
	switch {
	case order < 0:
		l.receiveOlder(e, &a)
	case order == 0 && e.isEvicted():
		l.receiveEvicted(e, &a)
	case order == 0 && !a.restores(e):
		l.receiveKnown(e, &a)
	case !t.storesAll() && !t.interestedIn(a.topic):
		// This spoke has no interest in the new version, and must not go on serving its older one.
		if order > 0 && e != nil {
			t.forget(e)
		}
	case a.isVersionOnly:
		l.request(a.topic)
	default:
		l.hold(t.learn(l, &a))
	}
	return true
}

// mayWrite reports whether the link's lists and its user's permissions allow an arrival.
func (l *link) mayWrite(a *arrival) bool {
	if !l.Terms.Permits(a.topic) || !l.Permissions.Has(access.Write, a.topic) {
		return false
	}
	return a.isTombstone() || l.Permissions.MayAutoCreate(a.topic) // a tombstone creates no topic
}

// restores reports whether the peer still has the message that an entry of the same version lacks.
func (a *arrival) restores(e *entry) bool { return e.message == nil && !a.isTombstone() }

// receiveOlder handles a version that has been replaced here.
func (l *link) receiveOlder(e *entry, a *arrival) {
	if !a.isTombstone() && !e.cached {
		l.t.noteOutdated(e, l.Peer)
	}
	if !l.peerIsHub { // a hub gets the newer version anyway, as a change or when its link opens
		l.t.whenSafe(e, func() { l.queue(e, versionOnly) })
	}
}

// receiveKnown handles a version that this broker has already, but which may have come by a path
// that lets it travel further.
func (l *link) receiveKnown(e *entry, a *arrival) {
	if e.widen(a.header) {
		l.t.store(e)
		l.t.share(e, missed)
	}
	l.hold(e)
}

// receiveEvicted handles the version of an evicted copy.
func (l *link) receiveEvicted(e *entry, a *arrival) {
	if a.isTombstone() && l.Peer == e.source() { // the message expired or was dropped at its source
		l.t.setMessage(e, nil)
		l.t.store(e)
		l.t.share(e, missed)
		return
	}
	l.receiveKnown(e, a)
	switch {
	case e.fetch == nil: // nobody waits for the message
	case a.hasMessage():
		l.t.refill(e, a)
	case a.isVersionOnly: // a starting peer may not have known the topic when it was asked
		l.request(e.name)
	}
}

// request asks a peer for a topic's message. It does nothing while the peer does not read its
// stream.
func (l *link) request(topic message.Destination) {
	if len(l.out) < l.limit(maxFrameBytes) {
		l.sendFrame(needFrame, topic.Name)
	}
}

// hold records that a spoke stores an entry's version, so that this hub tells it of the next one.
func (l *link) hold(e *entry) {
	if l.t.storesAll() && !l.peerIsHub && l.Forwards && !slices.Contains(e.holders, l) {
		e.holders = append(withoutClosed(e.holders), l)
	}
}

// adopt converts the times and the addressing of a peer's message to those of this broker.
func (l *link) adopt(a *arrival) {
	m, t := a.message, l.t
	a.wall = min(a.wall-l.peerAheadMs, t.Runtime.Wall())
	if m == nil {
		return
	}
	skew := l.peerAheadMs
	expires := m.Expiration > 0 && m.Expiration < maxTime
	if expires && max(skew, -skew) >= minSkewMs {
		m.Expiration = max(1, m.Expiration-skew) // 0 would mean never
	}
	if as := l.Permissions.Principal(); as != nil && !l.Trusted {
		t.Ingress.SetUserOfPeer(m, as.User, l.Permissions)
	}
	m.Destination = a.topic
	m.BrokerPath = a.path
	m.Arrival = 0 // only a live copy has a version time here
	m.SetExtra(message.Extra{TargetConsumer: m.Extras().TargetConsumer, Blob: m.Extras().Blob})
	if m.Expired(t.Runtime.Wall()) {
		a.message = nil
	}
}

// learn replaces an entry with a peer's.
func (t *Table) learn(from *link, a *arrival) *entry {
	e := t.entry(a.topic)
	had := !e.isTombstone()
	isNew := e.version != a.version
	d := t.Dests.Find(a.topic)
	var retained *message.Message
	if a.hasMessage() {
		d = t.Dests.Get(a.topic)
		retained = a.message
	}
	e.cached = false // so that replace sees which links could carry the entry
	t.replace(e, a.header, retained)
	e.cached = !t.storesAll()
	if retained == nil && a.message != nil {
		e.clearing = clearingOf(a.message)
	}
	if m := e.published(); m != nil {
		t.Ingress.Stamp(m, false)
	}
	t.store(e)
	if isNew || retained != nil {
		from.relay(e, a.why)
	}
	topicChanges := had || retained != nil
	if d != nil && topicChanges {
		t.catchUp(d, e, a.why)
		d.SetRetained(retained) // last, because SetRetained may evict the message
	}
	return e
}
