package ingress

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
)

const (
	// MaxUnblocked is how many blocked sends are resumed in one loop iteration.
	MaxUnblocked = 1000
	// SpacePoll is how often blocked sends check the disk, which does not announce free space.
	SpacePoll = time.Second
	// spillWait is how long a send with sendFailIfNoSpace waits for a spill that is in progress.
	spillWait = time.Second
	// fewHoles is the number of removed entries that a list may have without being compacted.
	fewHoles = 16
)

// flowState is the broker-wide state of flow control.
type flowState struct {
	blocked         []*blockedSends // the destinations that have blocked sends
	paused          []*Sender       // the connections that are not being read
	polling         bool            // a timer is set for SpacePoll
	waitingBytes    int64           // of waiting sends, except peers' sends that wait for a read
	clientBytes     int64           // the part of waitingBytes that is from clients
	largeBytes      int64           // the part of clientBytes in sends of largeSendBytes or more
	reserveBytes    int64           // the part of clientBytes that counts against ReserveBytes
	peerBytes       int64           // the sum of blockedSends.peerBytes
	transactedBytes int64           // of sends that open transactions hold in memory
	blockedCommits  int             // the sum of blockedSends.commits
	intake          intake
}

// wait is the state of a waiting send. If neither blocked nor loading is set, the send is a reply
// that waits for its temporary destination.
type wait struct {
	blocked *blockedSends     // it is blocked by flow control
	loading *dest.Destination // it waits for duplicate-detection records
	resend  bool              // it waits in checkResend
	size    int64
	since   time.Duration // monotonic
	timer   loop.Timer

	inReserve    bool // its client could free space when it began to wait
	aboveCeiling bool // it came over a link while peers' sends were at CeilingBytes

	class class // its own, or that of the send which it must not overtake
	index int   // in blocked.sends
	// stored says whether it went to the store at the last check. For a topic that changes as durable
	// subscriptions come and go.
	stored bool

	firstReason message.Reason // for which flow control blocked it
}

// blockedSends holds the blocked sends of one destination.
//
// Sends of one class resume in arrival order. So do the sends of one producer, whatever their
// classes: a send that must not overtake another waits in that one's class.
type blockedSends struct {
	dest    *dest.Destination
	sends   []*Send // in arrival order, with nil for those that have left
	transit []*Send // peers' sends for passesInTransit; may include some that have left
	listed  bool    // in flowState.blocked
	count   [classes]int
	// reasons are those of the last check, and "" exactly if the count is 0. Most destinations never
	// block a send, and have none.
	reasons    *[classes]message.Reason
	logged     []message.Reason // the reasons logged since the list was last empty
	byProducer map[message.ProducerID]*producerSends
	stale      bool  // the lists in byProducer must be rebuilt
	peerBytes  int64 // of peers' sends in class stored
	// storing is whether dest stored persistent messages at the last look. If that has changed, some
	// sends are in the wrong class.
	storing, misclassified bool

	commits       int // large commits that wait for this topic's memory
	commitsReason message.Reason
}

// producerSends are the blocked sends of one producer, by whether they go to the store.
type producerSends struct{ unstored, stored sendList }

// sendList is in arrival order. Sends that have left are removed lazily.
type sendList struct {
	n     int
	sends []*Send
}

func (p *producerSends) listOf(s *Send) *sendList {
	if s.wait.stored {
		return &p.stored
	}
	return &p.unstored
}

// last returns the latest send that is still blocked, or nil.
func (l *sendList) last(q *blockedSends) *Send {
	if l.n == 0 {
		return nil
	}
	for ; !q.has(l.sends[len(l.sends)-1]); l.sends = l.sends[:len(l.sends)-1] {
		l.sends[len(l.sends)-1] = nil
	}
	return l.sends[len(l.sends)-1]
}

// has reports whether a list entry, which may be nil, is still blocked here.
func (q *blockedSends) has(s *Send) bool { return s != nil && s.wait != nil && s.wait.blocked == q }

func (q *blockedSends) len() (n int) {
	for _, c := range q.count {
		n += c
	}
	return n
}

