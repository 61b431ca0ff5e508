package channels

import (
	"container/list"
	"fmt"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// This file has the rule by which all features wait for a peer's answer. An answer may take long,
// if it follows the messages on its link. So a question waits for as long as any bytes arrive.
// A peer that only receives sends keep-alives meanwhile, and an idle peer is asked for one.

const (
	// MaxSilence is how long a link may bring no byte while a question waits. The link is then silent,
	// and no question waits for it until the next byte arrives.
	MaxSilence = 3 * time.Second
	// MaxWait is the longest that a question waits on a link that is not silent.
	MaxWait = time.Minute
	// maxUntrustedWait replaces MaxWait in AwaitForOthers, if the peer is not trusted.
	maxUntrustedWait = 5 * time.Second
	// checkPeriod is how often a link with open questions is checked.
	checkPeriod = 125 * time.Millisecond
	// suspectChecks is the number of quiet checks after which the peer is asked for a keep-alive.
	suspectChecks = 2
)

// liveness is the part of a Link that decides how long its questions wait.
type liveness struct {
	heardBytes  func() bool // nil if only whole commands can be seen
	commands    uint64      // how many have arrived
	checkedAt   uint64      // the value of commands at the last check
	waits       list.List   // of *Wait, oldest first
	isChecking  bool        // a timer is set
	quietChecks int         // in a row. A broker that is frozen itself misses checks, not bytes.
	isSilent    bool
	// isStuck means that bytes but no commands have arrived for MaxWait. The peer's transport may be
	// sending keep-alives for a core that hangs, so only a command ends this silence.
	isStuck bool

	warned  []*Link // those that have been told of the present quiet; see suspect
	testing *Wait   // see test; may be nil
}

// Wait is the wait for one answer. It is a loop.Timer.
type Wait struct {
	link      *Link
	subject   string
	giveUp    func()        // nil when the wait has ended
	place     *list.Element // in liveness.waits, or nil
	began     time.Duration // monotonic
	commands  uint64        // liveness.commands at that time
	hasDetour bool          // see WithDetour
}

// Await begins the wait for the answer to a question that is sent over the link. The caller stops
// the wait when the answer arrives. Otherwise giveUp is called in a later event, when the link has
// closed or is silent, or after MaxWait. subject completes "a question about" in the log.
func (l *Link) Await(subject string, giveUp func()) *Wait {
	rt := l.table.rt
	w := &Wait{link: l, subject: subject, giveUp: giveUp, began: rt.Mono(), commands: l.commands}
	if l.Closed || l.IsSilent() {
		rt.Soon(w.abandon)
		return w
	}
	w.place = l.waits.PushBack(w)
	if !l.isChecking {
		l.isChecking = true
		l.endQuiet()
		l.hasHeard() // earlier bytes say nothing about the present
		rt.After(checkPeriod, l.check)
	}
	return w
}

// AwaitForOthers is Await for a question that holds up clients whose destinations may be denied to
// the peer. Any user can claim to be a peer and never answer, so such a peer gets little time.
func (l *Link) AwaitForOthers(subject string, giveUp func()) *Wait {
	w := l.Await(subject, giveUp)
	if !l.Trusted {
		l.table.rt.After(maxUntrustedWait, w.abandon)
	}
	return w
}

// Stop ends the wait. It does nothing if the wait has ended.
func (w *Wait) Stop() {
	w.giveUp = nil
	if w.place != nil {
		w.link.waits.Remove(w.place)
		w.place = nil
	}
}

// abandon gives up on the answer, unless the wait has ended.
func (w *Wait) abandon() {
	l, giveUp := w.link, w.giveUp
	if giveUp == nil {
		return
	}
	w.Stop()
	if l.Closed { // the end of a link has its own log line and finding
		l.table.rt.Count(message.NoAnswer)
	} else {
		l.table.rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.NoAnswer,
			Of: l.PeerName, Text: w.describe()})
	}
	giveUp()
}

func (w *Wait) describe() string {
	text := "broker " + w.link.PeerName + " has not answered a query about " + w.subject
	if w.link.isSilent {
		return fmt.Sprintf("%s, and its link has been unresponsive for over %v", text, MaxSilence)
	}
	return text + " in time, although its link is up"
}

// IsSilent reports whether a question has found the link silent, and the peer has not been heard
// since.
func (l *Link) IsSilent() bool {
	if l.isSilent && l.hasHeard() {
		l.isSilent = false
		l.endQuiet()
	}
	return l.isSilent || l.isStuck
}

// NoteCommand records that the peer's core has sent a command. Table.Receive calls it.
func (l *Link) NoteCommand() {
	l.commands++
	if l.isSilent || l.isStuck {
		l.isStuck = false
		l.table.ReviewDirect(l.Peer)
	}
}

// hasHeard reports whether anything has arrived since its last call.
func (l *Link) hasHeard() bool {
	hasBytes := l.heardBytes != nil && l.heardBytes()
	hasCommands := l.commands != l.checkedAt
	l.checkedAt = l.commands
	return hasBytes || hasCommands
}

// endQuiet lets the count of quiet checks begin again.
func (l *Link) endQuiet() {
	l.quietChecks = 0
	l.warned = nil
	if l.testing != nil {
		l.testing.Stop()
		l.testing = nil
	}
}

// check runs every checkPeriod while questions wait.
func (l *Link) check() {
	l.isChecking = l.waits.Len() > 0
	if !l.isChecking {
		return
	}
	rt := l.table.rt
	rt.After(checkPeriod, l.check)
	l.quietChecks++
	if l.hasHeard() {
		l.endQuiet()
	}
	if l.quietChecks >= suspectChecks {
		l.suspect()
	}
	switch l.quietChecks {
	case suspectChecks: // the peer may have nothing to say while it waits for a third broker
		l.Out.Send(&message.KeepAliveInfo{ResponseRequired: true})
	case int(MaxSilence / checkPeriod):
		l.isSilent = true
	}
	for l.waits.Len() > 0 {
		oldest := l.waits.Front().Value.(*Wait)
		isOverdue := rt.Mono()-oldest.began >= MaxWait
		l.isStuck = l.isStuck || (isOverdue && oldest.commands == l.commands)
		if !isOverdue && !l.isSilent && !l.isStuck {
			return
		}
		l.table.ReviewDirect(l.Peer)
		oldest.abandon()
	}
}

// abandonAll gives up on the questions of a link that has closed.
func (l *Link) abandonAll() {
	for l.waits.Len() > 0 {
		l.waits.Front().Value.(*Wait).abandon()
	}
}
