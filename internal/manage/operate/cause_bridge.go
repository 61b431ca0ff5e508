package operate

import (
	"cmp"
	"fmt"

	"hopwire/internal/base/plural"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file finds the bridge that stands between a destination's messages and its consumers.

// blameWay makes a bridge of the broker at the cause. noun is "consumers" or "subscribers".
func (d *diagnosis) blameWay(c *Cause, at string, way *manage.ExplanationOfWay, noun string) {
	summary, why, fix := describeWay(at, way)
	if before := d.hops[at]; before > 0 && way.ConsumerHops > 0 {
		// The bridge knows only its own distance from the consumer.
		fix = fmt.Sprintf(`set networkTTL="%d" on each network connector of the path`,
			before+way.ConsumerHops)
	}
	c.Reason, c.Fix = way.Reason, fix
	if len(d.consuming) == 0 && isListed(way) {
		// The destination may be meant to stay here, and the change would open it to the peer.
		c.Fix = "connect a consumer; only if the " + noun + " are meant to be on " +
			cmp.Or(way.Peer, "the peer") + ", " + fix
	}
	c.addStep(way.Apply)
	switch message.Reason(way.Reason) {
	case message.TTLConsumer:
		c.addStep("do the same on each other broker whose file you change")
	case message.BridgeDown, message.SamePeer:
		c.Plain = d.whereAre(noun) + bridgeName(at, way) + " is down"
		fallthrough
	case message.DemandUnseen, message.AccessDenied, message.DemandRefused:
		c.WaitsFor = Wait{For: ForBridge, Broker: at, Subject: way.Peer}
	}
	c.summarize(d.whereAre(noun) + summary)
	c.addDetails(": ", why)
	c.addDetails("; ", d.equallyLikely(at, way))
}

// obstacle follows the bridges that would forward the messages of some brokers if they saw demand.
// It returns the first other bridge that leads to consumers, or else one that may, and the brokers
// reached.
func (d *diagnosis) obstacle(order ...*Whereabouts,
) (at string, way *manage.ExplanationOfWay, reached map[string]bool) {
	reached = map[string]bool{}
	d.hops = map[string]int{}
	for _, w := range order {
		reached[w.Broker] = true
	}
	for i := 0; i < len(order); i++ {
		for _, w := range order[i].Explanation.Ways {
			if w.Reason != string(message.NoDemand) || reached[w.Peer] {
				continue
			}
			reached[w.Peer] = true
			d.hops[w.Peer] = d.hops[order[i].Broker] + 1
			if next := d.byName[w.Peer]; next != nil && next.Explanation != nil {
				order = append(order, next)
			}
		}
	}
	best := 0
	for _, b := range order {
		for i := range b.Explanation.Ways {
			w := &b.Explanation.Ways[i]
			if x := d.likelihood(w); x > best && (!reached[w.Peer] || d.isShortOf(w) ||
				w.Reason == string(message.SamePeer)) {
				best, at, way = x, b.Broker, w
			}
		}
	}
	return at, way, reached
}

// isShortOf reports whether a bridge forwards a topic, but not as far as all subscribers.
func (d *diagnosis) isShortOf(w *manage.ExplanationOfWay) bool {
	return d.at.Topic != nil && w.Reason == string(message.TTLConsumer)
}

// equallyLikely returns a clause about the other bridges of a broker that are in the same state as
// the chosen one, or "" if there are few. On a hub, the choice among them says little.
func (d *diagnosis) equallyLikely(at string, chosen *manage.ExplanationOfWay) string {
	const few = 3
	if others := d.othersLike(at, chosen); others > few {
		return "the same holds for " + plural.Of(others, "other bridge")
	}
	return ""
}

// othersLike counts the other bridges of a broker that are in the same state as the chosen one.
func (d *diagnosis) othersLike(at string, chosen *manage.ExplanationOfWay) int {
	others, ways := -1, d.byName[at].Explanation.Ways
	for i := range ways {
		if w := &ways[i]; w.Reason == chosen.Reason && d.likelihood(w) == d.likelihood(chosen) {
			others++
		}
	}
	return others
}

// isListed reports whether a connector's lists keep the destination from its bridge.
func isListed(w *manage.ExplanationOfWay) bool {
	return w.Reason == string(message.NotIncluded) || w.Reason == string(message.Excluded)
}

// likelihood says how likely it is that a bridge stands between the messages and consumers. It is 0
// if the bridge certainly does not.
func (d *diagnosis) likelihood(w *manage.ExplanationOfWay) int {
	peer, reason := d.byName[w.Peer], message.Reason(w.Reason)
	switch {
	case reason == message.SamePeer && len(d.consuming) > 0 &&
		(peer == nil || peer.ConsumerCount == 0):
		return 7 // the address may be meant for the consumers' broker, which then seems too far away
	case reason == message.NoDemand, reason == message.SelfConnect, reason == message.SamePeer:
		return 0
	case reason == message.BridgeDown && peer != nil && peer.ConsumerCount > 0:
		return 7 // without the direct bridge, the others see these consumers as too far away
	case w.Unused && len(d.consuming) == 0:
		return 0
	case reason == message.TTLConsumer, reason == message.AccessDenied:
		return 6 // the bridge has seen demand
	case peer != nil && peer.ConsumerCount > 0 && reason != message.OneWay:
		return 5
	case peer != nil && peer.ConsumerCount > 0:
		return 4
	case peer != nil && len(d.consuming) == 0:
		return 0
	case w.RetiredPeer != "" && w.RetiredPeer == w.Peer && len(d.consuming) == 0:
		return 0 // no consumer will return there; without Peer, RetiredPeer is only a guess
	case isListed(w) && w.State != "" && len(d.consuming) == 0:
		return 0 // the bridge is down, which is all that keeps the peer from saying it has no consumer
	case reason == message.OneWay:
		return 1
	case isListed(w):
		return 2 // a hub's other bridges are not meant to carry the queue of a spoke that is down
	}
	return 3
}

func bridgeName(at string, w *manage.ExplanationOfWay) string {
	if w.Peer == "" {
		return "bridge " + w.Bridge + " on " + at
	}
	return "the bridge from " + at + " to " + w.Peer
}

// describeWay says that a bridge of a broker forwards nothing, why if there is more to say, and how
// to fix that.
func describeWay(at string, w *manage.ExplanationOfWay) (text, why, fix string) {
	reason := message.Reason(w.Reason)
	text, fix = bridgeName(at, w), reason.Releases()
	switch {
	case reason == message.OneWay:
		return "the bridge between " + at + " and " + w.Peer + " only brings messages to " + at, "",
			"add a <networkConnector> to " + w.Peer + " on " + at + `, or set duplex="true" on that of ` +
				w.Peer
	case reason == message.SamePeer:
		return "bridge " + w.Bridge + " on " + at + " is on standby", w.Error, fix
	case reason == message.BridgeDown && w.State == bridge.Stopped.String():
		return text + " is stopped", "", "run " + startCommand(at, w.Connector)
	case reason == message.BridgeDown && w.State == bridge.Gone.String():
		return text + " is down", w.Error, restoreBridge(w.Peer, w.Connector)
	case reason == message.BridgeDown && w.LoginRefused:
		return text + " is down (" + w.Error + ")", "",
			"correct the login of the network connector, or that user on the peer"
	case reason == message.BridgeDown && w.RetiredPeer != "":
		return text + " is down (" + w.Error + ")", "", manage.RetiredPeerAdvice(w.RetiredPeer)
	case reason == message.BridgeDown && w.Error != "":
		return text + " is down (" + w.Error + ")", "", fix
	case reason == message.BridgeDown:
		return text + " is down", "", fix
	case w.Advice != nil:
		return text + " does not forward them", w.Advice.Text, w.Advice.Fix
	}
	return text + " does not forward them", cmp.Or(w.Text, reason.Words()), fix
}
