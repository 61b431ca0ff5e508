package mem

import (
	"slices"
	"sort"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// entry is a message or a reference. With neither, it is the slot of a removed one.
type entry struct {
	seq        store.Seq
	redelivery int32
	noExpiry   bool  // see store.Op
	references int32 // to this message of a topic log
	msg        *message.Message
	ref        *reference
}

// reference is a subscription's pointer to a message. It is immutable.
type reference struct {
	source     store.DestID
	expiration int64
	size       int64 // of the message
	counted    bool  // it is included in the message's reference count
}

func (e *entry) live() bool { return e.msg != nil || e.ref != nil }

func (e *entry) size() int64 {
	switch {
	case e.msg != nil:
		return e.msg.Size()
	case e.ref != nil:
		return e.ref.size
	}
	return 0
}

// list holds the messages of a destination in ascending order. Appending and removing at the front,
// the usual cases, are O(1). Everything else needs a binary search.
//
// live is the number of live entries, and entries[head] is live unless the list is empty.
type list struct {
	entries []entry
	head    int
	live    int
	bytes   int64 // total size of the live entries
}

// find returns the index of the first entry at or above seq.
func (l *list) find(seq store.Seq) int {
	n := len(l.entries) - l.head
	if n == 0 || seq <= l.entries[l.head].seq {
		return l.head
	}
	// Sequences are nearly dense, so try the direct index first.
	if d := seq - l.entries[l.head].seq; d < store.Seq(n) && l.entries[l.head+int(d)].seq == seq {
		return l.head + int(d)
	}
	return l.head + sort.Search(n, func(i int) bool { return l.entries[l.head+i].seq >= seq })
}

// get returns the live entry of a sequence, or nil.
func (l *list) get(seq store.Seq) *entry {
	i := l.find(seq)
	if i == len(l.entries) || l.entries[i].seq != seq || !l.entries[i].live() {
		return nil
	}
	return &l.entries[i]
}

// put adds an entry. It returns false if the sequence was written before.
func (l *list) put(e entry) bool {
	seq := e.seq
	if n := len(l.entries); n == 0 || l.entries[n-1].seq < seq {
		l.entries = append(l.entries, e)
	} else {
		i := l.find(seq)
		if i < len(l.entries) && l.entries[i].seq == seq {
			return false
		}
		l.entries = slices.Insert(l.entries, i, e)
	}
	l.live++
	l.bytes += e.size()
	return true
}

// remove removes an entry and returns it. For a missing one it returns an entry that is not live.
func (l *list) remove(seq store.Seq) entry {
	e := l.get(seq)
	if e == nil {
		return entry{}
	}
	was := *e
	e.msg, e.ref = nil, nil
	l.live--
	l.bytes -= was.size()
	l.trim()
	return was
}

// removeBelow removes all entries below a sequence and returns their total size.
func (l *list) removeBelow(to store.Seq) (bytes int64) {
	for i := l.head; i < len(l.entries) && l.entries[i].seq < to; i++ {
		e := &l.entries[i]
		if e.live() {
			bytes += e.size()
			l.live--
		}
		e.msg, e.ref = nil, nil
	}
	l.bytes -= bytes
	l.trim()
	return bytes
}

// trim advances head after a removal, and compacts the list if most slots are empty.
func (l *list) trim() {
	for l.head < len(l.entries) && !l.entries[l.head].live() {
		l.head++
	}
	if gone := len(l.entries) - l.live; gone > 32 && gone > l.live {
		l.compact()
	}
}

// compact drops the slots of removed entries.
func (l *list) compact() {
	kept := l.entries[:0]
	for _, e := range l.entries[l.head:] {
		if e.live() {
			kept = append(kept, e)
		}
	}
	clear(l.entries[len(kept):])
	l.entries, l.head = kept, 0
}

func (l *list) clone() list {
	c := *l
	c.entries = slices.Clone(l.entries[l.head:])
	c.head = 0
	return c
}
