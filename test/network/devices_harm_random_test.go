package network

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

// estateRun is a script of MQTT applications on brokers with unedited files, and one answer for
// --clients. It has the applications that suit the answer, and a ledger of the harm done to them.
type estateRun struct {
	churn
	answer  string
	ttl     string
	apps    []*mqttApp
	twins   []*mqttApp
	service *mqttApp // is deployed with overlaps

	published int // the payloads are numbered in order
	days      int // by which the clocks have been advanced
}

// mqttApp is one application, whose instances share a client id.
type mqttApp struct {
	name      string
	home      string // the only broker that it uses, or ""
	filters   []string
	options   string // of its connects
	instances []string
	at        string // the broker of the latest instance's last connect
	// hasNamesakes means that its client id may be marked, so that several brokers keep its messages.
	hasNamesakes bool
	ledger       map[string]*owed // by payload
}

// owed is what the rules say about one message for one application.
type owed struct {
	isExcused bool // it need not arrive
	isShared  bool // two instances were running when it was published, and each may get it once
	// isSettled means that it has been acknowledged, and no other session has it.
	isSettled bool
	// upsets counts the lost connections and the failures that may each repeat it once.
	upsets int
}

func newEstateRun(seed uint64, answer string) *estateRun {
	r := &estateRun{answer: answer}
	r.random = rand.New(rand.NewPCG(seed, 6))
	r.add("world seed=%d", seed)
	r.addBrokers()
	r.addImported()
	r.addLinks()
	r.service = r.addApp("S", "id=S", "S")
	r.addApp("M", "id=M", "M/1", "M/2")
	r.addTwins()
	steps := []func(){r.deploy, r.deploy, r.move, r.move, r.publishToAll, r.pause, r.waitADay}
	if r.random.IntN(3) > 0 {
		steps = append(steps, r.restartDuringMove, r.restartDuringMove, r.rebuildBroker, r.cutLink)
	}
	for range 10 {
		steps[r.random.IntN(len(steps))]()
	}
	r.serveAll()
	return r
}

func (r *estateRun) addBrokers() {
	r.brokers = []string{"a", "b", "c"}[:2+min(1, r.random.IntN(4))]
	for _, name := range append(slices.Clone(r.brokers), "z") {
		if r.answer == "" {
			r.add("broker %s", name)
		} else {
			r.add("broker %s clients=%s", name, r.answer)
		}
	}
}

// addImported gives a and b a session each, as an import does, and a message that only one has.
func (r *estateRun) addImported() {
	if r.random.IntN(2) == 0 {
		return
	}
	x := r.newApp("I", "id=I"+r.pick("", " user=u"), "I")
	x.hasNamesakes = r.answer != "own-broker"
	if x.home != "" {
		x.home = "a"
	}
	for _, at := range []string{"a", "b"} {
		r.add("sub %s topic://I as I durable=AT_LEAST_ONCE:I\nrun 1s\nclose I", at)
	}
	r.add("run 1m") // a new broker holds back messages while it waits for peers
	r.publishFrom(cmp.Or(x.home, r.pick("a", "b")), "I", 3, x)
	r.add("run 1s\nrestart a\nrestart b")
}

// addLinks links the brokers. In some runs the further broker z joins, and then stays away.
func (r *estateRun) addLinks() {
	r.links = []string{"a-b", "b-c", "c-a"}[:2*len(r.brokers)-3]
	if len(r.links) == 3 && r.random.IntN(3) == 0 {
		r.links = r.links[:2] // b is a hub
	} else {
		r.ttl = r.pick("", " ttl=1")
	}
	arrow := r.pick("=", "->")
	connectors := []string{""}
	if r.random.IntN(3) == 0 {
		connectors = []string{" excluded=(topic://>)", " excluded=(queue://>)"}
		if r.random.IntN(2) == 0 {
			slices.Reverse(connectors)
		}
	}
	for _, link := range r.links {
		from, to, _ := strings.Cut(link, "-")
		r.add("delay %s by=%s", link, r.pick("0s", "5ms", "50ms"))
		for i, list := range connectors {
			options := fmt.Sprintf("%d%s%s maxReconnectDelay=2000", i, list, r.ttl)
			r.add("link %s%s%s name=%[3]s%s", from, arrow, to, options)
			if arrow == "->" {
				r.add("link %s->%s name=%[2]s%s", to, from, options)
			}
		}
	}
	if r.random.IntN(3) == 0 {
		r.add("link z=a name=z%s\nrun 10s", r.ttl)
	}
	r.add("stop z\nrun 1m")
}

func (r *estateRun) newApp(name, options string, filters ...string) *mqttApp {
	x := &mqttApp{name: name, filters: filters, instances: []string{name}, ledger: map[string]*owed{},
		options: fmt.Sprintf("%s filters=(%s)%s", options, strings.Join(filters, ","),
			r.pick("", " always"))}
	if r.answer == "own-broker" {
		x.home = r.pick(r.brokers...)
	}
	r.apps = append(r.apps, x)
	return x
}

