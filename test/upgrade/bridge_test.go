package upgrade

import (
	"fmt"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// flow is the messages of one destination, from a producer on one broker to a consumer on its peer.
type flow struct {
	stream
	destination *client.Destination
	from, to    *broker.Broker
	leave       func() // disconnects the consumer
}

// traffic is a queue and a durable subscription in each direction of a pair.
type traffic struct {
	*pair
	flows []*flow
}

func startTraffic(p *pair) *traffic {
	x := &traffic{pair: p}
	for _, from := range p.both() {
		for _, d := range []*client.Destination{
			client.Queue("orders." + from.Name()),
			client.Topic("prices." + from.Name()),
		} {
			x.flows = append(x.flows,
				&flow{name: d.PhysicalName, destination: d, from: from, to: p.peerOf(from)})
		}
	}
	x.connectConsumers()
	for _, from := range p.both() {
		p.awaitSubscription(from, "prices."+from.Name())
	}
	return x
}

func (x *traffic) connectConsumers() {
	for _, f := range x.flows {
		f.leave = f.receive(x.t, f.to.URL(), f.destination)
	}
}

func (x *traffic) disconnectConsumers() {
	for _, f := range x.flows {
		f.leave()
	}
}

func (x *traffic) send() {
	for _, f := range x.flows {
		f.send(x.t, f.from.URL(), f.destination)
	}
}

// check sends one more batch, ahead of which a late duplicate arrives, and checks the ledgers.
func (x *traffic) check() {
	x.t.Helper()
	x.send()
	for _, f := range x.flows {
		f.expectEachOnce(x.t)
	}
}

// loseConfirmations breaks the link when messages have crossed it and their confirmations have not.
// The sender must send them again, and the receiver must recognise them.
func (x *traffic) loseConfirmations(f *flow) {
	x.t.Helper()
	back := proxy.Up
	if f.from == x.dialer {
		back = proxy.Down
	}
	x.link.Swallow(back)
	before := f.Counts().Confirmed
	f.send(x.t, f.from.URL(), f.destination)
	wait.For(x.t, wait.Timeout, "in doubt: "+f.name, func() (string, bool) {
		arrived := f.Counts().Arrived
		return fmt.Sprint(arrived), arrived > before
	})
	x.cut()
	x.heal()
}

func TestQueuesAndDurableSubscribersGetEachMessageOnceAcrossVersions(t *testing.T) {
	t.Parallel()
	inBothRoles(t, settings{}, func(t *testing.T, p *pair) {
		x := startTraffic(p)
		x.check()

		for _, f := range x.flows {
			t.Log("the link loses the confirmations of", f.name)
			x.loseConfirmations(f)
			x.check()
		}

		for _, b := range p.both() {
			t.Log("the consumers are away, and a kill hits the", b.Name())
			x.disconnectConsumers()
			x.send()
			b.Kill9()
			b.Restart()
			x.connectConsumers()
			x.check()
		}

		t.Log("the release is upgraded while both brokers have a backlog")
		x.disconnectConsumers()
		p.cut()
		x.send()
		p.upgrade()
		p.heal()
		x.connectConsumers()
		x.check()
	})
}
