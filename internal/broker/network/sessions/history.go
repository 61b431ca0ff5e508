package sessions

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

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
	// consumedRuns limits the history of one subscription of a settled session. It counts runs of
	// consecutive messages; see audit.Digest.Add.
	consumedRuns = 512
	// The last record of a history is written again for each acknowledgement, so it is kept small.
	openRecordBytes = 32 * audit.RunBytes
	fullRecordBytes = 2048 * audit.RunBytes
	// maxEnded limits the unsubscribed filters in a history. It is the front's limit of subscriptions.
	maxEnded = 100_000
	// maxUnknownEnded is the lower limit for unsubscribes of filters that have no subscription here,
	// because a client needs no permission for those.
	maxUnknownEnded = 1000
)

// history is what the client of a session has acknowledged and unsubscribed.
type history struct {
	s          *session
	consumed   map[string]*consumed           // by filter
	ended      map[string]roaming.ConnectTime // by filter: the connection that unsubscribed it
	unfinished map[unfinished]bool
	asking     loop.Timer // repeats the claim, to learn whether the session may settle
	// marked has the messages that have the redelivered flag in any copy of a subscriber's
	// subscription, because another copy may deliver them first. hasOwnMarks means that marked
	// includes all such messages of this broker's copy.
	marked      audit.Digest
	hasOwnMarks bool
}

// consumed is the messages of one filter that the client has acknowledged.
type consumed struct {
	audit.Digest
	records int    // the number of its records, which are numbered from 0
	open    []byte // the value of the last record, if more fits into it
	unsaved bool   // the stored records are outdated
}

// unfinished identifies a message that the current connection has not acknowledged yet.
type unfinished struct {
	filter  string
	message message.MessageID
	topic   string
}

// of returns the history of a filter, or nil if it has no durable subscription.
func (h *history) of(filter string) *consumed {
	if sub := h.s.subscriptions[filter]; sub == nil || !sub.ownsDurable() {
		return nil
	}
	return h.ensure(filter)
}

func (h *history) ensure(filter string) *consumed {
	if h.consumed[filter] == nil {
		if h.consumed == nil {
			h.consumed = map[string]*consumed{}
		}
		h.consumed[filter] = &consumed{}
	}
	return h.consumed[filter]
}

// add records that the client has acknowledged a subscription's message.
func (h *history) add(filter string, id *message.MessageID, topic message.Destination) {
	s := h.s
	if !s.header.Unsettled && !s.t.network.Joined() {
		return
	}
	c := h.of(filter)
	switch {
	case c == nil:
	case s.header.Unsettled:
		delete(h.unfinished, unfinished{filter, *id, topic.Name})
		h.appendRun(filter, c, c.Keep(id, topic.Name))
	default:
		c.Add(id, topic.Name, consumedRuns)
	}
}

// repeats reports whether a device has already received a message that is about to be sent to it.
func (h *history) repeats(filter string, id *message.MessageID, topic message.Destination) bool {
	if !h.s.header.Unsettled {
		return false
	}
	c, key := h.of(filter), unfinished{filter, *id, topic.Name}
	if c == nil {
		return false
	}
	// The first copy stays in the subscription until it is acknowledged, so the second is not needed.
	if h.unfinished[key] || c.HasID(id, topic.Name) {
		h.s.t.rt.Count(message.DuplicateMessage)
		return true
	}
	if h.unfinished == nil {
		h.unfinished = map[unfinished]bool{}
	}
	h.unfinished[key] = true
	return false
}

func historyRecordKey(filter string, n int) string {
	return historyKey + strconv.Itoa(n) + "/" + filter
}

// appendRun stores a run (a range of consecutive acknowledged messages) that has changed.
func (h *history) appendRun(filter string, c *consumed, run []byte) {
	s := h.s
	if !s.Stored() {
		return
	}
	if len(c.open) == 0 || len(c.open) >= openRecordBytes {
		c.open = nil
		c.records++
	}
	value := make([]byte, 0, len(c.open)+len(run))
	for old := range slices.Chunk(c.open, audit.RunBytes) {
		if !bytes.Equal(old[:audit.RunKeyBytes], run[:audit.RunKeyBytes]) {
			value = append(value, old...)
		}
	}
	value = append(value, run...)
	c.open = value
	s.t.journal.PutRecord(s.key+historyRecordKey(filter, c.records-1), value, nil)
}

// save rewrites the records of each filter whose history is marked as unsaved.
func (h *history) save() {
	s := h.s
	for _, filter := range slices.Sorted(maps.Keys(h.consumed)) {
		c := h.consumed[filter]
		if !c.unsaved || !s.Stored() || !s.header.Unsettled {
			continue
		}
		h.erase(filter, c)
		runs := c.Encode()
		for value := range slices.Chunk(slices.Concat(runs[:]...), fullRecordBytes) {
			s.t.journal.PutRecord(s.key+historyRecordKey(filter, c.records), value, nil)
			c.records++
		}
		c.unsaved = false
	}
}

func (h *history) erase(filter string, c *consumed) {
	for n := range c.records {
		h.s.delete(historyRecordKey(filter, n))
	}
	c.records = 0
	c.open = nil
}

