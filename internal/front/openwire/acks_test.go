package openwire

import (
	"slices"
	"testing"

	"hopwire/openwire"
	"hopwire/test/kit/openwireraw"
)

// received returns the sequence numbers of the messages that the broker sends until it is idle.
func (c *client) received() (sequences []int64) {
	c.t.Helper()
	for range 2 { // a queue dispatches after the first response
		c.Send(&openwire.FlushCommand{BaseCommand: base(1000, true)})
		for answered := false; !answered; {
			switch x := c.next().(type) {
			case *openwire.MessageDispatch:
				sequences = append(sequences, x.Message.MessageID.ProducerSequenceID)
			case *openwire.Response:
				answered = true
			default:
				c.t.Fatalf("the broker sent %+v", x)
			}
		}
	}
	return sequences
}

func TestARunOfAcksInOneReadConsumesExactlyItsMessages(t *testing.T) {
	for name, kind := range map[string]struct {
		destination byte
		durable     string
		again       []int64 // what a new consumer gets
	}{
		"topic":   {destination: openwire.TypeTopic},
		"durable": {openwire.TypeTopic, "kept", []int64{4, 8, 9, 10, 11, 12, 13, 14}},
		"queue":   {openwire.TypeQueue, "", []int64{4, 8, 9, 10, 11, 12, 13, 14}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestBroker(t, "", nil).dial(openwireraw.Hello(func(o *openwire.HelloOptions) {
				o.TightEncodingEnabled, o.CacheEnabled = false, false
			}))
			c.open("c")
			to := &openwire.Destination{Type: kind.destination, PhysicalName: "news"}
			subscribe := func(number int64) *openwire.ConsumerId {
				id := &openwire.ConsumerId{ConnectionID: "c", SessionID: 1, Value: number}
				c.Send(&openwire.ConsumerInfo{ConsumerID: id, Destination: to, PrefetchSize: 8,
					SubscriptionName: kind.durable})
				return id
			}
			expect := func(want ...int64) {
				t.Helper()
				if got := c.received(); !slices.Equal(got, want) {
					t.Fatalf("got messages %v, want %v", got, want)
				}
			}
			consumer := subscribe(1)
			for n := range int64(15) {
				m := bytesMessage("c", "", n+1, nil)
				m.Destination, m.Persistent = to, false
				c.Send(m)
			}
			expect(1, 2, 3, 4, 5, 6, 7, 8)
			var acks []openwire.DataStructure
			for i, n := range []int64{1, 2, 3, 5, 6, 7} {
				id := &openwire.MessageId{ProducerID: producer("c"), ProducerSequenceID: n}
				acks = append(acks, &openwire.MessageAck{BaseCommand: base(int32(i), false),
					ConsumerID: consumer, Destination: to, AckType: openwire.AckStandard,
					FirstMessageID: id, LastMessageID: id, MessageCount: 1})
			}
			c.Send(acks...)
			expect(9, 10, 11, 12, 13, 14)
			c.Send(&openwire.RemoveInfo{ObjectID: consumer})
			subscribe(2)
			expect(kind.again...)
		})
	}
}
