package ingress

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// WaitKind says what sends wait for.
type WaitKind uint8

// The kinds of waits.
const (
	ForSpace    WaitKind = iota // blocked by flow control
	ForDedup                    // duplicate-detection records are being read
	ForTemp                     // a peer has yet to advertise the temporary destination
	ForPeers                    // the broker has just started, and lacks its peers' subscriptions
	LargeCommit                 // the commit of a large transaction waits for a topic's memory
)

// Waiting describes some sends that wait for the same thing.
type Waiting struct {
	Kind   WaitKind
	Reason message.Reason
	Count  int
	// The oldest of them and when it began to wait. Both are zero for LargeCommit.
	Oldest message.MessageID
	Since  time.Duration
}

func waitingOf(kind WaitKind, reason message.Reason, n int, oldest *Send) Waiting {
	if reason == message.AwaitingPeers { // flow control holds a peer's sends for that
		kind = ForPeers
	}
	return Waiting{kind, reason, n, oldest.Message.ID, oldest.wait.since}
}

// Waiting lists the sends that wait at a destination, or only those of the message id.
func (in *Ingress) Waiting(d *dest.Destination, id *message.MessageID) (list []Waiting) {
	for _, s := range in.heldAt(d) {
		if id == nil || s.Message.ID.Is(*id) {
			list = append(list, waitingOf(ForPeers, message.AwaitingPeers, 1, s))
		}
	}
	st := in.state.Peek(d)
	if st == nil {
		return list
	}
	q := &st.blocked
	unlisted := q.count // by class; a class is listed with its oldest send
	for _, s := range q.sends {
		if unlisted == [classes]int{} {
			break
		}
		switch {
		case !q.has(s):
		case id != nil && s.Message.ID.Is(*id):
			list = append(list, waitingOf(ForSpace, s.Blocked(), 1, s))
		case id == nil && unlisted[s.wait.class] > 0:
			list = append(list, waitingOf(ForSpace, s.Blocked(), unlisted[s.wait.class], s))
			unlisted[s.wait.class] = 0
		}
	}
	if q.commits > 0 && id == nil {
		list = append(list, Waiting{Kind: LargeCommit, Reason: q.commitsReason, Count: q.commits})
	}
	for _, w := range st.load.waiters {
		s := w.send
		if s == nil || s.wait == nil {
			continue
		}
		if id == nil || s.Message.ID.Is(*id) {
			list = append(list, waitingOf(ForDedup, message.ReceiptsUnread, 1, s))
		}
	}
	return list
}

// WaitingCount returns the number of sends and large commits that wait at a destination.
func (in *Ingress) WaitingCount(d *dest.Destination) int {
	held := len(in.heldAt(d))
	st := in.state.Peek(d)
	if st == nil {
		return held
	}
	return held + st.blocked.len() + st.load.sends + st.blocked.commits
}

// AppendWaitReasons appends the reasons for which sends wait at a destination.
func (in *Ingress) AppendWaitReasons(out []message.Reason, d *dest.Destination) []message.Reason {
	if len(in.heldAt(d)) > 0 {
		out = append(out, message.AwaitingPeers)
	}
	st := in.state.Peek(d)
	if st == nil {
		return out
	}
	q := &st.blocked
	if st.load.sends > 0 {
		out = append(out, message.ReceiptsUnread)
	}
	if q.commits > 0 {
		out = append(out, q.commitsReason)
	}
	for k, n := range q.count {
		if n > 0 && !slices.Contains(out, q.reasons[k]) {
			out = append(out, q.reasons[k])
		}
	}
	return out
}

// Bottleneck returns the destination whose limit applies to stored or other sends to d. That is d
// itself unless d is virtual.
func (in *Ingress) Bottleneck(d *dest.Destination, isStored bool) *dest.Destination {
	k := class(0)
	if isStored {
		k = stored
	}
	at, _ := in.bottleneck(d, k)
	return at
}

// EachBlockingTarget calls f with the targets of a virtual destination that block sends to it.
func (in *Ingress) EachBlockingTarget(d *dest.Destination,
	f func(*dest.Destination, message.Reason)) {
	for k, n := range in.stateOf(d).blocked.count {
		if n == 0 {
			continue // among these are the classes of jobs, which need a scheduler
		}
		if at, reason := in.bottleneck(d, class(k)); at != d {
			f(at, reason)
		}
	}
}

// ShowBlockedCommit makes a large commit that waits for a topic's memory visible in Waiting, until
// the returned function is called.
func (in *Ingress) ShowBlockedCommit(topic *dest.Destination, reason message.Reason) (end func()) {
	q := &in.stateOf(topic).blocked
	q.commits++
	q.commitsReason = reason
	in.flow.blockedCommits++
	return func() {
		q.commits--
		in.flow.blockedCommits--
	}
}

// WaitsForSpace reports whether flow control blocks one of the connection's sends, or whether any
// commit or write of the broker waits for space.
func (sd *Sender) WaitsForSpace() bool {
	in := sd.in
	if in.flow.blockedCommits > 0 || in.commits.CommitsQueued() || in.journal.Holding() {
		return true
	}
	return sd.waitingBytes > 0 && in.AnyBlocked()
}

// Usage is the memory that sends use before they reach a destination, in bytes.
type Usage struct {
	Waiting    int64 // in waiting sends
	Transacted int64 // in open transactions
}

// Usage returns the broker's totals.
func (in *Ingress) Usage() Usage { return Usage{in.flow.waitingBytes, in.flow.transactedBytes} }
