package admin

import (
	"cmp"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Consumption says where a kept message was consumed. Its BrokerInTime says when.
type Consumption struct {
	Broker   string
	ClientID string
}

// replay is the state of a scan of consumed messages.
type replay struct {
	archive *dest.Archive // nil in any other scan
	// endReplay is the result of Archive.BeginReplay, or nil if nothing is copied.
	endReplay func() (anyEvicted bool)
}

// checkConsumed returns why a request for the consumed messages of an existing queue cannot start.
func (r *Request) checkConsumed(d *dest.Destination) error {
	switch {
	case r.Action != List && r.Action != Copy:
		return message.Errorf(message.IllegalState, "cannot %s consumed messages; they can only be"+
			" listed and copied", verbs[r.Action])
	case d.Kept == nil:
		return message.Errorf(message.IllegalState, "%s keeps no consumed messages; that needs"+
			" keepConsumed in its policyEntry, and a broker with a store", d.Name)
	}
	return nil
}

// ConsumedCutoff is Cutoff for the consumed messages of a queue.
func (a *Admin) ConsumedCutoff(name message.Destination) dest.Cutoff {
	return a.dests.Find(name).KeptCutoff()
}

// beginConsumed starts a scan when the store has been given all messages that are kept so far.
func (s *Scan) beginConsumed() {
	s.archive = s.a.dests.Find(s.Queue).Archive()
	if s.Action == Copy && !s.DryRun && s.series == nil { // a series has its own hold
		s.endReplay = s.archive.BeginReplay()
	}
	s.a.journal.WhenHandedOver(func() { s.a.rt.Soon(s.run) })
}

// entriesOf converts a page from the store.
func (s *Scan) entriesOf(page []store.Stored) []*queue.Entry {
	if s.archive == nil {
		return s.d.Entries(page)
	}
	entries, unreadable := s.archive.Entries(page)
	if unreadable > 0 {
		s.a.dests.Find(s.Queue).ReportStoreProblem(message.Unreadable, unreadable,
			plural.Of(unreadable, "record")+" of consumed messages cannot be read")
	}
	return entries
}

func (s *Scan) listed(e *queue.Entry) Listed {
	x := Listed{Message: e.Message, Redelivery: e.RedeliveryCount(), State: stateOf(e), Entry: e.Seq}
	if s.archive != nil {
		x.State = Consumed
		x.Consumption = Consumption{Broker: s.a.rt.Name, ClientID: dest.ConsumerOf(e.Message)}
	}
	return x
}

// leaveArchive ends a replay. That fails if it may have missed messages.
func (s *Scan) leaveArchive() {
	if s.endReplay == nil {
		return
	}
	if anyEvicted := s.endReplay(); anyEvicted && !s.satisfied && s.out.Examined < s.out.Total {
		s.failure = cmp.Or(s.failure, message.Errorf(message.Limit, "the store has run short, and has"+
			" deleted the oldest consumed messages meanwhile"))
	}
	s.endReplay = nil
}
