package network

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

// calls plays the steps of JmsTemplate on a network: requests with a temporary destination each,
// and consumers that live for one message. Brokers leave out much of what they could repeat about
// those, so the run checks that nothing which they have said outlives its subject.
type calls struct {
	churn
	script *script.Script
	played int // lines

	isOneHop bool
	clients  int
}

func newCalls(seed uint64) *calls {
	c := &calls{script: script.New(script.Options{})}
	c.random = rand.New(rand.NewPCG(seed, 9))
	c.add("world seed=%d%s", seed, c.pick("", " jitter=2ms", " jitter=20ms diskJitter=5ms"))
	c.brokers = []string{"a", "b", "c", "d"}[:3+c.random.IntN(2)]
	c.isOneHop = c.random.IntN(5) < 2
	shape, options := "mesh", " ttl=1"
	if !c.isOneHop {
		shape, options = c.pick("mesh", "mesh", "mesh", "ring", "line"), ""
		c.settings = c.pick("", "", " roamingClients=true")
	}
	for _, name := range c.brokers {
		c.add("broker %s%s", name, c.settings)
	}
	for j, to := range c.brokers {
		for i, from := range c.brokers[:j] {
			if areLinked(shape, i, j, len(c.brokers)) {
				c.addLink(from, to, " name="+from+to+options)
			}
		}
	}
	c.add("guarantees")
	for _, name := range c.brokers {
		c.add("sub %s ASK.%[1]s as R%[1]s stays reply", name)
	}
	c.add("run 5s")
	return c
}

func (c *calls) anyBroker() string { return c.pick(c.brokers...) }

func (c *calls) newName() string {
	c.clients++
	return fmt.Sprint("C", c.clients)
}

// addCall adds one application. Its lifetimes lie on both sides of the delays of package advisory.
func (c *calls) addCall() {
	name, lifetime := c.newName(), c.pick("1ms", "4ms", "6ms", "100ms", "149ms", "151ms", "300ms")
	switch c.random.IntN(6) {
	case 0, 1:
		c.add("converse %s ASK.%s as %s n=3 wait=%s tries%s", c.anyBroker(), c.anyBroker(), name,
			lifetime, c.pick("", "", " topic"))
	case 2:
		c.add("converse %s ASK.%s as %s n=3 wait=2s tries confirmed", c.anyBroker(), c.anyBroker(),
			name)
	case 3:
		c.add("sub %s topic://T as %s stays\nrun %s\nclose %[2]s", c.anyBroker(), name, lifetime)
	case 4:
		c.add("sub %s Q as %s stays\nrun %s\nclose %[2]s", c.anyBroker(), name, lifetime)
	default:
		c.add("sub %s topic://T as %s durable=s stays\nrun %s", c.anyBroker(), name, lifetime)
	}
	c.add("run %s", c.pick("1ms", "3ms", "20ms", "200ms"))
}

// addHandOver adds a requester whose replies another connection consumes. That connection is on the
// same broker or on a neighbour, because other brokers do not know a queue without a consumer.
func (c *calls) addHandOver() (owner, reader string) {
	owner = c.newName()
	reader = c.newName()
	ends := strings.Split(c.pick(c.links...), "-")
	c.add("request %s ASK.%s as %s n=3 every=%s idle", c.pick(ends...), c.anyBroker(), owner,
		c.pick("1ms", "100ms", "1s"))
	if c.settings != "" { // With roamingClients, the queue follows a login that asks all brokers.
		c.add("run 300ms")
	}
	c.add("run %s", c.pick("100ms", "150ms", "500ms", "5s", "3m"))
	c.add("sub %s temp-queue://ID:%s-1:1 as %s", c.pick(ends...), owner, reader)
	return owner, reader
}

func (c *calls) addFault() {
	link := c.pick(c.links...)
	oneWay := strings.Replace(link, "-", "->", 1)
	switch c.random.IntN(5) {
	case 0:
		c.add("cut %s noticed=%s", link, c.pick("0s", "100ms", "2s"))
	case 1:
		c.add("reset %s noticed=%s", link, c.pick("0s", "100ms", "2s"))
	case 2:
		c.add("clog %s", oneWay)
	case 3:
		c.add("heal %s", link)
	default:
		c.add("restart %s", c.anyBroker())
	}
}

