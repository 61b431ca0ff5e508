package dest

import (
	"slices"
	"time"

	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
)

// A durable subscription's wildcards are bound to the topics in its scope, which is the part of
// them that its owner keeps (see access.Confiner). The scope only grows while the broker runs,
// because a binding also retains the topic's log for the messages that the subscription has.

// UpdateScopes must be called when the permissions of users have changed.
func (r *Registry) UpdateScopes() {
	for _, s := range r.durables.list {
		s.updateScope()
	}
}

// updateScope binds the subscription to the topics that have come into its scope.
func (s *Durable) updateScope() {
	r := s.Dest.r
	known := len(s.scope)
	for _, part := range s.owner.Scope(s.patterns) {
		if !slices.Contains(s.scope, part) {
			s.scope = append(s.scope, part)
			nameindex.Add(&r.durables.byPattern, part, s)
		}
	}
	bound := len(s.bindings) > 0
	for _, d := range r.Candidates(s.scope[known:]...) {
		switch {
		case bound:
			s.BindingOf(d) // binds it unless it is bound already
		case d.Name.Kind == message.Topic && s.matchesOnlyByPattern(d.Name):
			s.join(d)
		}
	}
}

// logHoldCheck is how often a logHold looks whether it is still needed.
const logHoldCheck = time.Minute

// logHold keeps the heads of topic logs where they were at the start. A restored subscription may
// have messages from when its owner had more permissions, and only reading them all would tell. One
// hold stands in for a binding between each such subscription and each topic out of its scope.
type logHold struct {
	r        *Registry
	sequence int64      // no restored message is newer
	subs     []*Durable // those that may still have a restored message
	topics   []*Destination
}

func (r *Registry) holdLogsOutOfScope() {
	h := &logHold{r: r, sequence: r.rt.Sequence()}
	var patterns []message.Destination
	for _, s := range r.durables.list {
		for _, pattern := range s.patterns {
			if s.Dest.StoredCount() > 0 && !slices.Contains(s.scope, pattern) {
				h.subs = append(h.subs, s)
				patterns = append(patterns, pattern)
			}
		}
	}
	if len(h.subs) == 0 {
		return
	}
	slices.SortFunc(patterns, message.Destination.Compare)
	h.topics = r.Candidates(slices.Compact(patterns)...)
	for _, d := range h.topics {
		d.HoldLog(true)
	}
	r.rt.After(logHoldCheck, h.check)
}

func (h *logHold) check() {
	r := h.r
	if r.rt.Stopping() {
		return
	}
	h.subs = slices.DeleteFunc(h.subs, func(s *Durable) bool { return !s.mayHaveUpTo(h.sequence) })
	if len(h.subs) > 0 {
		r.rt.After(logHoldCheck, h.check)
		return
	}
	r.journal.WhenAllDurable(func() { // a crash must not bring a reference back
		for _, d := range h.topics {
			d.HoldLog(false)
			r.journal.TouchLog(&d.State)
		}
	})
}

// mayHaveUpTo reports whether the subscription may have a stored message whose broker sequence is
// at most the given one.
func (s *Durable) mayHaveUpTo(sequence int64) bool {
	d := s.Dest
	if d.Gone {
		return false
	}
	return s.hasUnsettled() || (d.StoredCount() > 0 && d.r.journal.Head(&d.State) <= uint64(sequence))
}

// hasUnsettled reports whether a prepared transaction or a full store holds back a change to the
// subscription's messages.
func (s *Durable) hasUnsettled() bool {
	return s.Dest.Queue.Withheld() > 0 || s.Dest.r.journal.HoldsMessagesOf(&s.Dest.State)
}
