package inspect

import (
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// maxNamedPeers limits the peers in a hint.
const maxNamedPeers = 3

// oneHopHint says that a topic's MQTT clients are served differently on two spokes of a hub.
func (x *explainer) oneHopHint(d *dest.Destination) []advice.Advice {
	if d.Name.Kind != message.Topic || d.Name.IsAdvisory() {
		return nil
	}
	peers := x.OneHopPeers()
	if len(peers) == 0 || (d.Retained() == nil && !x.HasMQTTSessions()) {
		return nil
	}
	names := strings.Join(peers[:min(len(peers), maxNamedPeers)], ", ")
	if len(peers) > maxNamedPeers {
		names += " and others"
	}
	return []advice.Advice{{
		Text: "bridges with " + names + ` end after one hop (--one-hop or networkTTL="1"), so an MQTT` +
			" device that moves between two spokes gets neither its waiting messages nor the retained" +
			" messages of the other spoke",
		Fix: `set routing="true", and no TTL, on each network connector of the network`,
	}}
}

// movedSubscriberHints names the durable subscribers of a topic that have changed their broker, and
// whose subscription here has not followed them.
func (x *explainer) movedSubscriberHints(d *dest.Destination) (hints []advice.Advice) {
	fix := message.ClientsUnknown.Releases()
	if x.Runtime.Roaming {
		fix = "check that the other broker has --clients=any-broker or roamingClients too, and that" +
			" the bridge's user may read the topic"
	}
	for _, h := range d.Bindings {
		if s := h.Sub; s.SeenOn != "" && !s.InUse() && len(hints) < maxNamedPeers {
			hints = append(hints, advice.Advice{Fix: fix,
				Text: "the client id of durable subscription " + s.String() + " has connected to broker " +
					s.SeenOn + "; this subscription goes on collecting, so a client that has moved gets" +
					" repeats if it returns"})
		}
	}
	return hints
}
