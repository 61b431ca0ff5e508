package network

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim/script"
)

// tills is a hub whose spokes each have a durable subscriber, all with the same client id.
type tills struct {
	story
	commands int // the claims, echoes and session messages that have crossed a link
}

// newTills starts the subscribers before the bridges, so no broker knows that they are twins.
func newTills(t *testing.T, spokes int) *tills {
	c := &tills{story: story{played: script.New(script.Options{})}}
	c.played.World().Tap(func(_, _ string, cmd any) {
		if x, ok := cmd.(*message.ControlCommand); ok && strings.Contains(x.Command, "failover ") {
			c.commands++
		}
	})
	c.add("broker hub")
	for i := range spokes {
		c.add("broker s%d; sub s%[1]d topic://T as C%[1]d id=till durable=s; run 10ms", i)
	}
	for i := range spokes {
		c.add("link s%d=hub; run 100ms", i)
	}
	c.add("run 1m")
	c.prints(t, "")
	return c
}

// cost plays some commands and two further minutes, and counts the commands between the brokers.
func (c *tills) cost(t *testing.T, lines string) int {
	c.commands = 0
	c.add("%s; run 2m", strings.ReplaceAll(lines, "; ", "\n"))
	c.prints(t, "")
	return c.commands
}

func TestAnEventOfOneTwinCostsAHubAFewCommandsForEachSpoke(t *testing.T) {
	t.Parallel()
	for _, spokes := range []int{2 * network.HubLinks, 4 * network.HubLinks} {
		c := newTills(t, spokes)
		var others strings.Builder
		for i := range spokes - 1 {
			fmt.Fprintf(&others, " C%d", i+1)
		}
		check := func(event, lines string) {
			const maxForEachSpoke = 30
			if n := c.cost(t, lines); n == 0 || n > maxForEachSpoke*spokes {
				t.Errorf("%d spokes, %s: %d commands, want 1 to %d for each spoke", spokes, event, n,
					maxForEachSpoke)
			}
		}
		check("a spoke returns", "cut s1-hub; run 1m; heal s1-hub")
		check("the oldest subscriber closes", "close C0")
		check("it opens again", "sub s0 topic://T as C0 id=till durable=s")
		c.cost(t, "close C0"+others.String()+"; send hub topic://T n=3")
		check("a new spoke subscribes while all others are closed",
			"broker new; link new=hub; run 1s; sub new topic://T as New id=till durable=s")
		c.add("got New")
		c.prints(t, "New got 3: m0-m2\n")
	}
}
