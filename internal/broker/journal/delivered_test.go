package journal

import (
	"testing"
)

func TestDeliveredMarkLeadFollowsConsumptionDuringWrite(t *testing.T) {
	for _, c := range []struct {
		name     string
		consumed uint64 // since the last advance
		waited   bool
		lead     uint64
	}{
		{"few are consumed", 10, false, 40},
		{"many are consumed", 4000, false, 16_000},
		{"a client waited", 500, true, 2000},
		{"the lead is bounded", 1_000_000, false, maxDeliveredLead},
		{"nothing is consumed yet", 0, false, 0},
	} {
		m := deliveredMark{current: 2000, handedOver: 2000, durable: 1500, raisedAt: 1000,
			highest: 1000 + c.consumed, waited: c.waited}
		m.committed()
		if m.durable != 2000 || m.lead != c.lead {
			t.Errorf("%s: the durable mark is %d and the lead %d, want 2000 and %d", c.name, m.durable,
				m.lead, c.lead)
		}
	}
	m := deliveredMark{current: 3000, handedOver: 2000, durable: 1500, raisedAt: 2000, highest: 2900,
		lead: 7}
	m.committed()
	if m.durable != 2000 || m.lead != 7 {
		t.Errorf("with a later advance still unwritten: %+v", m)
	}
}
