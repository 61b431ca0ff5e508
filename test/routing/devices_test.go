package routing

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// fleet is a set of MQTT devices that move, and the ledger of their messages.
type fleet struct {
	*mesh
	devices   []*sim.Device // device i subscribes to all/+ and to its own topics, with QoS 1 + i%2
	watcher   *sim.Device   // of the devices' status topics
	home      *sim.Node     // the watcher's broker
	feeds     map[*sim.Node]*sim.Device
	published int
	confirmed []sim.Publication
	// sessionless has the connections without Session Present after their device's first move.
	sessionless []string
}

// firstMoveTime is enough for a device's filters to follow it when it has subscribed again.
const firstMoveTime = 2 * time.Second

func (m *mesh) newFleet(devices int) *fleet {
	f := &fleet{mesh: m, watcher: m.Device("watcher"), home: pick(m, m.Nodes()),
		feeds: map[*sim.Node]*sim.Device{}}
	f.watcher.Connect(f.home, sim.DeviceSpec{Expiry: math.MaxUint32})
	f.watcher.Subscribe("status/+", 1, nil)
	for i := range devices {
		d := m.Device(fmt.Sprint("device", i))
		hasMoved := false
		d.OnConnAck = func(present bool) {
			if !present && hasMoved {
				f.sessionless = append(f.sessionless, fmt.Sprint(i, "/", len(d.Connections)))
			}
			if c := d.Current(); !present && len(d.Connections) > 1 {
				m.After(firstMoveTime, func() { hasMoved = hasMoved || d.Current() == c })
			}
			if !present {
				d.Subscribe("all/+", uint8(1+i%2), nil)
				d.Subscribe(fmt.Sprint(i, "/+"), uint8(1+i%2), nil)
			}
			d.Publish(statusOf(i, "online", len(d.Connections)), nil)
		}
		f.devices = append(f.devices, d)
		f.move(i)
	}
	m.Run(5 * time.Second)
	return f
}

func statusOf(device int, state string, connection int) sim.Publication {
	return sim.Publication{Topic: fmt.Sprint("status/", device), QoS: 1, Retain: true,
		Payload: fmt.Sprint(state, " ", connection)}
}

func (f *fleet) move(i int) { f.moveTo(i, pick(f.mesh, f.Nodes())) }

// moveTo connects a device to a broker. Every third time it closes its old socket, so that it does
// not look like two devices that fight for a client id.
func (f *fleet) moveTo(i int, n *sim.Node) {
	d := f.devices[i]
	if len(d.Connections)%3 == 0 {
		d.Disconnect(f.Rand().IntN(2) == 0)
		f.Run(20 * time.Millisecond)
	}
	d.Connect(n, sim.DeviceSpec{Expiry: math.MaxUint32,
		Will: new(statusOf(i, "offline", len(d.Connections)+1)), KeepAlive: 4 * time.Second,
		WillDelay: pick(f.mesh, []time.Duration{0, 2 * time.Second}),
		Window:    pick(f.mesh, []uint16{2, 100}),
		Work:      pick(f.mesh, []time.Duration{0, 20 * time.Millisecond})})
}

// publish publishes on every broker for a while. A publisher that has lost its broker is replaced.
func (f *fleet) publish(during time.Duration) {
	for _, n := range f.Nodes() {
		d := f.feeds[n]
		if d == nil || d.Current() == nil {
			d = f.Device(fmt.Sprint("feed", f.published))
			f.feeds[n] = d
			d.Connect(n, sim.DeviceSpec{CleanStart: true})
		}
		for i := range 4 {
			to := pick(f.mesh, []string{"all", strconv.Itoa(f.Rand().IntN(len(f.devices)))})
			f.After(during*time.Duration(i)/4, func() {
				f.published++
				p := sim.Publication{Topic: to + "/" + n.Name(), Payload: fmt.Sprint(f.published), QoS: 2}
				d.Publish(p, func() { f.confirmed = append(f.confirmed, p) })
			})
		}
		f.published++
	}
}

