package admin

import (
	"maps"

	"hopwire/internal/broker/queue"
)

// Screen selects messages by a test that is too slow for the loop, such as a search of their
// bodies. It gets each message once, in batches, and may keep a batch but not modify it. It must
// call done in a later event, with one result for each message, unless the scan is cancelled.
type Screen func(batch []Listed, done func(selected []bool))

// isUnscreened reports whether the scan must call its Screen before it can handle an entry.
func (s *Scan) isUnscreened(e *queue.Entry) bool {
	_, known := s.screened[e.Seq]
	return s.Screen != nil && !known
}

// screenInMemory screens the entry that the view has just returned, and those that follow it in
// memory. The view will return them again.
func (s *Scan) screenInMemory(first *queue.Entry) {
	s.view.Rewind(first.Seq)
	var entries []*queue.Entry
	for ahead := *s.view; len(entries) < ScanSlice; {
		e, _, _ := ahead.Next()
		if e == nil {
			break
		}
		entries = append(entries, e)
	}
	s.screen(entries)
}

// screen passes the first of the entries to the Screen, and continues the scan with its answer. The
// results are kept by sequence, because an entry may be paged in or out meanwhile.
func (s *Scan) screen(entries []*queue.Entry) {
	maps.DeleteFunc(s.screened, func(seq uint64, _ bool) bool { return seq < entries[0].Seq })
	var (
		batch     []Listed
		sequences []uint64
		bytes     int64
	)
	for _, e := range entries[:min(len(entries), ScanSlice)] {
		if !s.isUnscreened(e) || bytes >= ScanPageBytes {
			continue
		}
		s.screened[e.Seq] = false
		if !s.d.Queue.IsPagedOut(e.Seq) {
			e = s.d.Queue.InMemory(e.Seq)
		}
		if e != nil && s.selects(e) {
			x := s.listed(e)
			x.Message = x.Message.Clone()
			batch = append(batch, x)
			sequences, bytes = append(sequences, e.Seq), bytes+e.Message.Size()
		}
	}
	s.Screen(batch, func(selected []bool) {
		for i, seq := range sequences {
			s.screened[seq] = selected[i]
		}
		s.run()
	})
}

// isSelected reports whether an entry meets all conditions of the request.
func (s *Scan) isSelected(e *queue.Entry) bool {
	if s.Screen != nil {
		return s.screened[e.Seq]
	}
	return s.selects(e)
}
