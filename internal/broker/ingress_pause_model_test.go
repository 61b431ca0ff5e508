package broker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// The simulation's connections cannot be paused, so this file has random runs of its own: clients
// flood a small store asynchronously, while a consumer takes a message now and then.

// floodShrink makes the limits of waiting sends 64 KiB for a client, and 512 KiB for a crowd.
const floodShrink = 8

// flooder is a client with a socket, which the broker reads only while it has not paused it.
type flooder struct {
	*testClient
	socket []*message.Message
	sent   []message.MessageID
}

// read passes the next message in the socket to the broker, unless the connection is paused.
func (f *flooder) read() {
	if len(f.socket) > 0 && (!f.paused || f.sawEOF) {
		f.Handle(f.socket[0])
		f.socket = f.socket[1:]
	}
}

type flood struct {
	*testBroker
	rand     *rand.Rand
	clients  []*flooder
	consumer *testClient
	id       message.ConsumerID
	acked    int
	pauses   int
}

// maxFloodMessage is the size of a flood's largest message.
const maxFloodMessage = 16 << 10

func startFlood(t *testing.T, seed uint64) *flood {
	f := &flood{rand: rand.New(rand.NewPCG(seed, 0))}
	f.testBroker = startUnchecked(t, func(o *Options) {
		o.Shrink = floodShrink
		o.StoreLimitBytes = 100 << 10
		o.MemoryLimitBytes = 100 << 10
	})
	for i := range 1 + f.rand.IntN(40) {
		id := fmt.Sprint("c", i)
		c := &flooder{testClient: f.connect(id, id, "", nil)}
		c.staysOpen = true
		for range 20 {
			m := c.sizedMessage(queueQ, 1<<10+f.rand.Int64N(maxFloodMessage-1<<10))
			m.Persistent = true
			c.socket = append(c.socket, m)
			c.sent = append(c.sent, m.ID)
		}
		f.clients = append(f.clients, c)
	}
	f.consumer = f.connect("consumer", "consumer", "", nil)
	f.id = f.consumer.consumeWith("consumer", queueQ, 5, "")
	return f
}

// step lets the store answer, the consumer acknowledge, or a client be read or leave.
func (f *flood) step() {
	c := f.clients[f.rand.IntN(len(f.clients))]
	switch n := f.rand.IntN(10); {
	case n == 0:
		f.runOne()
	case n == 1:
		f.acknowledge()
	case n == 2 && len(c.socket) == 0:
		c.Gone()
	default:
		c.read()
		if c.paused {
			f.pauses++
		}
	}
	// Each client may add one message after the broker has become crowded.
	bound := int64(ingress.CrowdedBytes>>floodShrink + (1+len(f.clients))*maxFloodMessage)
	if waiting := f.b.ingress.Usage().Waiting; waiting > bound {
		f.t.Fatalf("%d bytes wait, and the bound is %d", waiting, bound)
	}
}

func (f *flood) acknowledge() {
	if c := f.consumer; f.acked < len(c.delivered) {
		c.Handle(&message.MessageAck{Consumer: f.id, Destination: queueQ, Type: message.StandardAck,
			Last: c.delivered[f.acked], HasLast: true, Count: 1})
		f.acked++
	}
}

// consumeAll goes on until all messages are consumed. It fails if a pause never ends.
func (f *flood) consumeAll() {
	for range 40 * 20 { // each round consumes one message
		for _, c := range f.clients {
			c.read()
		}
		f.run()
		f.advance(ingress.SpacePoll)
		f.acknowledge()
	}
}

// stopAndRestart stops the broker, which reads the sockets to their ends, and returns the stored
// messages.
func (f *flood) stopAndRestart() (stored []message.MessageID) {
	stopped := f.beginStop()
	f.advance(settleSilence + settleTick)
	for _, c := range f.clients {
		for len(c.socket) > 0 && c.sawEOF {
			c.read()
			f.runOne()
		}
		c.Gone()
	}
	f.advance(time.Second)
	if !*stopped {
		f.t.Fatal("the broker has not stopped")
	}
	for _, s := range f.crashAndRestart().storedMessages(queueQ) {
		stored = append(stored, s.Message.ID)
	}
	return stored
}

func TestRandomFloodsStayInBoundsAndLoseNothing(t *testing.T) {
	pauses := 0
	for seed := range uint64(30) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			f := startFlood(t, seed)
			for range f.rand.IntN(2000) {
				f.step()
			}
			var stored []message.MessageID
			if seed%2 == 0 {
				f.consumeAll()
			} else {
				stored = f.stopAndRestart()
			}
			arrived := map[message.ConnectionID][]message.MessageID{}
			for _, id := range slices.Concat(f.consumer.delivered[:f.acked], stored) {
				arrived[id.Producer.Connection] = append(arrived[id.Producer.Connection], id)
			}
			for _, c := range f.clients {
				got := arrived[c.sent[0].Producer.Connection]
				if !slices.Equal(got, c.sent) || c.refusals() > 0 {
					t.Fatalf("sent %v\ngot %v, with %d refusals", c.sent, got, c.refusals())
				}
			}
			pauses += f.pauses
		})
	}
	if pauses == 0 {
		t.Error("no connection was paused")
	}
}
