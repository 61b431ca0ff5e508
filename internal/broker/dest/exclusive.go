package dest

import (
	"hash/crc32"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// All brokers of a network must choose the same exclusive consumer, whichever is advertised first.
// Each exclusive consumer therefore gets a stamp from the broker that it connects to, and
// advisories carry the stamp. A stamp is a logical clock: it follows the time of day, but is always
// above every stamp that the broker has seen. A slow clock cannot make a new standby overtake the
// active consumer.
const (
	stampTicksPerMs = 64
	stampBrokerBits = 10 // a hash of the broker's id, which breaks ties
)

// Seniority returns the stamp of a consumer of name, or 0 if it is not exclusive. given is the
// stamp that a peer has advertised, or 0.
func (r *Registry) Seniority(info *message.ConsumerInfo, name message.Destination,
	given int64) int64 {
	if !name.IsQueue() {
		return 0
	}
	if given != 0 {
		r.stamp = max(r.stamp, given>>stampBrokerBits)
		return given
	}
	if d := r.Find(name); d != nil && !d.IsExclusive(info) ||
		d == nil && !info.Exclusive && !r.cfg.Policies.Find(name).Dispatch.AllConsumersExclusive {
		return 0
	}
	return r.newStamp()
}

func (r *Registry) newStamp() int64 {
	now := r.rt.Wall()
	if r.rt.Roaming { // a spoke hears of the other consumers only when it has the queue
		now = r.hooks.MessageGroups.Now()
	}
	r.stamp = max(r.stamp+1, now*stampTicksPerMs)
	tie := crc32.ChecksumIEEE([]byte(r.rt.ID)) % (1 << stampBrokerBits)
	return r.stamp<<stampBrokerBits | int64(tie)
}

// IsExclusive reports whether a consumer or a bridge wants the queue for itself.
func (d *Destination) IsExclusive(info *message.ConsumerInfo) bool {
	return info.Exclusive || d.Policy.Dispatch.AllConsumersExclusive
}

// ExclusiveTrait returns the trait of a new subscriber of the queue. stamp is 0 for a static bridge
// and for a wildcard that matches a queue with allConsumersExclusiveByDefault; they get one here.
func (d *Destination) ExclusiveTrait(info *message.ConsumerInfo, stamp int64) queue.Exclusive {
	if !d.IsExclusive(info) {
		return queue.Exclusive{}
	}
	if stamp == 0 {
		stamp = d.r.newStamp()
	}
	return queue.Exclusive{On: true, Priority: int(info.Priority), Since: stamp}
}
