package dest

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// inheritance copies into a new retroactive subscription the persistent messages that its topics
// have stored for other durable subscriptions.
type inheritance struct {
	s        *Durable
	bindings map[message.Destination]*Binding
	seen     map[inherited]bool
	sources  []inheritSource
	next     uint64 // the sequence at which reading of sources[0] continues
	kept     *Kept  // set for CopyBacklog
}

// inheritSource is one band of another subscription. Its messages from sequence end on are
// published after the new subscription was created, so both get them anyway.
type inheritSource struct {
	sub *Durable
	end uint64
}

// inherited identifies a message. Sequences cannot, because an inherited message gets a new one.
type inherited struct {
	id   message.MessageID
	dest message.Destination
}

// Inherit starts the inheritance and reports whether it continues in the background. It does if any
// source has paged-out messages; everything is then read from the store, to keep the order.
func (s *Durable) Inherit() (background bool) {
	i := &inheritance{s: s, bindings: map[message.Destination]*Binding{}, seen: map[inherited]bool{}}
	visited := map[*Durable]bool{s: true}
	for _, h := range s.bindings {
		i.bindings[h.Topic.Name] = h
		for _, other := range h.Topic.Bindings {
			if !visited[other.Sub] {
				visited[other.Sub] = true
				q := other.Sub.Dest.Queue
				for b := range q.Bands() {
					i.sources = append(i.sources, inheritSource{other.Sub, q.NextSeq(b)})
				}
				background = background || q.PagedOut() > 0
			}
		}
	}
	if background {
		i.beginSource()
	} else {
		i.fromMemory()
	}
	return background
}

func (i *inheritance) fromMemory() {
	var now, committing []*queue.Entry
	collect := func(e *queue.Entry) bool {
		switch tx, _ := e.Owner.(Transaction); {
		case !i.isNew(e):
		case tx != nil && tx.Committing(): // nobody may receive it before it is durable
			committing = append(committing, e)
		default:
			now = append(now, e)
		}
		return true
	}
	for _, source := range i.sources {
		if message.BandOf(source.end) > 0 {
			continue // the calls for band 0 have covered the whole subscription
		}
		source.sub.Dest.Queue.EachHeld(func(e *queue.Entry) { collect(e) })
		source.sub.Dest.Queue.EachPending(collect)
	}
	bySeq := func(x, y *queue.Entry) int {
		return cmp.Compare(message.Position(x.Seq), message.Position(y.Seq))
	}
	slices.SortFunc(now, bySeq)
	i.add(now)
	if len(committing) == 0 {
		i.end()
		return
	}
	slices.SortFunc(committing, bySeq)
	i.s.Dest.r.journal.WhenAllDurable(func() {
		if !i.s.Dest.Gone {
			i.add(committing)
		}
		i.end()
	})
}

func (i *inheritance) end() {
	if i.kept != nil {
		i.kept.end(i.s)
	}
}

// isNew reports whether an entry is to be inherited and has not been seen before.
func (i *inheritance) isNew(e *queue.Entry) bool {
	m := e.Message
	key := inherited{m.ID, m.Destination}
	isWanted := m.Persistent
	if i.kept != nil {
		isWanted = i.kept.wants(e)
	}
	if !isWanted || i.seen[key] || i.bindings[m.Destination] == nil {
		return false
	}
	i.seen[key] = true
	return true
}

func (i *inheritance) beginSource() {
	source := i.sources[0]
	i.next = source.sub.Dest.Queue.OldestStored(message.BandOf(source.end))
	i.step()
}

// step inherits one page and continues when that is durable.
func (i *inheritance) step() {
	source, d := i.sources[0], i.s.Dest
	if i.next >= source.end {
		if i.sources = i.sources[1:]; len(i.sources) > 0 {
			i.beginSource()
		} else {
			i.end()
		}
		return
	}
	source.sub.Dest.ReadStored(i.next, source.end, func(page []*queue.Entry, next uint64) {
		if d.Gone {
			i.end()
			return
		}
		if next == i.next && i.kept != nil { // the originals may be deleted after the copy
			d.r.rt.After(copyRetry, i.step)
			return
		}
		if next == i.next {
			d.r.rt.Emit(event.Event{Kind: event.StoreProblem, Dest: d.Name,
				Text: "durable subscription " + i.s.String() + " misses some retroactive messages," +
					" because they cannot be read from the store"})
			next = source.end
		}
		i.add(slices.DeleteFunc(page, func(e *queue.Entry) bool { return !i.isNew(e) }))
		i.next = next
		d.r.journal.WhenAllDurable(i.step)
	})
}

func (i *inheritance) add(entries []*queue.Entry) {
	s, r := i.s, i.s.Dest.r
	defer r.journal.End(r.journal.Begin())
	for _, e := range entries {
		m := e.Message
		if m.Expired(r.rt.Wall()) && !s.Dest.Queue.KeepsExpired {
			continue // the source subscription counts it
		}
		if why := s.Refuses(m); why != "" {
			s.Dest.Reasons[why]++
			continue
		}
		if i.kept != nil {
			m = i.kept.copyOf(r, e)
		}
		i.bindings[m.Destination].Put(withoutTargets(m), nil)
	}
}
