package network

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
)

// largeRun is a script in which consumers and slow disks race for large messages, so that their
// writes linger when faults strike. The generated runs have too few large messages for that.
type largeRun struct {
	churn
	target string
}

func newLargeRun(seed uint64) *largeRun {
	r := &largeRun{random: rand.New(rand.NewPCG(seed, 2))}
	r.brokers = []string{"a", "b", "c"}[:1+r.random.IntN(3)]
	r.add("world seed=%d diskJitter=%s", seed, r.pick("0s", "10ms"))
	for _, name := range r.brokers {
		r.add("broker %s", name)
	}
	for i, to := range r.brokers[1:] {
		r.addLink(r.brokers[i], to, " inDoubtTimeout=never")
	}
	r.add("guarantees")
	for _, name := range r.brokers {
		r.add("disk %s slow=%s", name, r.pick("5ms", "20ms", "80ms"))
	}
	r.addConsumers(r.brokers[len(r.brokers)-1])
	r.add("run 5s")
	for range 6 {
		r.add("send a %s as P n=20 every=%s body=%s failover", r.target, r.pick("3ms", "10ms", "30ms"),
			r.pick("33000", "70000"))
		r.add("run %dus", 50_000+r.random.IntN(400_000))
		r.addFault()
		r.add("run 3s")
	}
	r.add("send a %s as P n=0 failover", r.target)
	r.add("run 5s")
	r.add("settle")
	return r
}

func (r *largeRun) addConsumers(broker string) {
	r.target = r.pick("Q", "Q", "topic://T", "topic://VirtualTopic.V")
	for i := range 1 + r.random.IntN(2) {
		from := r.target
		switch from {
		case "topic://T":
			from += " as C%[1]d durable=s"
		case "Q":
			from += " as C%[1]d"
		default:
			from = "Consumer.G%[1]d.VirtualTopic.V as C%[1]d"
		}
		r.add("sub %s %s stays%s%s", broker, fmt.Sprintf(from, i),
			r.pick("", "", " work=2ms", " work=15ms"),
			r.pick("", "", "", " ack=individual", " ack=transacted"))
	}
}

func (r *largeRun) addFault() {
	name := r.pick(r.brokers...)
	switch fault := r.random.IntN(6); {
	case fault == 0:
		r.add("lose P noticed=%s", r.pick("0s", "1s"))
	case fault == 1:
		r.add("disk %s full", name)
		r.add("run 200ms")
		r.add("disk %s free", name)
	case fault == 2 && len(r.brokers) > 1:
		r.add("reset a-b")
	case fault == 3:
		r.add("stop %s for=100ms", name)
	default:
		r.add("restart %s", name)
	}
}

func TestNoLargeMessageSuffersWhileItsWriteLingers(t *testing.T) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			text := strings.Join(newLargeRun(seed).lines, "\n")
			result, err := script.New(script.Options{}).Play(text)
			if err != nil || !strings.Contains(result, "the guarantees hold") {
				t.Errorf("%s (%v) in this script:\n%s", result, err, text)
			}
		})
	}
}
