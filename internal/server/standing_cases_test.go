package server

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"testing"
	"testing/synctest"
)

// This file has the networks that the generated runs do not make: those with two faults, with very
// many findings, or with a circle of waits.

// inHub runs a test in a network of one hub and some spokes, after edit has changed their files.
func inHub(t *testing.T, spokes int, edit func(*plan), test func(*standingRun)) {
	synctest.Test(t, func(t *testing.T) {
		r := newStandingRun(t, 1)
		p := &plan{rnd: rand.New(rand.NewPCG(1, 0)), shape: "hub", oneHop: true, names: []string{"hub"},
			brokers: map[string]plannedBroker{}}
		for i := range spokes {
			p.names = append(p.names, fmt.Sprint("s", i+1))
			p.link(p.names[i+1], "hub", "")
		}
		edit(p)
		r.apply(p)
		test(r)
	})
}

// expectFindings checks the merged findings that each broker shows, and those of all together.
func (r *standingRun) expectFindings(patterns ...string) {
	r.t.Helper()
	views, together := r.views()
	views["all brokers"] = together
	for name, merged := range views {
		isRight := len(merged.Findings) == len(patterns) &&
			merged.Critical+merged.Warnings+merged.Notices == len(patterns)
		for i := 0; isRight && i < len(patterns); i++ {
			f := &merged.Findings[i]
			isRight = regexp.MustCompile(patterns[i]).MatchString(f.Severity + " " + f.Text)
		}
		if !isRight {
			r.t.Errorf("%s shows %d, %d and %d findings, want %q:%s", name, merged.Critical,
				merged.Warnings, merged.Notices, patterns, describeFindings(merged))
		}
	}
}

// fillHub takes the hub's store so far beyond its limit that peers' messages are blocked too.
const fillHub = "send hub audit n=19 body=100000\nsend hub audit body=1500000\n"

func withSmallStore(p *plan) {
	p.edit("hub", func(b *plannedBroker) { b.elements = smallStore })
}

func TestAFullStoreAndAnUnrelatedQueueAreTwoFindings(t *testing.T) {
	inHub(t, 3, withSmallStore, func(r *standingRun) {
		r.play("sub hub sales as C1\nsub hub stock as C2\n" + fillHub +
			"send hub audit n=5 body=100000\nrun 1s\n" +
			"send s1 sales n=100\nsend s2 sales n=200\nsend s3 stock n=120\nsend s3 typo n=7\nrun 3m")
		r.expectFindings(`^critical the store of hub is full of queue://audit, which has no consumer;`+
			` 420 messages of 2 queues wait on s1, s2, s3, and sends to 3 destinations are blocked$`,
			`^warning 7 messages wait because there is no consumer`)
	})
}

func TestMoreFindingsThanAListHoldsAreStillOneCause(t *testing.T) {
	inHub(t, 4, withSmallStore, func(r *standingRun) {
		const queues = 40
		for q := range queues {
			r.play(fmt.Sprintf("sub hub q%d as C%[1]d", q))
		}
		r.play(fillHub + "run 1s")
		for i := range 4 * queues {
			r.play(fmt.Sprintf("send s%d q%d n=3", 1+i/queues, i%queues))
		}
		r.play("run 3m")
		r.expectFindings(`^critical the store of hub is full.*; at least \d+ messages of `)
	})
}

func TestADeadBrokerIsNotBlamedForAQueueThatItNeverConsumed(t *testing.T) {
	inHub(t, 2, func(*plan) {}, func(r *standingRun) {
		r.play("send hub unread n=5\nrun 1s\ncrash s2\nrun 3m")
		r.expectFindings(`^warning the bridge from hub to s2 is down`,
			`^warning 5 messages wait because there is no consumer`)
	})
}

func TestTheWarningOfAnEmptyStoreEndsAfterSomeHours(t *testing.T) {
	inHub(t, 2, func(*plan) {}, func(r *standingRun) {
		r.play("crash s1\nstart s1 empty\nrun 1m")
		r.expectFindings(`^warning s1 has returned with an empty store`)
		r.play("run 6h")
		r.expectFindings()
	})
}

// The network is that of test/network/ttl/unreachable-messages-block-each-others-replay.txt.
func TestFullQueuesThatWaitForEachOtherNameTheTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const full = `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"
			storeLimit="20000"><networkBridgeFilterFactory><conditionalNetworkBridgeFilterFactory
			replayWhenNoConsumers="true"/></networkBridgeFilterFactory></policyEntry></policyEntries>
			</policyMap></destinationPolicy>`
		duplex := func(to string) plannedLink {
			return plannedLink{to: to, duplex: true, attributes: `networkTTL="2"`}
		}
		r := newStandingRun(t, 1)
		r.apply(&plan{oneHop: true, names: []string{"a", "b", "d", "f"},
			brokers: map[string]plannedBroker{
				"a": {policy: full, links: []plannedLink{duplex("b"), {to: "f"}}},
				"b": {policy: full, links: []plannedLink{duplex("d"), {to: "f"}}}}})
		// With fewer messages, the two queues would have room to exchange them.
		r.play("send d Q n=4 body=192000\nsub f Q as C\nrun 3m")
		r.expectFindings(`^critical .*TTL`)
	})
}

// After its restart, a hub knows a spoke only by the logins that it refuses, while a durable
// subscription of that spoke fills.
func TestTheMessagesForASpokeThatCannotLogInWaitForThatLogin(t *testing.T) {
	const seed = 447
	synctest.Test(t, func(t *testing.T) {
		newStandingRun(t, seed).run(standingFault{name: "changed password", stage: changedPassword})
	})
}
