package network

import (
	"strings"
	"testing"
)

func TestARemovalFailsOnlyWhenNoMoreCanBeKeptForAnAbsentBroker(t *testing.T) {
	const request = "send b topic://ActiveMQ.Scheduler.Management AMQ_SCHEDULER_ACTION="
	longID := strings.Repeat("x", 50_000)
	var s story
	s.add("broker a roamingClients=true schedulerSupport=true")
	s.add("broker b roamingClients=true schedulerSupport=true")
	s.add("link b=a; run 5s; crash a; run 1s")
	for _, step := range []struct {
		more        int
		isConfirmed bool
	}{{600, true}, {100, false}} { // 32 MiB are about 670 of these
		s.add("%sREMOVE scheduledJobId=%s n=%d every=10ms; run 10s", request, longID, step.more)
		s.add("%sREMOVEALL; run 1s", request)
		s.prints(t, "")
		sent := s.played.World().Ledger().Order
		if got := sent[len(sent)-1].Confirmed; got != step.isConfirmed {
			t.Errorf("removal %d is confirmed = %t, want %t", len(sent), got, step.isConfirmed)
		}
	}
}
