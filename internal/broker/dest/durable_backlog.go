package dest

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// CopyBacklog gives a new subscription the messages that some network durable subscriptions have
// got after a broker sequence, as far as wanted accepts them. It reports whether it continues in
// the background, as Inherit does. Copying is set until then.
func (s *Durable) CopyBacklog(from []*Durable, after int64,
	wanted func(*message.Message) bool) (background bool) {
	i := &inheritance{s: s, bindings: map[message.Destination]*Binding{}, seen: map[inherited]bool{},
		after: uint64(after), wanted: wanted}
	for _, h := range s.bindings {
		i.bindings[h.Topic.Name] = h
	}
	for _, other := range from {
		q := other.Dest.Queue
		for b := range q.Bands() {
			i.sources = append(i.sources, inheritSource{other, q.NextSeq(b)})
		}
		background = background || q.PagedOut() > 0
	}
	if !background {
		i.fromMemory()
		return false
	}
	s.Copying = true
	s.Dest.r.journal.WhenAllDurable(i.beginSource) // the latest messages are read from the store too
	return true
}

// withoutTargets returns a network durable subscription's message as a client gets it.
func withoutTargets(m *message.Message) *message.Message {
	if network.StoredTargets(m) != nil {
		m = m.Clone()
		network.SetTargets(m, nil)
	}
	return m
}
