package routing

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

var hubAndSpokes = shape{"star", func(i, _, _ int, _ *rand.Rand) bool { return i == 0 }}

// addSessions connects new persistent sessions, which subscribe to one topic.
func (m *mesh) addSessions(at *sim.Node, count int) (last *sim.Device) {
	for range count {
		m.clients++
		last = m.Device(fmt.Sprint("device", m.clients))
		last.Connect(at, sim.DeviceSpec{Expiry: math.MaxUint32})
		last.Subscribe("cmd", 1, nil)
	}
	m.Run(5 * time.Second)
	return last
}

// countRecords counts a broker's records whose key or value contains a text.
func (m *mesh) countRecords(n *sim.Node, text string) (count int) {
	records, err := n.Records()
	if err != nil {
		m.t.Fatal(err)
	}
	for _, r := range records {
		if strings.Contains(r.Key+string(r.Value), text) {
			count++
		}
	}
	return count
}

func TestAHubListsItsSessionsToAllSpokesAtOnePace(t *testing.T) {
	const spokes, sessions, perSlice = 6, 300, 500
	m := newMesh(t, 1, hubAndSpokes, 1+spokes, policy.NewEntry())
	hub := m.Nodes()[0]
	m.addSessions(hub, sessions)
	hub.Crash(false, 0)
	m.Run(time.Minute)

	var first, last time.Duration
	listed := 0
	m.Tap(func(from, _ string, cmd any) {
		c, ok := cmd.(*message.ControlCommand)
		if !ok || from != hub.Name() || !strings.Contains(c.Command, `"holds"`) {
			return
		}
		if listed == 0 {
			first = m.Now()
		}
		last = m.Now()
		listed++
	})
	hub.Start()
	m.Run(time.Minute)
	if listed < spokes*sessions {
		t.Fatalf("the hub has listed %d sessions, want %d to each of %d", listed, sessions, spokes)
	}
	if least := spokes * sessions / perSlice * 20 * time.Millisecond; last-first < least {
		t.Errorf("the lists took %v, want at least %v", last-first, least)
	}
}

func TestABrokerForgetsTheSessionsOfANeighbourThatHasANewStore(t *testing.T) {
	const sessions = 5
	m := newMesh(t, 1, hubAndSpokes, 2, policy.NewEntry())
	hub, spoke := m.Nodes()[0], m.Nodes()[1]
	for round := range 3 {
		m.addSessions(spoke, sessions)
		if n := m.countRecords(hub, `"listing"`); n != sessions {
			t.Fatalf("after %d new stores, the hub lists %d sessions, want %d", round, n, sessions)
		}
		spoke.Crash(false, 0)
		m.Run(time.Second)
		spoke.ReplaceDisk()
		spoke.Start()
		m.Run(time.Minute)
	}
}

func TestUnsubscribingFiltersThatNeverExistedStoresLittle(t *testing.T) {
	const limit = 1000
	m := newMesh(t, 1, hubAndSpokes, 2, policy.NewEntry())
	at := m.Nodes()[0]
	d := m.addSessions(at, 1)
	for i := range limit + 10 {
		d.Unsubscribe(fmt.Sprint("never/", i))
	}
	d.Unsubscribe("cmd")
	m.Run(5 * time.Second)
	if n := m.countRecords(at, "/u/never/"); n != limit {
		t.Errorf("%d unknown filters are stored, want %d", n, limit)
	}
	if m.countRecords(at, "/u/cmd") != 1 {
		t.Error("the end of a real subscription is not stored")
	}
}
