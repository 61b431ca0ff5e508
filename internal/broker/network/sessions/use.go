package sessions

import (
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
)

// DescribeUse adds to u what the session of a durable subscription knows, if it has one here.
func (t *Subscribers) DescribeUse(d *dest.Durable, u *dest.Use) {
	s := t.sessionOf(d)
	if s == nil {
		return
	}
	u.Consumed = s.history.digestOf(jmsFilter)
	// Without a namesake, a restart has taken its own time for that of the last use.
	if r := s.header.Failover; r != nil && r.HasNamesake && r.Used != 0 {
		t.describeLastUse(u, t.network.WallTimeOf(r.Used))
	}
}

// DescribeUse is like that of Subscribers, for a durable subscription of an MQTT session.
func (t *Devices) DescribeUse(d *dest.Durable, u *dest.Use) {
	s := t.byClientID[d.Key.ClientID]
	if s == nil {
		return
	}
	for _, sub := range s.durableSubscriptions() {
		if sub.Durable == d.Key.Name {
			u.Consumed = s.history.digestOf(sub.Filter)
			t.describeLastUse(u, s.header.OfflineSince)
		}
	}
}

// IsMoving reports whether deleting a durable subscription could also delete messages that are not
// in its queue: those in its parts, or in an older copy of its session on another broker.
func (t *Subscribers) IsMoving(d *dest.Durable) bool {
	s := t.sessionOf(d)
	return s != nil && s.isMoving()
}

// IsMoving is like that of Subscribers.
func (t *Devices) IsMoving(d *dest.Durable) bool {
	s := t.byClientID[d.Key.ClientID]
	return s != nil && s.isMoving()
}

func (s *session) isMoving() bool {
	h := &s.header
	hasParts := func(sub *Subscription) bool { return len(sub.Parts) > 0 }
	mayHaveOlderCopy := h.Unsettled && !h.left() && !h.isMarked()
	return mayHaveOlderCopy || len(h.Sources) > 0 || slices.ContainsFunc(s.Subscriptions(), hasParts)
}

func (t *table) describeLastUse(u *dest.Use, wall int64) {
	if u.IsLowerBound && wall != 0 {
		u.Unused = max(u.Unused, time.Duration(t.rt.Wall()-wall)*time.Millisecond)
		u.IsLowerBound = false
	}
}

func (h *history) digestOf(filter string) *audit.Digest {
	if c := h.consumed[filter]; c != nil {
		return &c.Digest
	}
	return &audit.Digest{}
}
