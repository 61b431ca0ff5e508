package compare

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"hopwire/internal/sim/shipped"
)

// Feature is something that programs may use.
type Feature string

// The subjects of a program.
const (
	Queues    Feature = "queues"
	Wildcards Feature = "wildcards" // consumers of several queues
	Groups    Feature = "groups"
	Exclusive Feature = "exclusive" // consumers with standbys
	Shares    Feature = "shares"    // of workers in new and closed groups
	Topics    Feature = "topics"    // non-durable subscriptions
	Durables  Feature = "durables"  // durable subscriptions
	Virtual   Feature = "virtual"   // the queues of a virtual topic
	Temps     Feature = "temps"
	Scheduled Feature = "scheduled"
	ClientIDs Feature = "ids"   // connects with an id that may be in use
	Rules     Feature = "rules" // composite destinations and mirrors
)

// The variations.
const (
	Polling     Feature = "polling" // prefetch 0
	Selectors   Feature = "selectors"
	Unsubscribe Feature = "unsubscribe" // also by a change of the selector
	TTLs        Feature = "ttls"
	Failover    Feature = "failover" // a client loses its connection, and restores it anywhere
	Silence     Feature = "silence"  // the old broker may not notice a failover
	Resets      Feature = "resets"   // a link breaks and returns between two steps
	Cuts        Feature = "cuts"     // a link stays broken for some steps
	Restarts    Feature = "restarts"
	Outages     Feature = "outages" // a broker stays down for some steps
	Kills       Feature = "kills"   // restarts and outages may begin with a crash

	Transactions Feature = "transactions"
	Expiry       Feature = "expiry"
	Rejecting    Feature = "rejecting" // consumers with maximumRedeliveries=0
	Lists        Feature = "lists"     // connectors have destination lists
	Refusals     Feature = "refusals"  // a user without permissions asks for durable subscriptions
	Files        Feature = "files"     // the settings of the files that Hopwire gives its users
	Hubs         Feature = "hubs"
	Pools        Feature = "pools"     // one thread sends over several connections in turn
	Clocks       Feature = "clocks"    // wrong ones, and messages without a timestamp
	Closing      Feature = "closing"   // groups are closed, or have new names
	Loads        Feature = "loads"     // another queue's backlog keeps a link busy
	Distances    Feature = "distances" // a link has a long delay
	Strict       Feature = "strict"    // see the step network
)

// The events of maintenance.
const (
	Additions   Feature = "additions"
	EarlyStarts Feature = "early" // a broker gets publications as soon as it has started
	EmptyDisks  Feature = "empty"
	Restores    Feature = "restores"
	Retirements Feature = "retirements" // of a dead broker
	HandOvers   Feature = "handovers"
	Switches    Feature = "switches" // roamingClients is turned off and on
)

var (
	subjects = []Feature{Queues, Groups, Topics, Durables, Virtual, Temps, Scheduled, ClientIDs,
		Wildcards, Rules, Exclusive, Shares}
	variations = []Feature{Polling, Selectors, Unsubscribe, TTLs, Silence, Kills,
		Transactions, Expiry, Rejecting, Lists, Refusals, Files, Hubs, EarlyStarts,
		Pools, Clocks, Closing}
	faults = []Feature{Failover, Resets, Cuts, Restarts, Outages, Additions, EmptyDisks, Restores,
		Retirements, HandOvers, Switches}

	// Features lists them all.
	Features = slices.Concat(subjects, variations, faults, []Feature{Loads, Distances, Strict})
)

// generator writes one program. It follows what is open, so that few steps are skipped.
type generator struct {
	topology
	rnd      *rand.Rand
	subjects []Feature
	uses     map[Feature]bool
	program  Program

	clientIDs map[string]string // of the connected applications; "" if the library chooses it
	consumers map[string]string // the application of each open consumer
	temps     []string
	colors    map[string]string // the selector of each durable subscription
	absent    string
	outage    Feature  // for which the broker is down
	backedUp  string   // the broker of the last backup
	isPinned  bool     // roamingClients is off
	names     int      // given so far
	pool      []string // the applications of the last pool
	shares    int      // the steps of that name so far
}

