package inquiry

import (
	"encoding/json"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A broker that stops cleanly leaves a copy of its ids (duplicateWindow) with each neighbour that
// would ask about them. This file sends the copy, and ids_kept.go receives it.

// idsKind is the kind of an idsCommand.
const idsKind = "ids"

// idsCommand is the JSON of a command.
type idsCommand struct {
	// Takes is sent when a link opens, and says that the sender takes copies.
	Takes bool `json:"takes,omitempty"`

	// Part numbers the parts of a copy from 1. The last part has no ids.
	Part        int                 `json:"part,omitempty"`
	Destination message.Destination `json:"destination,omitzero"`
	IDs         []byte              `json:"ids,omitempty"` // from audit.IDs.Copy
	IsLast      bool                `json:"last,omitempty"`

	// One of these answers each part.
	IsStored  bool `json:"stored,omitempty"`
	IsRefused bool `json:"refused,omitempty"`
}

func sendIDs(l *channels.Link, c idsCommand) {
	body, _ := json.Marshal(c) // it cannot fail for these types
	l.Send(idsKind, string(body))
}

// LeaveTime limits the transfer, so that the whole stop fits into the time that a service has.
const LeaveTime = 20 * time.Second

// The unanswered parts grow up to maxParts while each is answered within quickAnswer. A slow link
// therefore holds little data when the broker has to close it.
const (
	maxParts    = 64
	quickAnswer = 500 * time.Millisecond
)

// transfer is the sending of a copy over one link.
type transfer struct {
	x      *Exchange
	link   *channels.Link
	reader *ingress.IDReader
	done   func() // nil when the transfer has ended

	parts      int
	hasSentAll bool
	window     int
	unanswered []sentPart
}

type sentPart struct {
	at   time.Duration
	wait *channels.Wait
}

// LeaveIDs is for a stopping broker whose clients are finished. It calls done when the neighbours
// have stored its ids, or after LeaveTime. It may call done before it returns.
func (x *Exchange) LeaveIDs(done func()) {
	x.leaveLastSends()
	neighbours := x.idNeighbours()
	hasIDs := x.rt.Stopping() && x.rt.Persistent && x.ingress.HasWindows()
	if !hasIDs || len(neighbours) > network.MaxInquiryHops {
		done()
		return
	}
	left := 1
	finishOne := func() {
		left--
		if left == 0 {
			done()
		}
	}
	for _, peer := range neighbours {
		if l := x.linkTo(peer); x.takers[l] {
			left++
			x.beginTransfer(l, finishOne)
		}
	}
	finishOne()
}

func (x *Exchange) beginTransfer(l *channels.Link, done func()) {
	t := &transfer{x: x, link: l, done: done, window: 1}
	x.transfers[l] = t
	x.rt.After(LeaveTime, func() { t.fail("the transfer took longer than " + LeaveTime.String()) })
	isShared := func(name message.Destination) bool { return x.sharesTarget(scopeOf(l), name) }
	x.ingress.ReadIDs(isShared, func(r *ingress.IDReader) {
		t.reader = r
		t.sendParts()
	})
}

func (t *transfer) sendParts() {
	for t.done != nil && !t.hasSentAll && len(t.unanswered) < t.window {
		of, ids, hasMore := t.reader.Next()
		if hasMore && len(ids) == 0 {
			continue
		}
		t.parts++
		t.hasSentAll = !hasMore
		part := idsCommand{Part: t.parts, Destination: of, IDs: ids, IsLast: !hasMore}
		wait := t.link.Await(idsSubject, func() { t.fail("it has not answered") })
		t.unanswered = append(t.unanswered, sentPart{at: t.x.rt.Mono(), wait: wait})
		// A neighbour drops the repeats of these ids, so their messages must be on this broker's disk.
		t.x.journal.WhenAllDurable(func() { sendIDs(t.link, part) })
	}
}

func (t *transfer) onAnswer(c *idsCommand) {
	if len(t.unanswered) == 0 {
		return
	}
	if c.IsRefused {
		t.fail("it has refused them; raise its maxDuplicateIds")
		return
	}
	oldest := t.unanswered[0]
	t.unanswered = t.unanswered[1:]
	oldest.wait.Stop()
	if t.x.rt.Mono()-oldest.at < quickAnswer {
		t.window = min(t.window+1, maxParts)
	}
	if t.hasSentAll && len(t.unanswered) == 0 {
		t.end()
	}
	t.sendParts()
}

func (t *transfer) fail(why string) {
	if t.done == nil {
		return
	}
	if !t.link.Closed { // otherwise the neighbour has stopped too
		t.x.rt.Emit(event.Event{Kind: event.PeerWarning, Of: string(t.link.Peer),
			Text: "broker " + t.link.PeerName + " does not have all of this broker's ids" +
				" (duplicateWindow), because " + why})
	}
	t.end()
}

func (t *transfer) end() {
	for _, part := range t.unanswered {
		part.wait.Stop()
	}
	delete(t.x.transfers, t.link)
	t.x.rt.Soon(t.done)
	t.done = nil
}

func (x *Exchange) onIDs(l *channels.Link, body string) (valid bool) {
	var c idsCommand
	if json.Unmarshal([]byte(body), &c) != nil {
		return false
	}
	switch {
	case !CanUse(l):
	case c.Takes:
		x.takers[l] = true
	case c.Part > 0:
		x.onPart(l, &c)
	case x.transfers[l] != nil && (c.IsStored || c.IsRefused):
		x.transfers[l].onAnswer(&c)
	}
	return true
}
