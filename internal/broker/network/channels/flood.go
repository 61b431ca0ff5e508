package channels

import (
	"slices"
	"strconv"
	"time"

	"hopwire/internal/domain/message"
)

// A flood is a command for all brokers, which each broker passes on to its other neighbours. This
// file has the rule that keeps a full mesh from repeating it: a broker leaves out the neighbours
// that are directly linked with the sender (direct.go).
//
// The sender's link to such a neighbour may fail while the command is on its way. The command then
// goes around that link in one of two ways:
//
//   - If the sender waits for answers, it notices the loss and repeats the command through the
//     other neighbours. See [Wait.WithDetour].
//   - Otherwise the receivers keep the command, and pass it on if the sender's link fails or the
//     sender dies. See [Table.Relay]. The sender checks its links soon afterwards, once for all its
//     recent commands, and then lets the receivers forget those commands.

const (
	// checkCommand has a number, and follows the floods that it checks. checkedCommand returns the
	// number, and arrivedCommand has it when all direct peers have done so.
	checkCommand   = "flood-check"
	checkedCommand = "flood-checked"
	arrivedCommand = "flood-arrived"
	// suspectCommand has the id of a broker that owes the sender an answer, and whose link is quiet.
	suspectCommand = "suspect"

	// A check begins checkDelay after a flood, or after checkAfter floods.
	checkDelay = 500 * time.Millisecond
	checkAfter = 1000
	// maxKept limits the commands that are kept for one link. Further ones are passed on to all.
	maxKept = 50_000
)

// floods is the part of a Table that checks whether this broker's floods have arrived.
type floods struct {
	unchecked int // the floods since the last check began
	hasTimer  bool
	number    uint64          // of the latest check
	awaited   map[*Link]*Wait // by that check
	isInDoubt bool            // that check proves nothing
	hasUnsent func(*Link) bool
}

// keptFloods are the commands from one link that this broker has not passed on to everybody.
type keptFloods struct {
	commands  []keptFlood        // oldest first
	leftOut   []message.BrokerID // by any of them
	lastCheck uint64
}

type keptFlood struct {
	afterCheck uint64
	send       func(to *Link)
}

func (t *Table) handleFloods() {
	t.floods.awaited = map[*Link]*Wait{}
	handleNumber := func(kind string, h func(*Link, uint64)) {
		t.Handle(kind, func(l *Link, body string) (valid bool) {
			number, err := strconv.ParseUint(body, 10, 64)
			if err == nil {
				h(l, number)
			}
			return err == nil
		})
	}
	handleNumber(checkCommand, (*Link).onCheck)
	handleNumber(checkedCommand, t.onChecked)
	handleNumber(arrivedCommand, (*Link).onArrived)
	t.Handle(suspectCommand, t.onSuspect)
	t.Closed.Add(t.sendKept)
	t.ListChanged.Add(func(message.BrokerID) {
		for _, l := range t.all {
			t.sendKept(l)
		}
	})
}

// Covers reports whether the receivers of a flood may leave out this broker's direct peers. has
// says whether a peer is sent the command, or gets it from an earlier broker.
func (t *Table) Covers(has func(peer message.BrokerID) bool) bool {
	isInMesh := false
	for _, peer := range t.direct.sent {
		if !has(peer) {
			return false
		}
		isInMesh = isInMesh || t.IsListedByOthers(peer)
	}
	return isInMesh
}

// MayNeedDetour reports whether a flood that is lost on a link may fail to arrive by another way,
// because the other brokers rely on this link or on its peer.
func (l *Link) MayNeedDetour() bool {
	t := l.table
	// The other brokers know already that they must go around a silent link.
	return len(t.direct.senders) > 1 && t.SendsLists(l.Peer) && !l.IsSilent()
}

// LeftOut returns the neighbours that need no copy of a flood which has just come over a link, and
// which its sender Covers. The result is sorted.
func (t *Table) LeftOut(from *Link) []message.BrokerID {
	if t.Find(from.Channel) == nil { // it has closed
		return nil
	}
	if from.leftOut == nil {
		from.leftOut = slices.DeleteFunc(slices.Clone(t.ListedBy(from.Peer)),
			func(peer message.BrokerID) bool { return !t.AreDirect(from.Peer, peer) })
	}
	return from.leftOut
}

// Relay is LeftOut for a flood that nobody answers. If one of those neighbours may have missed the
// command, Relay later calls send for each link with that neighbour.
func (t *Table) Relay(from *Link, send func(to *Link)) (leftOut []message.BrokerID) {
	k := &from.kept
	leftOut = t.LeftOut(from)
	if len(leftOut) == 0 || len(k.commands) >= maxKept {
		return nil
	}
	k.commands = append(k.commands, keptFlood{afterCheck: k.lastCheck, send: send})
	k.leftOut = leftOut // sendKept has served the neighbours that are no longer among them
	return leftOut
}

