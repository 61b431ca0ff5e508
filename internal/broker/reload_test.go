package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

func withReloads(o *Options) { o.Reloads, o.PurgePeriod = true, time.Second }

// reload gives all destinations one changed policy.
func (h *testBroker) reload(change func(*policy.Entry)) Postponed {
	e := policy.NewEntry()
	change(e)
	p := h.b.ChangePolicies(&policy.Map{Default: e})
	h.run()
	return p
}

func TestALowerLimitDropsNothingAndAHigherOneResumesProducers(t *testing.T) {
	h := startBroker(t, nil, withReloads)
	p := h.connect("p", "p", "", nil)
	for n := range int64(3) {
		p.do(p.newLargeMessage("p", queueQ, n+1, 100_000, false))
	}
	h.reload(func(e *policy.Entry) { e.Memory.LimitBytes = 1000 })
	p.doBlocked(p.newLargeMessage("p", queueQ, 4, 100_000, false))
	h.b.ChangePolicies(&policy.Map{}) // the entry is removed
	h.run()
	if r := p.response(p.lastCommand); r == nil || r.Exception != nil {
		t.Fatalf("the blocked send has the response %+v", r)
	}
	c := h.connect("c", "c", "", nil)
	c.consume("c", queueQ)
	if got := deliveredSequences(c); got != "1 2 3 4" {
		t.Errorf("delivered %s", got)
	}
}

func TestOnlyNewDestinationsTakeAChangeOfPriorities(t *testing.T) {
	h := startBroker(t, nil, withReloads)
	h.b.Declare([]message.Destination{queueQ, queueNamed("r")})
	h.reload(func(*policy.Entry) {})
	for range 2 { // the second reload must not forget what the first has postponed
		got := h.reload(func(e *policy.Entry) {
			e.Dispatch.Prioritized, e.NetworkGroupLease = true, time.Second
		})
		const want = "[networkGroupLease prioritizedMessages of queue://q and 1 other destination" +
			" maxQueueAuditDepth of queue://q and 1 other destination]"
		if fmt.Sprint(got.UntilRestart) != want {
			t.Errorf("postponed %q", got.UntilRestart)
		}
	}
	for name, want := range map[string]string{"q": "1 2", "new": "2 1"} {
		g, d := h.connect(name, name, "", nil), queueNamed(name)
		for n := range int64(2) {
			m := g.newMessage(name, d, n+1)
			m.Priority = uint8(n * 9)
			g.do(m)
		}
		g.consume(name, d)
		if got := deliveredSequences(g); got != want || h.b.dests.Find(d).LeasesGroups() {
			t.Errorf("%s delivers %s, want %s and no lease", d, got, want)
		}
	}
}

func TestAReloadSwitchesOnWhatNoPolicyHadAtTheStart(t *testing.T) {
	type entry = policy.Entry
	size := func(h *testBroker) int64 { return h.b.dests.Find(queueQ).Queue.Len() }
	for name, c := range map[string]struct {
		change func(*entry)
		works  func(*testBroker, *testClient) bool
	}{
		"maxDestinations": {func(e *entry) { e.MaxDestinations = 2 },
			func(_ *testBroker, g *testClient) bool { return g.produce("g", queueNamed("new"), 2) != nil }},
		"gcInactiveDestinations": {func(e *entry) { e.GC = policy.GC{Inactive: true, After: 1} },
			func(h *testBroker, _ *testClient) bool { return !h.b.dests.Exists(queueNamed("idle")) }},
		"expireMessagesPeriod": {func(e *entry) { e.Expiry.Period = time.Second },
			func(h *testBroker, _ *testClient) bool { return size(h) == 0 }},
		"messageInterceptorStrategy": {
			func(e *entry) { e.Headers = []policy.HeaderRule{{ForceDeliveryMode: true}} },
			func(h *testBroker, g *testClient) bool {
				g.produce("g", queueQ, 2)
				return h.b.dests.Find(queueQ).StoredCount() == 1
			}},
		"slowConsumerStrategy": {func(e *entry) {
			e.SlowConsumer = policy.SlowConsumer{Kind: policy.AbortSlowAck, MaxSlowCount: 1}
		}, func(h *testBroker, g *testClient) bool {
			id := g.consume("g", queueQ)
			h.advance(time.Second)
			return g.closeRequests(id) == 1
		}},
	} {
		for _, changes := range []bool{false, true} {
			h := startBroker(t, nil, withReloads)
			h.b.Declare([]message.Destination{queueNamed("idle")})
			g := h.connect("g", "g", "", nil)
			m := g.newMessage("g", queueQ, 1)
			m.Expiration = h.Wall() + 500
			g.do(m)
			if changes {
				h.reload(c.change)
			}
			for range 5 {
				h.advance(time.Second)
			}
			if c.works(h, g) != changes {
				t.Errorf("%s: with a reload: %v, in effect: %v", name, changes, !changes)
			}
		}
	}
}
