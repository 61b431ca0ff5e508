// Package failure counts what goes wrong on a broker, and decides whether it keeps going wrong.
//
// Refusals, disconnections, returned messages and discarded ones leave no state that could be
// examined later. Each is added to the broker's one Table, which joins like failures of one client
// to a Series. Package inspect makes findings of those. All times are monotonic.
package failure

import (
	"container/list"
	"fmt"
	"strings"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// MaxSeries is the number of series that a Table keeps for one reason. So a flood of one kind of
// failure cannot hide another kind.
const MaxSeries = 256

// Failure is one thing that has gone wrong.
type Failure struct {
	Reason message.Reason
	Kind   message.ErrorKind   // of the error, which tells refusals with one Reason apart
	Client event.Client        // zero if no client is concerned; only an Address before a login
	Dest   message.Destination // zero if there is none
	Text   string              // the cause; it may name users and hosts
	Source string              // the connector, bridge or subscription, if there is no Client
	Peer   string              // the name of the other broker, if a bridge has failed
	// Summary and Fix replace those of the Reason, unless they are "".
	Summary, Fix string
	Commands     []string // the command lines in Fix that must be given a broker in a network

	// Some failures are normal among enough successes. Successes is a running total of those, and a
	// series starts anew if it has risen by Excuse since the last failure. An Excuse of 0 means never.
	Successes, Excuse int64
	// IsExcused starts the series anew too. It is for successes that are counted for one connection,
	// because several connections may share a series.
	IsExcused bool
	// IsOfSubject means that the failure matters only if it repeats for the same Dest or Source.
	IsOfSubject bool
	// IsLoss means that confirmed messages were deleted, which matters even if it does not repeat.
	IsLoss bool
}

// Occasional is the Excuse for what may happen to a small share of an application's messages.
const Occasional = 20

// key identifies a series. It has no port and, as a rule, no client id: many clients have a new one
// with each connection.
type key struct {
	kind                     message.ErrorKind
	protocol, user, host, id string
	source                   string
	dest                     message.Destination
}

func keyOf(f *Failure) key {
	k := key{kind: f.Kind, protocol: f.Client.Protocol, user: f.Client.User, host: f.Host(),
		source: f.Source}
	switch f.Reason {
	case message.LinkStolen, message.SessionNotKept:
		k.id = f.Client.ID
	case message.Poisoned: // a worker that fails may return on any host
		k.host = ""
		k.dest = f.Dest
	case message.Returned, message.Uncommitted, message.Expired,
		message.PendingLimit, message.NotScheduled, message.WrongTime, message.IDReused,
		message.SelectorNoMatch, message.NoTarget, message.QueueSkipped:
		k.dest = f.Dest
	}
	return k
}

// Host returns the client's address without its scheme and port.
func (f *Failure) Host() string {
	host := f.Client.Address
	if _, rest, hasScheme := strings.Cut(host, "://"); hasScheme {
		host = rest
	}
	if i := strings.LastIndexByte(host, ':'); i > 0 {
		return host[:i]
	}
	return host
}

// Table has the recent series of failures. The zero value is empty.
type Table struct {
	reasons []*ofReason // in the order of their first failure
	// LoginCheckedAt is when the check of a client's login last had a verdict.
	LoginCheckedAt time.Duration
}

// VerifySuffix ends the client ids of hopwire verify, which rolls back and disconnects on purpose.
const VerifySuffix = "-hopwire-verify"

// ofReason has the series of one reason.
type ofReason struct {
	reason message.Reason
	byKey  map[key]*list.Element
	recent list.List // of *Series, the latest failure first
	// scattered counts the first failure of each series. It shows a client that has a new address or
	// user name each time, and more failing clients than the table can keep.
	scattered Series
}

func (t *Table) of(reason message.Reason) *ofReason {
	for _, r := range t.reasons {
		if r.reason == reason {
			return r
		}
	}
	r := &ofReason{reason: reason, byKey: map[key]*list.Element{}}
	t.reasons = append(t.reasons, r)
	return r
}

// Add counts a failure.
func (t *Table) Add(now time.Duration, f Failure) {
	isDeliberate := f.Reason == message.Returned || f.Reason == message.Uncommitted
	if isDeliberate && strings.HasSuffix(f.Client.ID, VerifySuffix) {
		return
	}
	// The copies are short, and keep no frame of a client in memory.
	f.Text = fmt.Sprintf("%.400s", f.Text)
	f.Dest.Name = fmt.Sprintf("%.400s", f.Dest.Name)
	if f.Dest.IsTemp() { // its name means nothing to an operator, and never comes again
		f.Dest = message.Destination{}
	}
	r := t.of(f.Reason)
	s := r.series(keyOf(&f))
	s.Add(now, &f)
	if s.Count == 1 && f.Excuse == 0 && !f.IsExcused && !f.IsOfSubject {
		r.scattered.Add(now, &f)
		r.scattered.IsScattered = true
	}
}

// Forget removes the series to which a failure would be added.
func (t *Table) Forget(f Failure) {
	r, k := t.of(f.Reason), keyOf(&f)
	if e := r.byKey[k]; e != nil {
		r.recent.Remove(e)
		delete(r.byKey, k)
	}
}

// series finds or creates a series, for which it may forget the one that has been quiet longest.
func (r *ofReason) series(k key) *Series {
	if e := r.byKey[k]; e != nil {
		r.recent.MoveToFront(e)
		return e.Value.(*Series)
	}
	if r.recent.Len() == MaxSeries {
		oldest := r.recent.Remove(r.recent.Back()).(*Series)
		delete(r.byKey, keyOf(&oldest.Failure))
	}
	s := &Series{}
	r.byKey[k] = r.recent.PushFront(s)
	return s
}

// Recent returns the series that go on or have ended lately, in one list for each reason. They are
// valid until the next Add.
func (t *Table) Recent(now time.Duration) (byReason [][]*Series) {
	for _, r := range t.reasons {
		var found []*Series
		anyRepeats := false
		for e := r.recent.Front(); e != nil; e = e.Next() {
			if s := e.Value.(*Series); s.IsRecent(now) {
				found = append(found, s)
				anyRepeats = anyRepeats || s.GoesOn(now)
			}
		}
		if !anyRepeats && r.scattered.GoesOn(now) {
			found = []*Series{&r.scattered}
		}
		if len(found) > 0 {
			byReason = append(byReason, found)
		}
	}
	return byReason
}
