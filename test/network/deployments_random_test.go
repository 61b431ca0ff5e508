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

// The answers for --clients.
const (
	noAnswer  = ""
	anyBroker = "any-broker"
	ownBroker = "own-broker"
)

var answers = []string{noAnswer, anyBroker, ownBroker}

// estate is a network with unedited files, in which durable subscribers are deployed and brokers
// are maintained. It plays each step at once, and keeps the account that harm compares with the
// world's ledger (deployments_harm_test.go). All subscribers read the topic news:
//
//	app     is deployed again and again, with a gap or with an overlap
//	steady  is a failover client that reconnects to any broker
//	till    runs on each broker under one client id, and is off for the night; not with any-broker
type estate struct {
	churn
	t      *testing.T
	played *script.Script
	answer string
	// options are those of each subscriber.
	options string
	// spoil, if set, changes the commands, so that a test can see the ledger fail.
	spoil func(commands string) string

	// isOneHopHub means that a spoke's messages and claims reach only the hub, which is a.
	isOneHopHub bool
	peerLinks   []string // the links of z, a broker without subscribers
	isPeerAway  bool
	isImported  bool
	began       time.Duration // of the first step

	instances []*instance // of app, oldest first
	steadyAt  string
	tillIsOff map[string]bool // by broker
	// lastOutage is when the last outage of a broker or a link has ended, or 0.
	lastOutage time.Duration

	sent   int
	wanted map[string][]int // by subscriber
}

// instance is one process of app.
type instance struct {
	name, at       string
	opened, closed time.Duration // closed is 0 while it runs
}

func newEstate(t *testing.T, seed uint64, answer string) *estate {
	e := &estate{t: t, played: script.New(script.Options{}), answer: answer,
		tillIsOff: map[string]bool{}, wanted: map[string][]int{}}
	e.random = rand.New(rand.NewPCG(seed, 11))
	e.options = "durable=s" + e.pick("", " ack=transacted rejectsMarked")
	e.isImported = e.random.IntN(4) == 0
	e.do("world seed=%d", seed)
	return e
}

// run plays the steps of the seed, and ends with all brokers and subscribers connected.
func (e *estate) run() *estate {
	e.addBrokers()
	e.addSubscribers()
	steps := []func(){e.publish, e.deploy, e.deploy, e.failOver, e.switchTill}
	if e.random.IntN(3) > 0 {
		steps = append(steps, e.restart, e.restartDuringCopy, e.switchPeer, e.rebuildPeer)
	}
	// A subscription that has moved is forwarded for ten minutes, and its history lasts for twenty.
	// Simulating that time costs more than all steps, so only some runs have such a pause.
	const length = 8
	pauseAt := e.random.IntN(16 * length)
	for i := range length {
		steps[e.random.IntN(len(steps))]()
		if i == pauseAt {
			e.do("run 25m")
		}
	}
	e.heal()
	return e
}

// do plays commands, which are separated by "; ", and returns their output.
func (e *estate) do(format string, args ...any) string {
	e.add(strings.ReplaceAll(format, "; ", "\n"), args...)
	text := e.lines[len(e.lines)-1]
	if e.spoil != nil {
		text = e.spoil(text)
	}
	out, err := e.played.Play(text)
	if err != nil {
		e.t.Fatalf("%v, in this script:\n%s", err, strings.Join(e.lines, "\n"))
	}
	return out
}

func (e *estate) now() time.Duration { return e.played.World().Now() }

func (e *estate) brokerOptions() string {
	if e.answer == noAnswer {
		return ""
	}
	return " clients=" + e.answer
}

func (e *estate) addBrokers() {
	shape := e.pick("pair", "one-way mesh", "duplex mesh", "hub")
	e.brokers = []string{"a", "b", "c"}
	e.links = []string{"a-b", "b-c", "c-a"}
	switch shape {
	case "pair":
		e.brokers = e.brokers[:2]
		e.links = e.links[:1]
	case "hub":
		e.brokers = append(e.brokers, "d")
		e.links = []string{"b-a", "c-a", "d-a"}
	}
	for _, name := range e.brokers {
		if shape != "hub" || name == "a" {
			e.peerLinks = append(e.peerLinks, "z-"+name)
		}
	}
	options := e.brokerOptions()
	if e.isImported {
		options = " activemq"
	}
	for _, name := range append(slices.Clone(e.brokers), "z") {
		e.do("broker %s%s", name, options)
	}
	// A TTL of 1 stands for --one-hop, which any-broker overrides. ActiveMQ needs it in a loop.
	ttl := e.pick("", " ttl=1")
	if shape != "hub" && e.isImported {
		ttl = " ttl=1"
	} else if shape == "hub" && e.answer == anyBroker {
		ttl = ""
	}
	e.isOneHopHub = shape == "hub" && ttl != ""
	e.addLinks(shape == "one-way mesh", ttl)
	e.do("run 5s")
}

