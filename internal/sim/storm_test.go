package sim_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// departure is the end of many consumers on the broker b0 of a full mesh.
type departure struct {
	consumer string // opens one of them; "$" stands for its number
	count    int
	delay    string // of each link
	end      string
}

func TestTheEndOfABrokerCostsNoMoreThanItsConsumersDid(t *testing.T) {
	need.Slow(t)
	consumers := map[string]string{
		"queues":   "sub b0 Q$ anonymous as C$",
		"topics":   "sub b0 topic://T$ anonymous as C$",
		"durables": "sub b0 topic://T$ as C$ durable=s tries",
		"devices":  "connect b0 as D$\nfilter D$ t/$ qos=1",
	}
	for kind, consumer := range consumers {
		for _, delay := range []string{"1ms", "1s"} {
			for _, end := range []string{"crash b0", "crash b0 noticed=30s", "stop b0"} {
				d := departure{consumer: consumer, count: 150, delay: delay, end: end}
				t.Run(kind+"/"+delay+"/"+end, d.check)
			}
		}
	}
	t.Run("10,000 consumers", func(t *testing.T) {
		departure{consumer: consumers["queues"], count: 10_000, delay: "300ms",
			end: "crash b0 noticed=5s"}.check(t)
	})
}

func (d departure) check(t *testing.T) {
	const brokers = 12
	s := fullMesh(t, brokers)
	for i := range brokers {
		for j := range i {
			must.Get(s.Play(fmt.Sprintf("delay b%d-b%d by=%s", i, j, d.delay)))(t)
		}
	}
	var open strings.Builder
	for i := range d.count {
		open.WriteString(strings.ReplaceAll(d.consumer, "$", strconv.Itoa(i)) + "\n")
	}
	announced := framesOf(t, s, open.String()+"run 20s", "")
	exchanged := framesOf(t, s, d.end+"\nrun 40s", "b0")
	t.Logf("to announce: %v; afterwards: %v", announced, exchanged)
	if announced.advisories < d.count*(brokers-1) {
		t.Fatalf("%d advisories cannot have announced the consumers", announced.advisories)
	}
	if exchanged.advisories > 0 || exchanged.all > announced.all || exchanged.bytes > announced.bytes {
		t.Errorf("the other brokers exchanged %+v, after %+v to announce", exchanged, announced)
	}
}

type frameCount struct{ all, advisories, bytes int }

// framesOf plays commands, and counts the frames between all brokers but one. It leaves out those
// that an idle link carries too.
func framesOf(t *testing.T, s *script.Script, commands, except string) (count frameCount) {
	w := s.World()
	w.Tap(func(from, to string, cmd any) {
		isLeftOut := from == except || to == except || w.Node(from) == nil || w.Node(to) == nil
		if isLeftOut || isPeriodic(cmd) {
			return
		}
		count.all++
		count.bytes += sim.WireBytes(cmd.(message.Command))
		if strings.HasPrefix(kindOf(cmd), "Advisory.") {
			count.advisories++
		}
	})
	defer w.Tap(nil)
	must.Get(s.Play(commands))(t)
	return count
}