// wander lets the devices move for a while, some before their last connect is answered.
func (f *fleet) wander() {
	pause := pick(f.mesh, []time.Duration{30, 300, 4000}) * time.Millisecond
	f.publish(pause)
	for i := range f.devices {
		if f.Rand().IntN(3) > 0 {
			f.move(i)
		}
	}
	f.Run(pause)
}

// rest reconnects the devices that have lost their connections, and waits for the backlogs.
func (f *fleet) rest() {
	for range 2 {
		f.Run(20 * time.Second)
		for i, d := range f.devices {
			if d.Current() == nil {
				f.move(i)
			}
		}
	}
	f.publish(0)
	f.Run(30 * time.Second)
}

// lost describes a confirmed message that one of its devices has not had, or returns "".
func (f *fleet) lost() string {
	for i, d := range f.devices {
		heard := map[string]bool{}
		for _, p := range d.Heard {
			heard[p.Payload] = true
		}
		for _, p := range f.confirmed {
			to, _, _ := strings.Cut(p.Topic, "/")
			if !heard[p.Payload] && (to == "all" || to == strconv.Itoa(i)) {
				return fmt.Sprintf("device %d has not had message %s of %s", i, p.Payload, p.Topic)
			}
		}
	}
	return ""
}

// disordered describes a message that came after a later one of its topic, or twice at QoS 2.
func (f *fleet) disordered() string {
	for i, d := range f.devices {
		last, heard := map[string]int{}, map[int]bool{}
		for _, p := range d.Heard {
			n, _ := strconv.Atoi(p.Payload)
			if n <= last[p.Topic] && (p.QoS == 2 || !heard[n]) {
				return fmt.Sprintf("device %d had %d of %s after %d", i, n, p.Topic, last[p.Topic])
			}
			last[p.Topic], heard[n] = max(n, last[p.Topic]), true
		}
	}
	return ""
}

// connectedTwice describes a device that has another open connection than its current one.
func (f *fleet) connectedTwice() string {
	for i, d := range f.devices {
		for _, c := range d.Connections {
			if c.Open() != (c == d.Current()) || d.Current() == nil {
				return fmt.Sprintf("device %d at %s: open is %v", i, c.Node.Name(), c.Open())
			}
		}
	}
	return ""
}

// staleWill describes a will that the watcher had after the status of a later connection, or that a
// broker has retained for a device that is online.
func (f *fleet) staleWill() string {
	latest := map[string]int{}
	for _, p := range f.watcher.Heard {
		state, number, _ := strings.Cut(p.Payload, " ")
		n, _ := strconv.Atoi(number)
		if state == "offline" && n < latest[p.Topic] {
			return fmt.Sprintf("%s: %q came after connection %d", p.Topic, p.Payload, latest[p.Topic])
		}
		latest[p.Topic] = max(n, latest[p.Topic])
	}
	late := f.Device(fmt.Sprint("late", f.Now()))
	late.Connect(pick(f.mesh, f.Nodes()), sim.DeviceSpec{CleanStart: true})
	late.Subscribe("status/+", 1, nil)
	f.Run(3 * time.Second)
	for _, p := range late.Heard {
		if strings.HasPrefix(p.Payload, "offline") {
			return fmt.Sprintf("%s retains %q", p.Topic, p.Payload)
		}
	}
	return ""
}

// leftovers describes a durable subscription that a move has left behind.
func (f *fleet) leftovers() string {
	f.Run(12 * time.Minute)
	for _, n := range f.Nodes() {
		for _, s := range n.Core().Status().Subscriptions {
			if strings.HasPrefix(s.ClientID, "device") && (s.Consumer == "" || s.Size > 0 ||
				strings.Contains(s.Consumer, "bridge")) {
				return fmt.Sprintf("%s still has %s of %s", n.Name(), s.Name, s.ClientID)
			}
		}
	}
	return ""
}

func (f *fleet) check(invariants ...func() string) {
	f.t.Helper()
	if len(f.confirmed) == 0 || len(f.watcher.Heard) == 0 {
		f.t.Fatal("nothing has happened")
	}
	for _, broken := range invariants {
		if why := broken(); why != "" {
			f.t.Error(why)
		}
	}
}

