package sessions

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"strconv"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// A session is unsettled while another broker may have an older copy of it. That copy still
// collects messages, and still has the filters that the client has given up. So an unsettled
// session stores what the client has acknowledged and unsubscribed, and forgets none of it until an
// echo shows that the copies are gone (objection.go).

const (
	// consumedRuns is what a settled session remembers of one subscription; see audit.Digest.Add.
	consumedRuns = 512
	// A record to which acknowledgements are added is written again each time, so it is small.
	openRecordBytes = 32 * audit.RunBytes
	fullRecordBytes = 2048 * audit.RunBytes
	// maxEnded is the front's limit of subscriptions.
	maxEnded = 100_000
	// maxUnknownEnded is the limit for filters that this broker has no subscription of. A client needs
	// no right to unsubscribe those.
	maxUnknownEnded = 1000
)

// history is the messages of one filter that the client has acknowledged.
type history struct {
	audit.Digest
	records int    // the number of its records, which are numbered from 0
	open    []byte // the value of the last record, if more fits into it
	unsaved bool   // the records are outdated
}

// unfinished identifies a message that the current connection has not acknowledged yet.
type unfinished struct {
	filter  string
	message message.MessageID
	topic   string
}

// historyOf returns the history of a filter, or nil if it has no durable subscription.
func (s *Session) historyOf(filter string) *history {
	if sub := s.subscriptions[filter]; sub == nil || !sub.ownsDurable() {
		return nil
	}
	return s.ensureHistory(filter)
}

func (s *Session) ensureHistory(filter string) *history {
	if s.histories[filter] == nil {
		if s.histories == nil {
			s.histories = map[string]*history{}
		}
		s.histories[filter] = &history{}
	}
	return s.histories[filter]
}

// Consumed records that the client has acknowledged a subscription's message. A copy that another
// broker has kept for the client is then not delivered again.
func (s *Session) Consumed(filter string, id *message.MessageID, topic message.Destination) {
	if !s.header.Unsettled && !s.t.network.Joined() {
		return
	}
	h := s.historyOf(filter)
	switch {
	case h == nil:
	case s.header.Unsettled:
		delete(s.unfinished, unfinished{filter, *id, topic.Name})
		s.appendRun(filter, h, h.Keep(id, topic.Name))
	default:
		h.Add(id, topic.Name, consumedRuns)
	}
}

// Repeats reports whether the client has had a message that is about to be sent to it.
func (s *Session) Repeats(filter string, id *message.MessageID, topic message.Destination) bool {
	if !s.header.Unsettled {
		return false
	}
	h, key := s.historyOf(filter), unfinished{filter, *id, topic.Name}
	if h == nil {
		return false
	}
	// The first copy stays in the subscription until it is acknowledged, so the second is not needed.
	if s.unfinished[key] || h.HasID(id, topic.Name) {
		s.t.rt.Count(message.DuplicateMessage)
		return true
	}
	if s.unfinished == nil {
		s.unfinished = map[unfinished]bool{}
	}
	s.unfinished[key] = true
	return false
}

func historyRecordKey(filter string, n int) string {
	return historyKey + strconv.Itoa(n) + "/" + filter
}

// appendRun stores a run that has changed.
func (s *Session) appendRun(filter string, h *history, run []byte) {
	if !s.Stored() {
		return
	}
	if len(h.open) == 0 || len(h.open) >= openRecordBytes {
		h.open = nil
		h.records++
	}
	value := make([]byte, 0, len(h.open)+len(run))
	for old := range slices.Chunk(h.open, audit.RunBytes) {
		if !bytes.Equal(old[:audit.RunKeyBytes], run[:audit.RunKeyBytes]) {
			value = append(value, old...)
		}
	}
	value = append(value, run...)
	h.open = value
	s.t.journal.PutRecord(s.key+historyRecordKey(filter, h.records-1), value, nil)
}

// saveHistories writes the histories that have changed otherwise than by Consumed.
func (s *Session) saveHistories() {
	for _, filter := range slices.Sorted(maps.Keys(s.histories)) {
		h := s.histories[filter]
		if !h.unsaved || !s.Stored() || !s.header.Unsettled {
			continue
		}
		s.eraseHistory(filter, h)
		runs := h.Encode()
		for value := range slices.Chunk(slices.Concat(runs[:]...), fullRecordBytes) {
			s.t.journal.PutRecord(s.key+historyRecordKey(filter, h.records), value, nil)
			h.records++
		}
		h.unsaved = false
	}
}

func (s *Session) eraseHistory(filter string, h *history) {
	for n := range h.records {
		s.delete(historyRecordKey(filter, n))
	}
	h.records = 0
	h.open = nil
}

// forgetHistory is for a subscription that has ended.
func (s *Session) forgetHistory(filter string) {
	if h := s.histories[filter]; h != nil {
		s.eraseHistory(filter, h)
		delete(s.histories, filter)
	}
}