// Generate returns the program of a seed, which uses some of the given features. Those must include
// a subject.
func Generate(seed uint64, allowed []Feature) Program {
	g := &generator{rnd: rand.New(rand.NewPCG(seed, 0xc0_4a7e)), uses: map[Feature]bool{},
		clientIDs: map[string]string{}, consumers: map[string]string{}, colors: map[string]string{}}
	possible := slices.DeleteFunc(slices.Clone(subjects), func(f Feature) bool {
		return !slices.Contains(allowed, f)
	})
	for range 1 + g.rnd.IntN(3) {
		g.subjects = append(g.subjects, pick(g, possible...))
	}
	for _, f := range variations {
		g.uses[f] = slices.Contains(allowed, f) && g.oneIn(2)
	}
	g.uses[Strict] = slices.Contains(allowed, Strict)
	g.uses[Loads] = slices.Contains(allowed, Loads) && seed%4 == 1
	// Over a long delay, a program could last until its scheduled messages are due.
	g.uses[Distances] = slices.Contains(allowed, Distances) && seed%7 == 2 &&
		!slices.Contains(g.subjects, Scheduled)
	var chosen []Feature
	hasFaults := g.oneIn(2)
	for _, f := range faults {
		if slices.Contains(allowed, f) && g.oneIn(2) && hasFaults {
			chosen = append(chosen, f)
		}
	}
	g.network(seed)
	for range 8 + g.rnd.IntN(25) {
		if g.uses[Loads] && len(g.links) > 0 && g.oneIn(8) {
			g.load()
		}
		if len(chosen) > 0 && g.oneIn(7) {
			g.fault(pick(g, chosen...))
		} else {
			g.action()
		}
	}
	if slices.Contains(g.brokers, g.absent) {
		g.endOutage()
	}
	g.add("end", "on="+pick(g, g.brokers...))
	return g.program
}

func pick[T any](g *generator, from ...T) T { return from[g.rnd.IntN(len(from))] }

func (g *generator) oneIn(n int) bool { return g.rnd.IntN(n) == 0 }

// maybe returns a word half of the time, if the program uses a feature.
func (g *generator) maybe(f Feature, word string) string {
	if g.uses[f] && g.oneIn(2) {
		return word
	}
	return ""
}

// always returns a word if the program uses a feature.
func (g *generator) always(f Feature, word string) string {
	if g.uses[f] {
		return word
	}
	return ""
}

