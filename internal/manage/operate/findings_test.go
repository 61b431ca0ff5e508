package operate

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestABranchThatStaysPreparedInANetworkNamesAMovedClient(t *testing.T) {
	undecided := manage.List[manage.Transaction]{{SinceMs: undecidedMs, Sends: 1}}
	fresh := manage.List[manage.Transaction]{{SinceMs: undecidedMs - 1, Sends: 1}}
	bridges := manage.List[manage.Bridge]{{Name: "to-b"}}
	incoming := manage.List[manage.Incoming]{{Peer: "b"}}
	for name, c := range map[string]struct {
		status      manage.Status
		reason, fix string
	}{
		"alone": {manage.Status{Transactions: undecided}, "IN_TRANSACTION", "start their"},
		"with a bridge": {manage.Status{Transactions: undecided, Bridges: bridges},
			"IN_TRANSACTION", "connect the transaction manager to this broker"},
		"with a peer's bridge": {manage.Status{Transactions: undecided, Incoming: incoming},
			"IN_TRANSACTION", "give XA clients a fixed broker"},
		"just prepared": {status: manage.Status{Transactions: fresh, Bridges: bridges}},
		"completed":     {status: manage.Status{Bridges: bridges}},
	} {
		var got Finding
		if all := branchFindings(&c.status); len(all) > 0 {
			got = all[0]
		}
		if got.Reason != c.reason || !strings.Contains(got.Fix, c.fix) {
			t.Errorf("%s: finding = %+v, want %q with the fix %q", name, got, c.reason, c.fix)
		}
	}
}

func TestFindingsNameTheirDestinationsAndFixes(t *testing.T) {
	group := &manage.Group{Members: []manage.Member{
		{Address: "mq3:1", Condition: manage.MemberUnreachable}}}
	branch := manage.Transaction{SinceMs: undecidedMs, Sends: 1, Destinations: "queue://pay"}
	running := manage.Bridge{Peer: "b", State: "RUNNING", ClockAheadMs: -120_000}
	for want, s := range map[string]manage.Status{
		"replace the file":                  {Warnings: []string{"certificate c expires in 3 days"}},
		"hopwire members remove mq3:1":      {Group: group},
		"bring the missing members back":    {Group: group},
		"withholds messages of queue://pay": {Transactions: []manage.Transaction{branch}},
		"the clock of b is 2m0s behind":     {Bridges: []manage.Bridge{running}},
	} {
		s.Connectors = []manage.Connector{{}}
		if got := fmt.Sprint(FindingsOf(&s)); !strings.Contains(got, want) {
			t.Errorf("findings = %s, want %q", got, want)
		}
	}
}
