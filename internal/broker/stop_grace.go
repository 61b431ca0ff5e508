package broker

import (
	"time"

	"hopwire/internal/broker/consumer"
)

// graceTick is how often ServeThroughGrace checks all consumers.
const graceTick = 50 * time.Millisecond

// ServeThroughGrace spends the grace period before the stop, for a broker whose clients have no
// other broker until it has stopped. All clients are served meanwhile; see consumer.Grace. done is
// called when the messages and transactions that are open now have ended, or the period has. The
// stop that follows uses the default limits.
func (b *Broker) ServeThroughGrace(done func()) {
	grace := b.consumers.BeginGrace(b.gracePeriod, settleSilence)
	b.gracePeriod = 0
	begun := b.transactions.Begun()
	var review func()
	review = func() {
		var sets []*consumer.Set
		hasOldTransaction := false
		for _, cn := range b.conns.All() {
			c := b.connections[cn]
			sets = append(sets, c.consumers)
			hasOldTransaction = hasOldTransaction || c.transactions.HasBegunUpTo(begun)
		}
		if b.rt.Stopping() || grace.Review(sets, hasOldTransaction) {
			done()
		} else {
			b.rt.After(graceTick, review)
		}
	}
	review()
}
