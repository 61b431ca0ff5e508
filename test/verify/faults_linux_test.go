package verify

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hopwire/internal/cli/verify"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// machines is a site whose brokers each have a disk.
type machines struct {
	*site
	disks map[*node]*disk
}

func withDisks(s *site) *machines {
	m := &machines{site: s, disks: map[*node]*disk{}}
	for _, n := range s.nodes {
		m.disks[n] = newDisk(s.t, filepath.Join(n.Dir(), "data"))
		s.t.Cleanup(n.Kill9) // before its disk goes
	}
	return m
}

// fault hits a broker that serves clients. The brokers that it leaves down are started afterwards.
type fault struct {
	name  string
	apply func(m *machines, victim *node)
}

var brokerFaults = []fault{
	{"kill -9", func(_ *machines, n *node) { n.Kill9() }},
	{"a clean stop", func(_ *machines, n *node) { n.Stop() }},
	{"kills during a start", (*machines).killDuringStart},
	{"a power cut on all machines", func(m *machines, _ *node) { m.cutPower(m.nodes...) }},
	{"lost answers", func(_ *machines, n *node) {
		loseAnswers(n)
		n.front.Heal()
	}},
	{"lost answers, a power cut, and another during the start", func(m *machines, n *node) {
		loseAnswers(n)
		m.cutPower(n)
		n.front.Heal()
		n.Launch()
		anyMomentWithin(startTime)
		m.cutPower(n)
	}},
}

var peerFaults = []fault{
	{"a silent link", func(m *machines, n *node) {
		n.inbound.Swallow(proxy.Both)
		anyMomentWithin(2 * time.Second)
		m.heal(n)
	}},
	{"a power cut beside a frozen broker", func(m *machines, n *node) {
		frozen := m.other(n)
		frozen.Pause()
		anyMomentWithin(time.Second)
		m.cutPower(n)
		frozen.Resume()
	}},
	{"a power cut and a start beside a cut link", func(m *machines, n *node) {
		behind := m.other(n)
		behind.inbound.Cut()
		anyMomentWithin(time.Second)
		m.cutPower(n)
		n.Launch()
		anyMomentWithin(time.Second)
		m.heal(behind)
	}},
}

// startTime is about how long a broker takes to open its store and to admit its clients.
const startTime = 400 * time.Millisecond

// anyMomentWithin chooses the moment of a fault. No result depends on how long it takes.
func anyMomentWithin(d time.Duration) { <-time.After(rand.N(d)) }

// loseAnswers leaves the outcome of the next sends and commits unknown to their clients.
func loseAnswers(n *node) {
	n.front.Swallow(proxy.Down)
	anyMomentWithin(time.Second)
}

func (m *machines) killDuringStart(n *node) {
	n.Kill9()
	for _, within := range []time.Duration{startTime / 4, startTime / 2, startTime} {
		n.Launch()
		anyMomentWithin(within)
		n.Kill9()
	}
}

func (m *machines) cutPower(nodes ...*node) {
	for _, n := range nodes {
		n.Kill9()
	}
	for _, n := range nodes {
		m.disks[n].powerOff()
	}
	for _, n := range nodes {
		m.disks[n].powerOn()
	}
}

func (m *machines) other(n *node) *node {
	step := 1 + rand.N(len(m.nodes)-1)
	return m.nodes[(slices.Index(m.nodes, n)+step)%len(m.nodes)]
}

// play applies each fault once, and in a soak run random ones until its time is up. After each, all
// applications must move again.
func (m *machines) play(faults []fault) {
	m.start()
	until := time.Now().Add(need.SoakTime(m.t))
	for round := 0; round < len(faults) || time.Now().Before(until); round++ {
		f := faults[rand.N(len(faults))]
		if round < len(faults) {
			f = faults[round]
		}
		victim := m.nodes[rand.N(len(m.nodes))]
		if m.isGroup {
			victim = m.master()
		}
		m.t.Logf("%s round %d at %s: %s", time.Now().Format(verify.TimeFormat), round+1, victim.Name(),
			f.name)
		f.apply(m, victim)
		m.recover()
		m.advance()
	}
}

func TestOneBrokerKeepsItsPromisesThroughFaults(t *testing.T) {
	t.Parallel()
	m := withDisks(oneBroker(t))
	m.play(brokerFaults)
	report := m.finish()
	expectVerdict(t, report, verify.Passed)
	expectNothingLeft(t, report, m.nodes[0].URL())
}

func TestAGroupKeepsItsPromisesThroughFaultsOfWhichOneNeverHeals(t *testing.T) {
	t.Parallel()
	m := withDisks(group(t))
	m.play(slices.Concat(brokerFaults, peerFaults))

	m.master().Kill9() // for good
	m.advance()
	second := m.master()
	m.cutPower(second)
	second.Launch()
	m.advance()
	report := m.finish()
	expectVerdict(t, report, verify.Passed)
	expectNothingLeft(t, report, m.master().URL())
}

func TestATriangleHasOnlyTheExpectedFailuresThroughFaults(t *testing.T) {
	t.Parallel()
	m := withDisks(triangle(t, ""))
	m.play(slices.Concat(brokerFaults, peerFaults))
	report := m.finish()
	expectOnlyKnownFailures(t, report)
	for _, n := range m.nodes {
		expectNothingLeft(t, report, n.URL())
	}
}

func TestATriangleWithRoamingClientsKeepsItsPromisesThroughFaults(t *testing.T) {
	t.Parallel()
	m := withDisks(triangle(t, roaming))
	m.options.DrainWait = wait.Timeout
	m.play(slices.Concat(brokerFaults, peerFaults))
	report := m.finish()
	expectVerdict(t, report, verify.Passed)
	for _, n := range m.nodes {
		expectNothingLeft(t, report, n.URL())
	}
}
