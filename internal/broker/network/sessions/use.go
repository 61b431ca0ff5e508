package sessions

import (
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
