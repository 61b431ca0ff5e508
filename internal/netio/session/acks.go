package session

import (
	"sync"

	"hopwire/internal/domain/message"
)

// AckCounter is a Handler that need not see each acknowledgement of a run.
type AckCounter interface {
	// OnlyCounts reports whether it ignores the message ids of acknowledgements like a, so that
	// one with their total count can replace several. That differs only if the client acknowledges
	// more messages than it has received.
	OnlyCounts(a *message.MessageAck) bool
}

// ackRun is the acknowledgements of consecutive messages of one producer, as a consumer sends them
// in a stream. It holds the first, from which the others can be restored exactly.
type ackRun struct {
	message.MessageAck
	more int32 // how many follow the first
}

// RepeatAck appends an acknowledgement that equals the batch's last command, except that its
// command id and the sequence numbers of its message ids are one higher. That command must come
// from Acks, and be a standard acknowledgement of one message that needs no response.
func (b *Batch) RepeatAck() {
	s := b.acks.slabs[len(b.acks.slabs)-1]
	run := &s.acks[s.used-1]
	run.more++
	b.cmds[len(b.cmds)-1] = run
}

// receiveRun passes a run to the handler: as one acknowledgement if it only counts them, and
// otherwise as they arrived.
func (s *Session) receiveRun(r *ackRun) {
	h, a := s.cfg.Handler, &r.MessageAck
	if c, ok := h.(AckCounter); ok && c.OnlyCounts(a) {
		a.Count += r.more
		a.Last.Sequence += int64(r.more)
		h.Receive(a)
		return
	}
	next := *a
	for i := int32(0); i <= r.more && !s.closed; i++ {
		*a = next // the handler may change it
		h.Receive(a)
		next.CommandID++
		next.Last.Sequence++
		if next.HasFirst {
			next.First.Sequence++
		}
	}
}

// ackSlab is pooled memory for acknowledgements. They are as frequent as messages and nobody keeps
// them, so they live only as long as their batch.
type ackSlab struct {
	acks [64]ackRun
	used int
}

var ackSlabs = sync.Pool{New: func() any { return new(ackSlab) }}

// Acks is pooled memory for the acknowledgements of one batch. The zero value is ready to use.
type Acks struct{ slabs []*ackSlab }

// Next returns a zeroed acknowledgement that is valid until Reset. A nil Acks allocates it.
func (a *Acks) Next() *message.MessageAck {
	if a == nil {
		return new(message.MessageAck)
	}
	n := len(a.slabs)
	if n == 0 || a.slabs[n-1].used == len(a.slabs[n-1].acks) {
		a.slabs = append(a.slabs, ackSlabs.Get().(*ackSlab))
		n++
	}
	s := a.slabs[n-1]
	s.used++
	return &s.acks[s.used-1].MessageAck
}

// Reset returns the memory to the pool.
func (a *Acks) Reset() {
	for i, s := range a.slabs {
		clear(s.acks[:s.used])
		s.used = 0
		ackSlabs.Put(s)
		a.slabs[i] = nil
	}
	a.slabs = a.slabs[:0]
}
