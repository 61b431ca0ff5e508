package routing

import (
	"cmp"
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/test/kit/wait"
)

// roamingFile returns a configuration with roamingClients. memory is in bytes; 0 means plenty.
func roamingFile(name string, memory int64) *config.Config {
	return must(config.Parse("/activemq.xml", fmt.Appendf(nil, `
		<broker xmlns="http://activemq.apache.org/schema/core" brokerName="%s" roamingClients="true">
		<systemUsage><systemUsage>
			<memoryUsage><memoryUsage limit="%d"/></memoryUsage>
		</systemUsage></systemUsage>
		</broker>`, name, cmp.Or(memory, 1<<30)), config.Options{Compat: config.DefaultCompat}))
}

// loseBroker takes the device's last broker, or its disk, away for good. The device has had all
// that is on a lost disk, so it may miss nothing.
func (j *journey) loseBroker() {
	old := pick(j.mesh, slices.DeleteFunc(j.running(), j.isOnlyWay))
	if err := old.Backup(); err != nil {
		j.t.Fatal(err)
	}
	endings := []func(*sim.Node){j.retire, j.emptyDisk}
	if !slices.ContainsFunc(old.Core().Status().Subscriptions, j.repeatsAfterRestore) {
		endings = append(endings, j.restore)
	}
	j.moveTo(old)
	j.calm()
	j.tell("the device disconnects")
	j.device.Disconnect(false)
	j.linger()
	j.Run(time.Second)
	if j.Rand().IntN(3) == 0 {
		j.handOver(old)
		return
	}
	j.takeDown(old)
	j.publishEverywhere()
	if j.Rand().IntN(3) == 0 {
		j.moveTo(pick(j.mesh, j.running()))
	}
	pick(j.mesh, endings)(old)
	j.publishOnOthers(old)
	j.linger()
}

// repeatsAfterRestore reports whether a subscription in a backup would double messages: those that
// it has, or those that both halves of a pair then give to a group.
func (j *journey) repeatsAfterRestore(s inspect.SubscriptionStatus) bool {
	return s.Size > 0 || (s.ClientID == message.SharedClientID && len(j.Nodes()) == 2)
}

func isBacklogOfGroup(s inspect.SubscriptionStatus) bool {
	return s.ClientID == message.SharedClientID && s.Size > 0
}

// isOnlyWay reports whether the network would fall apart without a broker.
func (j *journey) isOnlyWay(n *sim.Node) bool {
	rest := &mesh{edges: slices.DeleteFunc(slices.Clone(j.edges), func(e [2]*sim.Node) bool {
		return e[0] == n || e[1] == n
	})}
	others := j.othersThan(n)
	return len(rest.distances(others[0])) < len(others)
}

func (j *journey) othersThan(n *sim.Node) []*sim.Node {
	return slices.DeleteFunc(j.running(), func(x *sim.Node) bool { return x == n })
}

func (j *journey) publishOnOthers(than *sim.Node) {
	for _, n := range j.othersThan(than) {
		j.publish(n, 5)
	}
}

func (j *journey) retire(n *sim.Node) {
	j.tell("%s is retired", n.Name())
	n.Discard()
	others := j.running()
	i := slices.IndexFunc(others, func(x *sim.Node) bool { return j.distances(n)[x] == 1 })
	others[i].Retire(n.Name(), func(err error) {
		if err != nil {
			j.fault("not retired", "%v", err)
		}
	})
}

func (j *journey) emptyDisk(n *sim.Node) {
	j.tell("%s starts with an empty disk", n.Name())
	n.ReplaceDisk()
	n.Start()
}

func (j *journey) restore(n *sim.Node) {
	j.tell("%s starts from its backup", n.Name())
	if err := n.Restore(); err != nil {
		j.t.Fatal(err)
	}
	n.Start()
}

