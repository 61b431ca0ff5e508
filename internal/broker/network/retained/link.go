package retained

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// frameKind is the first byte of a frame. Unknown kinds are ignored.
type frameKind byte

const (
	// hubFrame or spokeFrame begins a stream, and is sent again when the sender's role changes. It
	// withdraws all filters that its sender has asked for.
	hubFrame   frameKind = 'H'
	spokeFrame frameKind = 'S'
	// pairFrame precedes the hubFrame of a broker that acts as a hub only because it and its peer have
	// no other peers.
	pairFrame frameKind = 'P'
	// wantFrame asks for the entries that match a filter, and for their changes until unwantFrame.
	// doneFrame follows the matching entries.
	wantFrame   frameKind = 'W'
	unwantFrame frameKind = 'U'
	doneFrame   frameKind = 'D'
	// entryFrame has an entry with its message, and versionFrame only the entry's header. needFrame
	// asks for the message of such a version.
	entryFrame   frameKind = 'E'
	versionFrame frameKind = 'N'
	needFrame    frameKind = 'G'
)

// A peer's wants and waiting scans may use maxWantBytes of memory. Each counts as wantBytes plus
// the length of its filter.
const (
	maxWantBytes = 64 << 20
	wantBytes    = 256
)

// link is the state of the exchange with one peer. It ends with the connection.
type link struct {
	*channels.Link
	stream
	t      *Table
	opened time.Duration // monotonic

	peerKnown  bool
	peerIsHub  bool                 // the peer stores all retained messages
	pairNext   bool                 // a pairFrame has arrived, and its hubFrame has not
	unanswered map[string]*interest // asked of the peer, and not answered yet; by filter
	wants      map[string]*want     // what the peer has asked for, by filter
	wantBytes  int

	changes []*entry
	queued  map[*entry]change // why each entry in changes is sent
	scans   []*scan
	unread  unreadEntries

	// inStep means that the brokers have compared their entries. That comparison has no last frame, so
	// it counts as finished once no versionFrame has arrived for a whole sweepPeriod.
	inStep bool
	quiet  bool // no versionFrame has arrived since the last sweep
}

// change is an entry that waits for room in the stream's window.
type change struct {
	why cause
	// needed is the message of neededVersion, for which the peer has asked. It is sent even if it is
	// evicted meanwhile, or a slow link would never get it.
	needed        *message.Message
	neededVersion version
}

// want is a filter that a spoke has asked this broker for.
type want struct {
	filter message.Destination
	number uint64
	link   *link
}

// Number implements lists.Numbered.
func (w *want) Number() uint64 { return w.number }

// scan sends the entries that a filter matches, or the version of each stored entry.
type scan struct {
	filter       message.Destination
	versionsOnly bool
	begun        bool
	left         []*entry
}

func (t *Table) linkOpened(c *channels.Link) {
	l := &link{Link: c, t: t, opened: t.Runtime.Mono(), unanswered: map[string]*interest{},
		wants: map[string]*want{}, queued: map[*entry]change{}}
	t.links = append(t.links, l)
	t.byChannel[c] = l
	t.joinNetwork()
	if !t.updateRole() { // a change of the role introduces this broker on all links
		l.introduce()
	}
}

func (t *Table) linkClosed(c *channels.Link) {
	l := t.byChannel[c]
	t.leftAt[c.Peer] = t.numbers
	delete(t.byChannel, c)
	lists.Remove(&t.links, l)
	lists.Remove(&t.hubLinks, l)
	l.dropWants()
	l.dropQuestions()
	*l = link{Link: c, t: t} // free the state, as entries may still point to the link
	t.repeatFetches()
}

// introduce sends this broker's role and, as a spoke, its interests.
func (l *link) introduce() {
	defer l.flush() // ahead of the advisories, so that answers precede live messages
	l.dropQuestions()
	if l.t.role == paired {
		l.sendFrame(pairFrame, "")
	}
	if l.t.storesAll() {
		l.sendFrame(hubFrame, "")
		return
	}
	l.sendFrame(spokeFrame, "")
	for _, i := range l.t.interestOrder {
		l.ask(i)
	}
	if l.announces() {
		l.announceAll()
	}
}

