package configcheck

import (
	"fmt"
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/setup/topology"
)

// checkNetwork adds the findings that take several files to see.
func (r *Report) checkNetwork() {
	r.checkNames()
	r.checkPeers()
	for _, b := range r.network.Bridges {
		r.checkAdvisories(b)
		r.checkContradiction(b)
		if !b.Reverse {
			r.checkLogin(b)
			r.checkTLS(b)
			r.checkDuplex(b)
			r.checkConnectorVirtualDemand(b)
		}
	}
	for _, n := range r.network.Nodes {
		r.checkBrokerVirtualDemand(n)
	}
	r.checkDirections()
	r.checkQueues()
	r.checkCopies()
	r.checkVirtualTopics()
}

func (r *Report) checkNames() {
	names, ids := map[string]*topology.Node{}, map[string]*topology.Node{}
	for _, n := range r.network.Nodes {
		if first := names[n.Name]; first != nil {
			consequence := "names are part of a bridge's client id, so bridges of the two brokers" +
				" displace each other"
			if n.RoamingClients {
				consequence += "; with " + roamingSetting(n.Broker) + ", their peers also take them for" +
					" one broker that has been rebuilt"
			}
			r.add(Risk, NameClash, n.Pos,
				fmt.Sprintf("the broker name %s is also used in %s", n.Name, lineOf(first.Pos)),
				consequence, "give each broker its own brokerName, unless the two are a master/slave pair")
		} else {
			names[n.Name] = n
		}
		if first := ids[n.ID]; first != nil && n.ID != "" {
			r.add(Risk, NameClash, n.Pos,
				fmt.Sprintf("the broker id %s is also used in %s", n.ID, lineOf(first.Pos)),
				"each broker takes the other for itself, and no message passes from one to the other",
				"remove brokerId, or give each broker its own")
		} else {
			ids[n.ID] = n
		}
	}
}

// checkPeers reports where the files do not show the whole network.
func (r *Report) checkPeers() {
	for _, u := range r.network.Unresolved {
		fix := fmt.Sprintf("add that broker's file, or name the broker with --host %s=BROKER",
			u.URI.Address())
		if u.Connector.Agent != nil {
			fix = "to check it, list the peers as static:(...) in a copy of the file"
		}
		r.add(Risk, UnknownPeer, u.Connector.Pos,
			fmt.Sprintf("network connector %s: %s is none of the checked brokers", u.Connector.Name, u.URI),
			"this bridge is left out of the network checks", fix)
	}
	if len(r.network.Unresolved) > 0 {
		return // any of those connectors may lead to a broker that looks unlinked
	}
	for _, n := range r.network.Nodes {
		if len(n.In)+len(n.Out) == 0 && len(r.network.Nodes) > 1 {
			r.add(Risk, NotLinked, n.Pos, "no bridge leads to or from broker "+n.Name,
				"it exchanges no messages with the other brokers",
				"add a networkConnector, or check this file alone if it is a slave or stands alone")
		}
	}
}

// hasUnknownPeer reports whether a connector of a broker leads to no known broker.
func (r *Report) hasUnknownPeer(n *topology.Node) bool {
	return slices.ContainsFunc(r.network.Unresolved,
		func(u topology.Unresolved) bool { return u.Owner == n })
}

func (r *Report) checkLogin(b *topology.Bridge) {
	if b.LoginRefused {
		r.add(Risk, LoginRefused, b.Connector.Pos, loginText(b), "the bridge never connects", loginFix(b))
	}
}

func loginText(b *topology.Bridge) string {
	return fmt.Sprintf("broker %s does not accept the user and password of network connector %s",
		b.Peer().Name, b.Connector.Name)
}

func loginFix(b *topology.Bridge) string {
	// The connector's own broker checks userName too, so changing that one would only move the fault.
	if b.Connector.RemoteUserName != "" || b.Owner().Authorization != nil {
		return "set the connector's remoteUserName and remotePassword to those of a user in " +
			b.Peer().File + "; for two directories of hopwire init --hosts, run hopwire init --link"
	}
	return "give the connector the userName and password of a user in " + b.Peer().File
}

// checkDirections finds bridges whose receiver has no path back, however long.
func (r *Report) checkDirections() {
	reported := map[[2]*topology.Node]bool{}
	downstream := map[*topology.Node]map[*topology.Node]bool{}
	for _, b := range r.network.Bridges {
		pair := [2]*topology.Node{b.From, b.To}
		if b.Connector.Duplex || reported[pair] || r.hasUnknownPeer(b.To) {
			continue
		}
		if downstream[b.To] == nil {
			downstream[b.To] = b.To.Downstream()
		}
		if reported[pair] = !downstream[b.To][b.From]; reported[pair] {
			r.add(Risk, OneWay, b.Connector.Pos,
				fmt.Sprintf("%s can forward to %s, but %[2]s cannot forward to %[1]s", b.From.Name, b.To.Name),
				fmt.Sprintf("consumers on %s get no messages or replies from %s, and messages stay on %[2]s"+
					" when its consumers leave", b.From.Name, b.To.Name),
				fmt.Sprintf(`if both directions are needed, set duplex="true" on network connector %s`,
					b.Connector.Name))
		}
	}
}

