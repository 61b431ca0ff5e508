package operate

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/manage"
)

func TestFindingsAreMergedOnlyIfTheyShareACause(t *testing.T) {
	down := func(on, peer string) Finding {
		return Finding{Severity: manage.Warning, Broker: on, Part: "bridge", Subject: peer,
			Reason: "BRIDGE_DOWN", Text: "its bridge is down", Absent: peer, AwayMs: 120_000}
	}
	full := func(on, text string) Finding {
		return Finding{Severity: manage.Critical, Broker: on, Part: "store", Reason: "STORE_FULL",
			Text: text}
	}
	offline := func(on string) Finding {
		return Finding{Severity: manage.Notice, Broker: on, Part: DestinationPart, Subject: "topic://t",
			Reason: "NO_CONSUMER", Subscription: "s", Count: 2, Text: "2 wait", Why: "it is offline"}
	}
	abandoned := offline("a")
	abandoned.Severity = manage.Warning
	abandoned.Text = "30 are abandoned"
	abandoned.Covers = 30
	for name, c := range map[string]struct {
		findings        []Finding
		unlistedNotices int
		want            string
	}{
		"an absent broker": {findings: []Finding{down("a", "x"), down("b", "x")},
			want: "0 1 0: [x] x has not answered for 2 minutes; a reports that its bridge is down"},
		"one link": {findings: []Finding{down("a", "b"), down("b", "a")},
			want: "0 1 0: [a] its bridge is down"},
		"a slave and the spare voter": {findings: []Finding{
			{Severity: manage.Warning, Broker: "a", Part: "store", Text: "m2 is dead", Member: "m2"},
			{Severity: manage.Warning, Broker: "a", Part: "store", Text: "no voter is spare",
				WaitsFor: Wait{For: ForMember}}},
			want: "0 1 0: [a] m2 is dead; no voter is spare"},
		"two disks": {findings: []Finding{full("a", "1 GiB"), full("b", "2 GiB")},
			want: "2 0 0: [a] 1 GiB | [b] 2 GiB"},
		"two subscribers on one broker": {findings: []Finding{offline("a"), offline("a")},
			want: "0 0 2: [a] 2 wait | [a] 2 wait"},
		"abandoned subscriptions that a peer has cut short": {
			findings: []Finding{abandoned, offline("a"), offline("a")}, unlistedNotices: 29,
			want: "0 1 1: [a] 30 are abandoned"},
	} {
		a := &NetworkAttention{Brokers: []string{"a", "b"}}
		a.Add(c.findings...)
		a.Notices += c.unlistedNotices
		merged := MergeByCause(a, false)
		var lines []string
		for _, f := range merged.Findings {
			lines = append(lines, fmt.Sprint(f.Brokers, " ", f.Text))
		}
		got := fmt.Sprintf("%d %d %d: %s", merged.Critical, merged.Warnings, merged.Notices,
			strings.Join(lines, " | "))
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
