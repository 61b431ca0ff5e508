package broker

import (
	"cmp"
	"hash/crc32"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// All brokers of a network must choose the same exclusive consumer, whichever consumer they heard
// of first. So each exclusive consumer gets a stamp where it connects, and advisories carry it.
// A stamp is a logical clock: it follows the time of day, but is always above every stamp that the
// broker has seen, so a new standby cannot pass the active consumer by way of a slow clock.
const (
	stampTicksPerMs = 64
	stampBrokerBits = 10 // a hash of the broker's id, which breaks ties
)

// Seniority implements bridge.Local.
func (b *Broker) Seniority(info *message.ConsumerInfo, d message.Destination, given int64) int64 {
	if !d.IsQueue() {
		return 0
	}
	if given != 0 {
		b.networks.stamp = max(b.networks.stamp, given>>stampBrokerBits)
		return given
	}
	if !info.Exclusive && !b.opt.Policies.Find(d).Dispatch.AllConsumersExclusive {
		return 0
	}
	return b.newStamp()
}

func (b *Broker) newStamp() int64 {
	b.networks.stamp = max(b.networks.stamp+1, b.env.Wall()*stampTicksPerMs)
	tie := crc32.ChecksumIEEE([]byte(b.opt.ID)) % (1 << stampBrokerBits)
	return b.networks.stamp<<stampBrokerBits | int64(tie)
}

// exclusive reports whether a consumer or a network subscription wants the queue for itself.
func (d *destination) exclusive(info *message.ConsumerInfo) bool {
	return info.Exclusive || d.policy.Dispatch.AllConsumersExclusive
}

// exclusiveTrait gives the trait of a new slot. since is its stamp, or 0 if it has none: a static
// subscription, or a wildcard that matches a queue with allConsumersExclusiveByDefault.
func (b *Broker) exclusiveTrait(d *destination, info *message.ConsumerInfo,
	since int64) queue.Exclusive {
	if !d.exclusive(info) {
		return queue.Exclusive{}
	}
	if since == 0 {
		since = b.newStamp()
	}
	return queue.Exclusive{On: true, Priority: int(info.Priority), Since: since}
}

// behind is what Hopwire peers learn about a client's consumer beside its ConsumerInfo.
func (s *consumer) behind() network.RemoteDemand {
	return network.RemoteDemand{Groups: s.buckets, Since: s.seniority}
}

// passesStandbys reports whether local consumers are no reason to keep a message from an exclusive
// consumer behind this subscription. A message goes back to that consumer only once, so that it
// does not travel for ever between brokers that disagree on the owner.
func (n *netSub) passesStandbys(d *destination, m *message.Message) bool {
	return d != nil && d.exclusive(n.sub.Info) &&
		message.Visits(m.BrokerPath, cmp.Or(n.origin(), n.sub.Peer)) <= 1
}