// checkDuplex finds a connector that repeats the reverse half of the peer's duplex connector.
func (r *Report) checkDuplex(b *topology.Bridge) {
	for _, o := range b.To.In {
		if !o.Reverse || o.From != b.From {
			continue
		}
		if b.Connector.Duplex && slices.Index(r.network.Nodes, b.From) <
			slices.Index(r.network.Nodes, b.To) {
			continue // of two duplex connectors the later one is reported
		}
		r.add(Risk, DuplexBothSides, b.Connector.Pos,
			fmt.Sprintf("network connector %s leads to %s, which already has the duplex connector %s"+
				" to this broker (%s)", b.Connector.Name, b.To.Name, o.Connector.Name, lineOf(o.Connector.Pos)),
			"two bridges carry the same direction, so messages can overtake each other, and one bridge"+
				" may carry what the other excludes",
			`declare a duplex connector on one side only, or remove duplex="true" from both`)
		return
	}
}

// checkContradiction finds destinations that a bridge excludes and that a parallel bridge, declared
// in the other broker's file, includes. Within one file that is the usual way to split traffic.
func (r *Report) checkContradiction(b *topology.Bridge) {
	excluded := config.Patterns(b.Connector.Excluded)
	if len(excluded) == 0 {
		return
	}
	for _, o := range b.From.Out {
		if o.To != b.To || o.Owner() == b.Owner() {
			continue
		}
		var names []string
		for _, d := range config.Patterns(slices.Concat(o.Connector.Dynamic, o.Connector.Static)) {
			if excluded.Overlaps(d) && !config.Patterns(o.Connector.Excluded).Covers(d) {
				names = append(names, d.String())
			}
		}
		if len(names) > 0 {
			r.add(Risk, ListsContradict, b.Connector.Pos,
				fmt.Sprintf("network connector %s excludes what connector %s (%s) includes: %s",
					b.Connector.Name, o.Connector.Name, lineOf(o.Connector.Pos), listOf(names, maxListed)),
				fmt.Sprintf("these messages cross from %s to %s despite the exclusion", b.From.Name, b.To.Name),
				"exclude the destinations on both connectors, or on neither")
		}
	}
}

func (r *Report) checkAdvisories(b *topology.Bridge) {
	c := b.Connector
	if b.To.AdvisorySupport || c.StaticBridge {
		return
	}
	consequence := fmt.Sprintf("%s never learns of consumers on %s, and forwards ", b.From.Name,
		b.To.Name)
	if len(c.Static) == 0 {
		consequence += "nothing"
	} else {
		consequence += "only the staticallyIncludedDestinations"
	}
	r.add(Risk, AdvisoriesOff, c.Pos,
		fmt.Sprintf(`network connector %s is not a static bridge, but broker %s has`+
			` advisorySupport="false"`, c.Name, b.To.Name), consequence,
		fmt.Sprintf(`turn advisories on in %s, or set staticBridge="true" and list the destinations in`+
			" staticallyIncludedDestinations", b.To.File))
}

// checkConnectorVirtualDemand finds useVirtualDestSubs on a connector where it has no effect.
func (r *Report) checkConnectorVirtualDemand(b *topology.Bridge) {
	c := b.Connector
	const consequence = "consumers behind the peer's virtual destinations draw no messages"
	switch {
	case !c.UseVirtualDestSubs:
	case !b.To.Virtual.Demand && (!c.Duplex || !b.From.Virtual.Demand):
		r.add(Risk, VirtualDestSubs, c.Pos,
			fmt.Sprintf("network connector %s has useVirtualDestSubs, but broker %s does not", c.Name,
				b.To.Name), consequence,
			`set useVirtualDestSubs="true" on the <broker> at `+lineOf(b.To.Pos))
	case len(c.Dynamic) == 0 && c.DestinationFilter == "":
		r.add(Risk, VirtualDestSubs, c.Pos,
			fmt.Sprintf("network connector %s has useVirtualDestSubs, but no"+
				" dynamicallyIncludedDestinations", c.Name), consequence,
			"list the virtual destinations in dynamicallyIncludedDestinations")
	}
}

// checkBrokerVirtualDemand finds useVirtualDestSubs on a broker to which no connector listens.
func (r *Report) checkBrokerVirtualDemand(n *topology.Node) {
	if !n.Virtual.Demand || len(n.In) == 0 || slices.ContainsFunc(n.In,
		func(b *topology.Bridge) bool { return b.Connector.UseVirtualDestSubs }) {
		return
	}
	c := n.In[0].Connector
	r.add(Risk, VirtualDestSubs, n.Pos,
		fmt.Sprintf("broker %s has useVirtualDestSubs, but no connector that forwards to it does",
			n.Name),
		"consumers behind its virtual destinations draw no messages from other brokers",
		fmt.Sprintf(`set useVirtualDestSubs="true" on network connector %s at %s`, c.Name, lineOf(c.Pos)))
}