func (e *estate) addLinks(isOneWay bool, ttl string) {
	connectors := []string{"all"}
	if e.random.IntN(3) == 0 {
		connectors = []string{"queues excluded=(topic://>)", "topics excluded=(queue://>)"}
	}
	for _, link := range slices.Concat(e.links, e.peerLinks) {
		from, to, _ := strings.Cut(link, "-")
		e.do("delay %s by=%s", link, e.pick("0s", "5ms", "50ms"))
		for _, i := range e.random.Perm(len(connectors)) {
			options := connectors[i] + ttl + " maxReconnectDelay=2000"
			if isOneWay {
				e.do("link %s->%s name=%[2]s-%s; link %[2]s->%[1]s name=%[1]s-%[3]s", from, to, options)
			} else {
				e.do("link %s=%s name=%[2]s-%s", from, to, options)
			}
		}
	}
}

func (e *estate) addSubscribers() {
	e.startInstance(e.pick(e.brokers...))
	e.do("run 2s")
	if e.isImported {
		e.migrate()
	}
	e.began = e.now()
	e.steadyAt = e.pick(e.brokers...)
	e.do("sub %s topic://news as steady %s failover", e.steadyAt, e.options)
	for _, at := range e.tills() {
		e.startTill(at)
	}
	e.do("sub z WORK as worker stays; run 10s")
}

// migrate lets app leave a subscription on a second ActiveMQ broker, and replaces all brokers.
func (e *estate) migrate() {
	e.stopInstance(e.app())
	e.startInstance(e.brokerForApp())
	e.do("run 2s")
	e.publishOn("a")
	e.do("run 2s")
	for _, name := range append(slices.Clone(e.brokers), "z") {
		e.do("reconfigure %s%s; run 10s", name, e.brokerOptions())
	}
	e.do("run 20s")
}

// tills returns the brokers that have a till.
func (e *estate) tills() []string {
	if e.answer == anyBroker {
		return nil
	}
	return e.brokers
}

func (e *estate) startTill(at string) {
	e.do("sub %s topic://news as till-%[1]s id=till %s stays", at, e.options)
}

func (e *estate) switchTill() {
	at := e.pick(e.brokers...)
	if !slices.Contains(e.tills(), at) {
		return
	}
	if e.tillIsOff[at] {
		e.startTill(at)
	} else {
		e.do("close till-%s", at)
	}
	e.tillIsOff[at] = !e.tillIsOff[at]
	e.do("run 1s")
	e.publish()
}

func (e *estate) app() *instance { return e.instances[len(e.instances)-1] }

func (e *estate) brokerForApp() string {
	if e.answer == ownBroker {
		return e.app().at
	}
	return e.pick(e.brokers...)
}

func (e *estate) startInstance(at string) {
	x := &instance{name: fmt.Sprint("app", len(e.instances)), at: at, opened: e.now()}
	e.instances = append(e.instances, x)
	e.do("sub %s topic://news as %s id=app %s stays", at, x.name, e.options)
}

func (e *estate) stopInstance(x *instance) {
	e.do("close %s", x.name)
	x.closed = e.now()
}

// deploy replaces the instance of app. The new one tries again for as long as it is refused.
func (e *estate) deploy() {
	old := e.app()
	if e.random.IntN(2) == 0 {
		e.startInstance(e.brokerForApp())
		e.do("run %s", e.pick("20ms", "12s"))
		e.publishAndRun(e.pick("10ms", "3s"))
		e.stopInstance(old)
	} else {
		e.publishAndRun(e.pick("10ms", "3s"))
		e.stopInstance(old)
		e.publishAndRun(e.pick("10ms", "3s"))
		e.startInstance(e.brokerForApp())
	}
	e.do("run %s", e.pick("4s", "30s"))
}