// play plays the new lines, and returns what they print.
func (c *calls) play(t *testing.T) string {
	t.Helper()
	out, err := c.script.Play(strings.Join(c.lines[c.played:], "\n"))
	c.played = len(c.lines)
	if err != nil {
		c.fail(t, "%v", err)
	}
	return out
}

func (c *calls) fail(t *testing.T, format string, args ...any) {
	t.Helper()
	t.Fatalf("%s, in this script:\n%s", fmt.Sprintf(format, args...), strings.Join(c.lines, "\n"))
}

// playFaults lets links and brokers fail among the calls, and waits until no stand-in is in doubt.
func (c *calls) playFaults(t *testing.T) {
	for range 12 {
		if c.random.IntN(3) == 0 {
			c.addFault()
		} else {
			c.addCall()
		}
	}
	for _, link := range c.links {
		c.add("heal %s", link)
	}
	c.add("run 1m")
	c.play(t)
}

// playCalm requires a reply to each request, and that all ends arrive without waiting for a sweep.
func (c *calls) playCalm(t *testing.T) {
	c.add("temps")
	for range 5 { // The sweep takes up to two minutes after the last fault.
		if out := c.play(t); strings.Count(out, "=0") == len(c.brokers) {
			break
		}
		c.add("run 1m\ntemps")
	}
	var requesters []string
	for range 8 {
		c.addCall()
		if c.random.IntN(2) == 0 {
			name := c.newName()
			requesters = append(requesters, name)
			c.add("converse %s ASK.%s as %s n=3 wait=1m%s", c.anyBroker(), c.anyBroker(), name,
				c.pick("", " confirmed"))
		}
	}
	owner, reader := c.addHandOver()
	c.add("run 10s")
	c.play(t)
	for _, name := range append(requesters, reader) {
		c.add("count %s", name)
		if out := c.play(t); !strings.Contains(out, "got 3, 3 different") {
			c.fail(t, "replies are missing: %s", out)
		}
	}
	c.add("close %s %s\nrun 5s\ntemps", reader, owner)
	if out := c.play(t); strings.Count(out, "=0") != len(c.brokers) {
		c.fail(t, "stand-ins are left: %s", out)
	}
	for _, name := range c.brokers {
		c.add("demand %s Q", name)
	}
	if out := c.play(t); out != "" {
		c.fail(t, "demand is left: %s", out)
	}
}

// playExplanation requires TTL_CONSUMER for a consumer whose direct link has failed, and for none
// of the consumers that have closed.
func (c *calls) playExplanation(t *testing.T) {
	last := len(c.brokers) - 1 // Only the last broker has a connector of its own to every other.
	from, to := c.brokers[last], c.pick(c.brokers[:last]...)
	c.add("sub %s FAR as FAR\nrun 1s\ncut %s-%[1]s\nrun 1s", to, from)
	c.add("send %s FAR\nsend %[1]s Q\nrun 1s\nexplain %[1]s FAR", from)
	if out := c.play(t); !strings.Contains(out, "TTL_CONSUMER") {
		c.fail(t, "the consumer behind the failed link is not named: %s", out)
	}
	c.add("explain %s Q", from)
	if out := c.play(t); strings.Contains(out, "TTL_CONSUMER") {
		c.fail(t, "a closed consumer is named: %s", out)
	}
}

func TestShortLivedClientsGetTheirRepliesAndLeaveNothingBehind(t *testing.T) {
	from, to := need.Seeds{From: 1, To: 40}.Range(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := newCalls(seed)
			if seed%2 == 0 {
				c.playFaults(t)
			}
			c.playCalm(t)
			if c.isOneHop {
				c.playExplanation(t)
			}
			c.add("send %s Q n=3\nsettle", c.anyBroker())
			if out := c.play(t); !strings.Contains(out, "the guarantees hold") {
				c.fail(t, "the checkers say: %s", out)
			}
		})
	}
}