func (j *journey) handOver(n *sim.Node) {
	j.publishOnOthers(n)
	j.takeDown(n)
	j.publishEverywhere()
	j.Run(5 * time.Second)
	j.tell("%s hands over", n.Name())
	n.StartLastRun()
	j.publishOnOthers(n)
	j.Run(time.Minute)
	if slices.ContainsFunc(n.NeededSubscriptions(), isBacklogOfGroup) {
		j.moveTo(pick(j.mesh, j.othersThan(n))) // those messages leave only for a connected member
	}
	for _, s := range n.NeededSubscriptions() {
		j.fault("not handed over", "%s of %s, with %d messages", s.Name, s.ClientID, s.Size)
	}
	n.Leave(n.Discard)
	j.Run(10 * time.Second)
	j.calm()
}

// adoptionCost returns the CPU time in which a triangle takes over the sessions of a stopped
// broker. Each has a topic of its own, and one that all share.
func adoptionCost(t *testing.T, sessions int, remove func(old, other *sim.Node)) time.Duration {
	w := sim.New(1, sim.Options{UncheckedStores: true, Jitter: 5 * time.Millisecond})
	link := options.Default(6)
	link.Duplex = true
	for i, name := range []string{"a", "b", "c"} {
		n := w.Broker(sim.NodeConfig{Name: name, File: roamingFile(name, 0)})
		for _, earlier := range w.Nodes()[:i] {
			connect(n, earlier, link)
		}
	}
	w.Run(5 * time.Second)
	var devices []*sim.Device
	for i := range sessions {
		d := w.Device(fmt.Sprint("device", i))
		d.Connect(w.Node("c"), sim.DeviceSpec{Expiry: math.MaxUint32})
		d.Subscribe("all", 1, nil)
		d.Subscribe(fmt.Sprint("cmd/", i), 1, func() { d.Disconnect(false) })
		devices = append(devices, d)
	}
	w.Run(10 * time.Second)
	w.Node("c").Stop(func() {})
	w.Run(10 * time.Second)
	office := w.Device("office")
	office.Connect(w.Node("b"), sim.DeviceSpec{CleanStart: true})
	office.Publish(sim.Publication{Topic: "all", QoS: 1}, nil)
	for i := range sessions {
		office.Publish(sim.Publication{Topic: fmt.Sprint("cmd/", i), QoS: 1}, nil)
		w.Run(time.Millisecond)
	}
	w.Run(time.Second)

	runtime.GC()
	gcPercent := debug.SetGCPercent(-1)
	began := wait.CPU()
	remove(w.Node("c"), w.Node("a"))
	w.Run(30 * time.Second)
	cost := wait.CPU() - began
	debug.SetGCPercent(gcPercent)

	w.Node("c").Discard()
	for _, d := range devices {
		d.Connect(w.Node("a"), sim.DeviceSpec{Expiry: math.MaxUint32})
	}
	w.Run(20 * time.Second)
	for i, d := range devices {
		if len(d.Heard) != 2 {
			t.Fatalf("device %d of %d heard %v, want 2 messages", i, sessions, d.Heard)
		}
	}
	return cost
}

func TestAdoptingASessionCostsTheSameInAFleetOfAnySize(t *testing.T) {
	const factor, tolerance = 10, 4
	for name, remove := range map[string]func(old, other *sim.Node){
		"hand-over": func(old, _ *sim.Node) { old.StartLastRun() },
		"retire":    func(old, other *sim.Node) { other.Retire(old.Name(), func(error) {}) },
	} {
		t.Run(name, func(t *testing.T) {
			sessions := *fleetSize / 4
			small := adoptionCost(t, sessions/factor, remove)
			large := adoptionCost(t, sessions, remove)
			t.Logf("%d sessions take %v, and a tenth of them %v", sessions, large, small)
			if large > tolerance*factor*small {
				t.Errorf("a session costs over %d times as much in the large fleet", tolerance)
			}
		})
	}
}
