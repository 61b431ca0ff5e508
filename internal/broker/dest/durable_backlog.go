package dest

import (
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// copyRetry is how long a copy waits after the store has failed to read a page.
const copyRetry = time.Second

// Kept is the messages that network durable subscriptions keep for a subscription on their peer.
type Kept struct {
	In    []*Durable
	After int64 // the broker sequence at which this broker heard of the subscription
	// Lost is when the link to the peer ended, in ms since the epoch. A restart forgets which of the
	// earlier messages were on that link, so their copies are marked as redelivered.
	Lost int64
	// HasCopies means that older copies of the subscription may have handed those messages over, also
	// if they never were on that link.
	HasCopies bool
	// Wanted, if not nil, selects among the messages.
	Wanted func(*message.Message) bool
	// Copied, if not nil, is called when the copy is complete, unless its subscription is deleted.
	Copied func()
}

// CopyBacklog gives the subscription copies of kept messages. It reports whether it continues in
// the background, as Inherit does. Copying is set until then.
func (s *Durable) CopyBacklog(k Kept) (background bool) {
	i := &inheritance{s: s, bindings: map[message.Destination]*Binding{}, seen: map[inherited]bool{},
		kept: &k}
	for _, h := range s.bindings {
		i.bindings[h.Topic.Name] = h
	}
	for _, other := range k.In {
		other.Hold()
		q := other.Dest.Queue
		for b := range q.Bands() {
			i.sources = append(i.sources, inheritSource{other, q.NextSeq(b)})
		}
		background = background || q.PagedOut() > 0
	}
	s.Copying = true
	if background {
		s.Dest.r.journal.WhenAllDurable(i.beginSource) // the latest messages are read from the store too
	} else {
		i.fromMemory()
	}
	return background
}

// wants reports whether an entry is among the kept messages.
func (k *Kept) wants(e *queue.Entry) bool {
	return message.Position(e.Seq) > uint64(k.After) && (k.Wanted == nil || k.Wanted(e.Message))
}

// copyOf returns a kept message as its subscriber gets it.
func (k *Kept) copyOf(r *Registry, e *queue.Entry) *message.Message {
	m := e.Message
	wasSent := e.RedeliveryCount() > 0
	// A message that only passes the peer has a separate copy for the peer's own subscribers.
	hasOtherCopy := slices.Contains(network.StoredTargets(m), network.TransitOnly)
	mayHaveGone := k.HasCopies || hasOtherCopy || r.IsOfEarlierRun(e)
	// An older copy on another broker may have had the message long before this broker got it.
	mayHaveOvertaken := k.HasCopies && wasSentBefore(m, k.Lost)
	if wasSent || mayHaveOvertaken || (mayHaveGone && m.BrokerInTime < k.Lost) {
		return redelivered(m)
	}
	return m
}

// end releases the subscriptions from which a copy has read.
func (k *Kept) end(to *Durable) {
	to.Copying = false
	for _, from := range k.In {
		from.Release()
	}
	if k.Copied != nil && !to.Dest.Gone {
		k.Copied()
	}
}

// Hold keeps the messages of a network durable subscription where they are, for CopyBacklog. Its
// bridge waits until each Hold has had its Release.
func (s *Durable) Hold() { s.holds++ }

// Release ends a Hold.
func (s *Durable) Release() {
	s.holds--
	if s.holds > 0 || s.Dest.Gone {
		return
	}
	s.Dest.r.hooks.Router.RoutesChanged(s.Dest.Name)
	if f := s.whenReleased; f != nil {
		s.whenReleased = nil
		f()
	}
}

// IsHeld reports whether a Hold lasts.
func (s *Durable) IsHeld() bool { return s.holds > 0 }

// WhenReleased calls f when no Hold lasts. A later call replaces f.
func (s *Durable) WhenReleased(f func()) {
	if s.IsHeld() {
		s.whenReleased = f
	} else {
		f()
	}
}

// withoutTargets returns a network durable subscription's message as a client gets it.
func withoutTargets(m *message.Message) *message.Message {
	if network.StoredTargets(m) != nil {
		m = m.Clone()
		network.SetTargets(m, nil)
	}
	return m
}
