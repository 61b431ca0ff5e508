package queue

import (
	"slices"
	"sort"
)

// listItem is an element of an entryList. A nil entry is a hole.
type listItem struct {
	key   uint64
	entry *Entry
}

// entryList keeps entries sorted by key. Appending is O(1). Removal leaves a hole, and the list is
// compacted when holes are the majority.
type entryList struct {
	items []listItem // items[start:] are in use; items[start] is not a hole
	start int
	live  int
	last  int // where next has last found an entry; only a hint
}

// find returns the index of the first item, hole or not, whose key is at least key.
func (l *entryList) find(key uint64) int {
	e := l.items
	if l.start == len(e) || e[l.start].key >= key {
		return l.start
	}
	if last := len(e) - 1; e[last].key < key {
		return len(e)
	}
	// Keys are usually consecutive, so try direct indexing first.
	if i := key - e[l.start].key; i < uint64(len(e)-l.start) && e[l.start+int(i)].key == key {
		return l.start + int(i)
	}
	return l.start + sort.Search(len(e)-l.start, func(i int) bool {
		return e[l.start+i].key >= key
	})
}

// next returns the first entry whose key is at least key, or nil.
func (l *entryList) next(key uint64) *Entry {
	i := l.last + 1
	// A scan asks for the key after its last entry, which find would search for if keys are missing.
	if continues := i > l.start && i <= len(l.items) && l.items[i-1].key+1 == key; !continues {
		i = l.find(key)
	}
	for ; i < len(l.items); i++ {
		if e := l.items[i].entry; e != nil {
			l.last = i
			return e
		}
	}
	return nil
}

func (l *entryList) get(key uint64) *Entry {
	i := l.find(key)
	if i < len(l.items) && l.items[i].key == key {
		return l.items[i].entry
	}
	return nil
}

func (l *entryList) add(key uint64, e *Entry) {
	l.live++
	i := l.find(key)
	if i < len(l.items) && l.items[i].key == key {
		l.items[i].entry = e
		return
	}
	if i == l.start && l.start > 0 {
		l.start--
		l.items[l.start] = listItem{key, e}
		return
	}
	l.items = append(l.items, listItem{})
	copy(l.items[i+1:], l.items[i:])
	l.items[i] = listItem{key, e}
}

// addAll inserts entries that are sorted by key. Pages are repeatedly inserted at the front of a
// long list, so it keeps spare capacity there.
func (l *entryList) addAll(entries []*Entry) {
	if len(entries) == 0 {
		return
	}
	i, j := l.find(entries[0].key), l.find(entries[len(entries)-1].key+1)
	both := make([]listItem, 0, j-i+len(entries))
	old := l.items[i:j]
	for _, e := range entries {
		for len(old) > 0 && old[0].key <= e.key {
			if old[0].entry != nil {
				both = append(both, old[0])
			}
			old = old[1:]
		}
		both = append(both, listItem{e.key, e})
	}
	l.live += len(entries)
	if i > l.start || l.start == len(l.items) {
		l.items = slices.Replace(l.items, i, j, both...)
		return
	}
	if n := len(both); j < n {
		free := n + (len(l.items)-l.start)/2
		l.items = append(make([]listItem, free, free+len(l.items)-j), l.items[j:]...)
		l.start, j = free, free
	}
	clear(l.items[l.start:j])
	l.start = j - len(both)
	copy(l.items[l.start:], both)
}

func (l *entryList) remove(key uint64) {
	i := l.find(key)
	if i == len(l.items) || l.items[i].key != key || l.items[i].entry == nil {
		return
	}
	l.drop(i)
	l.trim()
}

// drop turns an item into a hole. The caller must call trim afterwards.
func (l *entryList) drop(i int) {
	l.items[i].entry = nil
	l.live--
}

// trim skips leading holes, and compacts the list when holes are the majority.
func (l *entryList) trim() {
	for l.start < len(l.items) && l.items[l.start].entry == nil {
		l.start++
	}
	if l.start == len(l.items) {
		l.items, l.start = l.items[:0], 0
		return
	}
	if dead := len(l.items) - l.live; dead > l.live+64 {
		l.compact()
	}
}

func (l *entryList) compact() {
	kept := l.items[:0]
	for _, e := range l.items[l.start:] {
		if e.entry != nil {
			kept = append(kept, e)
		}
	}
	clear(l.items[len(kept):])
	l.items, l.start = kept, 0
}

// each calls f for the entries with a key of at least from, in order, until f returns false. It
// reports whether it reached the end.
func (l *entryList) each(from uint64, f func(*Entry) bool) bool {
	for i := l.find(from); i < len(l.items); i++ {
		if e := l.items[i].entry; e != nil && !f(e) {
			return false
		}
	}
	return true
}
