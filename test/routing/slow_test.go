package routing

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// eachSlowMesh runs play on meshes whose one-way latency is two to three times the usual hold-down.
func eachSlowMesh(t *testing.T, play func(*mesh)) {
	o := sim.Options{Latency: 500 * time.Millisecond, Jitter: 250 * time.Millisecond}
	from, count := meshSeeds(t)
	for seed := from; seed < from+max(1, count/5); seed++ {
		s := shapes[seed%uint64(len(shapes))]
		t.Run(fmt.Sprint(s.name, seed), func(t *testing.T) {
			m := meshIn(t, o, seed, s, 7, policy.NewEntry())
			m.Run(20 * time.Second)
			play(m)
		})
	}
}

func TestOverSlowLinksNoStaleRouteIsTaken(t *testing.T) {
	eachSlowMesh(t, func(m *mesh) {
		home := pick(m, m.Nodes())
		c := m.consumeAt([]*sim.Node{home}, queue)[0]
		m.Run(20 * time.Second)
		far := m.distances(home)
		m.Tap(func(from, _ string, cmd any) {
			if x, ok := cmd.(*message.MessageDispatch); ok {
				cmd = x.Message
			}
			if x, _ := cmd.(*message.Message); x != nil {
				// Of two links to one peer, the slower may take over the same path.
				route, ok := x.Data.(*message.ConsumerInfo)
				if ok && (!m.doubled || len(route.BrokerPath) > far[m.Node(from)]) {
					m.t.Errorf("%s tries %v", from, route.BrokerPath)
				}
			}
		})
		if m.Rand().IntN(2) == 0 {
			c.Close()
		} else {
			home.Crash(false, 0)
		}
		m.Run(20 * time.Second)
	})
}

func TestOverSlowLinksNothingIsLostDuplicatedOrLoops(t *testing.T) {
	eachSlowMesh(t, func(m *mesh) {
		s := m.subscribe(m.some(3))
		m.consumeAt(s.homes, queue)
		m.Run(20 * time.Second)
		m.Tap(func(_, _ string, cmd any) {
			if x, ok := cmd.(*message.Message); ok && len(x.BrokerPath) > 3*len(m.Nodes()) {
				m.t.Errorf("%v goes round: %v", x.ID, x.BrokerPath)
			}
		})
		m.injectFaults(s.homes, func() {
			m.sendAtAll(sim.MessageSpec{To: queue}, sim.MessageSpec{To: topic})
			m.Run(2 * time.Second)
		})
		m.Run(time.Minute)
		s.wantOnce(func(f *sim.History, _ *sim.Node) bool { return f.Dest == topic })
		m.wantEachOnce()
	})
}
