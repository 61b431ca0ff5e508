package routing

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/sim"
	"hopwire/test/kit/need"
)

// A journey is a random run in which one MQTT device moves through a network with faults. The
// device's diary (diary_test.go) is then compared with what a single broker would have given it.

// calmTime is how long a network needs after its faults to agree on subscriptions and routes.
const calmTime = 80 * time.Second

const sharedPrefix = "$share/g/"

var journeyFilters = []string{"cmd/dev", "data/#", "news/+", sharedPrefix + "jobs"}

type journey struct {
	*mesh
	*diary
	device    *sim.Device
	at        *sim.Node // the broker of the device's latest connection
	qos       uint8
	published int
	roaming   bool // the brokers have roamingClients
}

func newJourney(t *testing.T, seed uint64, roaming bool, allowed allowances) *journey {
	o := sim.Options{Jitter: 8 * time.Millisecond, DiskJitter: 4 * time.Millisecond,
		UncheckedStores: seed%8 != 0}
	if *trace {
		o.Trace = func(line string) { t.Log(line) }
	}
	m := &mesh{World: sim.New(seed, o), t: t}
	m.hubLinks = pick(m, []int{0, 1})
	s, size := pick(m, shapes), pick(m, []int{2, 2, 3, 3, 4, 4})
	memory := pick(m, []int64{0, 0, 100_000})
	for j := range size {
		cfg := sim.NodeConfig{Name: fmt.Sprint("b", j), HubLinks: m.hubLinks, MemoryLimit: memory}
		if roaming {
			cfg.File = roamingFile(cfg.Name, memory)
		}
		b := m.Broker(cfg)
		for i, a := range m.Nodes()[:j] {
			if s.linked(i, j, size, m.Rand()) {
				m.edges = append(m.edges, [2]*sim.Node{a, b})
				link := options.Default(6)
				link.Duplex = true
				link.PrefetchSize = pick(m, []int32{10, 1000})
				connect(b, a, link)
			}
		}
	}
	m.Run(5 * time.Second)
	j := &journey{mesh: m, diary: newDiary(m.World, allowed), device: m.Device("device"),
		qos: pick(m, []uint8{1, 2}), roaming: roaming}
	j.hasMoved = roaming
	j.tell("%d brokers as a %s, hubLinks %d, memory %d, QoS %d", size, s.name, m.hubLinks, memory,
		j.qos)
	j.device.OnMessage = func(p sim.Publication) { j.heard(p.Payload) }
	j.device.OnConnAck = func(present bool) {
		j.connected(present)
		if !present {
			for _, filter := range j.wanted() {
				j.subscribe(filter)
			}
		}
	}
	j.addBystander()
	j.moveTo(pick(m, m.Nodes()))
	for i, filter := range journeyFilters {
		if i == 0 || m.Rand().IntN(2) == 0 {
			j.subscribe(filter)
		}
	}
	j.calm()
	return j
}

// addBystander may give some broker another subscriber, for which copies travel too.
func (j *journey) addBystander() {
	if j.Rand().IntN(2) == 0 {
		d := j.Device("bystander")
		d.Connect(pick(j.mesh, j.Nodes()), sim.DeviceSpec{Expiry: math.MaxUint32})
		d.Subscribe(pick(j.mesh, []string{"#", "data/#"}), 1, nil)
	}
}

func (j *journey) running() []*sim.Node {
	return slices.DeleteFunc(slices.Clone(j.Nodes()), func(n *sim.Node) bool { return !n.Up() })
}

func (j *journey) isSpoke(n *sim.Node) bool {
	others := slices.DeleteFunc(slices.Clone(j.edges), func(e [2]*sim.Node) bool {
		return e[0] == n || e[1] == n
	})
	return len(j.edges)-len(others) == 1
}

func (j *journey) subscribe(filter string) {
	j.device.Subscribe(filter, j.qos, j.subscribes(filter))
}

// moveTo connects the device to a broker. Its old socket is closed, or falls silent.
func (j *journey) moveTo(n *sim.Node) {
	if j.Rand().IntN(3) == 0 {
		j.device.Disconnect(j.Rand().IntN(2) == 0)
	}
	j.moveSilently(n)
}

func (j *journey) moveSilently(n *sim.Node) {
	j.connectTo(n)
	j.Run(3 * time.Second)
}

func (j *journey) connectTo(n *sim.Node) {
	j.moves(n)
	j.at = n
	j.device.Connect(n, sim.DeviceSpec{Expiry: math.MaxUint32, KeepAlive: time.Minute,
		Window: pick(j.mesh, []uint16{5, 100})})
}