// eachFleet is eachMesh with two devices, and with half of its seeds.
func eachFleet(t *testing.T, play func(*mesh, *fleet)) {
	from, count := meshSeeds(t)
	for seed := from; seed < from+(count+1)/2; seed++ {
		s := shapes[seed%uint64(len(shapes))]
		t.Run(fmt.Sprint(s.name, seed), func(t *testing.T) {
			m := newMesh(t, seed, s, 3+int(seed%7)%4, policy.NewEntry())
			play(m, m.newFleet(2))
			for _, note := range m.Notes() {
				t.Error(note)
			}
		})
	}
}

func TestSessionsFollowTheirDevicesInOrder(t *testing.T) {
	eachFleet(t, func(m *mesh, f *fleet) {
		for range 12 {
			f.wander()
		}
		f.rest()
		f.check(f.lost, f.connectedTwice, f.staleWill)
		if !m.doubled { // parallel links reorder a topic's messages when its subscribers change
			f.check(f.disordered)
		}
		if len(f.sessionless) > 0 {
			m.t.Errorf("the connections %v found no session", f.sessionless)
		}
	})
}

func TestSessionsLoseNothingThroughCrashesAndCuts(t *testing.T) {
	eachFleet(t, func(m *mesh, f *fleet) {
		m.injectFaults([]*sim.Node{f.home}, f.wander)
		f.rest()
		f.check(f.lost, f.connectedTwice, f.staleWill)
		if len(m.Nodes()) == 3 { // the others take too long
			f.check(f.leftovers)
		}
	})
}

func TestTheFleetsInvariantsFailIfSessionsDoNotFollow(t *testing.T) {
	m := &mesh{World: sim.New(1, sim.Options{}), t: t}
	o := options.Default(6)
	o.Duplex, o.FollowDevices = true, "false"
	connect(m.Broker(sim.NodeConfig{Name: "a"}), m.Broker(sim.NodeConfig{Name: "b"}), o)
	m.Run(time.Second)
	f := m.newFleet(1)
	first := f.devices[0].Current().Node
	other := m.Nodes()[1-slices.Index(m.Nodes(), first)]
	visit := func(n *sim.Node) {
		f.moveTo(0, n)
		f.publish(0)
		f.Run(time.Second)
		f.publish(0)
		f.Run(time.Second)
	}
	visit(other)
	found := []string{f.connectedTwice(), f.lost()}
	f.Run(10 * time.Second)
	found = append(found, f.staleWill())
	visit(first)
	found = append(found, f.disordered(), f.leftovers())
	if slices.Contains(found, "") {
		t.Errorf("an invariant holds: %q", found)
	}
}

func TestAHubPassesAConnectOnlyToTheSpokesThatKnowTheDevice(t *testing.T) {
	const spokes, devices = 30, 60
	for _, hubs := range []int{1, 2} {
		m := newMesh(t, 1, shape{"hubs", func(i, _, _ int, _ *rand.Rand) bool { return i < hubs }},
			hubs+spokes, policy.NewEntry())
		commands := 0
		m.Tap(func(_, _ string, cmd any) {
			if c, ok := cmd.(*message.ControlCommand); ok && strings.Contains(c.Command, " mqtt ") {
				commands++
			}
		})
		for i := range devices {
			d := m.Device(fmt.Sprint("device", i))
			for _, spoke := range []int{i % spokes, (i + 1) % spokes} {
				d.Connect(m.Nodes()[hubs+spoke], sim.DeviceSpec{CleanStart: true})
				m.Run(200 * time.Millisecond)
			}
			if d.Connections[0].Open() || !d.Connections[1].Accepted {
				t.Fatalf("with %d hubs, device %d has not moved", hubs, i)
			}
		}
		if each := commands / (2 * devices); each == 0 || each > 12*hubs {
			t.Errorf("with %d hubs, a connect costs %d commands", hubs, each)
		}
	}
}