// mayBring reports whether the link can bring any message of a filter.
func (l *link) mayBring(filter message.Destination) bool {
	t := &l.Terms
	switch {
	case !l.Receives || t.Excluded.Covers(filter):
		return false
	case t.Static.Overlaps(filter):
		return true
	case t.StaticBridge:
		return false
	}
	return len(t.Dynamic) == 0 || t.Dynamic.Overlaps(filter)
}

func (l *link) ask(i *interest) {
	if !l.mayBring(i.filter) {
		return
	}
	l.unanswered[i.filter.Name] = i
	i.unanswered++
	l.sendFrame(wantFrame, i.filter.Name)
}

func (l *link) withdraw(i *interest) {
	if l.mayBring(i.filter) {
		l.sendFrame(unwantFrame, i.filter.Name)
	}
}

func (l *link) dropQuestions() {
	for _, filter := range slices.Sorted(maps.Keys(l.unanswered)) {
		l.t.answered(l.unanswered[filter])
	}
	clear(l.unanswered)
}

func (l *link) receiveFrame(kind frameKind, payload []byte) (valid bool) {
	switch kind {
	case hubFrame, spokeFrame:
		l.setPeerRole(kind == hubFrame)
	case pairFrame:
		l.pairNext = true
	case entryFrame, versionFrame:
		return l.Receives && l.receiveEntry(kind, payload)
	case wantFrame:
		return l.Forwards && l.addWant(topicNamed(string(payload)))
	case unwantFrame:
		if w := l.wants[string(payload)]; w != nil {
			l.dropWant(w)
		}
	case doneFrame:
		if i := l.unanswered[string(payload)]; i != nil {
			delete(l.unanswered, i.filter.Name)
			l.t.answered(i)
		}
	case needFrame:
		if e := l.t.entries[string(payload)]; e != nil {
			l.answerNeed(e)
		}
	}
	return true
}

func (l *link) answerNeed(e *entry) {
	if _, crosses := l.carries(e); !crosses {
		return
	}
	if e.isEvicted() {
		l.t.fetchFor(e, l)
	} else {
		l.queueMessage(e)
	}
}

func (l *link) setPeerRole(storesAll bool) {
	t := l.t
	l.dropWants()
	lists.Remove(&t.hubLinks, l)
	l.peerKnown = true
	l.peerIsHub = storesAll
	if storesAll && l.Forwards {
		t.hubLinks = append(t.hubLinks, l)
	}
	t.mayPair = !storesAll || l.pairNext
	l.pairNext = false
	t.updateRole()
	if l.announces() {
		l.announceAll()
	}
	t.repeatFetches()
}

// announces reports whether the peer is a hub, which must hear of every stored entry.
func (l *link) announces() bool { return l.Forwards && l.peerKnown && l.peerIsHub }

// announceAll sends the version of each stored entry. It replaces any earlier scan that does so.
func (l *link) announceAll() {
	l.scans = slices.DeleteFunc(l.scans, func(s *scan) bool { return s.versionsOnly })
	l.scans = append(l.scans, &scan{filter: everything, versionsOnly: true})
	l.wake()
}

func (l *link) addWant(filter message.Destination) (valid bool) {
	size := wantBytes + len(filter.Name)
	// Both the want and its scan need room.
	if !isFilter(filter) || l.wantBytes+2*size > l.limit(maxWantBytes) {
		return false
	}
	if l.wants[filter.Name] == nil {
		w := &want{filter: filter, number: l.t.nextNumber(), link: l}
		l.wants[filter.Name] = w
		nameindex.Add(&l.t.wants, filter, w)
		l.wantBytes += size
	}
	// Subscribers wait for the answer, so it goes ahead of the scan of versions, which is always last.
	at := len(l.scans)
	if at > 0 && l.scans[at-1].versionsOnly {
		at--
	}
	l.scans = slices.Insert(l.scans, at, &scan{filter: filter})
	l.wantBytes += size
	l.wake()
	return true
}

func (l *link) dropWant(w *want) {
	delete(l.wants, w.filter.Name)
	nameindex.Remove(&l.t.wants, w.filter, w)
	l.wantBytes -= wantBytes + len(w.filter.Name)
}

func (l *link) dropWants() {
	for _, w := range l.wants { // the order of iteration has no effect
		l.dropWant(w)
	}
}
