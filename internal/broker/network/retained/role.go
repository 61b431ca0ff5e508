package retained

import (
	"slices"

	"hopwire/internal/domain/network"
)

// role says which retained messages a broker gets from its peers.
type role uint8

const (
	spoke  role = iota // only those of its subscribers; its peer is a hub, or of unknown role
	paired             // all, because it and its only peer have no other peers
	hub                // all, because it has or had several peers
)

func (t *Table) storesAll() bool { return t.role != spoke }

// LinkChanged must be called when a link of one of this broker's bridges starts or stops.
func (t *Table) LinkChanged(network.Event) { t.updateRole() }

// updateRole decides this broker's role. It informs the peers of a change, and reports whether
// there was one.
//
// A broker that becomes a spoke keeps the copies that it has stored. It announces them like its own
// messages, so its hub tells it when they are replaced.
func (t *Table) updateRole() (changed bool) {
	now := spoke
	if t.Channels.StoresAllRetained() {
		now = hub
	} else if t.mayPair {
		now = paired
	}
	if now == t.role {
		return false
	}
	t.role = now
	for _, e := range t.order {
		if e.cached && t.has(e) {
			e.cached = false
			t.store(e)
		}
	}
	for _, l := range t.links {
		l.introduce()
	}
	return true
}

// OneHopPeers returns the sorted names of the peers whose links join a spoke to a hub, and take
// MQTT devices and retained messages no further.
func (t *Table) OneHopPeers() (names []string) {
	if t.role == paired {
		return nil
	}
	for _, l := range t.links {
		terms := &l.Terms
		ttlOfOne := terms.ConsumerTTL == 1 || terms.MessageTTL == 1
		oneHop := !terms.Routed && ttlOfOne
		// A TTL of 1 between two hubs is not reported, because all brokers may be directly linked.
		hasSpoke := t.role == spoke || !l.peerIsHub
		if oneHop && l.peerKnown && hasSpoke && terms.FollowDevices {
			names = append(names, l.PeerName)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
