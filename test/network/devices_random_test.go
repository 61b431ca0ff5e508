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

// fleetRun is a script with default settings. Its MQTT devices are movers, which use any broker,
// and twins, which have one client id and one user, and never move.
type fleetRun struct {
	anyBrokerRun
	movers, twins []*fleetDevice
	down          string // the broker that is not running, or ""
	published     int    // the payloads are numbered in order
}

// fleetDevice is a device, with the run's account of what it must get.
type fleetDevice struct {
	name    string
	home    string // the broker of a twin, or ""
	filters []string
	options string // of its connect
	wanted  []string
}

// newFleetRun writes the script of a seed.
func newFleetRun(seed uint64) *fleetRun {
	r := &fleetRun{}
	r.random = rand.New(rand.NewPCG(seed, 5))
	r.add("world seed=%d", seed)
	r.addShape("")
	// Without peerGroups, sessions cross only a bridge whose user may read and write all topics.
	for i, line := range r.lines {
		r.lines[i] = strings.Replace(line, bridgePermissions, bridgePermissions+",net:rwa:topic://>", 1)
	}
	r.add("run 6s")
	for range 3 {
		r.addMover()
	}
	r.addTwin()
	steps := []func(){r.move, r.move, r.moveUnderLoad, r.pause, r.publish, r.publish, r.addTwin,
		r.reconnectTwin, r.visitCleanly, r.restartBroker, r.cutLink, r.wait}
	for range 18 {
		steps[r.random.IntN(len(steps))]()
	}
	// Twins are given their turns, because a connect may close the other twin's connection.
	for _, d := range r.devices() {
		r.connect(d)
		r.add("run 30s")
	}
	return r
}

func (r *fleetRun) devices() []*fleetDevice { return slices.Concat(r.movers, r.twins) }

func (r *fleetRun) oneOf(all []*fleetDevice) *fleetDevice { return all[r.random.IntN(len(all))] }

// begin gives a device its filters and its first connection. It then subscribes after each connect,
// or if no session is present, or as a mover possibly never again.
func (r *fleetRun) begin(d *fleetDevice, id, qos string) {
	for i := range 1 + r.random.IntN(3) {
		d.filters = append(d.filters, fmt.Sprintf("%s/%d", d.name, i))
	}
	filters := strings.Join(d.filters, ",")
	if d.home != "" {
		filters = r.pick("", "common,") + filters
	}
	d.options = fmt.Sprintf("id=%s qos=%s filters=(%s)%s", id, qos, filters, r.pick("", " always"))
	r.connect(d)
	r.add("run 2s")
	if d.home == "" && r.random.IntN(3) == 0 {
		d.options = ""
	}
}

func (r *fleetRun) addMover() {
	d := &fleetDevice{name: fmt.Sprint("M", len(r.movers))}
	r.movers = append(r.movers, d)
	r.begin(d, d.name, r.pick("1", "1", "2"))
}

// addTwin adds a twin on the next broker. Twins have QoS 1, so no exchange of QoS 2 is open.
func (r *fleetRun) addTwin() {
	if n := len(r.twins); n < len(r.brokers) {
		d := &fleetDevice{name: "T" + r.brokers[n], home: r.brokers[n]}
		r.twins = append(r.twins, d)
		r.begin(d, "plc", "1")
	}
}

func (r *fleetRun) connect(d *fleetDevice) {
	at := d.home
	if at == "" {
		at = r.pick(r.usable...)
	}
	if at == r.down {
		return
	}
	r.add("connect %s as %s %s%s", at, d.name, d.options, r.pick("", " window=3 work=10ms"))
}

// leave ends a device's connection in one of three ways. The third lets it fall silent.
func (r *fleetRun) leave(d *fleetDevice) {
	if how := r.pick("", " abruptly", "silently"); how != "silently" {
		r.add("disconnect %s%s", d.name, how)
	}
}

func (r *fleetRun) move() {
	d := r.oneOf(r.movers)
	r.leave(d)
	r.connect(d)
	r.add("run %s", r.pick("20ms", "300ms", "2s", "7s"))
}

func (r *fleetRun) moveUnderLoad() {
	d := r.oneOf(r.movers)
	r.publishTo(d, 40)
	for range 1 + r.random.IntN(3) {
		r.add("run %s", r.pick("15ms", "150ms", "400ms"))
		r.leave(d)
		r.connect(d)
	}
	r.add("run 7s")
}

func (r *fleetRun) pause() { r.add("disconnect %s", r.oneOf(r.devices()).name) }

func (r *fleetRun) reconnectTwin() {
	d := r.oneOf(r.twins)
	r.leave(d)
	r.connect(d)
	r.add("run %s", r.pick("300ms", "7s"))
}

// visitCleanly lets one more twin connect with a clean start, on a broker that has no other.
func (r *fleetRun) visitCleanly() {
	if len(r.twins) < len(r.brokers) {
		r.add("connect %s as V id=plc clean filters=(visitor)", r.brokers[len(r.brokers)-1])
		r.add("run 2s\ndisconnect V\nrun 1s")
	}
}

