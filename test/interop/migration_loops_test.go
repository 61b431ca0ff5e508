package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// inheritedNetwork is a network with a loop and a TTL, as its owner has written it for ActiveMQ.
type inheritedNetwork struct {
	name    string
	brokers string // in the order in which they are replaced
	links   string // each is a dialling broker and its peer, as in a-b
	// connectors are those of each link, without a name and a URI.
	connectors []broker.Connector
}

func excluding(kind string) string {
	return `<excludedDestinations><` + kind + ` physicalName="&gt;"/></excludedDestinations>`
}

var inheritedNetworks = []inheritedNetwork{
	{"two hubs", "s1 h1 s2 h2 s3", "h1-h2 s1-h1 s1-h2 s2-h1 s2-h2 s3-h1 s3-h2",
		[]broker.Connector{{Attributes: `duplex="true" networkTTL="2"`}}},
	{"a core of three", "c1 s1 c2 s2 c3 s3", "c1-c2 c2-c3 c3-c1 s1-c1 s2-c2 s3-c3",
		[]broker.Connector{{Attributes: `duplex="true" networkTTL="3"`}}},
	{"Amazon's mesh", "a b c", "a-b a-c b-a b-c c-a c-b", []broker.Connector{
		{Attributes: `conduitSubscriptions="false" consumerTTL="1" messageTTL="-1"`,
			Elements: excluding("topic")},
		{Attributes: `consumerTTL="1" messageTTL="-1"`, Elements: excluding("queue")}}},
}

// start starts the network on ActiveMQ 6.
func (n inheritedNetwork) start(t *testing.T) (brokers []*broker.Broker) {
	ports := map[string]int{}
	for name := range strings.FieldsSeq(n.brokers) {
		ports[name] = broker.FreePort(t)
	}
	for name := range strings.FieldsSeq(n.brokers) {
		o := broker.Options{Name: name, Port: ports[name], Persistent: true, Compat: 6,
			Flags: []string{"--one-hop"}}
		for link := range strings.FieldsSeq(n.links) {
			peer, dials := strings.CutPrefix(link, name+"-")
			for i := 0; dials && i < len(n.connectors); i++ {
				c := n.connectors[i]
				c.Name = fmt.Sprint(link, "-", i)
				c.URI = fmt.Sprintf("static:(tcp://127.0.0.1:%d)%s", ports[peer], quick)
				o.Connectors = append(o.Connectors, c)
			}
		}
		brokers = append(brokers, broker.Start(t, broker.ActiveMQ6, o))
	}
	return brokers
}

// outcome counts the deliveries of one round that went wrong.
type outcome struct{ owed, lost, stuck, doubled int }

// round has a queue's consumer, a subscriber and a durable subscriber on each broker. Its
// destinations are new, so that an earlier round does not affect it.
type round struct {
	t       *testing.T
	brokers []*broker.Broker
	senders []*jms.Session
	queues  []string
	topics  []string
	readers []*jms.Consumer
}

const (
	roundMessages = 20 // from each broker to each destination
	// activeMQSilence is how long nothing may arrive before a network with ActiveMQ counts as having
	// done all that it will do. Hopwire alone is given wait.Timeout, and must deliver everything.
	activeMQSilence = 15 * time.Second
)

// playRound sends from every broker to every consumer, and counts the result.
func playRound(t *testing.T, d *jms.Driver, brokers []*broker.Broker, number int) outcome {
	r := &round{t: t, brokers: brokers,
		topics: []string{fmt.Sprint("topic://news", number), fmt.Sprint("topic://prices", number)}}
	var conns []*jms.Conn
	for _, b := range brokers {
		id := fmt.Sprint("app-", b.Name(), "-", number)
		c := must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: id}))(t)
		defer c.Close()
		conns = append(conns, c)
		queue := fmt.Sprint("queue://to-", b.Name(), "-", number)
		r.queues = append(r.queues, queue)
		r.senders = append(r.senders, c.Session(jms.Auto))
		r.readers = append(r.readers, c.Consumer(queue), c.Consumer(r.topics[0]),
			c.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: r.topics[1], Durable: "prices"}))
	}
	// A topic's messages reach only the subscribers that their broker has heard of.
	r.await("a probe from every broker", func() (lacking int) {
		r.send("probe", 1, r.topics)
		return 2*len(brokers)*len(brokers) - r.different("probe")
	})
	r.send("message", roundMessages, slices.Concat(r.queues, r.topics))
	owed := len(r.readers) * len(brokers) * roundMessages
	r.await("every message", func() (lacking int) { return owed - r.different("message") })

	// The statistics plugin would need a temporary queue, and in a loop that ends ActiveMQ's bridges.
	stuck := 0
	for _, c := range conns {
		for i, queue := range r.queues {
			if r.readers[3*i].Count() < len(brokers)*roundMessages {
				stuck += len(c.Browse(queue, ""))
			}
		}
	}
	// The duplicates of a topic's messages are ahead of these.
	r.send("last", 1, r.topics)
	r.await("a last message from every broker", func() (lacking int) {
		return 2*len(brokers)*len(brokers) - r.different("last")
	})
	got, doubled := r.count("message")
	r.logGaps(number)
	return outcome{owed: owed, lost: max(0, owed-got-stuck), stuck: stuck, doubled: doubled}
}

