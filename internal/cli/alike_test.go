package cli

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

func contains(t *testing.T, out string, maxLines int, wanted ...string) {
	t.Helper()
	if n := strings.Count(out, "\n"); n > maxLines {
		t.Errorf("%d lines", n)
	}
	for _, want := range wanted {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%.3000s", want, out)
		}
	}
}

func TestTheMapOfAHubListsTheSpokesThatDiffer(t *testing.T) {
	t.Parallel()
	m := operate.Map{Brokers: []operate.MapBroker{{Name: "hub", Local: true}}}
	for i := range 1000 {
		name := fmt.Sprint("shop-", i)
		m.Brokers = append(m.Brokers, operate.MapBroker{Name: name, Asked: true,
			Report: &operate.MapReport{}})
		m.Bridges = append(m.Bridges, operate.MapBridge{From: name, To: "hub", State: "RUNNING"})
	}
	m.Brokers[701].Report.Counts.Unconsumed = 1
	m.Bridges[800].State = "AWAY"
	m.Bridges[900].Back.Blocked = "REMOTE_SILENT"
	var out, all strings.Builder
	printMap(&out, m, false)
	contains(t, out.String(), 20, "shop-700 ", "shop-800 -> hub", "hub -> shop-900 is blocked",
		"and 996 more brokers without messages; see hopwire map --all",
		"and 995 more bridges in state RUNNING")
	printMap(&all, m, true)
	if strings.Count(all.String(), "shop-") != 2001 {
		t.Errorf("--all names %d shops", strings.Count(all.String(), "shop-"))
	}
}

func TestExplainListsTheBridgesAndBrokersThatDiffer(t *testing.T) {
	t.Parallel()
	var x manage.Explanation
	var silent []operate.Unanswered
	for i := range 1000 {
		name := fmt.Sprint("shop-", i)
		x.Ways = append(x.Ways, manage.ExplanationOfWay{Bridge: name, Reason: "NOT_INCLUDED"})
		silent = append(silent, operate.Unanswered{Broker: name, Why: "ask " + name})
	}
	x.Ways[800].Reason, silent[900].Why = "BRIDGE_DOWN", "it is down"
	var out strings.Builder
	c := &explainCommand{}
	c.print(&out, &x)
	printUnanswered(&out, silent)
	contains(t, out.String(), 15, "bridge shop-800 is not forwarding: BRIDGE_DOWN",
		"and 996 more bridges with NOT_INCLUDED", "No answer from shop-900: it is down",
		"and 996 more brokers without an answer")
	if n := len(c.collected[0].Ways); n != 1000 {
		t.Errorf("--json has %d bridges", n)
	}
}

func TestStatusCountsTheBridgesThatAreDownAndLeftOut(t *testing.T) {
	t.Parallel()
	st := &manage.Status{Broker: "hub", Bridges: make([]manage.Bridge, 100)}
	for i := range st.Bridges {
		st.Bridges[i].State = []string{"RUNNING", "AWAY"}[i%2]
	}
	contains(t, printed(st), 25, "and 80 more bridges, 30 of them not running;")
}
