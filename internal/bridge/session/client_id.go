package session

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The client id of a bridge's local subscriptions is part of the identity of its network durables,
// so it is ActiveMQ's: NAME_PEER_inbound_LOCAL. An accepted duplex link takes its duplex id,
// NAME_PEER_inbound_duplex_LOCAL, in two cases:
//
//   - A local connector of the same name leads to the same peer, and needs ActiveMQ's id.
//   - The bridge's stored subscriptions have the duplex id, as all had up to store format 8.
//
// If the store has subscriptions under both ids, the session adopts those with the duplex id.

// remoteClientID returns NAME_LOCAL_outbound, the session's client id on the peer.
func (s *Session) remoteClientID() string {
	t := s.opts.ClientIDToken
	return s.opts.Name + t + s.self.Name + t + "outbound"
}

// LocalClientID returns the client id of the session's subscriptions on the local broker.
func (s *Session) LocalClientID() string { return s.localClientID(s.usesDuplexID) }

func (s *Session) localClientID(duplex bool) string {
	t := s.opts.ClientIDToken
	role := t + "inbound" + t
	if duplex {
		role += "duplex" + t
	}
	return s.opts.Name + t + s.peer.Name + role + s.self.Name
}

// chooseClientID runs before the session joins its group.
func (s *Session) chooseClientID() {
	id := s.localClientID(false)
	mirror := s.group.FindTo(s.peer.ID, func(x *Session) bool {
		return x.accepted != s.accepted && x.LocalClientID() == id
	})
	if !s.accepted {
		if mirror != nil {
			mirror.yieldClientID()
		}
		return
	}
	stored := s.durablesOf(id)
	ofConnector := slices.ContainsFunc(stored, func(p network.NetworkDurable) bool {
		return p.Claimed() && !p.Unlisted && s.group.orphans.Reason(&p) == ""
	})
	s.usesDuplexID = mirror != nil || ofConnector ||
		len(stored) == 0 && len(s.durablesOf(s.localClientID(true))) > 0
}

// yieldClientID leaves ActiveMQ's id to a local connector. A session that has network durables
// under that id ends, and the connector takes them over.
func (s *Session) yieldClientID() {
	if len(s.durablesOf(s.LocalClientID())) > 0 {
		s.Fail(message.Unavailable, "this broker's connector of the same name needs its client id;"+
			" the peer reconnects")
		return
	}
	s.usesDuplexID = true
}

// adoptDuplexDurables adopts the network durables with the duplex id, unless the session uses it.
func (s *Session) adoptDuplexDurables() {
	if !s.accepted || s.usesDuplexID {
		return
	}
	for _, p := range s.durablesOf(s.localClientID(true)) {
		if !p.Linked && p.Heir != s.LocalClientID() && s.MayAdopt(&p, s.peer.Name) {
			s.Adopt(&p)
		}
	}
}

func (s *Session) durablesOf(clientID string) []network.NetworkDurable {
	return s.group.local.NetworkDurablesWith(
		func(k *network.DurableKey, _ *network.DurableMetadata) bool { return k.ClientID == clientID })
}
