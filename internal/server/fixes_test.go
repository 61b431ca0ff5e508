package server

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
)

// fixCase stages the cause of a reason code, follows the advice, and expects messages to flow. The
// cases are in the files fixes_*_test.go.
type fixCase struct {
	reason message.Reason
	// advice is the part of the printed fix that the case follows. If the fix is reworded, check that
	// the case still does what it says.
	advice string
	how    interface{ run(*testing.T, fixCase) }
}

func TestFollowingTheFixOfEachReasonCodeMakesMessagesFlow(t *testing.T) {
	t.Parallel()
	cases := map[message.Reason][]fixCase{}
	for _, table := range [][]fixCase{consumerFixes, capacityFixes, forwardingFixes, bridgeFixes,
		loginFixes, discardFixes, brokerFixes, damageFixes, failureFixes, fixesElsewhere} {
		for _, c := range table {
			cases[c.reason] = append(cases[c.reason], c)
		}
	}
	for _, group := range message.ReasonGroups() {
		for _, text := range group.Texts {
			if n := len(cases[text.Reason]); (n == 0) != (text.Fix == "") {
				t.Errorf("%s has the fix %q and %d cases", text.Reason, text.Fix, n)
			}
			for _, c := range cases[text.Reason] {
				t.Run(string(c.reason), func(t *testing.T) {
					t.Parallel()
					c.how.run(t, c)
				})
			}
		}
	}
}

func (c fixCase) checkAdvice(t *testing.T, printed string) {
	t.Helper()
	if c.advice == "" || !strings.Contains(printed, c.advice) {
		t.Errorf("the case follows %q, but the fix is %q", c.advice, printed)
	}
}

// played is a case in the language of test/network, with ";" between commands.
type played struct {
	about      string // the destination; "" is the queue Q
	stage, fix string
	// want is how many different messages the application C has after the fix. Before, it has fewer.
	want int
}

func (p played) run(t *testing.T, c fixCase) {
	s := script.New(script.Options{})
	play(t, s, p.stage)
	name, _ := message.ParseDestination(p.about, message.Queue)
	if p.about == "" {
		name.Name = "Q"
	}
	fixes := printedFixes(s.World(), name)
	if _, shown := fixes[c.reason]; !shown {
		t.Fatalf("the brokers show only %v", fixes)
	}
	c.checkAdvice(t, fixes[c.reason])
	before := received(s)
	play(t, s, p.fix)
	if after := received(s); before >= p.want || after != p.want {
		t.Errorf("C has %d messages before the fix and %d after it, want %d; the brokers show %v", before,
			after, p.want, printedFixes(s.World(), name))
	}
}

// play adds the operator's commands "hopwire pause BROKER" and "hopwire resume BROKER" for the
// queue Q.
func play(t *testing.T, s *script.Script, commands string) {
	t.Helper()
	for part := range strings.SplitSeq(commands, ";") {
		var verb, broker string
		if n, _ := fmt.Sscanf(strings.TrimSpace(part), "hopwire %s %s", &verb, &broker); n == 2 {
			node := s.World().Node(broker)
			node.Operate(func() {
				q := message.Destination{Kind: message.Queue, Name: "Q"}
				node.Core().Pause(q, verb == "pause", "the test", func(err error) {
					if err != nil {
						t.Error(err)
					}
				})
			})
			continue
		}
		if _, err := s.Play(part); err != nil {
			t.Fatalf("%s: %v", part, err)
		}
	}
}

// received returns 0 if there is no application C.
func received(s *script.Script) (different int) {
	out, _ := s.Play("count C")
	_, _ = fmt.Sscanf(out, "C got %d, %d different", new(int), &different)
	return different
}

// printedFixes returns the reason codes that explain and status show anywhere, with their fixes.
func printedFixes(w *sim.World, name message.Destination) map[message.Reason]string {
	fixes := map[message.Reason]string{}
	general := func(r message.Reason) {
		if r != "" && fixes[r] == "" {
			fixes[r] = r.Releases()
		}
	}
	ofBridge := func(s bridge.Status, why message.Reason) {
		general(why)
		for _, c := range s.Counts {
			general(c.Reason)
		}
	}
	for _, n := range w.Nodes() {
		if !n.Up() {
			continue
		}
		n.Core().Explain(name, nil, func(x *inspect.Explanation) {
			if x == nil {
				return
			}
			for _, row := range x.Rows {
				fixes[row.Reason] += row.Remedy + " " + row.Fix
			}
			for r := range x.Status.Reasons {
				general(r)
			}
		})
		n.Core().Attention(0, func(a *inspect.Attention) {
			for _, f := range a.Failing {
				if f.Reason == message.Returned { // no row and no counter has it
					fixes[f.Reason] += f.Fix
				}
			}
		})
		w.Run(10 * time.Millisecond)
		for r := range n.Core().Status().Counts.Reasons {
			general(r)
		}
		for _, c := range n.Connectors() {
			ofBridge(c.Status(), c.Explain(name))
		}
		for _, a := range n.Bridges().Accepted() {
			ofBridge(a.Status(), a.Explain(name))
		}
		if len(n.Bridges().Orphans()) > 0 {
			general(message.Orphaned)
		}
	}
	return fixes
}

// elsewhere is a case that needs a database, several processes, ActiveMQ or a fake clock. It names
// the test that stages the cause, sees the reason code, follows the advice and receives messages.
type elsewhere struct{ file, test string }

func (e elsewhere) run(t *testing.T, c fixCase) {
	c.checkAdvice(t, c.reason.Releases())
	text, err := os.ReadFile("../../" + e.file)
	for _, want := range []string{"\nfunc " + e.test + "(", string(c.reason)} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s has no %q (%v)", e.file, want, err)
		}
	}
}

var fixesElsewhere = []fixCase{
	{message.Unstable, "remove the cause", elsewhere{"internal/manage/history/lapses_test.go",
		"TestALapseIsAWarningWhileItRepeats"}},
	{message.StoreUnavailable, "start the database", elsewhere{"internal/server/outage_test.go",
		"TestASingleBrokerWaitsForItsDatabaseWithAReasonAndGoesOn"}},
	{message.DiskStalled, "repair the disk", elsewhere{"internal/server/withdrawal_test.go",
		"TestABrokerWhoseWritesHangLeavesTheMeshUntilItsDiskWorks"}},
	{message.NoMajority, "start the other members", elsewhere{"internal/cli/members_test.go",
		"TestAnOperatorSeesAndChangesAGroup"}},
	{message.MemberNotReady, "the same files as the master", elsewhere{
		"test/failover/readiness_linux_test.go", "TestASlaveThatIsNotReadyToTakeOverIsAFinding"}},
	{message.CertificateExpiry, "replace the file", elsewhere{
		"test/failover/readiness_linux_test.go", "TestASlaveThatIsNotReadyToTakeOverIsAFinding"}},
	{message.TwoGroups, "stop the group", elsewhere{"test/failover/second_site_linux_test.go",
		"TestADrillDoesNotStopProduction"}},
	{message.FrameSlow, "speed up the sender or its network, and send the message again", elsewhere{
		"internal/netio/session/session_test.go", "TestAFrameThatWasTooSlowArrivesOverAFasterNetwork"}},
	{message.Draining, "run hopwire drain URL until the old queue is empty", elsewhere{
		"test/interop/drain_test.go", "TestADrainLosesNothingToABridgeBack"}},
	{message.Draining, "hopwire drain --release", elsewhere{
		"test/interop/drain_test.go", "TestADrainThatIsGivenUpLetsItsMessagesCross"}},
}
