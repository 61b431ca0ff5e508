package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/verify"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

const roaming = `roamingClients="true"`

// expectedFailures are the promises that a network without roamingClients breaks when its clients
// use any broker. Each has a test below that stages it.
var expectedFailures = []string{"SUBSCRIBER_MOVED"}

func expectOnlyKnownFailures(t *testing.T, report *verify.Report, alsoExpected ...string) {
	t.Helper()
	expected := slices.Concat(expectedFailures, alsoExpected)
	for _, f := range report.Findings {
		isFailure := f.Promise != "" || f.Code == "BROKER_AWAY"
		if isFailure && !slices.Contains(expected, f.Code) {
			t.Errorf("%d anomalies have the cause %s, want only %v", len(f.Anomalies), f.Code, expected)
		}
	}
	if report.Unanswered > 0 {
		t.Errorf("unanswered sends = %d, want 0", report.Unanswered)
	}
}

// heal ends the faults of the link that leads to a broker.
func (s *site) heal(n *node) {
	n.inbound.Heal()
	if !s.isGroup {
		n.inbound.Delay(linkDelay)
	}
}

// awaitBridges waits until exactly so many bridges of a broker run.
func (n *node) awaitBridges(t *testing.T, want int) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint(want, " bridges on ", n.Name()), func() (string, bool) {
		out, _ := broker.Command(t, "status", "--json", "--broker", n.Name()).CombinedOutput()
		return string(out), strings.Count(string(out), `"state": "RUNNING"`) == want
	})
}

// repeatUntilAnomalies stages a fault until the only application has n more anomalies.
func (s *site) repeatUntilAnomalies(n int, stage func()) {
	s.t.Helper()
	before := s.run.Progress()[0]
	wait.For(s.t, wait.Timeout, fmt.Sprint(n, " anomalies"), func() (string, bool) {
		stage()
		now := s.run.Progress()[0]
		return fmt.Sprintf("%+v", now), now.Anomalies >= before.Anomalies+n
	})
}

// steadyTriangle is a triangle whose clients move only when the test makes them.
func steadyTriangle(t *testing.T, attributes ...string) (s *site, a, b, c *node) {
	t.Parallel()
	s = triangle(t, attributes...)
	s.options.Redeploy = 0
	s.recover()
	for _, n := range s.nodes {
		n.awaitBridges(t, 2)
	}
	return s, s.nodes[0], s.nodes[1], s.nodes[2]
}

func TestATriangleWithoutFaultsPasses(t *testing.T) {
	s, _, _, _ := steadyTriangle(t, "")
	s.start()
	s.advance()
	report := s.finish()
	expectVerdict(t, report, verify.Passed)
	if len(report.Findings) > 0 {
		t.Errorf("findings = %+v, want none", report.Findings)
	}
	for _, n := range s.nodes {
		expectNothingLeft(t, report, n.URL())
	}
}

func TestNonDurableSubscribersOfATriangleMissNothingWithoutFaults(t *testing.T) {
	s, _, _, _ := steadyTriangle(t, "")
	s.start(verify.Topic)
	report := s.finish()
	expectVerdict(t, report, verify.Passed)
	if len(report.Findings) > 0 {
		t.Errorf("findings = %+v, want none", report.Findings)
	}
}

func TestItReportsWhatNonDurableSubscribersMissBetweenBrokers(t *testing.T) {
	s, _, _, _ := steadyTriangle(t, "")
	s.options.DrainWait = 2 * time.Second
	s.start(verify.Topic)
	for _, n := range s.nodes {
		n.inbound.Cut()
	}
	s.await("missing messages", 30, func(p verify.Progress) int { return p.Missing })
	report := s.finish()
	expectVerdict(t, report, verify.Failed)
	expectFinding(t, report, "lost", "PUBLICATION_LOST")
}

