package network

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// newPiecesRun writes a script in which large and small messages of the same destinations share
// slow links. Without faults, the guarantees include the order of message groups and moving
// subscribers.
func newPiecesRun(seed uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, 41))}
	c.brokers = []string{"a", "b", "c"}[:2+c.random.IntN(2)]
	c.add("world seed=%d%s", seed, c.pick("", " jitter=5ms diskJitter=5ms"))
	for _, name := range c.brokers {
		c.add("broker %s roamingClients=true", name)
	}
	for i, to := range c.brokers[1:] {
		c.addLink(c.brokers[i], to, " inDoubtTimeout=never")
		c.add("bandwidth %s-%s bytes=64000 buffer=%s", c.brokers[i], to, c.pick("4000", "65536"))
	}
	c.add("run 30s")
	hasFaults := seed%2 == 0
	if hasFaults {
		c.add("guarantees roaming kept=(topic://T)")
	} else {
		c.add("guarantees roaming steady kept=(topic://T)")
	}
	const moving = "sub %s topic://T as S durable=s stays"
	c.add(moving+" tries", c.pick(c.brokers...))
	for i, queue := range []string{"Q", "Q", "G", "G"} {
		c.add("sub %s %s as C%d stays%s", c.pick(c.brokers...), queue, i, c.pick("", " prefetch=1"))
	}
	c.add("run 10s")
	for i := range 12 {
		c.add("send %s %s anonymous as P%d n=%d body=%s", c.pick(c.brokers...),
			c.pick("Q", "topic://T", "G group=g1", "G group=g2"), i, 1+c.random.IntN(2),
			c.pick("10", "10", "40000", "200000"))
		c.add("run %s", c.pick("50ms", "700ms", "3s"))
		switch event := c.random.IntN(6); {
		case event == 0:
			c.add(moving, c.pick(c.brokers...))
		case event == 1 && hasFaults:
			c.add("%s", c.pick("reset a-b", "restart a", "stop b for=1s", "kill C0"))
			c.add("run 2s")
		}
	}
	c.add("run 2m")
	c.add("settle")
	return c
}

func TestMessagesInPiecesKeepTheGuarantees(t *testing.T) {
	playEach(t, newPiecesRun, func(out string) bool {
		return strings.Contains(out, "the guarantees hold")
	})
}