// publish lets each of some sensors connect to a broker, publish once and leave.
func (j *journey) publish(n *sim.Node, sensors int) (payloads []string) {
	payloads = j.startSensors(n, sensors)
	j.Run(time.Second)
	return payloads
}

func (j *journey) startSensors(n *sim.Node, sensors int) (payloads []string) {
	j.tell("%d sensors publish on %s", sensors, n.Name())
	for range sensors {
		j.published++
		topic := pick(j.mesh, []string{"cmd/dev", "data/1", "data/2", "news/1", "jobs"})
		p := sim.Publication{Topic: topic, Payload: fmt.Sprint(j.published), QoS: 2}
		payloads = append(payloads, p.Payload)
		sensor, confirmed := j.Device("sensor"+p.Payload), j.publishes(p, n)
		sensor.Connect(n, sim.DeviceSpec{CleanStart: true})
		sensor.Publish(p, func() {
			confirmed()
			sensor.Disconnect(false)
		})
		j.Run(5 * time.Millisecond)
	}
	return payloads
}

func (j *journey) publishEverywhere() {
	for _, n := range j.running() {
		j.publish(n, 1+j.Rand().IntN(5))
	}
}

// act is one thing that the clients do, with or without an outage.
func (j *journey) act() {
	if j.device.Current() == nil && j.Rand().IntN(4) > 0 {
		j.moveTo(pick(j.mesh, j.running()))
	}
	switch j.Rand().IntN(8) {
	case 0, 1, 2:
		j.moveTo(pick(j.mesh, j.running()))
	case 3:
		j.tell("the device disconnects")
		j.device.Disconnect(false)
	case 4, 5:
		j.changeFilter()
	}
	j.publishEverywhere()
}

func (j *journey) changeFilter() {
	if j.device.Current() == nil {
		return
	}
	if filter := pick(j.mesh, journeyFilters); slices.Contains(j.wanted(), filter) {
		j.unsubscribes(filter)
		j.device.Unsubscribe(filter)
	} else {
		j.subscribe(filter)
	}
	j.Run(3 * time.Second)
}

// linger lets an outage last, on either side of each of the brokers' timers.
func (j *journey) linger() {
	d := pick(j.mesh, []time.Duration{0, 0, 0, 0, 40 * time.Second, 40 * time.Second,
		12 * time.Minute, 25 * time.Minute})
	if j.Rand().IntN(100) == 0 {
		d = pick(j.mesh, []time.Duration{3 * time.Hour, 50 * time.Hour})
	}
	j.tell("%v pass", d)
	j.Run(d)
}

func (j *journey) takeDown(n *sim.Node) {
	j.outageBegins()
	j.tell("%s goes down", n.Name())
	switch j.Rand().IntN(3) {
	case 0:
		n.Stop(func() {})
	case 1:
		n.Crash(false, 0)
	default:
		n.Crash(true, 4*time.Second)
	}
	j.Run(5 * time.Second)
}

func (j *journey) restart(n *sim.Node) {
	j.takeDown(n)
	j.tell("%s starts", n.Name())
	n.Start()
	j.Run(time.Second)
}

// calm ends the faults, and waits until the network has settled.
func (j *journey) calm() {
	j.tell("the faults end")
	j.endFaults()
	j.Run(calmTime)
	j.outageEnds()
}

func (j *journey) wander() {
	for range 4 {
		j.act()
	}
}

// hurry moves the device while messages are under way, and before a move is complete.
func (j *journey) hurry() {
	for range 6 {
		for _, n := range j.Nodes() {
			j.startSensors(n, 3)
		}
		j.connectTo(pick(j.mesh, j.Nodes()))
		j.Run(pick(j.mesh, []time.Duration{100, 300, 2000}) * time.Millisecond)
	}
}

// congest holds one direction of a link back, for less than its brokers take to give it up.
func (j *journey) congest() {
	e, from := pick(j.mesh, j.edges), j.Rand().IntN(2)
	j.outageBegins()
	j.tell("%s->%s is congested", e[from].Name(), e[1-from].Name())
	j.Clog(e[from].Name(), e[1-from].Name())
	j.act()
	j.act()
}

// flap is a device on a bad network behind a load balancer.
func (j *journey) flap() {
	e := pick(j.mesh, j.edges)
	for i := range 3 + j.Rand().IntN(10) {
		j.moveSilently(e[i%2])
		j.publish(e[0], 2)
	}
}

