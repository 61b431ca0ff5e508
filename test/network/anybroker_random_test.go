package network

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/script"
)

// anyBrokerRun is a script with default settings, whose clients use any broker. It keeps its own
// account of what each client must get.
type anyBrokerRun struct {
	churn
	// usable are the brokers between which the TTLs let every message pass.
	usable []string
	// others are the further spokes of a hub whose TTL is 1, until the service has been on the hub.
	others []string

	sent    int              // messages of JMS clients, which are numbered in order
	wanted  map[string][]int // by the name of the client
	isUp    bool             // the service has a consumer
	resends int              // senders that have failed over

	moverAt map[string]string // the brokers of the durable subscribers that move
	// hasSecrets means that the bridges may not carry the topic secret.
	hasSecrets bool
	// hasOutage means that a broker or a link has failed since the subscribers began.
	hasOutage bool
}

const serviceQueue = "Consumer.billing.VirtualTopic.Orders"

// bridgePermissions leave out only the topic secret.
const bridgePermissions = "net:rwa:>,net:rwa:topic://ActiveMQ.Advisory.>,net:rwa:topic://news," +
	"net:rwa:topic://VirtualTopic.>,net:rwa:topic://prices.>"

// newAnyBrokerRun writes the script of a seed. kind is an option of all brokers, or "".
func newAnyBrokerRun(seed uint64, kind string) *anyBrokerRun {
	r := beginAnyBrokerRun(seed, kind)
	r.addSteps(r.moveService, r.publishOrders, r.publishOrders, r.publishToTills,
		r.failOver, r.restart, r.cut, r.moveSubscriber, r.moveSubscriber, r.publishNews)
	return r
}

// beginAnyBrokerRun writes the brokers and the clients of a seed.
func beginAnyBrokerRun(seed uint64, kind string) *anyBrokerRun {
	r := &anyBrokerRun{random: rand.New(rand.NewPCG(seed, 4)),
		wanted: map[string][]int{}, moverAt: map[string]string{}}
	r.add("world seed=%d", seed)
	r.addShape(kind)
	r.add("run 5s")
	r.addResidents()
	r.addSubscribers()
	return r
}

// addSteps ends the script with a random sequence of some steps.
func (r *anyBrokerRun) addSteps(steps ...func()) {
	for range 18 {
		steps[r.random.IntN(len(steps))]()
	}
	if !r.isUp {
		r.moveService()
	}
	r.add("run 25m") // a subscription that has moved is forwarded for ten minutes
}

func (r *anyBrokerRun) addShape(kind string) {
	shape := r.pick("pair", "one-way mesh", "duplex mesh", "hub")
	r.brokers = []string{"a", "b", "c"}
	r.links = []string{"a-b", "b-c", "c-a"}
	switch shape {
	case "pair":
		r.brokers = r.brokers[:2]
		r.links = r.links[:1]
	case "hub":
		r.brokers = append(r.brokers, "d")
		r.links = []string{"b-a", "c-a", "d-a"}
	}
	guard := r.pick("", "list", "permissions")
	r.hasSecrets = guard != ""
	for _, name := range r.brokers {
		if guard == "permissions" {
			r.add("broker %s%s rights=(%s)", name, kind, bridgePermissions)
		} else {
			r.add("broker %s%s", name, kind)
		}
	}
	ttl := r.pick("", " ttl=1")
	r.usable = r.brokers
	if shape == "hub" && ttl != "" {
		r.usable = r.brokers[:2]
		r.others = r.brokers[2:]
	}
	options := ttl + r.pick("", " decrease=true") + " maxReconnectDelay=2000"
	switch guard {
	case "list":
		options += " excluded=(topic://secret" + r.pick("", ",topic://VirtualTopic.>") + ")"
	case "permissions":
		options += " userName=net"
	}
	for _, link := range r.links {
		from, to, _ := strings.Cut(link, "-")
		r.add("delay %s by=%s", link, r.pick("0s", "5ms", "50ms"))
		if shape == "one-way mesh" {
			r.add("link %s->%s name=%[2]s%s", from, to, options)
			r.add("link %s->%s name=%[2]s%s", to, from, options)
		} else {
			r.add("link %s=%s name=%[2]s%s", from, to, options)
		}
	}
}

// addResidents adds the clients that never move: a worker, and a till that has the same client id
// and subscription name on each broker. The service begins while one broker is down.
func (r *anyBrokerRun) addResidents() {
	for _, at := range r.brokers {
		r.add("sub %s WORK as worker-%[1]s stays", at)
		r.add("sub %s topic://prices.%[1]s as till-%[1]s id=till durable=s stays", at)
		r.wanted["till-"+at] = nil
	}
	r.add("run 2s")
	at := r.random.IntN(len(r.usable))
	absent := r.usable[(at+1)%len(r.usable)]
	r.add("stop %s", absent)
	r.add("run 10s")
	r.startService(r.usable[at])
	r.add("run 2s\nclose service\nrun 2s")
	r.add("start %s\nrun 10s", absent)
}

func (r *anyBrokerRun) send(at, to string, clients ...string) {
	n := 1 + r.random.IntN(5)
	r.add("send %s %s n=%d", at, to, n)
	for _, client := range clients {
		for i := range n {
			r.wanted[client] = append(r.wanted[client], r.sent+i)
		}
	}
	r.sent += n
	r.add("run 7s")
}

func (r *anyBrokerRun) startService(at string) {
	r.add("sub %s %s as service stays", at, serviceQueue)
	if at == "a" {
		r.others = nil
	}
}

