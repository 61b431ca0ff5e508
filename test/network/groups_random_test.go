package network

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

const (
	churnSeeds = 100
	churnSteps = 12
)

// churnSeedRange returns the seeds that most generators of this package play.
func churnSeedRange(t *testing.T) (from, to uint64) {
	return need.Seeds{From: 1, To: churnSeeds}.Range(t)
}

// churn writes a script without faults, in which a pool sends while consumers come and go.
type churn struct {
	random      *rand.Rand
	isExclusive bool // all consumers are, so the whole queue is one group
	// hasUngrouped means that some messages have no group, and so no order.
	hasUngrouped bool

	settings string   // of all brokers
	links    []string // as in a-b

	lines     []string
	brokers   []string
	open      []string // consumers
	consumers int      // including the closed ones
}

func newChurn(seed uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, 0))}
	c.isExclusive = c.random.IntN(3) == 0
	c.add("world seed=%d", seed)
	c.addNetwork()
	c.addConsumer()
	c.add("run 5s")
	for range churnSteps {
		c.addStep()
	}
	if len(c.open) == 0 {
		c.addConsumer()
	}
	c.add("run 60s")
	return c
}

// newMixedChurn adds backlogs that do not fit into memory, senders that stay on a broker for a
// while, slow links, pauses and planned stops.
func newMixedChurn(seed uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, 1))}
	c.settings = " policy.networkGroupStopWait=600000" + c.pick("", " memory=30000")
	c.isExclusive = c.random.IntN(4) == 0
	if c.isExclusive {
		c.settings += " policy.allConsumersExclusiveByDefault=true"
	}
	c.add("world seed=%d%s", seed, c.pick("", " jitter=5ms diskJitter=5ms", " xa"))
	c.addNetwork()
	if c.random.IntN(3) == 0 {
		c.add("bandwidth %s bytes=200000", c.pick(c.links...))
	}
	steps := []func(){c.addStep, c.addStep, c.addStayingSenders, c.addBacklog, c.addPause, c.addStop,
		func() { c.add("run 35s") }} // brokers give up their parts
	for range churnSteps / 2 {
		steps[c.random.IntN(len(steps))]()
	}
	c.addConsumer()
	c.add("run 4m")
	return c
}

// newFullChurn fills the queue on one broker with messages that follow those elsewhere.
func newFullChurn(seed uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, 2)), settings: " policy.storeLimit=100000"}
	c.add("world seed=%d", seed)
	c.addNetwork()
	groups := c.pick("groups=1", "groups=4")
	c.add("pool %s Q n=40 body=2000 %s", strings.Join(c.brokers, ","), groups)
	c.add("send %s Q n=100 body=2000 %s", c.pick(c.brokers...), groups)
	c.add("run 2s")
	for range 1 + c.random.IntN(2) {
		c.addConsumer()
	}
	c.add("run 2m")
	return c
}

// newSearchedChurn lets consumers with selectors pass over stored backlogs, also after a restart.
func newSearchedChurn(seed uint64) *churn {
	c := &churn{random: rand.New(rand.NewPCG(seed, 3))}
	c.settings = c.pick("", " memory=30000") + c.pick("", " policy.prioritizedMessages=true")
	c.add("world seed=%d", seed)
	c.addNetwork()
	c.add("guarantees")
	send := func() { // each group keeps its color and its priority
		c.add("pool %s,%s Q n=%s body=500 %s", c.pick(c.brokers...), c.pick(c.brokers...),
			c.pick("3", "30"), c.pick("group=r color=red", "group=b color=blue priority=7",
				"groups=2 color=blue", "groups=9 color=blue", "fresh=1 color=red"))
	}
	for range 6 {
		send()
	}
	c.add("run 1s\nrestart %s\nrun 10s", c.pick(c.brokers...))
	for i := range 3 {
		c.add("sub %s Q as S%d selector=(color='%s') prefetch=2 work=%s", c.pick(c.brokers...), i,
			c.pick("red", "blue"), c.pick("1ms", "500ms"))
		send()
		c.add("run %s", c.pick("100ms", "5s"))
	}
	c.add("close S0")
	c.addConsumer()
	c.add("run 3m\nsettle")
	return c
}

// addStayingSenders lets brokers win send grants, and lose them with the next message.
func (c *churn) addStayingSenders() {
	if !c.isExclusive && c.random.IntN(2) == 0 { // nobody keeps the grant for the whole queue
		c.add("send %s Q n=20 every=30ms group=own%d as P%[2]d", c.pick(c.brokers...), len(c.lines))
	}
	options := c.pick("groups=1", "groups=2", "groups=1 commit=2")
	for range 4 {
		c.add("pool %s Q n=%s %s", c.pick(c.brokers...), c.pick("1", "4", "10"), options)
	}
	c.add("run 2s")
}

func (c *churn) closeAll() {
	for _, name := range c.open {
		c.add("close %s", name)
	}
	c.open = nil
}

func (c *churn) addBacklog() {
	if c.random.IntN(2) == 0 {
		c.closeAll()
	}
	for range 2 {
		c.add("pool %s,%s Q n=50 body=500 %s", c.pick(c.brokers...), c.pick(c.brokers...),
			c.pick("groups=1", "groups=2", "groups=20", "fresh=3"))
	}
}

func (c *churn) addPause() {
	broker := c.pick(c.brokers...)
	c.add("make %s Q\npauseQueue %[1]s Q", broker)
	c.addStep()
	c.add("run %s\npauseQueue %s Q off", c.pick("1s", "30s"), broker)
}

// addStop stops a broker that the others do not need to reach each other.
func (c *churn) addStop() {
	all, last := c.brokers, len(c.brokers)-1
	c.closeAll()
	c.add("run 2s\nstop %s\nrun 20s", all[last])
	c.brokers = all[:last]
	c.addStep()
	c.brokers = all
	c.add("run 20s\nstart %s\nrun 40s", all[last])
}

