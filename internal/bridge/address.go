package bridge

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// addresses reports whether the demand's messages are those of a topic on a link that routes.
func (d *demand) addresses() bool {
	return d.bridge.table.routed && d.dest.IsTopic() && !d.dest.IsAdvisory()
}

// meant reports whether a topic's message is for the broker that the demand leads to. The broker
// where it is published decides that, for all; the others hand it on to its targets alone, so that
// no broker gets it by two ways.
func (d *demand) meant(m *message.Message, topic message.Destination) bool {
	if d.transit() {
		return false
	}
	if len(m.BrokerPath) > 0 {
		return slices.Contains(network.Targets(m), d.target())
	}
	return !d.far() || !d.bridge.home.feeds(d.origin, topic)
}

// feeds reports whether a neighbour gets a topic's messages over a link of its own, by demand that
// is not compared with routes: of a static list, of another pattern, or with a TTL.
func (h *Home) feeds(peer message.BrokerID, topic message.Destination) bool {
	for _, b := range h.bridges {
		if b.peer.ID != peer || b.table.rules.refuses(topic) != "" {
			continue
		}
		for x := range b.table.sharing(topic) {
			if x.state == active && !x.far() && !x.transit() {
				return true
			}
		}
	}
	return false
}

// pair tells each link to a peer that routes which others there are.
func (h *Home) pair(peer message.BrokerID) {
	links := slices.DeleteFunc(slices.Clone(h.bridges), func(b *Bridge) bool {
		return b.peer.ID != peer || !b.table.routed
	})
	for _, b := range links {
		b.abreast = links
	}
}

// accompanied reports whether other demand may lead to the same peer with the same message.
func (d *demand) accompanied() bool { return d.overlaps || len(d.bridge.abreast) > 1 }

// companions gives the demands for a topic of all links that route it to the peer. One copy crosses
// for them all.
func (b *Bridge) companions(topic message.Destination) iter.Seq[*demand] {
	return func(yield func(*demand) bool) {
		for _, link := range b.abreast {
			if link != b && link.table.rules.refuses(topic) != "" {
				continue
			}
			if !link.table.eachSharing(topic, yield) {
				return
			}
		}
	}
}

// leads reports whether the demand carries a message for its companions: it is the one that has
// been open longest. A pattern of another link is not relied on where rights may narrow it.
func (d *demand) leads(topic message.Destination, arrived time.Duration) bool {
	for x := range d.bridge.companions(topic) {
		if x.state != active || x.durable || x.since >= arrived || !policy.Matches(x.dest, topic) ||
			x.dest.IsPattern() && x.bridge.homeUser() != d.bridge.homeUser() {
			continue
		}
		if cmp.Or(cmp.Compare(x.since, d.since), cmp.Compare(x.bridge.local, d.bridge.local),
			cmp.Compare(x.number, d.number)) < 0 {
			return false
		}
	}
	return true
}

// homeUser is whose rights the link has at home.
func (b *Bridge) homeUser() string {
	if b.as == nil {
		return ""
	}
	return b.as.User
}

// unaddressed is why a topic's message is for nobody behind the link; "" when it is for somebody.
func (d *demand) unaddressed(m *message.Message, arrived time.Duration) message.Reason {
	topic, why := d.concrete(m), message.OtherRoute
	if !d.accompanied() {
		if !d.meant(m, topic) {
			return why
		}
		return d.wants.Refuse(m, true)
	}
	for x := range d.bridge.companions(topic) {
		if d.speaksFor(x, topic, arrived) && x.meant(m, topic) {
			if x.wants.Take(m) {
				return ""
			}
			why = message.SelectorNoMatch
		}
	}
	return why
}

// speaksFor reports whether the demand, which carries a message, does so for x, too.
func (d *demand) speaksFor(x *demand, topic message.Destination, arrived time.Duration) bool {
	return x == d || x.state == active && x.since <= arrived && policy.Matches(x.dest, topic)
}

// Targets implements network.Addresser. The peer itself needs no naming: a message that goes no
// further is on the wire what it is without routing.
func (d *demand) Targets(m *message.Message, arrived time.Duration) (to []message.BrokerID) {
	topic := d.concrete(m)
	stops := !d.far() && d.meant(m, topic)
	if d.far() || d.accompanied() {
		for x := range d.bridge.companions(topic) {
			switch {
			case !d.speaksFor(x, topic, arrived) || !x.meant(m, topic):
			case !x.far():
				stops = true
			case !slices.Contains(to, x.origin):
				to = append(to, x.origin)
			}
		}
	}
	if !stops {
		to = append(to, network.Passing)
	}
	return to
}

// label gives a message that goes out its target, unless the home broker did.
func (d *demand) label(m *message.Message) {
	switch {
	case d.addresses(), d.durable && d.bridge.hello.HopwireLevel > 0:
	case d.far():
		network.SetTargets(m, d.path[:1:1])
	default:
		network.SetTargets(m, nil)
	}
}
