package operate

import (
	"slices"

	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file finds a link that connects and then stalls, as one does that drops large packets. Each
// of its brokers alone sees a busy peer, or one without consumers.

// stalledMs is how long a forwarded message may be missing on its peer.
const stalledMs = 10_000

const stalledLinkFix = "check the network between the two brokers; a firewall or a tunnel that" +
	" drops large packets lets a bridge connect and then stall"

// blameSilentDemand explains a direct bridge that has not heard of its peer's consumers. No TTL is
// too low for one hop. It reports whether there is such a bridge.
func (d *diagnosis) blameSilentDemand(c *Cause) bool {
	for i := range d.at.Explanation.Ways {
		way := &d.at.Explanation.Ways[i]
		if way.Reason == string(message.NoDemand) && slices.Contains(d.consuming, way.Peer) {
			c.Reason = way.Reason
			c.summarize(d.consumersAre() + "their demand does not arrive over " + bridgeName(c.Broker, way))
			c.Fix = stalledLinkFix + "; also check the destinationFilter of the network connector"
			return true
		}
	}
	return false
}

// isBehindStalledLink reports whether the chosen row waits for a bridge whose forwarded messages do
// not arrive: the peer has none, and its consumers have had none lately.
func (d *diagnosis) isBehindStalledLink() bool {
	peer := d.byName[d.row.Peer]
	if peer == nil || peer.Explanation == nil || peer.ConsumerCount == 0 || peer.Size > 0 {
		return false
	}
	isOverdue := func(r manage.ExplanationRow) bool {
		return r.Peer == peer.Broker && r.Reason == string(message.InFlight) && r.SinceMs >= stalledMs
	}
	isRecent := func(x manage.Departure) bool {
		return x.How == string(traffic.Consumed) && x.LastAgoMs < stalledMs
	}
	return slices.ContainsFunc(d.at.Explanation.Rows, isOverdue) &&
		len(peer.Explanation.Rows) == 0 && !slices.ContainsFunc(peer.Explanation.Departures, isRecent)
}

func (d *diagnosis) blameStalledLink(c *Cause) {
	c.Reason = string(message.RemoteSilent)
	c.Plain = ""
	c.summarize("the consumers on " + d.row.Peer + " are idle, but what the bridge from " + c.Broker +
		" forwards does not arrive there")
	c.Fix = stalledLinkFix
}