// forget deletes the record of what the client has acknowledged under a filter. Call it when that
// subscription ends.
func (h *history) forget(filter string) {
	if c := h.consumed[filter]; c != nil {
		h.erase(filter, c)
		delete(h.consumed, filter)
	}
}

// forgetUnfinished lets a filter's unacknowledged messages be sent again. Call it when the filter's
// consumer has closed.
func (h *history) forgetUnfinished(filter string) {
	maps.DeleteFunc(h.unfinished, func(u unfinished, _ bool) bool { return u.filter == filter })
}

// merge adds what the client has acknowledged on another broker.
func (h *history) merge(byFilter map[string][2][]byte) {
	for filter, runs := range byFilter {
		c := h.of(filter)
		if c == nil {
			continue
		}
		c.Merge(runs, math.MaxInt)
		c.unsaved = true
		if d := h.s.durable(h.s.subscriptions[filter].Durable); d != nil && d.Successor != nil {
			d.Successor.Consumed(runs)
		}
	}
}

// recordEnd records that the client has unsubscribed a filter during the connection made at a given
// time. That ends the filter's subscriptions of earlier connections, on whichever broker they are.
func (h *history) recordEnd(filter string, at roaming.ConnectTime) {
	before, known := h.ended[filter]
	if at <= before || (!known && len(h.ended) >= maxEnded) {
		return
	}
	if h.ended == nil {
		h.ended = map[string]roaming.ConnectTime{}
	}
	h.ended[filter] = at
	h.s.put(endedKey+filter, at)
}

// mergeEnded applies the unsubscribes that other brokers have seen. It then takes the subscriptions
// that have ended out of the session states.
func (h *history) mergeEnded(states ...*sessionState) {
	for _, st := range states {
		for _, filter := range slices.Sorted(maps.Keys(st.Ended)) {
			h.recordEnd(filter, st.Ended[filter])
			if sub := h.s.subscriptions[filter]; sub != nil && h.hasEnded(sub) {
				h.s.revoke(sub, h.isSubscribedAgain(filter, states))
			}
		}
	}
	for _, st := range states {
		st.Subscriptions = slices.DeleteFunc(st.Subscriptions, h.hasEnded)
	}
}

func (h *history) hasEnded(sub *Subscription) bool { return sub.ConnectTime < h.ended[sub.Filter] }

// isSubscribedAgain reports whether a session state has a subscription that began after the
// filter's end.
func (h *history) isSubscribedAgain(filter string, states []*sessionState) bool {
	return slices.ContainsFunc(states, func(st *sessionState) bool {
		return slices.ContainsFunc(st.Subscriptions, func(sub *Subscription) bool {
			return sub.Filter == filter && !h.hasEnded(sub)
		})
	})
}

// forgetEnded forgets the unsubscribes of the connections that were made before a given time.
func (h *history) forgetEnded(before roaming.ConnectTime) {
	for _, filter := range slices.Sorted(maps.Keys(h.ended)) {
		if h.ended[filter] < before {
			delete(h.ended, filter)
			h.s.delete(endedKey + filter)
		}
	}
}

// unsettle makes the session store its histories from now on. The caller must save the header.
func (h *history) unsettle() {
	if header := &h.s.header; !header.Unsettled {
		header.Unsettled = true
		header.Generation = cmp.Or(header.Generation, header.ConnectTime)
		for _, old := range h.consumed {
			old.unsaved = true
		}
	}
	h.save()
	h.askLater()
}

// startGeneration forgets the older half of the history, and begins a new half. A device that moves
// too often for its session to settle would otherwise collect its history for ever.
func (h *history) startGeneration() {
	s := h.s
	h.forgetEnded(s.header.Generation)
	for _, c := range h.consumed {
		c.Rotate()
		c.unsaved = true
	}
	h.marked.Rotate()
	h.hasOwnMarks = false
	s.header.Generation = s.header.ConnectTime
}

// settle deletes the stored history, which is not needed any more. The caller must save the header.
func (h *history) settle() {
	s := h.s
	loop.Stop(&h.asking)
	h.forgetEnded(math.MaxInt64)
	for _, filter := range slices.Sorted(maps.Keys(h.consumed)) {
		c := h.consumed[filter]
		h.erase(filter, c)
		if c.Runs() > 2*consumedRuns {
			delete(h.consumed, filter)
		}
	}
	if !s.header.left() { // else keep marked, which a successor has only in memory
		h.marked = audit.Digest{}
		h.hasOwnMarks = false
	}
	h.unfinished = nil
	s.header.Unsettled = false
	s.header.HasRepeats = false
	s.header.Generation = 0
}

func (h *history) restoreConsumed(key string, value []byte) error {
	number, filter, _ := strings.Cut(key, "/")
	n, err := strconv.ParseUint(number, 10, 24)
	if err != nil {
		return errMalformed
	}
	c := h.ensure(filter)
	c.Merge([2][]byte{nil, value}, math.MaxInt)
	c.records = max(c.records, int(n)+1)
	return nil
}

func (h *history) restoreEnded(filter string, value []byte) error {
	var at roaming.ConnectTime
	if json.Unmarshal(value, &at) != nil {
		return errMalformed
	}
	if h.ended == nil {
		h.ended = map[string]roaming.ConnectTime{}
	}
	h.ended[filter] = at
	return nil
}