func (r *estateRun) addApp(name, options string, filters ...string) *mqttApp {
	x := r.newApp(name, options, filters...)
	r.connect(x)
	r.add("run 7s")
	return x
}

// addTwins adds two devices that share a client id and a filter.
func (r *estateRun) addTwins() {
	if r.answer == "any-broker" {
		return
	}
	for _, at := range r.brokers[:2] {
		x := r.newApp("T"+at, "id=plc", "common", "T"+at)
		x.home = at
		x.hasNamesakes = r.answer == ""
		r.twins = append(r.twins, x)
	}
	r.showTwins()
}

// showTwins lets the twins reconnect in turn, as devices do whose connections are closed. The
// brokers then see both alive.
func (r *estateRun) showTwins() {
	for range 4 {
		for _, x := range r.twins {
			r.connect(x)
			r.add("run 1s")
		}
	}
	r.add("run 15s")
}

func (x *mqttApp) latest() string { return x.instances[len(x.instances)-1] }

func (r *estateRun) connect(x *mqttApp) {
	x.at = cmp.Or(x.home, r.pick(r.brokers...))
	r.add("connect %s as %s %s%s", x.at, x.latest(), x.options, r.pick("", " window=3 work=10ms"))
}

// disconnect ends the latest instance's connection, which may have unacknowledged messages.
func (r *estateRun) disconnect(x *mqttApp) {
	if x.at != "" {
		r.add("disconnect %s%s", x.latest(), r.pick("", " abruptly"))
		x.upset(1)
	}
}

func (x *mqttApp) upset(times int) {
	for _, o := range x.ledger {
		if !o.isSettled {
			o.upsets += times
		}
	}
}

func (r *estateRun) upsetAll() {
	for _, x := range r.apps {
		x.upset(1)
	}
}

// serve connects an application for long enough to acknowledge all its messages.
func (r *estateRun) serve(apps ...*mqttApp) {
	for _, x := range apps {
		r.disconnect(x)
		r.add("run 100ms")
		r.connect(x)
	}
	r.add("run 40s")
	for _, x := range apps {
		for _, o := range x.ledger {
			o.isSettled = !x.hasNamesakes || r.answer == "any-broker"
		}
	}
}

func (r *estateRun) serveAll() { r.serve(r.apps...) }

func (r *estateRun) anyApp() *mqttApp { return r.apps[r.random.IntN(len(r.apps))] }

// publishFrom begins to publish n messages, 20 ms apart, and enters them into some ledgers.
func (r *estateRun) publishFrom(at, topic string, n int, to ...*mqttApp) (entries []*owed) {
	r.add("connect %s as P%d clean", at, r.published)
	r.add("publish P%d %s n=%d every=20ms", r.published, topic, n)
	for range n {
		for _, x := range to {
			entries = append(entries, &owed{})
			x.ledger[fmt.Sprint("p", r.published)] = entries[len(entries)-1]
		}
		r.published++
	}
	return entries
}

func (r *estateRun) publishTo(x *mqttApp, at string, n int) []*owed {
	topic := r.pick(x.filters...)
	if topic == "common" {
		return r.publishFrom(at, topic, n, r.twins...)
	}
	return r.publishFrom(at, topic, n, x)
}

func (r *estateRun) publishToAll() {
	for _, x := range r.apps {
		r.publishTo(x, r.pick(r.brokers...), 1+r.random.IntN(4))
	}
	r.add("run 7s")
}

// deploy starts a new instance of the service under load. The old instance reconnects a few times
// before it is stopped, and so does the new one.
func (r *estateRun) deploy() {
	x := r.service
	old := fmt.Sprintf("connect %s as %s %s", x.at, x.latest(), x.options)
	oldName := x.latest()
	x.instances = append(x.instances, fmt.Sprint(x.name, len(x.instances)))
	rounds := r.random.IntN(6)
	for _, o := range r.publishTo(x, r.pick(r.brokers...), 10) {
		o.isShared = true
	}
	r.connect(x)
	for range rounds {
		r.add("run 700ms\n%s\nrun 700ms\nconnect %s as %s %s", old, x.at, x.latest(), x.options)
		for _, o := range r.publishTo(x, r.pick(r.brokers...), 2) {
			o.isShared = true
		}
	}
	r.add("run 7s\ndisconnect %s\nrun 1s", oldName)
	x.hasNamesakes = x.hasNamesakes || (rounds > 0 && r.answer == "")
	x.upset(2*rounds + 2)
}

// move lets a backlog grow, and then connects its application to any broker that it may use.
func (r *estateRun) move() {
	x := r.anyApp()
	r.pauseWithBacklog(x, 5)
	r.serve(x)
}

func (r *estateRun) pause() { r.pauseWithBacklog(r.anyApp(), 3) }

func (r *estateRun) pauseWithBacklog(x *mqttApp, n int) {
	r.disconnect(x)
	r.add("run 1s")
	r.publishTo(x, r.pick(r.brokers...), n)
	r.add("run 7s")
}

