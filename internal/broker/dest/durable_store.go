package dest

import (
	"slices"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// Deposit is one topic message on its way into durable subscriptions. All subscriptions that Add is
// called for share one record in the topic's log.
type Deposit struct {
	Message *message.Message
	Waiter  journal.Waiter // may be nil

	// published is when a peer's stored message was published at the latest. It is zero if unknown.
	published instant

	staged *Staged // set in a commit
	seq    uint64  // 0 before the first Add
	log    *journal.LogPut
}

// With returns a deposit of another message that belongs to the same send.
func (k *Deposit) With(m *message.Message) Deposit {
	return Deposit{Message: m, Waiter: k.Waiter, staged: k.staged}
}

// storeForDurables adds a topic message to every durable subscription that wants it.
func (d *Destination) storeForDurables(m *message.Message, k Deposit) {
	groups := d.FeedGroups(m)
	k.Message = d.dateRetained(m)
	if len(d.Bindings) == 0 {
		return
	}
	k.published = d.r.publishedAt(k)
	// The peers are first, because the record that all subscriptions share has a field for them.
	if slices.ContainsFunc(d.PeerBindings, isClaimed) {
		k = d.r.hooks.Router.StoreForPeers(d, k)
	}
	for _, h := range groups {
		k.Add(h)
	}
	for _, h := range d.candidateBindings(k.Message) {
		if !h.Sub.IsShared() {
			k.offer(h)
		}
	}
	for _, h := range d.PeerBindings {
		if !h.Sub.Metadata.Claimed() {
			k.offer(h)
		}
	}
}

func (k *Deposit) offer(h *Binding) {
	switch why := h.Sub.Refuses(k.Message); {
	case h.Sub.Frozen:
	case why != "":
		h.Sub.Dest.Reasons[why]++
	case h.Sub.beganAfter(k.published) && !h.Sub.takesEarlier:
		h.Sub.Dest.Reasons[message.BeforeSubscription]++
		if c := h.Sub.Consumer; c != nil {
			h.Topic.r.hooks.Retainer.Predates(c, Target{h.Topic, k.Message})
		}
	case h.Sub.Successor.WasHanded(k.Message):
		h.Sub.Dest.Reasons[message.DuplicateMessage]++
	default:
		if repeat := h.Topic.RepeatFor(h.Sub.Consumer, k.Message); repeat != SkippedRepeat {
			k.add(h, repeat == FlaggedRepeat)
		}
	}
}

// Add adds the message to one subscription.
func (k *Deposit) Add(h *Binding) { k.add(h, false) }

func (k *Deposit) add(h *Binding, isRepeat bool) {
	s, m := h.Sub, k.Message
	d, r := s.Dest, s.Dest.r
	stored := m.Persistent && r.rt.Persistent
	noMemory := s.IsOffline() && !stored && d.Usage.Full() && !h.hasTransitSpace(m)
	// A burst can be ahead of the temp store for a moment. Flow control then slows its producer.
	if noMemory && !r.Temp.WillFree(d) {
		d.ReportDrop(message.MemoryFull, m) // the subscriber may never return to free the memory
		return
	}
	d.ForgoRetained(h.Topic.Name)
	if k.seq == 0 {
		k.seq = r.logSequence(m)
		if stored {
			k.log = h.Topic.putLogged(k.seq, m)
		}
	}
	if stored {
		h.log.RetainNew(k.seq, m.Size())
	}
	if s.Successor != nil {
		s.notePublished(m)
	}
	var e *queue.Entry
	if k.staged == nil {
		e = d.Queue.AddAt(k.seq, m, r.rt.Mono())
	} else {
		e = d.Queue.AddHeldAt(k.seq, m, r.rt.Mono(), k.staged.owner)
		k.staged.entries = append(k.staged.entries, Ref{d, e})
	}
	s.added(e, k.log, k.Waiter)
	mayBeCopied := s.takesEarlier && s.beganAfter(k.published)
	if isRepeat || mayBeCopied || s.isDepositInGap(k) {
		d.MarkRedelivered(e)
	}
	if k.staged != nil {
		d.expectDelivery(e)
	}
}

// hasTransitSpace reports whether a peer's message fits into the one page that flow control grants
// each subscription beyond the memory limit. See package ingress.
func (h *Binding) hasTransitSpace(m *message.Message) bool {
	return len(m.BrokerPath) > 0 && h.Topic.MemoryFull() && !h.Sub.HasPage()
}

func (d *Destination) putLogged(seq uint64, m *message.Message) *journal.LogPut {
	d.reserve(seq)
	d.chargeQuotas(m)
	return d.r.journal.PutLogged(&d.State, seq, m)
}

// logSequence returns a message's sequence in the topic logs. All logs use the broker sequence, so
// that a subscription of several topics has one order. A message that is older than the latest
// logged one gets a new broker sequence.
func (r *Registry) logSequence(m *message.Message) uint64 {
	if m.BrokerSequence <= r.durables.logged {
		m.BrokerSequence = r.rt.NextSequence()
	}
	r.durables.logged = m.BrokerSequence
	return uint64(m.BrokerSequence)
}

// resequence returns a clone of an old message with a new sequence.
func (r *Registry) resequence(m *message.Message) (*message.Message, uint64) {
	m = m.Clone()
	m.BrokerSequence = r.rt.NextSequence()
	return m, r.logSequence(m)
}

// added accounts for a new entry and stores its reference to log, which is nil for a message that
// is not stored.
func (s *Durable) added(e *queue.Entry, log *journal.LogPut, w journal.Waiter) {
	d := s.Dest
	d.reserve(e.Seq)
	d.charge(e)
	if s.Added != nil {
		s.Added(e.Message)
	}
	if log == nil {
		d.r.Temp.checkLimit(d)
		return
	}
	d.r.journal.PutReference(&d.State, e, log)
	if w != nil {
		w.Await(e)
	}
	if d.r.cfg.StoresTopicsFirst {
		e.AwaitWrite()
	}
}

// Put adds a message to this one subscription as if it had just been published. w may be nil.
func (h *Binding) Put(m *message.Message, w journal.Waiter) *queue.Entry {
	d, r := h.Sub.Dest, h.Topic.r
	var log *journal.LogPut
	m, seq := r.resequence(m)
	if m.Persistent && r.rt.Persistent {
		log = h.Topic.putLogged(seq, m)
		h.log.RetainNew(seq, m.Size())
	}
	e := d.Queue.AddAt(seq, m, r.rt.Mono())
	h.Sub.added(e, log, w)
	return e
}
