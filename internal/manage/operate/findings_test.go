package operate

import (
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
