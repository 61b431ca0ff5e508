package scale

import (
	"context"
	"flag"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/mqttraw"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

var devices = flag.Int("devices", need.Shorten(15_000, 500), "the number of MQTT devices")

// The targets of a fleet. A missed one is printed, and fails nothing.
const (
	maxOverTenth = 15 // times the CPU time of a tenth of the devices
	maxOverExact = 2  // times the CPU time of exact names
	maxPause     = 100 * time.Millisecond
)

// TestMeasureFleet prints what persistent MQTT devices behind a hub cost.
func TestMeasureFleet(t *testing.T) {
	need.Soak(t)
	run := func(name string, n int, filter string) (costs []fleetCost) {
		t.Run(name, func(t *testing.T) { costs = newFleet(t, n).measure(filter) })
		return costs
	}
	tenth := run("tenth", max(1, *devices/10), "c/{user}/#")
	exact := run("exact", *devices, "c/{user}/x")
	own := run("own", *devices, "c/{user}/#")
	run("common", *devices, "c/+/x")
	run("shared", max(1, *devices/10), "$share/g/c/+/x")
	if t.Failed() || tenth == nil || exact == nil {
		return
	}
	verdict := map[bool]string{true: "met", false: "MISSED"}
	for i, c := range own {
		overTenth := c.cpu.Seconds() / tenth[i].cpu.Seconds()
		overExact := c.cpu.Seconds() / exact[i].cpu.Seconds()
		fmt.Printf("%-10s %4.1f times a tenth (%s), %3.1f times exact names (%s), pause %d ms (%s)\n",
			c.phase, overTenth, verdict[overTenth <= maxOverTenth],
			overExact, verdict[overExact <= maxOverExact],
			c.pause.Milliseconds(), verdict[c.pause <= maxPause])
	}
}

// fleetCost is what one phase has cost.
type fleetCost struct {
	phase string
	cpu   time.Duration // of all three brokers
	pause time.Duration // the longest of any
}

// fleet is a hub with two spokes, each a process. The devices are on home, and their commands come
// from office.
type fleet struct {
	t                 *testing.T
	home, hub, office *broker.Broker
	links             *proxy.Proxy // of both spokes
	devices           []*mqttraw.Client
	costs             []fleetCost
}

const (
	fleetUser    = `<authenticationUser username="%s" password="secret" groups="%s"/>`
	fleetPlugins = `<simpleAuthenticationPlugin><users>%s</users></simpleAuthenticationPlugin>
	<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry topic=">" read="staff" write="staff" admin="staff"/>
		<authorizationEntry topic="c.{user}.>" read="devices" write="devices" admin="devices"/>
	</authorizationEntries></authorizationMap></map></authorizationPlugin>`
)

func deviceName(i int) string { return fmt.Sprint("d", i) }

func newFleet(t *testing.T, n int) *fleet {
	f := &fleet{t: t, devices: make([]*mqttraw.Client, n)}
	start := func(name string, deviceUsers int, connectors ...broker.Connector) *broker.Broker {
		var users strings.Builder
		fmt.Fprintf(&users, fleetUser, "staff", "staff")
		for i := range deviceUsers {
			fmt.Fprintf(&users, fleetUser, deviceName(i), "devices")
		}
		kind := broker.Hopwire
		if *profiles != "" {
			kind = profiled(t, filepath.Join(*profiles, name))
		}
		return broker.Start(t, kind, broker.Options{Name: name, Persistent: true, Bench: true,
			Protocols: []string{"mqtt"}, Plugins: fmt.Sprintf(fleetPlugins, &users),
			Connectors: connectors})
	}
	f.hub = start("hub", 0)
	f.links = proxy.Start(t, f.hub.Addr())
	toHub := broker.Connector{Name: "hub",
		URI:        "static:(" + f.links.URL() + ")?maxReconnectDelay=1000",
		Attributes: `duplex="true" userName="staff" password="secret"`}
	f.home = start("home", n, toHub)
	f.office = start("office", 0, toHub)
	f.awaitQuiet()
	return f
}

func (f *fleet) brokers() []*broker.Broker { return []*broker.Broker{f.home, f.hub, f.office} }

func (f *fleet) open(b *broker.Broker, login mqttraw.Login) *mqttraw.Client {
	login.Password = "secret"
	c := mqttraw.Open(f.t, fmt.Sprint("127.0.0.1:", b.PortOf("mqtt")), login, false)
	must.OK(f.t, c.SetDeadline(time.Now().Add(10*time.Minute)))
	return c
}

// measure takes the devices through their phases. {user} in filter stands for a device's name.
func (f *fleet) measure(filter string) []fleetCost {
	fmt.Printf("%d devices with %s: CPU time and longest pause\n", len(f.devices), filter)
	senders := make([]*mqttraw.Client, 32)
	for i := range senders {
		senders[i] = f.open(f.office, mqttraw.Login{ID: fmt.Sprint("sender", i), User: "staff"})
	}
	each := func(work func(device int)) {
		var workers sync.WaitGroup
		for first := range senders {
			workers.Go(func() {
				for i := first; i < len(f.devices); i += len(senders) {
					work(i)
				}
			})
		}
		workers.Wait()
	}
	command := func(i int, text string) {
		topic := "c/" + deviceName(i) + "/x"
		senders[i%len(senders)].Publish(mqttraw.QoS1, topic, text)
		rest := f.devices[i].ExpectStart(mqttraw.QoS1, mqttraw.Text(topic))
		packetID, payload := rest[:2], rest[2:]
		if payload != text {
			f.t.Errorf("device %d has had %q in place of %q", i, payload, text)
		}
		f.devices[i].Send(mqttraw.Packet(mqttraw.PubAck, packetID))
	}
	f.phase("subscribe", func() {
		each(func(i int) {
			name := deviceName(i)
			f.devices[i] = f.open(f.home, mqttraw.Login{ID: name, User: name, Resume: true})
			f.devices[i].Subscribe(strings.ReplaceAll(filter, "{user}", name), 1)
		})
	})
	f.phase("command", func() { each(func(i int) { command(i, "first") }) })
	f.phase("break", f.links.Cut)
	f.phase("return", func() {
		f.links.Heal()
		command(len(f.devices)-1, "back")
	})
	each(func(i int) { command(i, "second") }) // every subscription has survived
	for _, b := range f.brokers() {
		b.Kill9() // or each device's end would be advertised
	}
	return f.costs
}

// phase measures work and all that the brokers do because of it.
func (f *fleet) phase(name string, work func()) {
	var before []time.Duration
	var pauses []func() time.Duration
	for _, b := range f.brokers() {
		pauses = append(pauses, f.watchPauses(b))
		before = append(before, cpuOf(f.t, b.PID()))
	}
	work()
	f.awaitQuiet()
	cost := fleetCost{phase: name}
	fmt.Printf("%-10s", name)
	for i, b := range f.brokers() {
		cpu := cpuOf(f.t, b.PID()) - before[i]
		pause := pauses[i]()
		fmt.Printf("  %s %6.2f s %4d ms", b.Name(), cpu.Seconds(), pause.Milliseconds())
		cost.cpu += cpu
		cost.pause = max(cost.pause, pause)
	}
	fmt.Println()
	f.costs = append(f.costs, cost)
	if *profiles != "" {
		for _, b := range f.brokers() {
			saveProfile(f.t, b, filepath.Join(*profiles, b.Name()), path.Base(f.t.Name())+"-"+name)
		}
	}
	if f.t.Failed() {
		f.t.FailNow()
	}
}

// watchPauses pings a broker until stop is called, which returns the longest wait for an answer.
// The loop answers, so no iteration was longer than that and the time between two pings. A wait
// counts for at most the CPU time that the broker has had meanwhile, as the machine may be busy.
func (f *fleet) watchPauses(b *broker.Broker) (stop func() time.Duration) {
	c := f.open(b, mqttraw.Login{ID: "watch-" + b.Name(), User: "staff"})
	ctx, cancel := context.WithCancel(f.t.Context())
	var longest time.Duration
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ctx.Err() == nil {
			cpu := cpuOf(f.t, b.PID())
			began := time.Now()
			c.Ping()
			if waited := time.Since(began); waited > longest {
				longest = max(longest, min(waited, cpuOf(f.t, b.PID())-cpu))
			}
			<-time.After(20 * time.Millisecond)
		}
	})
	return func() time.Duration {
		cancel()
		watcher.Wait()
		c.Leave()
		return longest
	}
}

// awaitQuiet waits for a second in which the brokers use less than a twentieth of a core.
func (f *fleet) awaitQuiet() {
	total := func() (cpu time.Duration) {
		for _, b := range f.brokers() {
			cpu += cpuOf(f.t, b.PID())
		}
		return cpu
	}
	wait.For(f.t, wait.Timeout, "quiet brokers", func() (string, bool) {
		before := total()
		<-time.After(time.Second)
		used := total() - before
		return used.String(), used < time.Second/20
	})
}

// cpuOf returns the CPU time of a process.
func cpuOf(t *testing.T, pid int) (cpu time.Duration) {
	t.Helper()
	threads := must.Get(filepath.Glob(fmt.Sprint("/proc/", pid, "/task/*/schedstat")))(t)
	for _, file := range threads { // the runtime keeps its threads
		cpu += time.Duration(numberIn(t, file, 0))
	}
	return cpu
}