// waitADay advances the clocks of all brokers, which is faster than to simulate the day.
func (r *estateRun) waitADay() {
	r.days++
	for _, at := range r.brokers {
		r.add("clock %s ahead=%dh", at, 25*r.days)
	}
	r.add("run 2s")
}

// restartDuringMove restarts the old or the new broker while a backlog is moved or copied.
func (r *estateRun) restartDuringMove() {
	x := r.anyApp()
	r.pauseWithBacklog(x, 30)
	from := x.at
	r.connect(x)
	at := r.pick(cmp.Or(from, x.at), x.at)
	r.add("run %s", r.pick("8ms", "25ms", "120ms", "320ms"))
	r.add("%s %s\nrun 8s\nstart %[2]s\nrun 15s", r.pick("stop", "crash"), at)
	r.upsetAll()
}

// rebuildBroker replaces a broker by one with an empty disk. That disk has no unconsumed message.
// An application that uses only this broker loses what is published until it subscribes again.
func (r *estateRun) rebuildBroker() {
	at := r.pick(r.brokers...)
	if len(r.links) == 2 { // the spokes of a hub that is down cannot keep messages for each other
		at = r.pick("a", "c")
	}
	r.serveAll()
	r.add("crash %s\nrun 2s", at)
	others := slices.DeleteFunc(slices.Clone(r.brokers), func(b string) bool { return b == at })
	for _, x := range r.apps {
		for _, o := range r.publishTo(x, r.pick(others...), 3) {
			o.isExcused = x.home == at || slices.Contains(r.twins, x)
		}
	}
	r.add("run 7s\nstart %s empty\nrun 1m", at)
	r.upsetAll()
	r.showTwins() // their mark ends if only one session is left
	r.serveAll()
}

func (r *estateRun) cutLink() {
	link := r.pick(r.links...)
	x := r.anyApp()
	r.add("cut %s\nrun 1s", link)
	r.publishToAll()
	r.disconnect(x)
	r.add("run 100ms")
	r.connect(x)
	r.add("run 7s")
	r.publishToAll()
	r.add("heal %s\nrun 20s", link)
	r.upsetAll()
}

// harm plays the script, and returns what its applications have suffered.
func (r *estateRun) harm(t *testing.T) (all []string) {
	s := script.New(script.Options{})
	if _, err := s.Play(strings.Join(r.lines, "\n")); err != nil {
		t.Fatalf("%v, in this script:\n%s", err, strings.Join(r.lines, "\n"))
	}
	for _, x := range r.apps {
		all = append(all, r.harmTo(x, s)...)
	}
	if r.random.IntN(20) == 0 {
		s.World().Run(2 * time.Hour)
		if at, last := s.World().LastBridgeCommand(); at > s.World().Now()-time.Hour {
			all = append(all, fmt.Sprintf("the idle brokers exchange %+v", last))
		}
	}
	return all
}

func (r *estateRun) harmTo(x *mqttApp, s *script.Script) (all []string) {
	heard, unflagged := map[string]int{}, map[string]int{}
	for _, name := range x.instances {
		for _, p := range s.Device(name).Heard {
			heard[p.Payload]++
			if !p.Dup {
				unflagged[p.Payload]++
			}
			// Only a repeat needs the flag. A second instance gets a shared message as a new one.
			o := x.ledger[p.Payload]
			isSecondInstance := o != nil && o.isShared && unflagged[p.Payload] <= 2
			if heard[p.Payload] > 1 && !p.Dup && !isSecondInstance {
				all = append(all, fmt.Sprintf("%s has got %s again without DUP", x.name, p.Payload))
			}
		}
	}
	sessions := 1
	if x.hasNamesakes {
		sessions = len(r.brokers)
	}
	for n := range r.published {
		payload := fmt.Sprint("p", n)
		switch o, times := x.ledger[payload], heard[payload]; {
		case o == nil && times > 0:
			all = append(all, fmt.Sprintf("%s has got %s of another device", x.name, payload))
		case o == nil:
		case times == 0 && !o.isExcused:
			all = append(all, fmt.Sprintf("%s has missed %s", x.name, payload))
		case times > sessions+o.upsets:
			all = append(all, fmt.Sprintf("%s has got %s %d times", x.name, payload, times))
		}
	}
	return all
}

func TestMQTTApplicationsComeToNoHarmWithAnyAnswer(t *testing.T) {
	from, to := need.Seeds{From: 1, To: 15}.Range(t)
	for _, answer := range []string{"", "any-broker", "own-broker"} {
		for seed := from; seed <= to; seed++ {
			t.Run(fmt.Sprint(cmp.Or(answer, "none"), "/", seed), func(t *testing.T) {
				t.Parallel()
				r := newEstateRun(seed, answer)
				if harm := r.harm(t); len(harm) > 0 {
					t.Errorf("%s\nin this script:\n%s", strings.Join(harm, "\n"), strings.Join(r.lines, "\n"))
				}
			})
		}
	}
}
