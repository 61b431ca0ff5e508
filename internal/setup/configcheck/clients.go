package configcheck

import (
	"maps"
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/setup/topology"
)

// checkClients finds the settings that fail clients which use several brokers.
func (r *Report) checkClients() {
	for _, n := range r.network.Nodes {
		r.checkRepeats(n)
		if n.RoamingClients {
			r.checkRoaming(n)
			r.checkTrust(n)
			r.checkSameUsers(n)
			continue
		}
		r.checkLeftOut(n)
	}
	r.askAboutClients()
}

// askAboutClients asks once, if linked brokers have no answer for --clients. It proposes none,
// because the files do not show whether two applications share a client id.
func (r *Report) askAboutClients() {
	for _, n := range r.network.Nodes {
		isLinked := len(n.Networks)+len(n.In) > 0
		isReported := slices.ContainsFunc(r.Findings, func(f Finding) bool {
			return f.Rule == ClientsStay && f.Pos == n.Pos
		})
		hasAnswer := n.Clients != "" || n.RoamingClients
		if isLinked && !hasAnswer && !isGroup(n) && !isReported {
			r.caution(ClientsUnknown, n.Pos,
				"is a client id one client on all of the linked brokers, or does each site have its own?",
				"without an answer, a durable subscriber that changes its broker gets old messages again,"+
					" and leaves a subscription behind",
				"start each broker with --clients=any-broker or --clients=own-broker; any-broker loses"+
					" messages if two applications share a client id")
			return
		}
	}
}

// checkLeftOut finds a broker without roamingClients that is linked to several brokers with it,
// as in a mesh. A spoke of one such broker is a common design.
func (r *Report) checkLeftOut(n *topology.Node) {
	roaming := map[*topology.Node]bool{}
	for _, b := range slices.Concat(n.Out, n.In) {
		for _, end := range []*topology.Node{b.From, b.To} {
			if hasRoamingPeer(end) { // checkRoaming reports the others
				roaming[end] = true
			}
		}
	}
	if len(roaming) > 1 && !isGroup(n) {
		r.caution(ClientsStay, n.Pos,
			"this broker lacks roamingClients, but several of its peers have it",
			"a client that moves to or from it does not get what one broker would give",
			anyBrokerFix(n.Broker)+", unless its clients never use another broker")
	}
}

// anyBrokerFix says how a broker comes to let its clients use any broker.
func anyBrokerFix(b *config.Broker) string {
	const start = "start this broker with --clients=any-broker"
	if b.HasRoamingAttribute {
		return `remove roamingClients="false", and ` + start
	}
	return start
}

// roamingSetting names the setting that lets a broker's clients use any broker.
func roamingSetting(b *config.Broker) string {
	if b.HasRoamingAttribute {
		return "roamingClients"
	}
	return "--clients=any-broker"
}

// checkTrust finds a broker that ignores the claims of the peers that dial it, unless their user
// may read and write all topics or is that of its own connector.
func (r *Report) checkTrust(n *topology.Node) {
	isDialled := func(b *topology.Bridge) bool { return !b.Reverse }
	if onlyDials := len(n.Out) > 0 && !slices.ContainsFunc(n.In, isDialled); !onlyDials {
		r.Findings = append(r.Findings, missingPeerGroups(n.Broker)...)
	}
}

// AnswerAtStart returns what a starting broker lacks for --clients=any-broker, besides the notices
// of its file. A check of several files finds the same only where some peer dials the broker.
func AnswerAtStart(b *config.Broker) []Finding {
	if !b.RoamingClients || b.HasRoamingAttribute {
		return nil
	}
	return missingPeerGroups(b)
}

func missingPeerGroups(b *config.Broker) []Finding {
	// Brokers that discover each other, as the chart's pods do, all dial with this connector.
	sharesLogin := slices.ContainsFunc(b.Networks, func(c *config.Network) bool {
		return c.Agent != nil && c.UserName != "" && c.RemoteUserName == ""
	})
	if b.Authorization == nil || b.PeerGroups != nil || sharesLogin {
		return nil
	}
	return []Finding{{Level: Risk, Rule: ClientsStay, Pos: b.Pos,
		Text: "this broker has " + roamingSetting(b) + " and an authorizationPlugin, but no peerGroups",
		Consequence: "client ids and durable subscriptions do not follow their clients over a peer's" +
			" bridge, unless its user may read and write all topics, or is the userName of a network" +
			" connector here",
		Fix: `set peerGroups="bridges" on <broker>, with only the bridges' users in that group`}}
}

// checkSameUsers finds a broker whose clients could not log in to a peer to which they may move, or
// the reverse. Bridges may have their own users on each broker.
func (r *Report) checkSameUsers(n *topology.Node) {
	for _, b := range n.Out {
		if b.Reverse || !b.To.RoamingClients || maps.Equal(clientLogins(n), clientLogins(b.To)) {
			continue
		}
		r.add(Risk, UsersDiffer, n.Pos,
			"this broker and the one in "+lineOf(b.To.Pos)+" differ in their users or passwords",
			"whether a client gets in depends on the broker that it reaches",
			"give all brokers with "+roamingSetting(n.Broker)+" the same users")
		return
	}
}

// clientLogins returns the passwords in the file, by user, without those of peerGroups.
func clientLogins(n *topology.Node) map[string]string {
	logins := map[string]string{}
	if n.Auth == nil {
		return logins
	}
	isPeerGroup := func(group string) bool { return slices.Contains(n.PeerGroups, group) }
	for _, u := range n.Auth.Users {
		if !slices.ContainsFunc(u.Groups, isPeerGroup) {
			logins[u.Name] = u.Password
		}
	}
	return logins
}

// isGroup reports whether a broker is a replicated group. Its clients fail over between its
// members, so they have no reason to move to one of its peers.
func isGroup(n *topology.Node) bool { return n.Persistence.Replication != nil }

// hasRoamingPeer reports whether a broker and one of its peers both have roamingClients.
func hasRoamingPeer(n *topology.Node) bool {
	return slices.ContainsFunc(slices.Concat(n.Out, n.In), func(b *topology.Bridge) bool {
		return b.From.RoamingClients && b.To.RoamingClients
	})
}

// checkRoaming finds a broker whose roamingClients has no effect.
func (r *Report) checkRoaming(n *topology.Node) {
	bridges := slices.Concat(n.Out, n.In)
	hasUnknownPeer := slices.ContainsFunc(r.network.Unresolved, func(u topology.Unresolved) bool {
		return u.Owner == n
	})
	hasPlainPeer := slices.ContainsFunc(bridges, func(b *topology.Bridge) bool {
		return (b.From != n && !isGroup(b.From)) || (b.To != n && !isGroup(b.To))
	})
	if hasPlainPeer && !hasRoamingPeer(n) && !hasUnknownPeer {
		r.add(Risk, ClientsStay, n.Pos,
			"this broker has "+roamingSetting(n.Broker)+", but none of its peers has",
			"its client ids and durable subscriptions stay apart from those of the other brokers",
			"start each broker that clients use, and those between them, with --clients=any-broker,"+
				` and remove any roamingClients="false"`)
	}
}