// account adds a blocked send to all counts (sign 1) or removes it (sign -1).
func (q *blockedSends) account(s *Send, sign int) {
	k := s.wait.class
	producer := s.Message.ID.Producer
	if q.count[k] += sign; q.count[k] == 0 {
		q.reasons[k] = ""
	}
	if q.byProducer == nil {
		q.byProducer = map[message.ProducerID]*producerSends{}
	}
	p := q.byProducer[producer]
	if p == nil {
		p = &producerSends{}
		q.byProducer[producer] = p
	}
	l := p.listOf(s)
	if l.n += sign; len(l.sends) > 2*l.n+fewHoles {
		l.sends = slices.DeleteFunc(l.sends, func(s *Send) bool { return !q.has(s) })
	}
	if p.unstored.n+p.stored.n == 0 {
		delete(q.byProducer, producer)
	}
	bytes := int64(sign) * s.wait.size
	flow := &s.in.flow
	flow.waitingBytes += bytes
	if s.Peer != nil && s.wait.stored && k == stored {
		q.peerBytes += bytes
		flow.peerBytes += bytes
	}
}

// noteStoring notices that a topic has got its first durable subscription or lost its last. Looking
// at each blocked send in each iteration instead would slow down all other destinations.
func (q *blockedSends) noteStoring() {
	storing := q.dest.Stores(&message.Message{Persistent: true})
	q.misclassified = q.misclassified || storing != q.storing
	q.storing = storing
}

// reclassify moves a blocked send to another class.
func (q *blockedSends) reclassify(s *Send, k class, isStored bool) {
	if s.wait.class == k && s.wait.stored == isStored {
		return
	}
	reason := cmp.Or(q.reasons[k], message.MemoryFull) // it may only be waiting for its turn
	q.account(s, -1)
	s.wait.class = k
	s.wait.stored = isStored
	q.account(s, 1)
	q.reasons[k] = reason
	q.stale = true
}

// predecessor returns the latest blocked send that a new send must not overtake, or nil. A peer's
// stored message may overtake unstored ones of its producer, because it must never wait for memory.
func (q *blockedSends) predecessor(s *Send) *Send {
	if len(q.byProducer) == 0 {
		return nil
	}
	p := q.byProducer[s.Message.ID.Producer]
	if p == nil {
		return nil
	}
	if q.stale {
		q.rebuild()
	}
	last := p.stored.last(q)
	if s.Peer != nil && s.stores(q.dest) {
		return last
	}
	other := p.unstored.last(q)
	if last == nil {
		return other
	}
	if other != nil && other.wait.index > last.wait.index {
		return other
	}
	return last
}

func (q *blockedSends) rebuild() {
	q.stale = false
	for _, p := range q.byProducer {
		p.unstored.sends = p.unstored.sends[:0]
		p.stored.sends = p.stored.sends[:0]
	}
	for _, s := range q.sends {
		if q.has(s) {
			l := q.byProducer[s.Message.ID.Producer].listOf(s)
			l.sends = append(l.sends, s)
		}
	}
}

// remove takes a send out and reports whether it was blocked here. Compaction makes a new slice, so
// callers can keep iterating the old one.
func (q *blockedSends) remove(s *Send) bool {
	if !q.has(s) {
		return false
	}
	q.dest.Counts.BlockedMs += (s.in.rt.Mono() - s.wait.since).Milliseconds()
	q.sends[s.wait.index] = nil
	q.account(s, -1)
	if n := q.len(); n <= len(q.sends)/2 || len(q.sends) <= fewHoles {
		compact := make([]*Send, 0, n)
		for _, other := range q.sends {
			if other != nil {
				other.wait.index = len(compact)
				compact = append(compact, other)
			}
		}
		q.sends = compact
	}
	s.endWait()
	return true
}

// beginWait counts a waiting send for its connection and its transaction.
func (s *Send) beginWait() {
	s.wait.inReserve = s.Peer == nil && s.sender != nil && s.sender.mayFreeSpace()
	s.countWaiting(1)
	s.in.setPending(s, true)
	if s.tx != nil {
		s.tx.SendWaits(s)
	}
}

