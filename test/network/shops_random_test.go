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

// maxCrossingsForEachShop is how often a message may cross a link, for each shop. It goes to a shop
// from the hub, and may be copied or handed over from there to another shop, through the hub.
const maxCrossingsForEachShop = 3

// newShops opens one shop after another on the spokes of a hub, all with the client id till. Most
// tills are off while the next shop opens. Each shop also publishes, so the backlogs differ.
func newShops(seed uint64, answer string) (c *churn, shops int) {
	c = &churn{random: rand.New(rand.NewPCG(seed, 12))}
	options := ""
	if answer != noAnswer {
		options = " clients=" + answer
	}
	c.add("world seed=%d\nbroker hub%s", seed, options)
	shops = 4 + c.random.IntN(6)
	for i := range shops {
		c.add("broker s%d%s\nlink s%[1]d=hub", i, options)
		c.add("delay s%d-hub by=%s\nrun 2s", i, c.pick("0s", "5ms", "50ms"))
		c.add("sub s%d topic://T as till%[1]d id=till durable=s\nrun 3s", i)
		// any-broker allows only one connection with a client id.
		if answer == anyBroker || c.random.IntN(4) > 0 {
			c.add("close till%d\nrun 1s", i)
		}
		publisher := c.pick("hub", fmt.Sprint("s", c.random.IntN(i+1)))
		c.add("send %s topic://T n=%d\nrun 7s", publisher, 1+c.random.IntN(5))
	}
	return c, shops
}

// If each till sent its whole backlog to each new one, the bytes on the links would grow with the
// square of the number of shops.
func TestAMessageCrossesTheLinksOfAHubAFewTimesForEachShop(t *testing.T) {
	from, to := need.Seeds{From: 1, To: 20, OneIn: 10}.Range(t)
	for _, answer := range answers {
		for seed := from; seed <= to; seed++ {
			t.Run(fmt.Sprint(cmp.Or(answer, "none"), "/seed ", seed), func(t *testing.T) {
				t.Parallel()
				c, shops := newShops(seed, answer)
				s, text := script.New(script.Options{}), strings.Join(c.lines[1:], "\n")
				if _, err := s.Play(c.lines[0]); err != nil {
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
				if limit := maxCrossingsForEachShop * shops; most == 0 || most > limit {
					t.Errorf("a message has crossed %d links, want 1 to %d, in this script:\n%s\n%s", most,
						limit, c.lines[0], text)
				}
			})
		}
	}
}