// add appends a step, without its empty words.
func (g *generator) add(words ...string) {
	g.program = append(g.program, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
}

func (g *generator) name(prefix string) string {
	g.names++
	return fmt.Sprint(prefix, g.names)
}

func (g *generator) network(seed uint64) {
	shape := cmp.Or(g.maybe(Hubs, "hub"), pick(g, "pair", "line", "triangle", "triangle"))
	s := step{"network", shape, g.maybe(TTLs, "ttl"), g.always(Refusals, "rights"),
		g.always(Files, "file="+pick(g, shipped.Names...)), g.always(Strict, "strict"),
		g.maybe(Lists, pick(g, "lists=excluded", "lists=included"))}
	if slices.Contains(g.subjects, Rules) {
		s = append(s, pick(g, "rules=all", "rules=all", "rules=all", "rules=a"))
	}
	g.topology = topologyOf(s)
	if g.hasWrongClocks() && g.oneIn(2) {
		var clocks []string
		for range g.brokers {
			clocks = append(clocks, pick(g, skews...))
		}
		s = append(s, "clocks="+strings.Join(clocks, ","))
	}
	var delays []string
	for range g.links {
		delays = append(delays, pick(g, "0s", "1ms", "5ms", "20ms", "60ms"))
	}
	if g.uses[Distances] {
		delays[g.rnd.IntN(len(delays))] = pick(g, "400ms", "1200ms")
	}
	g.add(append(s, "delays="+strings.Join(delays, ","), pick(g, "", "jitter=2ms"),
		fmt.Sprint("seed=", seed))...)
}

func (g *generator) fault(f Feature) {
	if len(g.links) == 0 {
		f = Additions // only one broker is left
	}
	broker, late, other := pick(g, g.brokers...), pick(g, "", "late"), "on="+pick(g, g.brokers...)
	switch {
	case g.isPinned || (f == Switches && g.absent == ""):
		g.switchRoaming()
	case f == Failover:
		g.add("failover", g.application(), other, g.maybe(Silence, "silent"), late)
	case slices.Contains(g.links, g.absent):
		g.add("heal", g.absent)
		g.absent = ""
	case g.absent != "":
		g.endOutage()
	case f == Resets:
		g.add("reset", pick(g, g.links...))
	case f == Restarts:
		g.add("restart", broker, g.maybe(Kills, "kill"), late, other)
	case f == Cuts:
		if link := pick(g, g.links...); g.survives(link) {
			g.add("cut", link)
			g.absent = link
		}
	case f == Additions:
		if g.added < maxBrokers {
			broker, _ = g.grow()
			g.start(broker, "add", "delay="+pick(g, "0s", "5ms", "60ms"))
		}
	case f == Restores && g.backedUp == "":
		g.add("backup", broker)
		g.backedUp = broker
	default:
		if f == Restores {
			broker = g.backedUp
			g.backedUp = ""
		}
		if slices.Contains(g.brokers, broker) && g.survives(broker) {
			g.add("stop", broker, g.maybe(Kills, "kill"), late, other)
			g.absent = broker
			g.outage = f
			g.add("wait", pick(g, "10ms", "2s", "2s", "40s"))
		}
	}
}

func (g *generator) endOutage() {
	broker := g.absent
	g.absent = ""
	switch g.outage {
	case Retirements:
		g.add("retire", broker)
		g.remove(broker)
	case HandOvers:
		g.add("handover", broker)
		g.add("start", broker) // if it has messages in queues
		g.remove(broker)
	case EmptyDisks:
		g.start(broker, "start", broker, "empty")
	case Restores:
		g.start(broker, "start", broker, "restored")
	default:
		g.start(broker, "start", broker)
	}
}

// start adds the step that starts a broker. A publisher may then not wait for its links.
func (g *generator) start(broker string, words ...string) {
	early := g.always(EarlyStarts, "early")
	g.add(append(words, early)...)
	if early != "" {
		name := g.name("A")
		g.add("connect", name, "on="+broker)
		g.clientIDs[name] = ""
		g.produce(name, pick(g, g.subjects...))
	}
}

func (g *generator) switchRoaming() {
	g.isPinned = !g.isPinned
	if g.isPinned {
		g.add("roaming off")
	} else {
		g.add("roaming on")
	}
	clear(g.clientIDs)
	clear(g.consumers)
}

// connect connects a new application. If the id is in use, that application is refused.
func (g *generator) connect(id string) (name string) {
	name = g.name("A")
	if id == "" {
		g.add("connect", name, "on="+pick(g, g.brokers...), g.clock())
	} else {
		g.add("connect", name, "on="+pick(g, g.brokers...), "id="+id)
	}
	if id == "" || g.holder(id) == "" {
		g.clientIDs[name] = id
	}
	return name
}

// holder returns the application that is connected with a client id, or "".
func (g *generator) holder(id string) string {
	for name, its := range g.clientIDs {
		if its == id {
			return name
		}
	}
	return ""
}

// application returns a connected application, which may be a new one.
func (g *generator) application() string {
	if len(g.clientIDs) == 0 || g.oneIn(1+len(g.clientIDs)) {
		return g.connect("")
	}
	return pick(g, slices.Sorted(maps.Keys(g.clientIDs))...)
}

func (g *generator) disconnect(name string) {
	g.add("disconnect", name)
	delete(g.clientIDs, name)
	maps.DeleteFunc(g.consumers, func(_, of string) bool { return of == name })
}

func (g *generator) action() {
	open := slices.Sorted(maps.Keys(g.consumers))
	switch n := g.rnd.IntN(20); {
	case n < 2 && len(open) > 0:
		g.add("drain", pick(g, open...))
	case n < 4 && len(open) > 0:
		g.add("receive", pick(g, open...), pick(g, "", "n=2", "n=5"))
	case n < 6 && len(open) > 0:
		name := pick(g, open...)
		if g.maybe(Transactions, "abort") != "" {
			g.add("abort", name, pick(g, "", "n=3"))
		}
		g.add("close", name)
		delete(g.consumers, name)
	case n == 6 && len(g.clientIDs) > 0:
		g.disconnect(pick(g, slices.Sorted(maps.Keys(g.clientIDs))...))
	case n == 7:
		g.add("wait", pick(g, "10ms", "100ms", "2s"))
	case n%2 == 0:
		g.produce(g.application(), pick(g, g.subjects...))
	default:
		g.consume(pick(g, g.subjects...))
	}
}

// topic returns the topic of the subscriptions. With a virtual topic, they share it.
func (g *generator) topic() string {
	if slices.Contains(g.subjects, Virtual) {
		return "topic://VirtualTopic.V"
	}
	return "topic://T"
}

func (g *generator) color() string { return g.maybe(Selectors, pick(g, "color=red", "color=blue")) }

func (g *generator) produce(application string, subject Feature) {
	count := pick(g, "", "n=2", "n=3", "n=8")
	ending := g.maybe(Transactions, pick(g, "commit", "commit", "rollback"))
	send := func(to string) {
		g.add("send", application, to, count, g.color(), ending,
			g.maybe(Expiry, pick(g, "expires=2s", "expires=20s")))
	}
	switch subject {
	case Queues:
		send("queue://Q")
	case Wildcards:
		send(pick(g, "queue://W.a", "queue://W.b"))
	case Groups:
		g.sendToGroups(application, ending)
	case Exclusive:
		g.add("send", g.senders(application), "queue://E", pick(g, "n=2", "n=5", "n=12"), ending)
	case Shares:
		g.share(application)
	case Topics, Durables, Virtual:
		send(g.topic())
	case Rules:
		send(pick(g, "queue://K", "queue://K", "queue://F", "topic://K", "queue://M"))
	case Temps:
		if len(g.temps) > 0 {
			g.add("send", application, pick(g, g.temps...), count)
		}
	case Scheduled:
		g.add("send", application, "queue://S", pick(g, "", "n=3"), "scheduled")
	case ClientIDs:
		g.connect(pick(g, "x", "y"))
	}
}

// skews are the errors of wrong clocks.
var skews = []string{"0s", "50ms", "-50ms", "5s", "1h", "-1h"}

// hasWrongClocks is false in programs whose messages may expire, because expiry needs right clocks.
func (g *generator) hasWrongClocks() bool {
	mayExpire := g.uses[Expiry] && slices.ContainsFunc(g.subjects, func(f Feature) bool {
		return slices.Contains([]Feature{Queues, Wildcards, Topics, Durables, Virtual, Rules}, f)
	})
	return g.uses[Clocks] && !mayExpire
}

// clock returns the option for the clock of a new connection.
func (g *generator) clock() string {
	if !g.hasWrongClocks() {
		return ""
	}
	return pick(g, "", "clock=none", "clock="+pick(g, skews...))
}

// senders returns the application, or a pool that has a connection to each broker.
func (g *generator) senders(application string) string {
	if g.maybe(Pools, "pool") == "" {
		return application
	}
	g.pool = slices.DeleteFunc(g.pool, func(name string) bool {
		_, isConnected := g.clientIDs[name]
		return !isConnected
	})
	if len(g.pool) < 2 {
		for _, broker := range g.brokers {
			name := g.name("A")
			g.add("connect", name, "on="+broker, g.clock())
			g.clientIDs[name] = ""
			g.pool = append(g.pool, name)
		}
	}
	return strings.Join(g.pool, ",")
}

func (g *generator) sendToGroups(application, ending string) {
	amount := pick(g, "n=2 groups=1", "n=7 groups=1", "n=4 groups=2", "n=6 groups=3",
		"n=40 groups=20")
	if slices.Contains(g.subjects, Virtual) && g.oneIn(2) {
		g.add("send", g.senders(application), g.topic(), amount, ending)
		return
	}
	g.add("send", g.senders(application), "queue://G", amount, ending,
		g.maybe(Closing, pick(g, "closes", "fresh", "fresh closes")))
}

// share adds a worker, and then many groups. That takes long, so a program does it only twice.
func (g *generator) share(application string) {
	if g.shares == 2 {
		return
	}
	g.shares++
	g.open(g.connect(""), "queue://P", "listen")
	g.add("share", g.senders(application), "queue://P", fmt.Sprint("groups=", 4*fairSample),
		pick(g, "closes", "closes", "closes", "fresh closes", "fresh"))
}

func (g *generator) consume(subject Feature) {
	switch subject {
	case Queues:
		g.open(g.application(), "queue://Q", g.color(), g.manner())
	case Wildcards:
		g.open(g.application(), "queue://W.*", g.color(), g.manner())
	case Groups:
		g.open(g.application(), "queue://G", g.manner())
	case Exclusive:
		g.open(g.application(), "queue://E", "exclusive", g.manner())
		if g.oneIn(2) {
			g.add("wait", quickNewsTime.String())
		}
	case Shares:
		if g.oneIn(3) { // too many workers would leave each too small a sample
			g.open(g.application(), "queue://P", "listen")
		}
	case Topics:
		g.open(g.application(), g.topic(), g.color())
	case Virtual:
		g.open(g.application(), "queue://Consumer."+pick(g, "X", "X", "Y")+".VirtualTopic.V", g.manner())
	case Durables:
		g.durable()
	case Rules:
		g.open(g.application(), pick(g, "queue://K", "queue://K", "queue://K.copy", "queue://M",
			"topic://K", "topic://T", "topic://Mirror.M"), g.manner())
	case Temps:
		if len(g.temps) > 0 && g.oneIn(3) {
			g.add("delete", pick(g, g.temps...))
			return
		}
		g.temps = append(g.temps, g.name("T"))
		g.add("temporary", g.application(), "as="+g.temps[len(g.temps)-1])
	case Scheduled:
		verb, option, _ := strings.Cut(pick(g, "jobs", "cancel", "cancel", "cancel all"), " ")
		g.add(verb, g.application(), option)
	case ClientIDs:
		if name := g.holder(pick(g, "x", "y")); name != "" {
			g.disconnect(name)
		}
	}
}

// manner returns the options that say how a consumer takes its messages.
func (g *generator) manner() string {
	prefetch := cmp.Or(g.maybe(Polling, "prefetch=0"),
		pick(g, "listen", "listen", "listen prefetch=1", "", "prefetch=2"))
	return prefetch + " " + cmp.Or(g.maybe(Rejecting, "transacted rejectsMarked"),
		g.maybe(Transactions, "transacted"))
}

func (g *generator) open(application string, words ...string) {
	name := g.name("C")
	g.consumers[name] = application
	g.add("consume", application, words[0], "as="+name, strings.Join(words[1:], " "))
}

// durable redeploys a durable subscriber, or uses its connection again.
func (g *generator) durable() {
	id, name := pick(g, "x", "x", "y"), pick(g, "d", "d", "d", "e")
	application := g.holder(id)
	if application != "" && !g.oneIn(4) {
		g.disconnect(application)
		application = ""
	}
	if application == "" {
		if g.maybe(Refusals, "intrude") != "" {
			g.add("intrude", id+"/"+name, "on="+pick(g, g.brokers...), pick(g, "", "own", "unsubscribe"))
		}
		application = g.connect(id)
	}
	color, exists := g.colors[id+name]
	mayEnd := g.uses[Unsubscribe] && g.oneIn(3)
	if mayEnd && g.oneIn(2) {
		g.add("unsubscribe", application, name)
		return
	}
	if !exists || mayEnd {
		color = g.color()
		g.colors[id+name] = color
	}
	g.open(application, g.topic(), "durable="+name, color, g.manner())
}