func (s *Send) endWait() {
	s.countWaiting(-1)
	s.in.setPending(s, false)
	s.waited += s.in.rt.Mono() - s.wait.since
	if rt, w := s.in.rt, s.wait; w.blocked != nil && rt.Trace.Follows(s.Message) {
		rt.Trace.Unblock(s.Message, s.traced(trace.Blocked, w.firstReason, ""), rt.Mono()-w.since)
	}
	if s.wait.timer != nil {
		s.wait.timer.Stop()
	}
	s.wait = nil
}

// Blocked returns the reason for which flow control blocks the send, or "".
func (s *Send) Blocked() message.Reason {
	if s.wait == nil || s.wait.blocked == nil {
		return ""
	}
	return s.wait.blocked.reasons[s.wait.class]
}

// StopWaiting ends the wait of a waiting send, whatever it waits for. The send does not continue.
func (s *Send) StopWaiting() {
	switch {
	case s.wait.loading != nil:
		s.in.leaveLoad(s)
	case s.wait.blocked != nil:
		s.wait.blocked.remove(s)
	case s.wait.resend:
		s.in.endResendWait(s)
	default:
		s.in.removeReply(s)
	}
}

// returnsToPeer reports whether a peer's send is refused instead of waiting, because too many wait.
func (in *Ingress) returnsToPeer(d *dest.Destination, s *Send, reason message.Reason) bool {
	switch {
	case s.Peer == nil:
		return false
	case reason == message.MemoryFull && s.stores(d):
		return false // it only waits for the disk, and would be in memory anyway
	}
	// The peer keeps a queue's message and tries again. It would lose any other, so the link is
	// paused instead. That is not possible for a duplex link, whichever broker has opened it.
	peerKeepsIt := s.Name.IsQueue() && s.ResponseRequired()
	canPause := s.sender != nil && !s.sender.duplex
	mayRefuse := peerKeepsIt || !canPause
	return mayRefuse && in.ForwardsExceed(in.shrunk(CeilingBytes)-1)
}

// ForwardsExceed compares the size of peers' blocked sends with a limit. It leaves out those that
// only wait for the disk.
func (in *Ingress) ForwardsExceed(limit int64) bool {
	n := in.flow.waitingBytes - in.flow.clientBytes
	if n <= limit || n-in.flow.peerBytes > limit {
		return n > limit
	}
	for _, q := range in.flow.blocked {
		if q.reasons[stored] == message.MemoryFull {
			n -= q.peerBytes
		}
	}
	return n > limit
}

// block makes a send wait in class k.
func (in *Ingress) block(q *blockedSends, s *Send, k class, reason message.Reason) {
	if in.rt.Trace.Wants(s.Message) {
		in.rt.Trace.Record(s.Message, s.traced(trace.Blocked, reason, ""))
	}
	d := q.dest
	d.Counts.BlockedSends++
	q.noteStoring()
	if q.reasons == nil {
		q.reasons = new([classes]message.Reason)
	}
	s.wait = &wait{blocked: q, class: k, index: len(q.sends), size: s.Message.Size(),
		stored: s.stores(d), since: in.rt.Mono(), firstReason: reason}
	s.wait.aboveCeiling = s.Peer != nil && s.sender != nil && in.forwardsAtCeiling()
	if q.len() == 0 {
		q.logged = append(q.logged[:0], reason)
	}
	if q.len() == 0 && !d.OwesRetained() { // one read of the store is not worth a warning
		in.rt.Emit(event.Event{Kind: event.SendBlocked, Reason: reason, Dest: d.Name,
			Text: s.senderLabel() + ", starting with message " + s.Message.ID.String()})
	}
	if !q.listed {
		q.listed = true
		in.flow.blocked = append(in.flow.blocked, q)
	}
	q.sends = append(q.sends, s)
	q.account(s, 1)
	in.setBlockReason(q, k, reason)
	if l := q.byProducer[s.Message.ID.Producer].listOf(s); !q.stale {
		l.sends = append(l.sends, s)
	}
	s.beginWait()
	if s.sender != nil {
		s.sender.UpdatePause()
	}
	in.setTimeout(q, s)
	in.pollForSpace(reason)
	if s.Peer != nil {
		in.Events.ForwardBlocked.Notify(d)
	}
}