// forgetUnfinished is for a filter whose consumer has closed. Its messages may be sent again.
func (s *Session) forgetUnfinished(filter string) {
	maps.DeleteFunc(s.unfinished, func(u unfinished, _ bool) bool { return u.filter == filter })
}

// mergeHistories adds what the client has acknowledged on another broker.
func (s *Session) mergeHistories(consumed map[string][2][]byte) {
	for filter, runs := range consumed {
		h := s.historyOf(filter)
		if h == nil {
			continue
		}
		h.Merge(runs, math.MaxInt)
		h.unsaved = true
		if d := s.durable(s.subscriptions[filter].Durable); d != nil && d.Successor != nil {
			d.Successor.Consumed(runs)
		}
	}
}

// recordEnd records that the client has unsubscribed a filter during the connection with a stamp.
// That ends the filter's subscriptions of earlier connections, on whichever broker they are.
func (s *Session) recordEnd(filter string, stamp roaming.Stamp) {
	before, known := s.ended[filter]
	if stamp <= before || (!known && len(s.ended) >= maxEnded) {
		return
	}
	if s.ended == nil {
		s.ended = map[string]roaming.Stamp{}
	}
	s.ended[filter] = stamp
	s.put(endedKey+filter, stamp)
}

// mergeEnded applies the unsubscribes that other brokers have seen. It then takes the subscriptions
// that have ended out of the offers.
func (s *Session) mergeEnded(offers ...*offer) {
	for _, o := range offers {
		for _, filter := range slices.Sorted(maps.Keys(o.Ended)) {
			s.recordEnd(filter, o.Ended[filter])
			if sub := s.subscriptions[filter]; sub != nil && s.hasEnded(sub) {
				s.revoke(sub, s.isSubscribedAgain(filter, offers))
			}
		}
	}
	for _, o := range offers {
		o.Subscriptions = slices.DeleteFunc(o.Subscriptions, s.hasEnded)
	}
}

func (s *Session) hasEnded(sub *Subscription) bool { return sub.Stamp < s.ended[sub.Filter] }

// isSubscribedAgain reports whether an offer has a subscription that began after the filter's end.
func (s *Session) isSubscribedAgain(filter string, offers []*offer) bool {
	return slices.ContainsFunc(offers, func(o *offer) bool {
		return slices.ContainsFunc(o.Subscriptions, func(sub *Subscription) bool {
			return sub.Filter == filter && !s.hasEnded(sub)
		})
	})
}

// revoke ends a subscription that the client has unsubscribed on another broker. If the client has
// subscribed there again, that subscription may have messages that it has had here.
func (s *Session) revoke(sub *Subscription, keepsHistory bool) {
	if s.conn != nil {
		s.front.Removed(sub.Filter)
		s.forgetUnfinished(sub.Filter)
	}
	h := s.histories[sub.Filter]
	s.remove(sub)
	if h != nil && keepsHistory {
		h.unsaved = true
		s.histories[sub.Filter] = h
	}
}

// forgetEnded forgets the unsubscribes of the connections before a stamp.
func (s *Session) forgetEnded(before roaming.Stamp) {
	for _, filter := range slices.Sorted(maps.Keys(s.ended)) {
		if s.ended[filter] < before {
			delete(s.ended, filter)
			s.delete(endedKey + filter)
		}
	}
}

// unsettle makes the session store its histories from now on. The caller must save the header.
func (s *Session) unsettle() {
	if h := &s.header; !h.Unsettled {
		h.Unsettled = true
		if h.Generation == 0 {
			h.Generation = h.Stamp
		}
		for _, old := range s.histories {
			old.unsaved = true
		}
	}
	s.saveHistories()
	s.askLater()
}

// startGeneration forgets what is older than the last generation. A device that never stays long
// enough to settle would otherwise collect its history for ever.
func (s *Session) startGeneration() {
	s.forgetEnded(s.header.Generation)
	for _, h := range s.histories {
		h.Rotate()
		h.unsaved = true
	}
	if s.jms != nil {
		s.jms.marked.Rotate()
		s.jms.hasOwnMarks = false
	}
	s.header.Generation = s.header.Stamp
}

// settle deletes the stored history. The caller must save the header.
func (s *Session) settle() {
	loop.Stop(&s.asking)
	s.forgetEnded(math.MaxInt64)
	for _, filter := range slices.Sorted(maps.Keys(s.histories)) {
		h := s.histories[filter]
		s.eraseHistory(filter, h)
		if h.Runs() > 2*consumedRuns {
			delete(s.histories, filter)
		}
	}
	if s.jms != nil && !s.header.left() { // a successor has the marks only in memory
		s.jms.marked = audit.Digest{}
		s.jms.hasOwnMarks = false
	}
	s.unfinished = nil
	s.header.Unsettled = false
	s.header.HasRepeats = false
	s.header.Generation = 0
}