func (c *churn) add(format string, args ...any) {
	c.lines = append(c.lines, fmt.Sprintf(format, args...))
}

func (c *churn) pick(from ...string) string { return from[c.random.IntN(len(from))] }

func (c *churn) addNetwork() {
	c.brokers = []string{"a", "b", "c", "d"}[:2+c.random.IntN(3)]
	shape := c.pick("mesh", "line", "ring", "hub")
	brokerOptions := c.settings
	if shape == "hub" {
		brokerOptions += c.pick("", " hubLinks=2")
	}
	for _, name := range c.brokers {
		c.add("broker %s roamingClients=true%s", name, brokerOptions)
	}
	options := c.pick("", "", " conduit=false", " decrease=true")
	if c.isExclusive && options == " decrease=true" { // each broker would prefer its own consumer
		options = ""
	}
	if shape == "mesh" { // elsewhere, one hop would not reach every consumer
		// A messageTTL would strand the messages that a closed consumer leaves behind.
		options += c.pick("", " consumerTTL=1 messageTTL=-1")
	}
	for j, to := range c.brokers {
		for i, from := range c.brokers[:j] {
			if areLinked(shape, i, j, len(c.brokers)) {
				c.addLink(from, to, options)
			}
		}
	}
	c.add("run 5s")
}

// areLinked reports whether a shape of n brokers has a link between the brokers i < j.
func areLinked(shape string, i, j, n int) bool {
	switch shape {
	case "line":
		return j == i+1
	case "ring":
		return j == i+1 || j-i == n-1
	case "hub":
		return i == 0
	}
	return true
}

func (c *churn) addLink(from, to, options string) {
	if c.random.IntN(3) == 0 {
		c.add("link %s->%s%s", from, to, options)
		c.add("link %s->%s%s", to, from, options)
	} else {
		c.add("link %s=%s%s", to, from, options)
	}
	c.links = append(c.links, from+"-"+to)
	c.add("delay %s-%s by=%s", from, to, c.pick("1ms", "5ms", "20ms", "50ms"))
}

func (c *churn) addConsumer() {
	name := fmt.Sprint("C", c.consumers)
	c.consumers++
	c.open = append(c.open, name)
	options := c.pick("", " prefetch=1", " prefetch=5", " poll=20ms") +
		c.pick("", " work=20ms", " work=200ms")
	if c.isExclusive {
		options += " exclusive"
	}
	c.add("sub %s Q as %s%s", c.pick(c.brokers...), name, options)
}

func (c *churn) addStep() {
	if len(c.open) > 0 && c.random.IntN(2) == 0 {
		i := c.random.IntN(len(c.open))
		c.add("close %s", c.open[i])
		c.open = slices.Delete(c.open, i, i+1)
	}
	if c.random.IntN(2) == 0 {
		c.addConsumer()
	}
	var through []string
	for range 1 + c.random.IntN(3) {
		through = append(through, c.pick(c.brokers...))
	}
	options := c.pick(" groups=1", " groups=4", " fresh=3")
	if c.isExclusive {
		options = c.pick("", options)
	}
	options += c.pick("", "", " commit=3")
	c.add("pool %s Q n=%d%s", strings.Join(through, ","), 1+c.random.IntN(15), options)
}

// check plays the script, and returns the first broken rule.
func (c *churn) check() error {
	s := script.New(script.Options{})
	if _, err := s.Play(c.lines[0]); err != nil { // it creates the world
		return err
	}
	ledger := s.World().Ledger()
	turns := map[*sim.Delivery]int{} // several deliveries may have the same time
	ledger.OnDeliver(func(d *sim.Delivery) { turns[d] = len(turns) })
	out, err := s.Play(strings.Join(c.lines[1:], "\n"))
	if err != nil {
		return err
	}
	if slices.Contains(c.lines, "guarantees") && !strings.Contains(out, "the guarantees hold") {
		return fmt.Errorf("the checkers say: %s", out)
	}
	previous := map[string]int{} // by group
	for n, h := range ledger.Order {
		if len(h.Deliveries) == 0 {
			return fmt.Errorf("m%d has not arrived", n)
		}
		group := h.Group
		if group == "" && c.hasUngrouped {
			continue
		}
		if c.isExclusive {
			group = ""
		}
		if before, ok := previous[group]; ok {
			earlier := ledger.Order[before].Deliveries[0]
			if later := h.Deliveries[0]; turns[later] < turns[earlier] {
				return fmt.Errorf("%s got m%d at %v, before %s got m%d at %v",
					later.Application, n, later.At, earlier.Application, before, earlier.At)
			}
		}
		previous[group] = n
	}
	if notes := s.World().Notes(); len(notes) > 0 {
		return fmt.Errorf("the world notes: %v", notes)
	}
	return nil
}

func TestGroupsKeepAPoolsOrderWhileConsumersComeAndGo(t *testing.T) { playChurns(t, newChurn) }

func TestGroupsKeepTheirOrderWithBacklogsAndSendGrants(t *testing.T) {
	playChurns(t, newMixedChurn)
}

func TestGroupsKeepTheirOrderInBacklogsThatConsumersSearch(t *testing.T) {
	playChurns(t, newSearchedChurn)
}

func TestGroupsKeepTheirOrderInFullQueues(t *testing.T) { playChurns(t, newFullChurn) }

func playChurns(t *testing.T, write func(seed uint64) *churn) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := write(seed)
			if err := c.check(); err != nil {
				t.Errorf("%v, in this script:\n%s", err, strings.Join(c.lines, "\n"))
			}
		})
	}
}