func (r *anyBrokerRun) moveService() {
	if r.isUp {
		r.add("close service")
	} else {
		r.startService(r.pick(r.usable...))
	}
	r.isUp = !r.isUp
	r.add("run 2s")
}

func (r *anyBrokerRun) publishOrders() {
	r.send(r.pick(r.usable...), "topic://VirtualTopic.Orders", "service")
}

func (r *anyBrokerRun) publishToTills() {
	at := r.pick(r.brokers...)
	r.send("a", "topic://prices."+at, "till-"+at)
}

// failOver lets a sender lose its confirmations, and repeat its sends on any broker.
func (r *anyBrokerRun) failOver() {
	r.resends++
	r.add("send %s WORK n=4 failover as sender%d", r.pick(r.usable...), r.resends)
	r.add("lose sender%d after=%dus", r.resends, 500+r.random.IntN(3000))
	r.add("run %s", r.pick("10ms", "500ms"))
	r.add("send %s WORK failover as sender%d", r.pick(r.usable...), r.resends)
	for i := range 5 {
		r.wanted["workers"] = append(r.wanted["workers"], r.sent+i)
	}
	r.sent += 5
	r.add("run 7s")
}

// restart publishes as soon as the broker has started.
func (r *anyBrokerRun) restart() {
	r.hasOutage = true
	at := r.pick(r.usable...)
	r.add("%s %s\nrun 5s", r.pick("stop", "crash"), at)
	others := slices.DeleteFunc(slices.Clone(r.usable), func(b string) bool { return b == at })
	for _, mover := range movers {
		if r.moverAt[mover] == at {
			r.sendNews(r.pick(others...))
			r.move(mover, r.pick(others...))
		}
	}
	r.add("run 5s\nstart %s", at)
	if r.random.IntN(2) == 0 {
		r.sendNews(at)
	}
	r.send(at, "topic://VirtualTopic.Orders", "service")
}

func (r *anyBrokerRun) cut() {
	r.hasOutage = true
	link := r.pick(r.links...)
	r.add("cut %s", link)
	r.publishOrders()
	r.publishToTills()
	r.publishNews()
	r.moveDuringCut()
	r.add("heal %s\nrun 10s", link)
}

// faults plays the script, and returns what the clients have missed or have got in excess.
func (r *anyBrokerRun) faults(t *testing.T) (all []string) {
	s := script.New(script.Options{})
	play := func(text string) string {
		out, err := s.Play(text)
		if err != nil {
			t.Fatalf("%v, in this script:\n%s", err, strings.Join(r.lines, "\n"))
		}
		return out
	}
	play(strings.Join(r.lines, "\n"))
	for client, wanted := range r.wanted {
		names := client
		if client == "workers" {
			names = "worker-" + strings.Join(r.brokers, " worker-")
		}
		for _, n := range numbersIn(play("unflagged " + names)) {
			all = append(all, fmt.Sprintf("%s: m%d is repeated without the flag", client, n))
		}
		got := numbersIn(play("got " + names))
		slices.Sort(got)
		if got = slices.Compact(got); !slices.Equal(got, wanted) {
			all = append(all, fmt.Sprintf("%s: got %v in excess, and misses %v", client,
				onlyIn(got, wanted), onlyIn(wanted, got)))
		}
	}
	if !r.hasOutage {
		all = append(all, repeatsOfSubscribers(s.World().Ledger())...)
	}
	for _, at := range r.others {
		if state := play("state " + at + " " + serviceQueue); state != "no such destination\n" {
			all = append(all, at+" has the service's queue, which its messages cannot reach")
		}
	}
	for _, at := range r.brokers {
		if at != r.moverAt["steady"] && strings.Contains(play("durables "+at), " of steady ") {
			all = append(all, "steady: its subscription has stayed behind on "+at)
		}
	}
	s.World().Run(time.Minute)
	if at, last := s.World().LastBridgeCommand(); at > s.World().Now()-time.Minute {
		all = append(all, fmt.Sprintf("the idle brokers exchange %+v", last))
	}
	return all
}

func onlyIn(these, notThose []int) []int {
	return slices.DeleteFunc(slices.Clone(these), func(n int) bool {
		return slices.Contains(notThose, n)
	})
}

func TestClientsMayUseAnyBrokerWithDefaultSettings(t *testing.T) {
	checkAnyBrokerRuns(t, func(seed uint64) *anyBrokerRun { return newAnyBrokerRun(seed, "") })
}

func checkAnyBrokerRuns(t *testing.T, write func(seed uint64) *anyBrokerRun) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := write(seed)
			if faults := r.faults(t); len(faults) > 0 {
				t.Errorf("%s\nin this script:\n%s", strings.Join(faults, "\n"), strings.Join(r.lines, "\n"))
			}
		})
	}
}

// Brokers that behave like ActiveMQ do not serve such clients, so the account must fail.
func TestTheRunsWithDefaultSettingsFindFaultsOnBrokersLikeActiveMQ(t *testing.T) {
	unseen := []string{"service: got", "workers: m", "steady: got", "steady: m", "steady: its",
		"restarted: got", "restarted: m"}
	for seed := uint64(1); seed <= 30 && len(unseen) > 0; seed++ {
		faults := strings.Join(newAnyBrokerRun(seed, " activemq").faults(t), "\n")
		unseen = slices.DeleteFunc(unseen, func(x string) bool { return strings.Contains(faults, x) })
	}
	if len(unseen) > 0 {
		t.Errorf("no run has a fault that begins with %q", unseen)
	}
}
