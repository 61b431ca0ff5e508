package configcheck

import (
	"slices"

	"hopwire/internal/domain/network"
	"hopwire/internal/setup/topology"
)

// checkRepeats finds a broker with a duplicateWindow that would not recognise the repeat of a send
// to another broker. Senders are taken to use both if both have a window, or roamingClients.
func (r *Report) checkRepeats(n *topology.Node) {
	if !n.Policy.HasDuplicateWindow() {
		return
	}
	neighbours := map[*topology.Node]bool{}
	for _, b := range slices.Concat(n.Out, n.In) {
		neighbours[b.From] = true
		neighbours[b.To] = true
	}
	delete(neighbours, n)
	reached := n.Downstream()
	for _, other := range r.network.Nodes {
		if other == n || (!neighbours[other] && !reached[other]) {
			continue
		}
		bothRoam := n.RoamingClients && other.RoamingClients
		bothHaveWindows := other.Policy.HasDuplicateWindow()
		name := "the broker in " + lineOf(other.Pos)
		var text, fix string
		switch {
		case bothHaveWindows && !n.RoamingClients:
			text = "so has " + name + ", but the two do not compare their ids"
			fix = "keep each sender on one broker, or, if no two applications share a client id, start" +
				" both brokers with --clients=any-broker"
		case !bothRoam:
			continue
		case !bothHaveWindows:
			text = name + " has none"
			fix = "give all brokers with " + roamingSetting(n.Broker) + " the same duplicateWindow"
		case !neighbours[other]:
			text = name + " is not its neighbour"
			fix = "link the two, or keep each sender on brokers that are linked to each other"
		case len(neighbours) > network.MaxInquiryHops:
			text = "too many neighbours to ask about each id"
			fix = "keep each sender on one broker"
		default:
			continue
		}
		r.add(Risk, RepeatsMissed, n.Pos, "this broker has a duplicateWindow, and "+text,
			"a send that is repeated here after it went to another broker is delivered twice", fix)
		return
	}
}
