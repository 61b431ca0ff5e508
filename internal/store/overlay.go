package store

import (
	"cmp"
	"slices"
)

// Backend is the asynchronous view of a store that a broker's loop uses. All callbacks run later,
// on the loop. A read sees every batch that was committed before the call. Committer implements it.
type Backend interface {
	Commit(b *Batch, done func(error))
	Page(r PageRequest, done func([]Stored, error))
	Dedup(dest DestID, done func(DedupState, error))
	Expired(after *ExpiredRef, before int64, limit int, done func([]ExpiredRef, error))
	Jobs(r JobRequest, done func(JobPage, error))
	Records(keys []string, done func([]Record, error))
	Space() Space
}

// Overlay combines the temp store with the store. Reads return the messages of both in sequence
// order, with those of the temp store marked as Spilled. A sequence is in at most one of them.
// Overlay.Commit writes to the store, and Temp().Commit to the temp store.
//
// The temp store is read after the store has answered, so it is seen at a later moment. That is
// safe because a page is requested only for sequences that are not in memory. Their records already
// exist in one of the two, and can only have been deleted since.
//
// All methods run on the loop. The temp store is not read until something has been written to it.
type Overlay struct {
	Backend
	temp  Backend
	dests map[DestID]bool // destinations that have a header in the temp store
}

// NewOverlay combines a store and a temp store.
func NewOverlay(store, temp Backend) *Overlay {
	return &Overlay{Backend: store, temp: temp, dests: map[DestID]bool{}}
}

// Temp returns the writer of the temp store.
func (o *Overlay) Temp() *TempWriter { return (*TempWriter)(o) }

// TempWriter writes to the temp store of an Overlay.
type TempWriter Overlay

// Commit queues a batch for the temp store; see Committer.Commit.
func (s *TempWriter) Commit(b *Batch, done func(error)) {
	for i := range b.Ops {
		switch op := &b.Ops[i]; op.Kind {
		case PutHeader:
			s.dests[op.Header.ID] = true
		case DropDestination:
			delete(s.dests, op.Dest)
		}
	}
	s.temp.Commit(b, done)
}

// Space returns the temp store's size and free space.
func (s *TempWriter) Space() Space { return s.temp.Space() }

// Page implements Backend. The result ends where the page of either store ends, even if the request
// would allow more.
func (o *Overlay) Page(r PageRequest, done func([]Stored, error)) {
	if !o.dests[r.Dest] {
		o.Backend.Page(r, done)
		return
	}
	o.Backend.Page(r, func(stored []Stored, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		rest := r
		rest.To = pageEnd(stored, r.To)
		o.temp.Page(rest, func(spilled []Stored, err error) {
			if err != nil {
				done(nil, err)
				return
			}
			done(merge(stored, spilled, r), nil)
		})
	})
}

// pageEnd returns the sequence up to which a page is complete. Only an empty page covers the whole
// requested range.
func pageEnd(page []Stored, to Seq) Seq {
	if len(page) == 0 {
		return to
	}
	return page[len(page)-1].Next()
}

// merge merges two pages up to the end of the shorter one, within the limits of the request.
func merge(stored, spilled []Stored, r PageRequest) []Stored {
	m := pageMerger{r: r, from: r.From, to: min(pageEnd(stored, r.To), pageEnd(spilled, r.To)),
		out: make([]Stored, 0, len(stored)+len(spilled))}
	for i := range spilled {
		spilled[i].Spilled = true
	}
	messages := [2][]Stored{m.split(stored), m.split(spilled)}
	slices.SortFunc(m.ranges, func(a, b Stored) int { return cmp.Compare(a.Seq, b.Seq) })
	for {
		list := &messages[0]
		if x := messages; len(x[0]) == 0 || len(x[1]) > 0 && x[1][0].Seq < x[0][0].Seq {
			list = &messages[1]
		}
		if len(*list) == 0 || (*list)[0].Seq >= m.to {
			break
		}
		m.addUnreadable((*list)[0].Seq)
		m.add((*list)[0])
		*list = (*list)[1:]
	}
	m.addUnreadable(m.to)
	return m.out
}

// pageMerger builds one page from two.
type pageMerger struct {
	r        PageRequest
	from, to Seq      // the remaining range
	ranges   []Stored // unreadable ranges that end after from
	out      []Stored
	size     int64
	full     bool
}

// split moves the unreadable ranges of a page to m.ranges, and returns its messages.
func (m *pageMerger) split(page []Stored) []Stored {
	if !slices.ContainsFunc(page, func(s Stored) bool { return s.To > 0 }) {
		return page
	}
	var rest []Stored
	for _, s := range page {
		if s.To > 0 {
			m.ranges = append(m.ranges, s)
		} else {
			rest = append(rest, s)
		}
	}
	return rest
}

// addUnreadable adds the parts of the unreadable ranges that lie below a sequence. A range is cut
// where the other page has a message.
func (m *pageMerger) addUnreadable(to Seq) {
	for i := 0; i < len(m.ranges) && m.ranges[i].Seq < to; {
		s := m.ranges[i]
		if s.To <= to {
			m.ranges = slices.Delete(m.ranges, i, i+1)
		} else {
			i++ // the range continues after to
		}
		if s.Seq, s.To = max(s.Seq, m.from), min(s.To, to); s.Seq < s.To {
			m.add(s)
		}
	}
}

// add appends an element, unless the page is full.
func (m *pageMerger) add(s Stored) {
	if m.full {
		return
	}
	m.out = append(m.out, s)
	m.from = s.Next()
	if s.Message != nil {
		m.size += s.Message.Size()
	}
	m.full = m.r.Count > 0 && len(m.out) >= m.r.Count || m.r.Bytes > 0 && m.size >= m.r.Bytes
}

// Expired implements Backend.
func (o *Overlay) Expired(after *ExpiredRef, before int64, limit int,
	done func([]ExpiredRef, error)) {
	if len(o.dests) == 0 {
		o.Backend.Expired(after, before, limit, done)
		return
	}
	o.Backend.Expired(after, before, limit, func(stored []ExpiredRef, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		o.temp.Expired(after, before, limit, func(spilled []ExpiredRef, err error) {
			if err != nil {
				done(nil, err)
				return
			}
			all := slices.Concat(stored, spilled)
			slices.SortFunc(all, func(a, b ExpiredRef) int {
				return cmp.Or(cmp.Compare(a.Expiration, b.Expiration), cmp.Compare(a.Dest, b.Dest),
					cmp.Compare(a.Seq, b.Seq))
			})
			done(all[:min(limit, len(all))], nil)
		})
	})
}
