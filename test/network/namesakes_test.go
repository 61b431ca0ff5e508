package network

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim/script"
)

// tills is a network whose spokes each have a durable subscriber, all with the same client id.
type tills struct {
	story
	commands int // the claims, echoes and session messages that have crossed a link
}

// newTills gives all brokers an answer for --clients, which may be empty. Without an answer, a
// subscription copies its backlog to each newer one when its consumer closes.
func newTills(t *testing.T, answer string, spokes int, hubs ...string) *tills {
	options := ""
	if answer != "" {
		options = " clients=" + answer
	}
	c := &tills{played: script.New(script.Options{})}
	c.played.World().Tap(func(_, _ string, cmd any) {
		if x, ok := cmd.(*message.ControlCommand); ok && strings.Contains(x.Command, "failover ") {
			c.commands++
		}
	})
	for _, hub := range hubs {
		c.add("broker %s%s", hub, options)
	}
	for i := range spokes {
		c.add("broker s%d%s", i, options)
		c.add("sub s%d topic://T as C%[1]d id=till durable=s failover; run 10ms", i)
	}
	for i := range spokes {
		for _, hub := range hubs {
			c.add("link s%d=%s name=%[2]s; run 100ms", i, hub)
		}
	}
	c.add("run 1m")
	c.prints(t, "")
	return c
}

// play plays some lines and two further minutes, and counts the commands of that time.
func (c *tills) play(t *testing.T, lines string) {
	c.commands = 0
	c.add("%s; run 2m", strings.ReplaceAll(lines, "; ", "\n"))
	c.prints(t, "")
}

func TestAnEventOfOneTwinCostsAHubAFewCommandsForEachSpoke(t *testing.T) {
	t.Parallel()
	for _, spokes := range []int{2 * network.HubLinks, 4 * network.HubLinks} {
		c := newTills(t, "", spokes, "hub")
		var others strings.Builder
		for i := range spokes - 1 {
			fmt.Fprintf(&others, " C%d", i+1)
		}
		check := func(event, lines string) {
			const maxForEachSpoke = 30
			c.play(t, lines)
			if most := maxForEachSpoke * spokes; c.commands == 0 || c.commands > most {
				t.Errorf("%d spokes, %s: %d commands, want 1 to %d", spokes, event, c.commands, most)
			}
		}
		check("a spoke returns", "cut s1-hub; run 1m; heal s1-hub")
		check("the oldest subscriber closes", "close C0")
		check("it opens again", "sub s0 topic://T as C0 id=till durable=s")
		c.play(t, "close C0"+others.String()+"; send hub topic://T n=3")
		check("a new spoke subscribes while all others are closed",
			"broker new; link new=hub; run 1s; sub new topic://T as New id=till durable=s")
		// Every closed subscription copies its backlog, and New receives each message once.
		c.add("got New")
		c.prints(t, "New got 3: m0-m2\n")
	}
}

func TestAHubOfSeparateSitesRestartsWithAFewCommandsForEachSpoke(t *testing.T) {
	t.Parallel()
	const spokes, maxForEachSpoke = 4 * network.HubLinks, 15
	for answer, isCheap := range map[string]bool{"own-broker": true, "": false} {
		c := newTills(t, answer, spokes, "hub")
		c.play(t, "restart hub")
		if most := maxForEachSpoke * spokes; isCheap != (c.commands <= most) {
			t.Errorf("answer %q: %d commands; is that at most %d? Want %t", answer, c.commands, most,
				isCheap)
		}
	}
}

// A spoke with two hubs must be asked before any copy ends, so the copies share their floods.
func TestATwinThatClosesCostsTwoHubsAFewCommandsForEachSpoke(t *testing.T) {
	t.Parallel()
	const spokes, maxForEachSpoke = 2 * network.HubLinks, 50
	c := newTills(t, "", spokes, "east", "west")
	c.play(t, "close C0")
	if most := maxForEachSpoke * spokes; c.commands == 0 || c.commands > most {
		t.Errorf("%d commands, want 1 to %d", c.commands, most)
	}
}

// The subscriber restarts on s1, while messages for its subscription on s0 wait on a spoke.
func TestARestartedSubscriberGetsTheMessagesThatWereStillOnTheirWay(t *testing.T) {
	t.Parallel()
	faults := map[string]string{ // what holds the publisher's messages up, and what ends that
		"cut %s-hub":                  "heal %s-hub",
		"bandwidth %s-hub bytes=1000": "bandwidth %s-hub bytes=1000000",
	}
	for _, spokes := range []int{4, network.HubLinks + 1} {
		for _, publisher := range []string{"s0", "s1", "s2", "s3"} {
			for fault, repair := range faults {
				for _, length := range []string{"15s", "20m"} {
					var s story
					s.add("broker hub")
					for i := range spokes {
						s.add("broker s%d; link s%[1]d=hub", i)
					}
					s.add("run 2s; sub s2 topic://T as Twin id=C durable=s stays; run 2s")
					s.add("sub s0 topic://T as C durable=s; run 2s; close C; run 2s")
					s.add(fault, publisher)
					s.add("send %s topic://T n=50 body=10000; run 10s", publisher)
					s.add("sub s1 topic://T as C durable=s; run %s", length)
					s.add(repair, publisher)
					s.add("run 10m; count C Twin")
					s.prints(t, "C got 50, 50 different\nTwin got 50, 50 different\n")
				}
			}
		}
	}
}

// The spoke has no subscription of that client id, so it gets no other claim of the subscriber.
func TestACopyBetweenTwoHubsWaitsForEverySpokeOfBoth(t *testing.T) {
	t.Parallel()
	for _, move := range []string{"close C\nsub new topic://T as C durable=s", "failover C new"} {
		var s story
		s.add("broker old; broker new; link old=new ttl=1")
		for i := range network.HubLinks + 1 {
			s.add("broker s%d; link s%[1]d=old name=old ttl=1; link s%[1]d=new name=new ttl=1", i)
		}
		s.add("run 2s; sub old topic://T as C durable=s failover; run 2s")
		s.add("bandwidth s0-old bytes=300; send s0 topic://T n=50 body=10000; run 10s")
		s.add("%s; run 40m; count C", move)
		s.prints(t, "C got 50, 50 different\n")
	}
}

// With a TTL of 1, what a spoke sends to the old hub reaches the new hub only with the copy.
func TestACopyBetweenTwoHubsWaitsForTheSpokeOfATwin(t *testing.T) {
	t.Parallel()
	var s story
	s.add("broker old; broker new; link old=new ttl=1")
	for i := range network.HubLinks + 1 {
		s.add("broker s%d; link s%[1]d=old name=old ttl=1; link s%[1]d=new name=new ttl=1", i)
	}
	s.add("run 2s; sub s0 topic://T as Twin id=C durable=s stays; run 2s")
	s.add("sub old topic://T as C durable=s; run 2s; close C; run 2s")
	s.add("bandwidth s0-old bytes=1000; send s0 topic://T n=50 body=10000; run 10s")
	s.add("sub new topic://T as C durable=s; run 20m; count C Twin")
	s.prints(t, "C got 50, 50 different\nTwin got 50, 50 different\n")
}