// publishTo begins to publish n messages to a filter of a device, from a broker that reaches it.
func (r *fleetRun) publishTo(d *fleetDevice, n int) {
	at := r.pick(r.usable...)
	if d.home != "" && !slices.Contains(r.usable, d.home) {
		at = r.pick("a", d.home)
	}
	publisher := fmt.Sprint("P", r.published)
	r.add("connect %s as %s clean", at, publisher)
	r.add("publish %s %s n=%d every=20ms qos=2", publisher, r.pick(d.filters...), n)
	for range n {
		d.wanted = append(d.wanted, fmt.Sprint("p", r.published))
		r.published++
	}
}

// publish publishes to each device, and to a filter that twins may share. Only the messages of that
// filter are excused, because they go to the twin that has connected last.
func (r *fleetRun) publish() {
	r.add("connect a as P clean\npublish P common text=common")
	for _, d := range r.devices() {
		r.publishTo(d, 1+r.random.IntN(4))
	}
	r.add("run 7s")
}

// duringOutage lets devices connect, while the brokers that run keep their messages.
func (r *fleetRun) duringOutage() {
	for range r.random.IntN(3) {
		[]func(){r.move, r.reconnectTwin}[r.random.IntN(2)]()
	}
}

func (r *fleetRun) restartBroker() {
	at := r.pick(r.brokers...)
	r.add("run 1s\n%s %s\nrun 2s", r.pick("stop", "crash"), at)
	r.down = at
	r.duringOutage()
	r.down = ""
	r.add("run 8s\nstart %s\nrun 10s", at)
}

func (r *fleetRun) cutLink() {
	link := r.pick(r.links...)
	r.add("cut %s", link)
	r.duringOutage()
	r.publish()
	r.duringOutage()
	r.add("heal %s\nrun 10s", link)
}

// wait lets the time pass after which a session that has left ends.
func (r *fleetRun) wait() { r.add("run %s", r.pick("1m", "12m")) }

// faults plays the script, and returns what the devices have missed or have got in excess.
func (r *fleetRun) faults(t *testing.T) (all []string) {
	s := script.New(script.Options{})
	if _, err := s.Play(strings.Join(r.lines, "\n")); err != nil {
		t.Fatalf("%v, in this script:\n%s", err, strings.Join(r.lines, "\n"))
	}
	for _, d := range r.devices() {
		all = append(all, d.faults(s.Device(d.name))...)
	}
	s.World().Run(2 * time.Hour)
	if at, last := s.World().LastBridgeCommand(); at > s.World().Now()-time.Hour {
		all = append(all, fmt.Sprintf("the idle brokers exchange %+v", last))
	}
	return all
}

func (d *fleetDevice) faults(played *sim.Device) (all []string) {
	heard := map[string]bool{}
	for _, p := range played.Heard {
		switch {
		case p.Topic == "common" && strings.Contains(d.options, "common"):
		case !slices.Contains(d.wanted, p.Payload):
			all = append(all, fmt.Sprintf("%s has got %s of another device", d.name, p.Payload))
		case heard[p.Payload] && !p.Dup:
			all = append(all, fmt.Sprintf("%s has got %s again without the flag", d.name, p.Payload))
		}
		heard[p.Payload] = true
	}
	missed := slices.DeleteFunc(slices.Clone(d.wanted), func(p string) bool { return heard[p] })
	if len(missed) > 0 {
		all = append(all, fmt.Sprintf("%s has missed %v", d.name, missed))
	}
	for _, c := range played.Connections {
		if d.home != "" && !c.Accepted && c.Code != 0 {
			all = append(all, fmt.Sprintf("%s is refused with %#x", d.name, c.Code))
		}
	}
	return all
}

func TestDevicesMayMoveOrShareAnIDWithDefaultSettings(t *testing.T) {
	from, to := churnSeedRange(t)
	for seed := from; seed <= to; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			r := newFleetRun(seed)
			if faults := r.faults(t); len(faults) > 0 {
				t.Errorf("%s\nin this script:\n%s", strings.Join(faults, "\n"), strings.Join(r.lines, "\n"))
			}
		})
	}
}

// With followDevices="true", the brokers take twins for one device, so the account must fail.
func TestTheRunsOfDevicesFindTwinsThatAreTakenForOneDevice(t *testing.T) {
	unseen := []string{"of another device", "Ta has missed"}
	for seed := uint64(1); seed <= 30 && len(unseen) > 0; seed++ {
		r := newFleetRun(seed)
		for i, line := range r.lines {
			if strings.HasPrefix(line, "link ") {
				r.lines[i] += " followDevices=true"
			}
		}
		faults := strings.Join(r.faults(t), "\n")
		unseen = slices.DeleteFunc(unseen, func(x string) bool { return strings.Contains(faults, x) })
	}
	if len(unseen) > 0 {
		t.Errorf("no run has a fault with %q", unseen)
	}
}
