package broker

import (
	"fmt"

	"hopwire/internal/message"
)

// behindMs is how old a message that comes expired must call itself for a clock to be suspected.
const behindMs = 5000

// onOurClock looks at the times of a message as it comes, before anything can make it wait.
func (b *Broker) onOurClock(a *arrival) {
	if t := b.opt.TimeStamping; t != nil {
		t.Stamp(a.m, b.env.Wall())
	}
	if a.m.Expiration == 0 || !b.stale(a.m) {
		return
	}
	b.counts.Reasons[message.ClockSkew]++
	if p := a.producer; p != nil {
		if p.behind {
			return
		}
		p.behind = true
	}
	who, cure := "producer "+a.m.ID.Producer.String(), "<timeStampingBrokerPlugin/>"
	if a.peer != nil {
		who, cure = "peer "+a.peer.Name, `<timeStampingBrokerPlugin processNetworkMessages="true"/>`
	}
	b.tell(Event{Kind: NotAsMeant, Reason: message.ClockSkew, Dest: firstOf(a.wire), Of: who,
		Text: fmt.Sprintf("%s sends messages that have already expired: its clock is about %d s"+
			" behind, unless the messages were in transit that long; synchronize the clocks with NTP,"+
			" or add %s", who,
			(b.env.Wall()-a.m.Timestamp)/1000, cure)})
}

func (b *Broker) stale(m *message.Message) bool {
	now := b.env.Wall()
	return m.Expired(now) && m.Timestamp > 0 && now-m.Timestamp >= behindMs
}

// lateCause is the cause of a dead letter that had expired when it came.
func (b *Broker) lateCause(m *message.Message) string {
	if !b.stale(m) {
		return expiredCause(m)
	}
	return fmt.Sprintf("%s; sent at %d by the producer's clock, arrived at %d by the broker's"+
		" clock",
		expiredCause(m), m.Timestamp, b.env.Wall())
}
