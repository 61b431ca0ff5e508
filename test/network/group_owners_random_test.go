package network

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
)

// ownersRun plays a script with default settings, in which message groups are sent to any broker
// while workers come and go. The names of its groups say what it requires of them:
//
//	one...   one consumer at a time, and the order of each sender
//	any...   only that nothing is lost, because a link was down, or a TTL separates the workers
type ownersRun struct {
	churn
	t      *testing.T
	script *script.Script
	played int // lines

	// isOneHopHub means that the brokers are a hub, a, and spokes that cannot reach each other.
	isOneHopHub bool
	brokerOf    map[string]string        // by worker
	closedAt    map[string]time.Duration // by worker
	outagesAt   []time.Duration          // each begins new groups
	deliveries  []*sim.Delivery
}

func newOwnersRun(t *testing.T, seed uint64) *ownersRun {
	r := &ownersRun{random: rand.New(rand.NewPCG(seed, 5)), t: t,
		script: script.New(script.Options{}), brokerOf: map[string]string{},
		closedAt: map[string]time.Duration{}}
	r.add("world seed=%d%s", seed, r.pick("", " jitter=5ms diskJitter=5ms"))
	r.play()
	r.script.World().Ledger().OnDeliver(func(d *sim.Delivery) {
		r.deliveries = append(r.deliveries, d)
	})
	return r
}

// playOwnersRun plays a seed. setting is an option of all brokers, or "".
func playOwnersRun(t *testing.T, seed uint64, setting string) *ownersRun {
	r := newOwnersRun(t, seed)
	r.addShape(setting)
	r.add("run 5s")
	if r.isOneHopHub { // a spoke's worker leaves messages behind, which only the hub can draw back
		r.add("sub a Q as resident stays %s", r.pick("", "prefetch=1 work=20ms"))
	}
	steps := []func(){r.send, r.send, r.send, r.send, r.openWorker, r.openWorker, r.openWorker,
		r.closeWorker, r.closeWorker, r.outage}
	for range 30 {
		steps[r.random.IntN(len(steps))]()
		r.add("run %s", r.pick("0s", "0s", "3ms", "30ms", "300ms", "2s", "35s"))
	}
	r.openWorker()
	r.add("run 3m")
	r.play()
	return r
}

// playBarriersRun plays a seed in which TTLs, lists, permissions, policies and other kinds of
// broker keep messages from their groups' consumers. Each broker has a worker that stays.
func playBarriersRun(t *testing.T, seed uint64) *ownersRun {
	r := newOwnersRun(t, seed)
	r.brokers = []string{"a", "b", "c", "d"}
	for _, name := range r.brokers {
		r.add("broker %s%s", name, r.pick("", "", "", "", " replay=false", " policy.networkGroupLease=0",
			" activemq", " rights=(reader:r:Q,writer:w:Q,reader:rwa:topic://>,writer:rwa:topic://>)"))
	}
	for j, to := range r.brokers {
		for _, from := range r.brokers[:j] {
			if r.random.IntN(4) == 0 {
				continue
			}
			r.add("delay %s-%s by=%s", from, to, r.pick("0s", "5ms", "50ms"))
			r.add("link %s name=%s%s%s%s", r.pick(from+"="+to, to+"="+from, from+"->"+to, to+"->"+from),
				from, to, r.pick("", " ttl=1", " ttl=1", " ttl=2", " consumerTTL=3 messageTTL=1"),
				r.pick("", "", "", "", " excluded=(Q)", " static=(Q)", " userName=reader",
					" remoteUserName=writer", " remoteUserName=reader"))
		}
	}
	r.add("run 5s")
	for _, at := range r.brokers {
		r.add("sub %s Q as resident-%[1]s prefetch=5", at)
	}
	for range 20 {
		r.add("send %s Q n=6 groups=3 every=10ms", r.pick(r.brokers...))
		[]func(){r.openWorker, r.closeWorker}[r.random.IntN(2)]()
		r.add("run %s", r.pick("0s", "30ms", "300ms", "5s"))
	}
	for len(r.open) > 0 {
		r.closeWorker()
	}
	r.add("run %s", longestGroupWait)
	r.play()
	return r
}

// longestGroupWait covers a lease and the waits for a route, but not the 20 s after which a group
// gives up on an earlier message.
const longestGroupWait = 18 * time.Second

func (r *ownersRun) play() {
	_, err := r.script.Play(strings.Join(r.lines[r.played:], "\n"))
	if err != nil {
		r.t.Fatalf("%v, in this script:\n%s", err, strings.Join(r.lines, "\n"))
	}
	r.played = len(r.lines)
}

func (r *ownersRun) addShape(setting string) {
	shape := r.pick("pair", "mesh", "mesh", "hub", "hub")
	r.brokers = []string{"a", "b", "c"}
	r.links = []string{"a-b", "b-c", "c-a"}
	switch shape {
	case "pair":
		r.brokers = r.brokers[:2]
		r.links = r.links[:1]
	case "hub":
		r.brokers = append(r.brokers, "d")
		r.links = []string{"b-a", "c-a", "d-a"}
		setting += r.pick("", " hubLinks=2")
	}
	for _, name := range r.brokers {
		r.add("broker %s%s", name, setting)
	}
	ttl := r.pick("", " ttl=1")
	r.isOneHopHub = shape == "hub" && ttl != ""
	options := ttl + r.pick("", "", " decrease=true", " conduit=false") + " maxReconnectDelay=2000"
	isDuplex := r.random.IntN(2) == 0
	for _, link := range r.links {
		from, to, _ := strings.Cut(link, "-")
		r.add("delay %s by=%s", link, r.pick("0s", "5ms", "50ms"))
		if isDuplex {
			r.add("link %s=%s name=%[2]s%s", from, to, options)
		} else {
			r.add("link %s->%s name=%[2]s%s", from, to, options)
			r.add("link %s->%s name=%[2]s%s", to, from, options)
		}
	}
}