// logGaps names each consumer that lacks messages, and the broker on which they were sent.
func (r *round) logGaps(number int) {
	kinds := []string{"queue's consumer", "subscriber", "durable subscriber"}
	for i, c := range r.readers {
		bodies := slices.Compact(slices.Sorted(slices.Values(jms.Bodies(c.Received()))))
		for from, sender := range r.brokers {
			isOther := func(body string) bool {
				return !strings.HasPrefix(body, fmt.Sprint("message ", from, " "))
			}
			if got := len(slices.DeleteFunc(slices.Clone(bodies), isOther)); got < roundMessages {
				r.t.Logf("round %d: the %s on %s lacks %d messages from %s", number, kinds[i%len(kinds)],
					r.brokers[i/len(kinds)].Name(), roundMessages-got, sender.Name())
			}
		}
	}
}

func (r *round) send(kind string, n int, dests []string) {
	for i, s := range r.senders {
		for _, dest := range dests {
			s.Send(jms.SendOptions{Dest: dest, N: n, Body: fmt.Sprint(kind, " ", i, " {}")})
		}
	}
}

// count returns how many different messages of a kind the readers have received, and how many more.
func (r *round) count(kind string) (different, doubled int) {
	for _, c := range r.readers {
		seen := map[string]bool{}
		for _, body := range jms.Bodies(c.Received()) {
			switch {
			case !strings.HasPrefix(body, kind):
			case seen[body]:
				doubled++
			default:
				seen[body] = true
				different++
			}
		}
	}
	return different, doubled
}

func (r *round) different(kind string) int {
	n, _ := r.count(kind)
	return n
}

// await waits until nothing is lacking, or until a network with ActiveMQ makes no more progress.
func (r *round) await(what string, lacking func() int) {
	hasActiveMQ := slices.ContainsFunc(r.brokers, func(b *broker.Broker) bool {
		return b.Kind().Real()
	})
	last, progressAt := -1, time.Now()
	wait.For(r.t, wait.Timeout, what, func() (string, bool) {
		n := lacking()
		if n != last {
			last = n
			progressAt = time.Now()
		}
		hasGivenUp := hasActiveMQ && time.Since(progressAt) > activeMQSilence
		return fmt.Sprint(n, " are lacking"), n == 0 || hasGivenUp
	})
}

// Its log has the counts of each step.
func TestNoStepOfAMigrationMakesANetworkWithATTLWorse(t *testing.T) {
	need.Soak(t)
	// ActiveMQ alone loses messages only in some rounds, so its spread takes several to show.
	const referenceRounds = 8
	for _, n := range inheritedNetworks {
		t.Run(n.name, func(t *testing.T) {
			d := jms.Start(t, jms.V5)
			brokers := n.start(t)
			var alone, mixed []outcome
			for i := range referenceRounds {
				alone = append(alone, playRound(t, d, brokers, i))
			}
			for i, b := range brokers {
				b.Stop()
				must.OK(t, os.RemoveAll(filepath.Join(b.Dir(), "data")))
				b.Become(broker.Hopwire, nil)
				b.Restart()
				mixed = append(mixed, playRound(t, d, brokers, referenceRounds+i))
			}
			t.Logf("ActiveMQ alone: %+v\nafter replacing %s: %+v", alone, n.brokers, mixed)
			if last := mixed[len(mixed)-1]; last != (outcome{owed: last.owed}) {
				t.Errorf("with only Hopwire: %+v", last)
			}
			for name, of := range map[string]func(outcome) int{
				"lost":    func(o outcome) int { return o.lost },
				"stuck":   func(o outcome) int { return o.stuck },
				"doubled": func(o outcome) int { return o.doubled },
			} {
				byCount := func(a, b outcome) int { return of(a) - of(b) }
				least, most := of(slices.MinFunc(alone, byCount)), of(slices.MaxFunc(alone, byCount))
				if worst := of(slices.MaxFunc(mixed, byCount)); worst > most+(most-least) {
					t.Errorf("%d were %s at one step, and %d to %d on ActiveMQ alone", worst, name, least, most)
				}
			}
		})
	}
}
