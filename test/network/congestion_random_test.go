package network

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
)

// newCongestedMesh begins a script with a full mesh that has a consumer on each broker. The disk of
// the broker a is full.
func newCongestedMesh(seed, stream uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, stream))}
	c.brokers = []string{"a", "b", "c", "d"}[:2+c.random.IntN(3)]
	c.add("world seed=%d%s", seed, c.pick("", " jitter=5ms diskJitter=5ms"))
	settings := c.pick("", " roamingClients=true") + c.pick("", " policy.preferLocalConsumers=true")
	for _, name := range c.brokers {
		c.add("broker %s%s", name, settings)
	}
	options := c.pick("", "", " conduit=false", " ttl=1") + " inDoubtTimeout=never"
	for j, to := range c.brokers {
		for _, from := range c.brokers[:j] {
			c.addLink(from, to, options)
		}
	}
	c.add("guarantees")
	for i, name := range c.brokers {
		c.open = append(c.open, fmt.Sprint("C", i))
		c.add("sub %s Q as C%d stays%s", name, i,
			c.pick("", " prefetch=1", " prefetch=5")+c.pick("", " work=5ms", " work=50ms"))
	}
	c.add("run 5s")
	c.add("disk a room=1")
	return c
}

// addHealthySends sends on a broker whose disk has space.
func (c *churn) addHealthySends(options string) {
	c.add("send %s Q n=%d every=%s%s", c.pick(c.brokers[1:]...), 1+c.random.IntN(30),
		c.pick("1ms", "20ms", "100ms"), options)
	c.add("run %s", c.pick("100ms", "2500ms", "3s", "6s"))
}

// playEach plays a script for each seed. isRight judges its output.
func playEach(t *testing.T, write func(seed uint64) *churn, isRight func(output string) bool) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			text := strings.Join(write(seed).lines, "\n")
			output, err := script.New(script.Options{}).Play(text)
			if err != nil || !isRight(output) {
				t.Errorf("%s (%v) in this script:\n%s", output, err, text)
			}
		})
	}
}

func TestEveryMessageArrivesOnceWhileAPeerIsFull(t *testing.T) {
	playEach(t, func(seed uint64) *churn {
		c := newCongestedMesh(seed, 4)
		for range 4 {
			c.addHealthySends(c.pick("", "", " volatile"))
		}
		c.add("run 12s")
		c.add("unique")
		return c
	}, func(output string) bool {
		var sent, got, different int
		_, err := fmt.Sscanf(output, "%d sent, all together got %d, %d different", &sent, &got,
			&different)
		return err == nil && got == sent && different == sent
	})
}

func TestTakingMessagesBackSurvivesOtherFaults(t *testing.T) {
	playEach(t, func(seed uint64) *churn {
		c := newCongestedMesh(seed, 5)
		for range 6 {
			c.addHealthySends(c.pick("", "", " groups=3"))
			name := c.pick(c.brokers...)
			switch c.random.IntN(5) {
			case 0:
				c.add("reset %s noticed=%s", c.pick(c.links...), c.pick("0s", "1s"))
			case 1:
				c.add("restart %s", name)
			case 2:
				c.add("disk %s %s", name, c.pick("full", "room=1", "room=5000", "free"))
			case 3:
				c.add("disk %s slow=%s", name, c.pick("0s", "4s"))
			default:
				c.add("stall %s for=4s", strings.Replace(c.pick(c.links...), "-", "->", 1))
			}
		}
		c.add("settle")
		return c
	}, func(output string) bool { return strings.Contains(output, "the guarantees hold") })
}

func TestGroupsKeepTheirOrderBesideAFullPeer(t *testing.T) {
	playChurns(t, func(seed uint64) *churn {
		c := &churn{random: rand.New(rand.NewPCG(seed, 6)), hasUngrouped: true}
		c.add("world seed=%d", seed)
		c.addNetwork()
		for range 3 {
			c.addConsumer()
		}
		c.add("run 5s")
		// With a full disk, a broker confirms no send. One sender keeps the order without that.
		sender := c.pick(c.brokers[1:]...)
		for step := range 6 {
			if step == 1 {
				c.add("disk a room=1")
			}
			c.add("send %s Q n=%d every=20ms%s", sender, 1+c.random.IntN(20),
				c.pick("", " groups=2", fmt.Sprint(" groups=", 3*step+3)))
			c.add("run %s", c.pick("1s", "2500ms", "4s"))
		}
		c.add("disk a free")
		c.add("run 1m")
		return c
	})
}