func TestATriangleGoesOnWithoutABrokerThatNeverReturns(t *testing.T) {
	t.Parallel()
	s := triangle(t, "")
	s.start()
	s.nodes[2].Kill9()
	s.advance()
	s.nodes[0].Restart()
	s.advance()
	report := s.finish()
	expectOnlyKnownFailures(t, report, "BROKER_AWAY")
	if !slices.Equal(report.Unreachable, []string{"c"}) {
		t.Errorf("unreachable brokers = %q, want c", report.Unreachable)
	}
}

func TestRepliesGoOnAfterTheRequestersOldBrokerReturns(t *testing.T) {
	s, a, b, c := steadyTriangle(t, "")
	s.pin("requester", c, b)
	s.pin("responder", a)
	s.start(verify.Requests)
	s.advance()
	// Broker b misses c before a does, and before the requesters come.
	c.inbound.Cut()
	b.awaitBridges(t, 1)
	s.advance()
	c.Kill9()
	s.advance()
	// Broker c hears of their temporary queues first from a.
	c.Restart()
	c.awaitBridges(t, 1)
	s.advance()
	s.heal(c)
	b.awaitBridges(t, 2)
	s.advance()
	expectOnlyKnownFailures(t, s.finish())
}

// unlikeBrokers are settings with which no subscription moves between a and b.
var unlikeBrokers = []string{`followDurable="true"`, "", ""}

func TestItReportsTheBacklogThatADurableSubscriberLeavesBehind(t *testing.T) {
	s, a, b, c := steadyTriangle(t, unlikeBrokers...)
	s.options.DrainWait = 3 * time.Second
	s.pin("consumer", a, b)
	s.pin("producer", c)
	s.start(verify.Durable)
	b.front.Cut()
	a.front.Cut()
	s.awaitConfirmed(20)
	b.front.Heal()
	s.advance()
	a.front.Heal()
	report := s.finish()
	expectVerdict(t, report, verify.Failed)
	expectFinding(t, report, "stuck", "SUBSCRIBER_MOVED")
}

// restartUnderSubscriber restarts two brokers in turn, so that a durable subscriber moves twice.
func (s *site) restartUnderSubscriber(first, second *node) {
	first.Stop()
	s.await("arrivals", 50, func(p verify.Progress) int { return p.Arrived })
	second.Stop()
	first.Restart()
	s.advance()
	second.Restart()
}

func TestItReportsTheRepeatsOfADurableSubscriberInARollingRestart(t *testing.T) {
	s, a, b, c := steadyTriangle(t, unlikeBrokers...)
	s.pin("consumer", b, a)
	s.pin("producer", c)
	s.start(verify.Durable)
	s.repeatUntilAnomalies(40, func() { s.restartUnderSubscriber(b, a) })
	report := s.finish()
	expectVerdict(t, report, verify.Failed)
	expectFinding(t, report, "doubledUnmarked", "SUBSCRIBER_MOVED")
}

func TestASubscriptionThatFollowsRepeatsNothingUnmarkedInOverlappingRestarts(t *testing.T) {
	t.Parallel()
	for _, attributes := range []string{"", roaming, `followDurable="true"`} {
		t.Run(attributes, func(t *testing.T) {
			s, a, b, c := steadyTriangle(t, attributes)
			s.options.DrainWait = wait.Timeout
			s.pin("consumer", b, a)
			s.pin("producer", c)
			s.start(verify.Durable)
			s.restartUnderSubscriber(b, a)
			s.advance()
			expectVerdict(t, s.finish(), verify.Passed)
		})
	}
}

func TestGroupsKeepTheirOrderWhileASilentLinkIsBypassed(t *testing.T) {
	s, a, b, _ := steadyTriangle(t, "")
	s.pin("producer", a)
	s.pin("consumer", b)
	s.start(verify.Groups)
	b.inbound.Swallow(proxy.Both)
	s.awaitConfirmed(10)
	// The link never recovers, so the messages in doubt can only be settled through c.
	a.awaitBridges(t, 1)
	s.advance()
	report := s.finish()
	expectVerdict(t, report, verify.Passed)
	if len(report.Findings) > 0 {
		t.Errorf("findings = %+v, want none", report.Findings)
	}
}
