package network

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// The disk of the broker a hangs while all brokers have producers and consumers. The broker may
// leave the network, and may be killed before its disk works again.
func TestAStalledDiskInAMeshLosesAndStrandsNoMessage(t *testing.T) {
	playEach(t, func(seed uint64) *churn {
		c := &churn{random: rand.New(rand.NewPCG(seed, 6)), brokers: []string{"a", "b", "c"}}
		c.add("world seed=%d%s", seed, c.pick("", " jitter=5ms diskJitter=5ms"))
		settings := c.pick("", " policy.preferLocalConsumers=true")
		for j, name := range c.brokers {
			c.add("broker %s roamingClients=true%s", name, settings)
			for _, earlier := range c.brokers[:j] {
				c.addLink(earlier, name, "")
			}
		}
		c.add("guarantees roaming\nrun 5s")
		for _, name := range c.brokers {
			c.add("sub %s Q as C%[1]s stays%s", name,
				c.pick("", " prefetch=1", " ack=transacted")+c.pick("", " work=50ms"))
			c.add("send %s Q n=40 every=%s as P%[1]s%[3]s", name, c.pick("10ms", "300ms"),
				c.pick("", " groups=3"))
		}
		c.add("run %s", c.pick("50ms", "2s"))
		c.add("disk a stalls=%s%s", c.pick("8s", "40s"), c.pick("", " leaves=6s", " leaves=6s"))
		for range 3 {
			c.addHealthySends(c.pick("", " groups=3"))
		}
		if c.random.IntN(3) == 0 {
			c.add("restart a")
		}
		c.add("run 1m\nsettle")
		return c
	}, func(output string) bool { return strings.Contains(output, "the guarantees hold") })
}