// sendKept passes the commands from a link on to the neighbours that have lost their sender.
func (t *Table) sendKept(from *Link) {
	from.leftOut = nil
	k := &from.kept
	if len(k.commands) == 0 {
		return
	}
	before := k.leftOut
	k.leftOut = t.LeftOut(from)
	for _, peer := range before {
		if slices.Contains(k.leftOut, peer) {
			continue
		}
		for _, to := range t.To(peer) {
			for _, c := range k.commands {
				c.send(to)
			}
		}
	}
	if len(k.leftOut) == 0 {
		k.commands = nil
	}
}

// SetUnsent is for a part whose floods wait in a queue of its own, where a check could overtake
// them. hasUnsent reports whether any wait for a link.
func (t *Table) SetUnsent(hasUnsent func(*Link) bool) { t.floods.hasUnsent = hasUnsent }

// NoteFlood must be called when this broker has sent a flood that its receivers give to Relay.
func (t *Table) NoteFlood() {
	if len(t.direct.sent) > 0 {
		t.floods.unchecked++
		t.scheduleCheck()
	}
}

func (t *Table) scheduleCheck() {
	switch f := &t.floods; {
	case f.unchecked == 0, len(f.awaited) > 0:
	case f.unchecked >= checkAfter:
		t.beginCheck()
	case !f.hasTimer:
		f.hasTimer = true
		t.rt.After(checkDelay, func() {
			f.hasTimer = false
			if f.unchecked > 0 && len(f.awaited) == 0 {
				t.beginCheck()
			}
		})
	}
}

// beginCheck asks the direct peers whether the floods so far have arrived. That also finds a link
// which has stalled: it becomes silent, and its peer is taken off the list.
func (t *Table) beginCheck() {
	f := &t.floods
	if t.rt.Stopping() { // the list no longer shows which links have closed
		return
	}
	f.unchecked = 0
	f.isInDoubt = false
	f.number++
	t.sendCheckNumber(checkCommand)
	for _, peer := range t.direct.sent {
		for _, l := range t.To(peer) {
			f.isInDoubt = f.isInDoubt || (f.hasUnsent != nil && f.hasUnsent(l))
			f.awaited[l] = l.Await("the arrival of earlier commands", func() {
				f.isInDoubt = true
				t.onChecked(l, f.number)
			})
		}
	}
}

func (t *Table) sendCheckNumber(kind string) {
	for _, l := range t.all {
		if l.lists.received != nil {
			l.Send(kind, strconv.FormatUint(t.floods.number, 10))
		}
	}
}

func (l *Link) onCheck(number uint64) {
	l.kept.lastCheck = number
	l.Send(checkedCommand, strconv.FormatUint(number, 10))
}

func (t *Table) onChecked(l *Link, number uint64) {
	f := &t.floods
	if f.awaited[l] == nil || number != f.number {
		return
	}
	f.awaited[l].Stop()
	delete(f.awaited, l)
	if len(f.awaited) > 0 {
		return
	}
	if f.isInDoubt { // the next check covers the same floods
		f.unchecked++
	} else {
		t.sendCheckNumber(arrivedCommand)
	}
	t.scheduleCheck()
}

func (l *Link) onArrived(number uint64) {
	k := &l.kept
	k.commands = slices.DeleteFunc(k.commands, func(c keptFlood) bool { return c.afterCheck < number })
	if len(k.commands) == 0 {
		k.commands = nil
	}
}

// WithDetour marks a wait whose question is repeated through the other neighbours if the link
// fails. If the peer itself has frozen, those neighbours would wait for MaxSilence once more. So
// they are asked to test their own links with the peer as soon as this link is quiet.
func (w *Wait) WithDetour() *Wait {
	w.hasDetour = true
	return w
}

// suspect is called at each check of a link that has been quiet for some time.
func (l *Link) suspect() {
	hasDetour := false
	for e := l.waits.Front(); e != nil && !hasDetour; e = e.Next() {
		hasDetour = e.Value.(*Wait).hasDetour
	}
	if !hasDetour {
		return
	}
	t := l.table
	for _, other := range t.all {
		// If the other link is quiet too, both are more likely long than broken.
		isQuiet := other.waits.Len() > 0 && other.quietChecks > 0
		mayHaveOtherPeers := t.SendsLists(other.Peer) || !other.Terms.Routed
		switch {
		case isQuiet, slices.Contains(l.warned, other):
		case other.Peer == l.Peer:
			other.test()
		case mayHaveOtherPeers:
			l.warned = append(l.warned, other)
			other.Send(suspectCommand, string(l.Peer))
		}
	}
}

func (t *Table) onSuspect(_ *Link, peer string) (valid bool) {
	for _, l := range t.To(message.BrokerID(peer)) {
		l.test()
	}
	return true
}

// test finds out whether a link is silent. Any byte ends the test.
func (l *Link) test() {
	if l.testing == nil && !l.IsSilent() {
		l.testing = l.Await("its link", func() { l.testing = nil })
	}
}
