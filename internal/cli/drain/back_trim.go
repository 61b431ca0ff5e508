package drain

import (
	"context"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// trim acknowledges the unwanted messages of a subscription on ActiveMQ. Without Gaps it stops at
// the first message that must stay, and the rest are the subscription's Surplus.
func (t *Topics) trim(ctx context.Context, s *Subscription) error {
	if len(s.unwanted) == 0 {
		return nil
	}
	return t.d.onActiveMQ(ctx, s, func(c *conn, id message.ConsumerID) error {
		for passed := false; len(s.unwanted) > 0; {
			x, err := c.pull(ctx, id, s.Topic)
			if x == nil {
				// The rest has expired or was trimmed before, or the passed messages fill the memory.
				if passed && !t.resumed {
					s.Surplus = len(s.unwanted)
				}
				return err
			}
			k := keyOf(x.Message.ID)
			switch {
			case s.unwanted[k]:
				delete(s.unwanted, k)
				err = c.answers(ctx, c.request(ackOf(x)))
			case !t.at.Gaps:
				s.Surplus = len(s.unwanted)
				return nil
			default:
				passed = true
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// keepsGaps reports whether ActiveMQ's store can acknowledge a subscription's message and keep an
// earlier one. KahaDB can. The JDBC store records only the last acknowledgement, and would lose the
// earlier message at its next start.
//
// No request names the store, so this tries it on a topic of its own: after the second of two
// messages is acknowledged, a retroactive subscription must find only the first one stored.
func (t *Topics) keepsGaps(ctx context.Context) bool {
	d := t.d
	topic := message.Destination{Kind: message.Topic, Name: d.back.queue.Name}
	if slices.ContainsFunc(slices.Concat(t.moving, t.theirs), func(s *Subscription) bool {
		return s.exists && policy.List(s.Topic.Split()).Matches(topic)
	}) {
		return false // it would get the two messages
	}
	subscribe := func(name string) (message.ConsumerID, error) {
		return d.to.consume(ctx, &message.ConsumerInfo{Destination: topic, SubscriptionName: name,
			ClientID: d.back.queue.Name, Retroactive: name == "second"})
	}
	d.removeProbe(ctx, topic)
	defer d.removeProbe(ctx, topic)
	first, err := subscribe("first")
	defer d.to.unconsume(first)
	var got *message.MessageDispatch
	var sent [2]*message.Message
	for i := range sent {
		sent[i] = d.to.newMessage(topic)
		sent[i].Persistent = true
		if err != nil || d.to.answers(ctx, d.to.request(sent[i])) != nil {
			return false
		}
		got, err = d.to.pull(ctx, first, topic)
	}
	if got == nil || d.to.acknowledge(ctx, []*message.MessageDispatch{got}) != nil {
		return false
	}
	second, _ := subscribe("second") // if it fails, so do the pulls
	defer d.to.unconsume(second)
	kept, _ := d.to.pull(ctx, second, topic)
	more, err := d.to.pull(ctx, second, topic)
	return kept != nil && kept.Message.ID == sent[0].ID && more == nil && err == nil
}

// removeProbe deletes what keepsGaps makes. ActiveMQ refuses if that does not exist.
func (d *Drain) removeProbe(ctx context.Context, topic message.Destination) {
	for _, name := range []string{"first", "second"} {
		_, _ = d.to.ask(ctx, &message.RemoveSubscriptionInfo{Connection: d.to.id,
			ClientID: d.back.queue.Name, SubscriptionName: name})
	}
	_, _ = d.to.ask(ctx, &message.DestinationInfo{Connection: d.to.id, Destination: topic,
		Op: message.RemoveDestination})
}
