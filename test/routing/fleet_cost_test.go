package routing

import (
	"flag"
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/config"
	"hopwire/internal/sim"
	"hopwire/test/kit/wait"
)

var fleetSize = flag.Int("fleet", 2000, "how many filters the large fleet of the cost tests has")

// star is a hub with two spokes. The devices are on home, and their commands come from office.
type star struct {
	*sim.World
	hub, home, office *sim.Node
}

// newStar starts three brokers that remove a topic after a minute without use.
func newStar(world sim.Options) *star {
	s := &star{World: sim.New(1, world)}
	node := func(name string) *sim.Node {
		return s.Broker(sim.NodeConfig{Name: name, File: must(config.Parse("/activemq.xml", []byte(`
		<broker xmlns="http://activemq.apache.org/schema/core" brokerName="`+name+`"
			schedulePeriodForDestinationPurge="30000">
		<destinationPolicy><policyMap><policyEntries>
			<policyEntry topic=">" gcInactiveDestinations="true" inactiveTimeoutBeforeGC="60000"/>
		</policyEntries></policyMap></destinationPolicy>
		</broker>`), config.Options{Compat: config.DefaultCompat}))})
	}
	s.hub = node("hub")
	s.home = node("home")
	s.office = node("office")
	o := options.Default(5)
	o.Duplex = true
	o.MaxReconnectDelay = time.Second
	connect(s.home, s.hub, o)
	connect(s.office, s.hub, o)
	s.Run(5 * time.Second)
	return s
}

func (s *star) device(name string, on *sim.Node) *sim.Device {
	d := s.Device(name)
	d.Connect(on, sim.DeviceSpec{Expiry: math.MaxUint32})
	s.Run(time.Second)
	return d
}

// phaseCost is the CPU time of one phase in the life of a fleet.
type phaseCost struct {
	name string
	cpu  time.Duration
}

// fleetCosts takes n filters through their life. N in filter stands for the number. One session
// has them all, because the brokers beyond its own cannot tell the difference.
func fleetCosts(t *testing.T, n int, filter string, qos uint8) (costs []phaseCost) {
	s := newStar(sim.Options{UncheckedStores: true})
	fleet := s.device("fleet", s.home)
	office := s.device("office", s.office)
	s.device("alarms", s.home).Subscribe("c/+/alarm", qos, nil)
	phase := func(name string, work func()) {
		runtime.GC()
		defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would hit a random phase
		began := wait.CPU()
		work()
		s.Run(10 * time.Second)
		costs = append(costs, phaseCost{name, wait.CPU() - began})
	}
	command := func() {
		for i := range n {
			office.Publish(sim.Publication{Topic: fmt.Sprint("c/", i, "/x"), QoS: qos}, nil)
			s.Run(time.Millisecond)
		}
	}
	phase("subscribe", func() {
		for i := range n {
			fleet.Subscribe(strings.ReplaceAll(filter, "N", fmt.Sprint(i)), qos, nil)
			s.Run(time.Millisecond)
		}
	})
	phase("publish", command)
	for _, spoke := range []string{"home", "office"} {
		phase("cut "+spoke, func() { s.Cut(spoke, "hub", time.Millisecond) })
		phase("heal "+spoke, func() { s.Heal(spoke, "hub") })
	}
	phase("publish again", command)
	phase("end", func() { fleet.Connect(s.home, sim.DeviceSpec{CleanStart: true}) })
	if len(fleet.Heard) != 2*n {
		t.Errorf("%d of %d messages arrived", len(fleet.Heard), 2*n)
	}
	return costs
}

func TestAFilterCostsTheSameInAFleetOfAnySize(t *testing.T) {
	const factor = 10
	for _, c := range []struct {
		name, filter string
		qos          uint8
	}{
		{"durable", "c/N/#", 1},
		{"transient", "c/N/#", 0},
		{"shared", "$share/gN/c/N/x", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			small := fleetCosts(t, *fleetSize/factor, c.filter, c.qos)
			for i, large := range fleetCosts(t, *fleetSize, c.filter, c.qos) {
				t.Logf("%s: %v, and %v for a tenth", large.name, large.cpu, small[i].cpu)
				// Linear is 10 times as much, and quadratic 100 times. The clock has coarse ticks.
				if large.cpu > 3*factor*(small[i].cpu+10*time.Millisecond) {
					t.Errorf("%s costs more for each filter in a large fleet", large.name)
				}
			}
		})
	}
}

func TestMadeUpTopicsDoNotPileUpBehindWildcards(t *testing.T) {
	const topics = 50
	s := newStar(sim.Options{})
	sensor := s.device("sensor", s.home)
	var readers []*sim.Device
	for i, filter := range []string{"dev/+/t", "dev/#", "$share/g/dev/+/t"} {
		d := s.device(fmt.Sprint("reader", i), s.office)
		d.Subscribe(filter, uint8(min(i, 1)), nil)
		readers = append(readers, d)
	}
	s.Run(time.Second)
	for round := 1; round <= 2; round++ {
		for i := range topics {
			sensor.Publish(sim.Publication{Topic: fmt.Sprint("dev/", i, "/t"), QoS: 1}, nil)
		}
		s.Run(5 * time.Minute)
		for _, n := range s.Nodes() {
			if left := len(n.Core().Status().Destinations); left >= topics {
				t.Errorf("%s still has %d destinations", n.Name(), left)
			}
		}
		for i, d := range readers {
			if len(d.Heard) != round*topics {
				t.Errorf("reader %d has had %d of %d messages", i, len(d.Heard), round*topics)
			}
		}
	}
	for _, note := range s.Notes() {
		t.Error(note)
	}
}

func TestALinksStartAndEndLeaveRoomForOtherEvents(t *testing.T) {
	const filters = 600
	s := newStar(sim.Options{UncheckedStores: true, EventsPerIteration: 1})
	fleet := s.device("fleet", s.home)
	for i := range filters {
		fleet.Subscribe(fmt.Sprint("c/", i, "/#"), 1, nil)
	}
	s.Run(10 * time.Second)
	linked := func() (n int) {
		for _, p := range s.hub.Core().NetworkDurables() {
			if p.Linked {
				n++
			}
		}
		return n
	}
	// The next iteration of the hub that opens or closes subscriptions must leave some for later.
	wantSlice := func(from int) {
		t.Helper()
		now, iterations := from, s.hub.Iterations()
		for end := s.Now() + 10*time.Second; now == from && s.Now() < end; {
			s.Run(5 * time.Microsecond)
			if s.hub.Iterations() > iterations {
				iterations = s.hub.Iterations()
				now = linked()
			}
		}
		if now == 0 || now == filters {
			t.Errorf("the open subscriptions go from %d to %d", from, now)
		}
		s.Run(10 * time.Second)
		if now = linked(); now != filters-from {
			t.Errorf("%d subscriptions are open in the end", now)
		}
	}
	s.Cut("home", "hub", time.Millisecond)
	wantSlice(filters)
	s.Heal("home", "hub")
	wantSlice(0)
}
