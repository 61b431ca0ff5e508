package network

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// newJobChurn lets a job empty a queue whose messages lie on any brokers. Earlier consumers have
// left some of them behind, which can move on only by an idle report.
func newJobChurn(seed uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, 4)), hasUngrouped: true}
	c.settings = c.pick("", " policy.preferLocalConsumers=true") + c.pick("", "", " memory=30000")
	c.add("world seed=%d%s", seed, c.pick("", " jitter=5ms diskJitter=5ms"))
	c.addNetwork()
	// A large hub does not ask each spoke, so messages that were left on one may come too late.
	hasLargeHub := strings.Contains(c.lines[1], "hubLinks")
	// Only the last job is judged, because a later job would make up for an earlier one.
	for run := range 1 + c.random.IntN(3) {
		for range 1 + c.random.IntN(2) {
			c.add("pool %s,%s Q n=%s body=500%s", c.pick(c.brokers...), c.pick(c.brokers...),
				c.pick("1", "10", "60"), c.pick("", "", " groups=3"))
		}
		if c.random.IntN(2) == 0 && !hasLargeHub {
			c.add("sub %s Q as E%d prefetch=5 max=2\nrun 2s\nclose E%[2]d", c.pick(c.brokers...), run)
		}
		c.add("run %s", c.pick("300ms", "5s", "1m"))
		c.add("sub %s Q as J%d poll=1h%s", c.pick(c.brokers...), run,
			c.pick("", " credit")+c.pick("", " work=10ms"))
		c.add("run 2m\nclose J%d", run)
	}
	return c
}

func TestAJobThatPollsEmptiesTheQueueOfEveryBroker(t *testing.T) { playChurns(t, newJobChurn) }
