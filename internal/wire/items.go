package wire

import "sync"

// items is a list of what is to be sent, on its way from the loop to a writer. Its memory goes from
// session to session: a busy one does not grow it anew each turn, and an idle one has none.
type items struct{ all []item }

// itemsKept is for how many items a list may have memory to be used again.
const itemsKept = 4096

var freeItems = sync.Pool{New: func() any { return new(items) }}

func newItems() *items { return freeItems.Get().(*items) }

// release ends a list.
func (l *items) release() {
	if cap(l.all) <= itemsKept {
		clear(l.all)
		l.all = l.all[:0]
		freeItems.Put(l)
	}
}

// join puts more, which ends with that, behind l. Either may be nil.
func (l *items) join(more *items) *items {
	if l == nil {
		return more
	}
	if more != nil {
		l.all = append(l.all, more.all...)
		more.release()
	}
	return l
}
