package check

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// steadyChecker verifies what brokers with roamingClients promise while their links are up, however
// slow those links are (Extras.Steady). Once the script has cut a link, the checker requires only
// that a subscription receives what is published on its own broker.
type steadyChecker struct {
	baseChecker
	began     time.Duration
	hasDetour bool // see Extras.Detour
}

// AreLinked reports whether all links have been up for a while. Extras.Steady assumes that.
func AreLinked(w *sim.World) bool {
	return !slices.ContainsFunc(linkedPairs(w), func(p linkedPair) bool {
		since, isUp := w.CalmSince(p.a, p.b, p.links)
		return !isUp || w.Now()-since < 2*contestTime
	})
}

func (c steadyChecker) poll() {
	if c.w.HadCut() || c.hasDetour {
		return
	}
	for _, p := range linkedPairs(c.w) {
		if since, isUp := c.w.CalmSince(p.a, p.b, p.links); !isUp || since > c.began {
			c.violate(Misbehave, "the link %s-%s has ended without a fault", p.a.Name(), p.b.Name())
		}
	}
}

func (c steadyChecker) delivered(d *sim.Delivery) {
	h := d.History
	id := duplicateID(h)
	if c.w.HadCut() || h != h.Origin || (id == "" && h.Group == "" && !d.Exclusive) {
		return
	}
	for _, other := range c.w.Ledger().Order {
		if other == h || other.Dest != h.Dest {
			continue
		}
		isDelivered := len(other.Deliveries) > 0
		isEarlier := other.Confirmed && other.ConfirmedAt < h.Sent
		isSameGroup := d.Exclusive || (h.Group != "" && other.Group == h.Group)
		switch {
		case id != "" && isDelivered && duplicateID(other) == id:
			c.violate(Twice, "%s has the same id as %s", other.ID, h)
		case isSameGroup && isEarlier && !isDelivered:
			c.violate(Disorder, "%s, confirmed on %s at %.3fs, was overtaken by %s", other.ID,
				other.At.Name(), other.ConfirmedAt.Seconds(), h)
		}
	}
}

// end requires that each confirmed subscription has received all later publications.
func (c steadyChecker) end() {
	ledger := c.w.Ledger()
	for _, o := range ledger.Openings() {
		to := sink{client: o.Client, subscription: o.Durable}
		topic := o.From
		if o.Durable == "" {
			to = sink{queue: o.From.Name}
			topic = virtualTopicOf(o.From)
		}
		deleted := ledger.LastDeletion(o.From)
		if topic.IsZero() || deleted >= o.Asked {
			continue
		}
		// A broker that has deleted the queue feeds it again only when it hears of the new consumer.
		isKnownToAll := (c.hasDetour || !c.w.HadCut()) && deleted == 0
		for _, h := range ledger.Order {
			isDue := h.Dest == topic && h.Sent > o.Confirmed && (isKnownToAll || h.At == o.Node)
			if isDue && mustArrive(h) && !reached(h, to) {
				c.violate(Lost, "%s, whose consumer of %s on %s was confirmed at %.3fs, never got %s",
					o.Client, o.From, o.Node.Name(), o.Confirmed.Seconds(), h)
			}
		}
	}
}

// virtualTopicOf returns the topic that feeds a queue by the default rule, or the zero value.
func virtualTopicOf(queue message.Destination) message.Destination {
	i := strings.Index(queue.Name, ".VirtualTopic.")
	if i < 0 {
		return message.Destination{}
	}
	return message.Destination{Kind: message.Topic, Name: queue.Name[i+1:]}
}

// duplicateID returns the id by which a duplicateWindow recognises a message's repeats, or "".
func duplicateID(h *sim.History) string {
	if h.Message == nil {
		return ""
	}
	value, _ := h.Message.Property(policy.DefaultIDProperty)
	id, _ := value.(string)
	return id
}

// isDroppedRepeat reports whether another message with the same id has been consumed.
func (m *Monitor) isDroppedRepeat(h *sim.History) bool {
	id := duplicateID(h)
	return id != "" && slices.ContainsFunc(m.w.Ledger().Order, func(other *sim.History) bool {
		return other.Dest == h.Dest && other.Finals > 0 && duplicateID(other) == id
	})
}