// setTimeout implements sendFailIfNoSpaceAfterTimeout. Peers' sends never time out.
func (in *Ingress) setTimeout(q *blockedSends, s *Send) {
	timeout := in.cfg.FailAfter
	how := "Wait Timeout"
	at, shortage := in.bottleneck(q.dest, s.wait.class)
	if at.Policy.Memory.SendFailIfNoSpaceAfter >= 0 {
		timeout = at.Policy.Memory.SendFailIfNoSpaceAfter
	}
	if in.FailsIfNoSpace(at) {
		timeout = spillWait
		how = "reached"
		if shortage == message.StoreFull {
			timeout = dest.KeptFreeTime
		}
	}
	if timeout > 0 && s.Peer == nil {
		s.wait.timer = in.rt.After(timeout, func() {
			if reason := s.Blocked(); q.remove(s) {
				s.RefuseFor(q.dest, reason, noSpaceError(at, s, reason, how))
			}
		})
	}
}

// setBlockReason records why the sends of a class are blocked. A change is logged once per reason,
// since it may oscillate.
func (in *Ingress) setBlockReason(q *blockedSends, k class, reason message.Reason) {
	before := q.reasons[k]
	q.reasons[k] = reason
	if before != "" && !slices.Contains(q.logged, reason) {
		q.logged = append(q.logged, reason)
		in.rt.Emit(event.Event{Kind: event.SendBlocked, Reason: reason, Dest: q.dest.Name,
			Text: plural.Of(q.count[k], "send") + ", blocked by " + string(before) + " until now"})
	}
}

// pollForSpace schedules another check if the shortage can end without any event in the broker.
func (in *Ingress) pollForSpace(reason message.Reason) {
	needsStore := reason == message.StoreFull || reason == message.StoreUnavailable
	needsSpill := reason == message.TempFull || reason == message.MemoryFull
	// dest.Quota may believe an old sum for a moment.
	needed := needsStore || reason == message.DestinationFull ||
		(needsSpill && in.dests.Temp.Enabled())
	if needed && !in.flow.polling {
		in.flow.polling = true
		in.rt.After(SpacePoll, func() {
			in.flow.polling = false
			in.dests.Temp.Retry()
			in.SpaceFreed()
		})
	}
}

// SpaceFreed implements dest.FlowControl.
func (in *Ingress) SpaceFreed() {
	if in.AnyBlocked() {
		in.rt.RequestIteration()
	}
}

// AnyBlocked implements dest.FlowControl.
func (in *Ingress) AnyBlocked() bool { return len(in.flow.blocked) > 0 }

// HasBlocked implements dest.FlowControl.
func (in *Ingress) HasBlocked(d *dest.Destination) bool { return in.BlockedCount(d) > 0 }

// BlockedCount returns the number of sends that flow control blocks at a destination.
func (in *Ingress) BlockedCount(d *dest.Destination) int {
	if st := in.state.Peek(d); st != nil {
		return st.blocked.len()
	}
	return 0
}

// EachBlocking implements dest.FlowControl.
func (in *Ingress) EachBlocking(f func(*dest.Destination)) {
	for _, q := range in.flow.blocked {
		at, _ := in.bottleneck(q.dest, 0)
		f(at)
	}
}

// RefuseBlocked implements dest.FlowControl.
func (in *Ingress) RefuseBlocked(d *dest.Destination) {
	st := in.state.Peek(d)
	if st == nil {
		return
	}
	for _, s := range st.blocked.sends {
		if !st.blocked.remove(s) {
			continue
		}
		err := message.Errorf(message.InvalidDestination,
			"%s was deleted while the send was blocked by flow control", d.Name)
		in.rt.Report(event.Event{Kind: event.SendRefused, Reason: message.NoConsumer, Dest: d.Name,
			Text: s.Message.ID.String() + ": " + err.Error(), Count: 1})
		s.Refuse(err)
	}
}

