package network

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
)

// loops writes a script with a network that has loops, one TTL, and links of unequal speed.
type loops struct {
	churn
	ttl        int
	neighbours map[string][]string
	brokerOf   map[string]string // by subscriber
}

func newLoops(seed uint64) *loops {
	l := &loops{neighbours: map[string][]string{}, brokerOf: map[string]string{}}
	l.random = rand.New(rand.NewPCG(seed, 5))
	l.ttl = 2 + l.random.IntN(3)
	l.add("world seed=%d%s", seed, l.pick("", " jitter=5ms diskJitter=5ms"))
	options := l.pick("", " decrease=true", " suppressDuplicateTopicSubscriptions=false")
	for i, name := range strings.Split("abcdefg", "")[:4+l.random.IntN(4)] {
		l.add("broker %s", name)
		if i > 0 {
			l.addLink(name, l.pick(l.brokers[max(0, i-2):]...), options)
		}
		l.brokers = append(l.brokers, name)
	}
	for range 3 {
		l.addLink(l.pick(l.brokers...), l.pick(l.brokers...), options)
	}
	// Every broker has a subscriber. A broker without one advertises only its nearest subscriber, so
	// the path to another may have no demand. The guarantees list that exception.
	for _, i := range l.random.Perm(len(l.brokers)) {
		name, broker := fmt.Sprint("S", i), l.brokers[i]
		l.add("run %s", l.pick("1ms", "100ms", "5s"))
		l.add("sub %s topic://T as %s", broker, name)
		l.brokerOf[name] = broker
		l.open = append(l.open, name)
		l.addDisturbance(i)
	}
	l.add("run 60s")
	for _, broker := range l.brokers {
		l.add("send %s topic://T as P%[1]s%s", broker, l.pick("", " volatile"))
	}
	l.add("run 30s")
	return l
}

func (l *loops) addLink(from, to, options string) {
	if from == to || l.hopsFrom(from)[to] == 1 {
		return
	}
	l.neighbours[from] = append(l.neighbours[from], to)
	l.neighbours[to] = append(l.neighbours[to], from)
	l.links = append(l.links, from+"-"+to)
	l.add("link %s=%s name=%[1]s%[2]s ttl=%d%s", from, to, l.ttl, options)
	l.add("delay %s-%s by=%s", from, to, l.pick("1ms", "1ms", "30ms", "300ms"))
}

// addDisturbance changes which demand reaches a broker first.
func (l *loops) addDisturbance(n int) {
	switch l.random.IntN(6) {
	case 0:
		l.add("reset %s", l.pick(l.links...))
	case 1:
		l.add("sub %s topic://T as Brief%d\nrun 2s\nclose Brief%[2]d", l.pick(l.brokers...), n)
	case 2:
		l.add("sub %s topic://T as Durable%d durable=s", l.pick(l.brokers...), n)
	}
}

// hopsFrom returns the length of the shortest path to each broker.
func (l *loops) hopsFrom(start string) map[string]int {
	hops := map[string]int{start: 0}
	for todo := []string{start}; len(todo) > 0; todo = todo[1:] {
		for _, next := range l.neighbours[todo[0]] {
			if _, isKnown := hops[next]; !isKnown {
				hops[next] = hops[todo[0]] + 1
				todo = append(todo, next)
			}
		}
	}
	return hops
}

// wantedCounts returns the output of the command count, if each subscriber has one message from
// each broker within the TTL.
func (l *loops) wantedCounts() (text string) {
	for _, name := range l.open {
		n := 0
		for _, hops := range l.hopsFrom(l.brokerOf[name]) {
			if hops <= l.ttl {
				n++
			}
		}
		text += fmt.Sprintf("%s got %d, %[2]d different\n", name, n)
	}
	return text
}

func TestANonDurableSubscriberWithinTheTTLGetsEachMessageOnce(t *testing.T) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			l := newLoops(seed)
			l.add("count %s", strings.Join(l.open, " "))
			text := strings.Join(l.lines, "\n")
			got, err := script.New(script.Options{}).Play(text)
			if want := l.wantedCounts(); err != nil || got != want {
				t.Errorf("%s\n----\n%swant:\n%serror: %v", text, got, want, err)
			}
		})
	}
}