// send sends the same groups to several brokers at once.
func (r *ownersRun) send() {
	name := fmt.Sprint("one", len(r.outagesAt), r.pick("x", "y", "z", fmt.Sprint("new", len(r.lines))))
	for range 1 + r.random.IntN(3) {
		at := r.pick(r.brokers...)
		group := name
		if r.isOneHopHub { // only the messages of one broker can all reach the same workers
			group = r.pick(name+at, name+at, "any")
		}
		r.add("send %s Q n=%s group=%s%s as P%[1]s", at, r.pick("1", "3", "12"), group,
			r.pick("", " every=10ms"))
	}
}

func (r *ownersRun) openWorker() {
	name := fmt.Sprint("W", len(r.brokerOf))
	r.brokerOf[name] = r.pick(r.brokers...)
	r.open = append(r.open, name)
	r.add("sub %s Q as %s%s%s", r.brokerOf[name], name,
		r.pick("", " prefetch=1", " prefetch=5", " poll=20ms"), r.pick("", " work=20ms", " work=200ms"))
}

func (r *ownersRun) closeWorker() {
	if len(r.open) > 0 {
		r.close(r.pick(r.open...))
	}
}

func (r *ownersRun) close(worker string) {
	r.play()
	r.closedAt[worker] = r.script.World().Now()
	r.open = slices.DeleteFunc(r.open, func(name string) bool { return name == worker })
	r.add("close %s", worker)
}

// outage sends groups while a link or a broker is down. The earlier groups may be split by it too.
func (r *ownersRun) outage() {
	r.add("run 1s")
	r.play()
	r.outagesAt = append(r.outagesAt, r.script.World().Now())
	up, end := r.brokers, ""
	if link := r.pick(r.links...); r.random.IntN(2) == 0 {
		r.add("cut %s", link)
		end = "heal " + link
	} else {
		down := r.pick(r.brokers...)
		for _, worker := range slices.Clone(r.open) {
			if r.brokerOf[worker] == down {
				r.close(worker)
			}
		}
		r.add("run 500ms\n%s %s", r.pick("stop", "crash"), down)
		up = slices.DeleteFunc(slices.Clone(up), func(name string) bool { return name == down })
		end = "start " + down
	}
	for _, at := range up {
		r.add("send %s Q n=3 group=any as P%[1]s", at)
	}
	r.add("run %s\n%s\nrun 15s", r.pick("8s", "20s"), end)
}

// missing returns the messages that have not arrived.
func (r *ownersRun) missing() (all []string) {
	for n, h := range r.script.World().Ledger().Order {
		if len(h.Deliveries) == 0 {
			all = append(all, fmt.Sprintf("m%d of group %s has not arrived", n, h.Group))
		}
	}
	return all
}

// faults returns what is missing, and which groups had two consumers or lost their order.
func (r *ownersRun) faults() []string {
	all := r.missing()
	last := map[string]*sim.Delivery{} // by group
	lastOfSender := map[string]int64{} // by group and broker
	for _, d := range r.deliveries {
		h := d.History
		hadOutage := slices.ContainsFunc(r.outagesAt, func(at time.Duration) bool {
			return h.Sent <= at && at <= d.At
		})
		if h.Group == "any" || hadOutage {
			continue
		}
		if before := last[h.Group]; before != nil && before.Application != d.Application {
			if at, isClosed := r.closedAt[before.Application]; !isClosed || d.At < at {
				all = append(all, fmt.Sprintf("group %s has two consumers: %s got %v at %v, after %s",
					h.Group, d.Application, h, d.At, before.Application))
			}
		}
		last[h.Group] = d
		sender := fmt.Sprint(h.Group, h.ID.Producer)
		if d == h.Deliveries[0] && h.ID.Sequence < lastOfSender[sender] {
			all = append(all, fmt.Sprintf("group %s is out of order: %s got %v at %v", h.Group,
				d.Application, h, d.At))
		}
		lastOfSender[sender] = max(lastOfSender[sender], h.ID.Sequence)
	}
	w := r.script.World()
	w.Run(time.Minute)
	if at, command := w.LastBridgeCommand(); at > w.Now()-time.Minute {
		all = append(all, fmt.Sprintf("the idle brokers exchange %+v", command))
	}
	return append(all, w.Notes()...)
}

func TestAGroupHasOneConsumerWithDefaultSettings(t *testing.T) {
	checkOwnersRuns(t, func(t *testing.T, seed uint64) (*ownersRun, []string) {
		r := playOwnersRun(t, seed, "")
		return r, r.faults()
	})
}

func TestNoMessageWaitsForAConsumerOutOfItsReach(t *testing.T) {
	checkOwnersRuns(t, func(t *testing.T, seed uint64) (*ownersRun, []string) {
		r := playBarriersRun(t, seed)
		return r, r.missing()
	})
}

func checkOwnersRuns(t *testing.T, play func(*testing.T, uint64) (r *ownersRun, faults []string)) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			if r, faults := play(t, seed); len(faults) > 0 {
				t.Errorf("%s\nin this script:\n%s", strings.Join(faults, "\n"), strings.Join(r.lines, "\n"))
			}
		})
	}
}

// Without a lease, each broker chooses a consumer, which shows that the check can fail.
func TestTheRunsWithGroupsFindTwoConsumersWithoutALease(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		r := playOwnersRun(t, seed, " policy.networkGroupLease=0")
		if strings.Contains(strings.Join(r.faults(), "\n"), "has two") {
			return
		}
	}
	t.Error("no group had two consumers")
}