func (in *Ingress) dropBlocked(drops func(*Send) bool) {
	for _, q := range in.flow.blocked {
		for _, s := range q.sends {
			if q.has(s) && drops(s) {
				q.remove(s)
				s.Drop()
			}
		}
	}
}

// Unblock resumes the blocked sends for which there is space, up to MaxUnblocked, and resumes
// reading of paused connections. It is called at the end of each loop iteration.
func (in *Ingress) Unblock() {
	f := &in.flow
	if len(f.blocked)+len(f.paused) == 0 {
		return
	}
	budget := MaxUnblocked
	todo := f.blocked
	f.blocked = nil
	// The destinations behind the last one that was served go first next time. Otherwise a flood to
	// the first would take all the space that each write of a slow disk makes.
	served := 0
	for i, q := range todo {
		if budget == 0 {
			break
		}
		before := budget
		in.unblockAt(q, &budget)
		if budget < before {
			served = i + 1
		}
	}
	for _, q := range slices.Concat(todo[served:], todo[:served]) {
		if q.listed = q.len() > 0; q.listed {
			f.blocked = append(f.blocked, q)
		}
	}
	if budget == 0 {
		in.SpaceFreed()
	}
	for _, sd := range slices.Clone(f.paused) {
		sd.UpdatePause()
	}
}

// unblockAt resumes a destination's sends in order until no class has space or the budget is
// spent.
func (in *Ingress) unblockAt(q *blockedSends, budget *int) {
	d := q.dest
	q.noteStoring()
	if q.misclassified {
		q.misclassified = false
		for _, s := range q.sends {
			if q.has(s) && s.wait.stored != s.stores(d) {
				q.reclassify(s, classOf(d, s), !s.wait.stored)
			}
		}
	}
	var space [classes]bool
	for k := range class(classes) {
		space[k] = q.count[k] > 0 && in.hasSpace(q, k)
	}
	left := map[message.ProducerID]lastBlocked{}
	for _, s := range q.sends {
		if *budget == 0 || !q.anyHasSpace(&space) {
			break
		}
		if !q.has(s) {
			continue // it was resumed with an earlier send of its transaction
		}
		producer := s.Message.ID.Producer
		own := classOf(d, s)
		k := own
		if before := left[producer].predecessor(s); before != nil {
			k = before.wait.class
		} else if space[k] = in.hasSpace(q, k); space[k] {
			*budget--
			in.resume(q, s)
			continue
		}
		q.reclassify(s, k, own&stored != 0)
		left[producer] = left[producer].with(s)
	}
	in.unblockInTransit(q, budget)
	for _, reason := range q.reasons {
		in.pollForSpace(reason)
	}
}

// resume continues a send after awaitSpace. Repeating that step could block it behind later sends.
func (in *Ingress) resume(q *blockedSends, s *Send) {
	q.remove(s)
	s.step++
	in.run(s)
}

func (in *Ingress) hasSpace(q *blockedSends, k class) bool {
	if in.copiesAwaitPeers(q.dest) {
		return false
	}
	_, reason := in.bottleneckOfSend(q.dest, k)
	if reason != "" {
		in.setBlockReason(q, k, reason)
	}
	return reason == ""
}

func (q *blockedSends) anyHasSpace(space *[classes]bool) bool {
	for k, n := range q.count {
		if n > 0 && space[k] {
			return true
		}
	}
	return false
}

// lastBlocked has the latest sends of one producer that unblockAt has left blocked.
type lastBlocked struct{ send, storedSend *Send }

func (l lastBlocked) with(s *Send) lastBlocked {
	l.send = s
	if s.wait.stored {
		l.storedSend = s
	}
	return l
}

// predecessor is like blockedSends.predecessor.
func (l lastBlocked) predecessor(s *Send) *Send {
	before := l.send
	if s.Peer != nil && s.wait.stored {
		before = l.storedSend
	}
	if before == nil || before.wait == nil {
		return nil
	}
	return before
}