func (e *estate) failOver() {
	e.do("kill steady")
	e.publishAndRun("3s")
	e.moveSteady()
	e.do("run %s", e.pick("300ms", "4s"))
}

func (e *estate) moveSteady() {
	e.steadyAt = e.pick(e.brokers...)
	e.do("failover steady %s", e.steadyAt)
}

func (e *estate) publish() {
	e.do("run 4s")
	e.publishOn(e.publisher(), "app", "steady")
	e.do("run 7s")
}

// publishAndRun publishes while subscribers may be changing their brokers. Between the spokes of a
// hub with --one-hop, nothing follows a subscriber.
func (e *estate) publishAndRun(length string) {
	if e.isOneHopHub {
		e.publishOn("a")
	} else {
		e.publishOn(e.publisher(), "app", "steady")
	}
	e.do("run %s", length)
}

func (e *estate) publisher() string {
	if e.isOneHopHub {
		return "a"
	}
	return e.pick(e.brokers...)
}

// publishOn publishes messages that some subscribers must get, besides the tills.
func (e *estate) publishOn(at string, subscribers ...string) {
	if e.began > 0 {
		for _, till := range e.tills() {
			subscribers = append(subscribers, "till-"+till)
		}
	}
	e.send(at, "topic://news body=2000", 1+e.random.IntN(5), subscribers...)
}

func (e *estate) send(at, what string, n int, receivers ...string) {
	e.do("send %s %s n=%d", at, what, n)
	for _, name := range receivers {
		for i := range n {
			e.wanted[name] = append(e.wanted[name], e.sent+i)
		}
	}
	e.sent += n
}

func (e *estate) restart() {
	e.restartBroker(e.pick(e.brokers...))
	e.publish()
}

func (e *estate) restartBroker(at string) {
	if e.random.IntN(2) == 0 {
		e.do("crash %s; run 5s; start %[1]s; run 10s", at)
	} else {
		e.stop(at)
		e.do("run 5s; start %s; run 10s", at)
	}
	e.lastOutage = e.now()
	if e.steadyAt == at {
		e.moveSteady()
		e.do("run 4s")
	}
}

// stop stops a broker cleanly, which takes longer while a slow link has messages.
func (e *estate) stop(at string) {
	e.do("stop %s; run 2s", at)
	for !strings.HasSuffix(e.do("state %s WORK", at), " is down\n") {
		e.do("run 5s")
	}
}

// restartDuringCopy restarts one of two brokers while app's backlog crosses slow links.
func (e *estate) restartDuringCopy() {
	old := e.app()
	e.stopInstance(old)
	for range 5 {
		e.publishAndRun("1s")
	}
	for _, link := range e.links {
		e.do("bandwidth %s bytes=8000 buffer=4000", link)
	}
	e.startInstance(e.brokerForApp())
	e.do("run %dms", 200+e.random.IntN(4000))
	e.restartBroker(e.pick(old.at, e.app().at))
	for _, link := range e.links {
		e.do("bandwidth %s bytes=0", link)
	}
	e.do("run 30s")
}

// switchPeer stops z until the next call, or until the end of the run.
func (e *estate) switchPeer() {
	if e.isPeerAway {
		e.do("start z; run 10s")
	} else {
		e.stop("z")
	}
	e.isPeerAway = !e.isPeerAway
	e.lastOutage = e.now()
}

// rebuildPeer lets z die while messages are on its link, and return with an empty store.
func (e *estate) rebuildPeer() {
	if e.isPeerAway {
		return
	}
	for _, link := range e.peerLinks {
		e.do("cut %s noticed=20s", link)
	}
	e.send("a", "WORK", 5, "worker")
	e.do("run 1s; crash z; run %s", e.pick("1s", "30s"))
	for _, link := range e.peerLinks {
		e.do("heal %s", link)
	}
	e.do("start z empty; run 30s")
	e.lastOutage = e.now()
}

// heal ends the outages, and connects all subscribers.
func (e *estate) heal() {
	if e.isPeerAway {
		e.switchPeer()
	}
	for _, at := range e.tills() {
		if e.tillIsOff[at] {
			e.startTill(at)
		}
	}
	e.do("run 40s")
}
