package configcheck

import (
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/setup/topology"
)

// routingFix is the fix for a connector that has no TTL and does not route.
const routingFix = `set routing="true" on each network connector of the network, or start the` +
	` brokers without --one-hop`

// checkDevices finds the network connectors that end after one hop, although MQTT devices may move
// further. tooShort has the connectors that are known to cut off a path.
func (r *Report) checkDevices(tooShort map[*config.Network][]*topology.Bridge) {
	if !slices.ContainsFunc(r.network.Nodes, servesMQTT) {
		return
	}
	// The files do not show what is behind an unknown peer.
	leadsOn := map[*config.Network]bool{}
	for _, u := range r.network.Unresolved {
		leadsOn[u.Connector] = true
	}
	for _, n := range r.network.Nodes {
		for _, c := range n.Networks {
			staysByAnswer := n.HasSeparateSites() && c.FollowDevices == "auto"
			oneHop := !c.Routed && c.ConsumerTTL == 1 && c.FollowsDevices() && !staysByAnswer
			if oneHop && (tooShort[c] != nil || leadsOn[c]) {
				r.reportDevicesStay(c)
			}
		}
	}
}

func servesMQTT(n *topology.Node) bool {
	return slices.ContainsFunc(Opened(n.Broker), func(t *config.Transport) bool {
		scheme := t.URI.Scheme
		return strings.HasPrefix(scheme, "mqtt") || strings.HasPrefix(scheme, "ws") || t.URI.IsAuto()
	})
}

func (r *Report) reportDevicesStay(c *config.Network) {
	fix := routingFix
	if !c.NoTTL {
		fix = `replace the TTL with routing="true" on each network connector of the network`
	}
	r.add(Risk, OneHopDevices, c.Pos, ttlText(c)+", and the network serves MQTT",
		"a device that moves between two spokes of a hub gets neither its waiting messages nor the"+
			" retained messages of the other spoke",
		fix+`; if devices never move, set followDevices="false"`)
}

// noteSharedIDs says that a client id is one device in the network, which it is not in ActiveMQ. It
// is a note and no finding, because a file does not show whether two devices share an id.
func (r *Report) noteSharedIDs() {
	followsUnasked := func(c *config.Network) bool {
		return c.FollowDevices == "auto" && c.MayFollowDevices()
	}
	mayNotExpectIt := func(n *topology.Node) bool {
		hasAnswer := n.RoamingClients || n.HasSeparateSites()
		return !hasAnswer && slices.ContainsFunc(n.Networks, followsUnasked)
	}
	nodes := r.network.Nodes
	if slices.ContainsFunc(nodes, servesMQTT) && slices.ContainsFunc(nodes, mayNotExpectIt) {
		r.Notes = append(r.Notes, "Unlike in ActiveMQ, an MQTT client id is one device on all linked"+
			" brokers.\nIf devices at different sites share an id, a user and a filter, they take"+
			" messages from each other.\n"+
			`Start with --clients=own-broker, or set followDevices="false" on the network connectors`+
			" between such sites."+
			"\nAt its first move, a device takes only the filters that it subscribes to again. If ids"+
			" are unique,\n"+`followDevices="true" moves whole sessions.`)
	}
	keepsApart := func(n *topology.Node) bool {
		return slices.ContainsFunc(n.Networks, func(c *config.Network) bool {
			return c.FollowDevices == "auto" && !c.MayFollowDevices()
		})
	}
	if slices.ContainsFunc(nodes, servesMQTT) && slices.ContainsFunc(nodes, keepsApart) {
		r.Notes = append(r.Notes, "An MQTT session does not follow its device over a network connector"+
			" that includes destinations, or is a static bridge.\n"+
			`Set followDevices="true" on that connector if devices use the brokers at both of its ends.`)
	}
}
