package network

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

// restartCost is what the links carry after a hub's restart, besides keep-alives.
type restartCost struct {
	frames, commandBytes int
}

// costOfARestart restarts a hub with --clients=own-broker. Each of its spokes has a durable
// subscriber, whose client id idOf returns.
func costOfARestart(t *testing.T, spokes int, idOf func(spoke int) string) (cost restartCost) {
	s := story{played: script.New(script.Options{})}
	s.add("broker hub clients=own-broker")
	for i := range spokes {
		s.add("broker s%d clients=own-broker", i)
		s.add("sub s%d topic://T as C%[1]d id=%s durable=s failover; run 10ms", i, idOf(i))
	}
	for i := range spokes {
		s.add("link s%d=hub; run 10ms", i)
	}
	s.add("run 20s")
	s.prints(t, "")

	s.played.World().Tap(func(_, _ string, cmd any) {
		if _, isKeepAlive := cmd.(*message.KeepAliveInfo); !isKeepAlive {
			cost.frames++
		}
		if c, ok := cmd.(*message.ControlCommand); ok {
			cost.commandBytes += len(c.Command)
		}
	})
	began := time.Now()
	s.add("restart hub; run 1m; send hub topic://T; run 5s; count C0 C%d", spokes-1)
	s.prints(t, fmt.Sprintf("C0 got 1, 1 different\nC%d got 1, 1 different\n", spokes-1))
	t.Logf("%d spokes, ids like %s: %+v, played in %v", spokes, idOf(1), cost, time.Since(began))
	return cost
}

func expectNoCostOfASharedID(t *testing.T, spokes int) {
	distinct := costOfARestart(t, spokes, func(i int) string { return fmt.Sprintf("%04d", i) })
	shared := costOfARestart(t, spokes, func(int) string { return "till" })
	if shared.frames > distinct.frames || shared.commandBytes > distinct.commandBytes {
		t.Errorf("one client id costs %+v, and distinct ids %+v", shared, distinct)
	}
}

func TestAHubOfSeparateSitesRestartsAsCheaplyWithOneClientIDAsWithMany(t *testing.T) {
	t.Parallel()
	expectNoCostOfASharedID(t, 4*network.HubLinks)
}

func TestAHubOfAThousandSeparateSitesRestartsAsCheaplyWithOneClientIDAsWithMany(t *testing.T) {
	need.Soak(t)
	expectNoCostOfASharedID(t, 1000)
}
