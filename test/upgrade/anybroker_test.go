package upgrade

import (
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
)

func TestMoversAndTwinsLoseNothingThroughAnUpgradeAndItsRollback(t *testing.T) {
	t.Parallel()
	inBothRoles(t, settings{}, func(t *testing.T, p *pair) {
		// The twins have one client id, and each has its own topic on its own broker.
		twins := map[*broker.Broker]*stream{p.released: {name: "till"}, p.current: {name: "till"}}
		topicOf := func(b *broker.Broker) *client.Destination { return client.Topic("for." + b.Name()) }
		for b, twin := range twins {
			twin.receive(t, b.URL(), topicOf(b))()
			p.awaitSubscription(p.peerOf(b), "for."+b.Name())
		}
		checkTwins := func() {
			for b, twin := range twins {
				twin.send(t, p.peerOf(b).URL(), topicOf(b))
			}
			for b, twin := range twins {
				leave := twin.receive(t, b.URL(), topicOf(b))
				twin.expectEachOnce(t)
				leave()
			}
		}
		checkTwins()

		t.Log("a subscription from the release is copied for a new process on the other broker")
		restarted, news := &stream{name: "restarted"}, client.Topic("news")
		restarted.receive(t, p.released.URL(), news)()
		restarted.send(t, p.released.URL(), news)
		p.upgrade()
		p.awaitLink()
		leave := restarted.receive(t, p.current.URL(), news)
		restarted.expectEachOnce(t)
		checkTwins()

		t.Log("a failover client moves when its broker stops for the rollback")
		steady, prices := &stream{name: "steady"}, client.Topic("prices")
		steady.receive(t, "failover:("+p.released.URL()+","+p.current.URL()+")?randomize=false", prices)
		steady.send(t, p.current.URL(), prices)
		steady.expectEachOnce(t)
		rollBack := func(b *broker.Broker) {
			b.Stop()
			installRelease(t, b)
			b.Restart()
			p.awaitLink()
		}
		rollBack(p.released)
		p.awaitSubscription(p.released, "prices")
		steady.send(t, p.released.URL(), prices)
		steady.expectEachOnce(t)
		checkTwins()

		t.Log("the release continues the subscriptions that have come to the other broker")
		leave()
		restarted.send(t, p.released.URL(), news)
		rollBack(p.current)
		restarted.receive(t, p.current.URL(), news)
		restarted.expectEachOnce(t)
		checkTwins()
	})
}
