package network

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/need"
)

// tillKind has the script lines with which the till of shop i starts and stops in one protocol.
type tillKind struct {
	name, start, stop string
	// maxCrossings is how often a message may cross a link, for each shop. It goes to a shop from the
	// hub, and may be copied or handed over from there to another shop, through the hub. A new MQTT
	// session also sends the messages of its first seconds to each older session.
	maxCrossings int
}

var tillKinds = []tillKind{
	{"JMS", "sub s%d topic://T as till%[1]d id=till durable=s", "close till%d", 3},
	{"MQTT", "connect s%d as till%[1]d id=till filters=(T) keepAlive=10s", "disconnect till%d", 5},
}

// newShops opens one shop after another on the spokes of a hub, all with the client id till. Most
// tills are off while the next shop opens. Each shop also publishes, so the backlogs differ.
func newShops(seed uint64, answer string, till tillKind) (c *churn, shops int) {
	c = &churn{random: rand.New(rand.NewPCG(seed, 12))}
	options := ""
	if answer != noAnswer {
		options = " clients=" + answer
	}
	c.add("world seed=%d\nbroker hub%s", seed, options)
	shops = 4 + c.random.IntN(6)
	for i := range shops {
		c.add("broker s%d%s", i, options)
	}
	if answer == noAnswer { // two tills are alive at once, which marks an MQTT client id
		c.add(till.start, 0)
		c.add(till.start, 1)
		c.add("run 1m\nlink s0=hub\nlink s1=hub\nrun 30s")
		c.add(till.stop, 0)
		c.add(till.stop, 1)
	}
	for i := range shops {
		if i > 1 || answer != noAnswer {
			c.add("link s%d=hub", i)
		}
		c.add("delay s%d-hub by=%s\nrun 2s", i, c.pick("0s", "5ms", "50ms"))
		c.add(till.start+"\nrun 3s", i)
		// any-broker allows only one connection with a client id.
		if answer == anyBroker || c.random.IntN(4) > 0 {
			c.add(till.stop+"\nrun 1s", i)
		}
		publisher := c.pick("hub", fmt.Sprint("s", c.random.IntN(i+1)))
		c.add("send %s topic://T n=%d\nrun 7s", publisher, 1+c.random.IntN(5))
		if c.random.IntN(8) == 0 { // the brokers forget which copies have arrived
			c.add("run 21m")
		}
	}
	return c, shops
}

// If each till sent its whole backlog to each new one, the bytes on the links would grow with the
// square of the number of shops.
func TestAMessageCrossesTheLinksOfAHubAFewTimesForEachShop(t *testing.T) {
	from, to := need.Seeds{From: 1, To: 20, OneIn: 10}.Range(t)
	for _, till := range tillKinds {
		for _, answer := range answers {
			for seed := from; seed <= to; seed++ {
				t.Run(fmt.Sprint(till.name, "/", cmp.Or(answer, "none"), "/seed ", seed), func(t *testing.T) {
					t.Parallel()
					c, shops := newShops(seed, answer, till)
					checkCrossings(t, c.lines, till.maxCrossings*shops)
				})
			}
		}
	}
}

// checkCrossings plays a script, and fails if a message crosses more links than limit.
func checkCrossings(t *testing.T, lines []string, limit int) {
	t.Helper()
	s, text := script.New(script.Options{}), strings.Join(lines[1:], "\n")
	if _, err := s.Play(lines[0]); err != nil {
		t.Fatal(err)
	}
	crossings, most := map[*sim.History]int{}, 0
	s.World().Ledger().OnCross(func(x sim.Crossing) {
		crossings[x.History]++
		most = max(most, crossings[x.History])
	})
	if _, err := s.Play(text); err != nil {
		t.Fatal(err)
	}
	if most == 0 || most > limit {
		t.Errorf("a message has crossed %d links, want 1 to %d, in this script:\n%s\n%s", most,
			limit, lines[0], text)
	}
}