func (j *journey) cut() {
	e := pick(j.mesh, j.edges)
	j.outageBegins()
	j.tell("%s-%s is cut", e[0].Name(), e[1].Name())
	j.Cut(e[0].Name(), e[1].Name(), pick(j.mesh, []time.Duration{0, 20 * time.Second}))
	j.act()
	j.act()
	j.linger()
	j.act()
}

func (j *journey) crash() {
	j.takeDown(pick(j.mesh, j.Nodes()))
	j.act()
	j.linger()
	j.act()
}

func (j *journey) rollingRestart() {
	for _, n := range j.Nodes() {
		j.restart(n)
		j.act()
	}
}

// failOver takes the device's broker down. The device goes on with a neighbour.
func (j *journey) failOver() {
	j.moveTo(j.at)
	j.calm()
	old, next := j.at, j.at
	for j.distances(old)[next] != 1 {
		next = pick(j.mesh, j.Nodes())
	}
	j.takeDown(old)
	waiting := j.publish(next, 10)
	if j.Rand().IntN(4) == 0 {
		j.restart(next)
	}
	j.moveTo(next)
	j.Run(5 * time.Second)
	j.expectNow(waiting, j.isSpoke(next))
	j.publishEverywhere()
	if j.Rand().IntN(12) == 0 {
		j.publish(next, 2500) // more than a session remembers when nothing is in doubt
	}
	j.changeFilter()
	j.linger()
	if j.Rand().IntN(3) == 0 {
		j.restart(next)
		j.moveTo(next)
	}
}

func (j *journey) play() {
	episodes := []func(){j.wander, j.hurry, j.flap, j.congest, j.cut, j.cut, j.crash,
		j.rollingRestart, j.failOver}
	for range 3 {
		pick(j.mesh, episodes)()
		if len(j.running()) == len(j.Nodes()) && j.Rand().IntN(5) == 0 { // one fault during another
			pick(j.mesh, []func(){j.cut, j.crash})()
		}
		j.calm()
	}
	if j.roaming {
		j.loseBroker()
	}
	j.moveTo(pick(j.mesh, j.running()))
	j.calm()
	j.publishEverywhere()
	j.Run(10 * time.Second)
	j.compare()
	if j.Rand().IntN(4) == 0 {
		j.Run(30 * time.Minute)
		j.findLeftovers()
	}
}

// findLeftovers expects that only the device's broker has its subscriptions.
func (j *journey) findLeftovers() {
	for _, n := range j.running() {
		for _, s := range n.Core().Status().Subscriptions {
			if s.ClientID == "device" && (n != j.at || s.Size > 0) {
				j.fault("left over", "%s still has %s", n.Name(), s.Name)
			}
		}
	}
}

// journeySeeds returns the seeds of the flags or, because a journey is long, a tenth of those of
// HOPWIRE_SEEDS.
func journeySeeds(t *testing.T) (from, to uint64) {
	return need.Seeds{From: *first, To: *first + *seeds - 1, OneIn: 10}.Range(t)
}

// rareJourneys unsubscribe during a partition: the last filter, and one that is subscribed again.
// The third unsubscribes while a congested link delays its CONNACK, and the fourth while
// one delays its SUBACK. The last two make their first moves without a filter.
var rareJourneys = []uint64{800, 1422, 456, 238, 57, 226}

func TestAMovingDeviceGetsWhatOneBrokerWouldGiveIt(t *testing.T) {
	playJourneys(t, false, rareJourneys)
}

func TestAMovingDeviceOutlivesItsBroker(t *testing.T) {
	// In these, an outdated listing brings a filter back, and the device moves on with it.
	playJourneys(t, true, []uint64{1299, 1427})
}

func playJourneys(t *testing.T, roaming bool, rare []uint64) {
	from, to := journeySeeds(t)
	seeds := slices.Clone(rare)
	for seed := from; seed <= to; seed++ {
		seeds = append(seeds, seed)
	}
	allowed, messages := allowances{}, 0
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			j := newJourney(t, seed, roaming, allowed)
			j.play()
			messages += j.published
			for _, note := range j.Notes() {
				t.Error(note)
			}
			for _, kind := range slices.Sorted(maps.Keys(j.faults)) {
				t.Errorf("%s (%d times): %s", kind, len(j.faults[kind]), j.faults[kind][0])
			}
			if t.Failed() {
				t.Log("\n" + strings.Join(j.story, "\n"))
			}
		})
	}
	t.Logf("%d seeds, %d messages", len(seeds), messages)
	for _, why := range allAllowances {
		t.Logf("allowed %d times: %s", allowed[why], why)
	}
}
