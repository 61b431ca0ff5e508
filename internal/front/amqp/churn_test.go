package amqp_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/internal/front/amqp/codec"
)

// churn has a client with small frames and a small window take up to 20 messages. It gives each a
// random outcome, some in a transaction, and leaves while others are on their way. It returns the
// messages that it has consumed.
func churn(p *peer, from codec.Attach, rnd *rand.Rand) (consumed []string) {
	coordinator := p.coordinator()
	tx, inTransaction := p.declare(coordinator), []string(nil)
	link, _ := p.attach(from)
	f := p.flow(link, 20)
	f.Drain = true
	p.send(f)
	var payload []byte
	for left := rnd.IntN(40); left > 0; left-- {
		t, ok := p.read().(*codec.Transfer)
		if !ok {
			break // drained
		}
		p.send(&codec.Flow{NextIncomingID: codec.Some(p.framesIn), IncomingWindow: p.window})
		payload = append(payload, p.payload...)
		if t.More {
			continue
		}
		body, id := string(codec.SimpleBody(payload).Bytes()), t.DeliveryID.N
		switch payload = nil; rnd.IntN(5) {
		case 0:
			p.send(settle(id, codec.State{Outcome: codec.Modified, DeliveryFailed: rnd.IntN(2) == 0}))
		case 1:
			p.send(settle(id, in(tx, codec.Accepted)))
			inTransaction = append(inTransaction, body)
		case 2, 3:
			p.send(settle(id, accepted))
			consumed = append(consumed, body)
		}
	}
	if rnd.IntN(2) == 0 {
		p.send(&codec.Detach{Handle: link})
	}
	if rnd.IntN(2) == 0 {
		p.transfer(codec.Transfer{Handle: coordinator}, discharge(tx, false))
		consumed = append(consumed, inTransaction...)
	}
	if rnd.IntN(2) == 0 {
		p.send(&codec.End{})
	}
	p.send(&codec.Close{})
	if err := skipTo[*codec.Close](p).Error; err != nil {
		p.t.Fatal(err)
	}
	return consumed
}

func TestEveryMessageIsConsumedOnceWhileClientsComeAndGo(t *testing.T) {
	b := start(t, "", "")
	rnd := rand.New(rand.NewPCG(1, 2))
	durable := source("topic://t")
	durable.Source.Durable = 2
	for _, from := range []codec.Attach{source("q"), durable} {
		client := func() *peer {
			p := dial(t, b)
			p.window = 1 + rnd.Uint32N(6)
			return p.open("user", codec.Open{ContainerID: "c", MaxFrameSize: codec.MinMaxFrameSize})
		}
		churn(client(), from, rnd) // creates the subscription
		var sent, consumed []string
		for i := range 150 {
			sent = append(sent, strconv.Itoa(i)+strings.Repeat(".", rnd.IntN(1000)))
		}
		publish(t, b, from.Source.Address, sent...)
		for range 30 {
			consumed = append(consumed, churn(client(), from, rnd)...)
		}
		last := dial(t, b).open("user", container("c"))
		for _, m := range last.drain(last.receiver(from, 0)) {
			consumed = append(consumed, m.body)
		}
		last.send(&codec.Close{})
		expect[*codec.Close](last)
		slices.Sort(sent)
		slices.Sort(consumed)
		if !slices.Equal(consumed, sent) {
			t.Errorf("%s: %d messages were sent, and these %d consumed: %.4q", from.Name, len(sent),
				len(consumed), consumed)
		}
	}
}
