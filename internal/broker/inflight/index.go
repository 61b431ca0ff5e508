package inflight

import "hopwire/internal/domain/message"

// idIndex finds entries by their message's id. It is built only when a client acknowledges out of
// order, and is dropped when the entries move.
//
// A message that came from several destinations has several entries. They form a list from the
// newest to the oldest through Entry.sameID. Positions are stored plus one, so that 0 is none.
type idIndex struct {
	newest  map[message.MessageID]int32
	indexed int // the entries before this position are in it
}

// shortWindow is the length up to which a search is cheaper than the index.
const shortWindow = 16

// indexKey returns the part of an id that every acknowledgement has; see names.
func indexKey(id message.MessageID) message.MessageID {
	if id.Producer != (message.ProducerID{}) {
		id.Text = ""
	}
	return id
}

// findOne returns the position of a message, or -1. Of several entries it prefers one that belongs
// to no transaction.
func (w *Window) findOne(d message.Destination, id message.MessageID) int {
	isOpenMatch := func(i int) bool { return w.entries[i].is(d, id) && w.entries[i].open() }
	if len(w.entries)-w.start <= shortWindow {
		for i := w.start; i < len(w.entries); i++ {
			if isOpenMatch(i) {
				return i
			}
		}
		return w.index(d, id, w.start)
	}
	if w.next < len(w.entries) && isOpenMatch(w.next) {
		return w.next
	}
	w.extendIndex()
	found := -1
	for i := int(w.byID.newest[indexKey(id)]) - 1; i >= w.start; i = int(w.entries[i].sameID) - 1 {
		if isOpenMatch(i) || found < 0 && w.entries[i].is(d, id) {
			found = i
		}
	}
	return found
}

// extendIndex adds the entries that were dispatched since the last search.
func (w *Window) extendIndex() {
	x := &w.byID
	if x.newest == nil {
		x.newest = make(map[message.MessageID]int32, w.count)
	}
	for i := max(x.indexed, w.start); i < len(w.entries); i++ {
		if e := &w.entries[i]; !e.removed() {
			key := indexKey(e.Message.ID)
			e.sameID, x.newest[key] = x.newest[key], int32(i+1)
		}
	}
	x.indexed = len(w.entries)
}
