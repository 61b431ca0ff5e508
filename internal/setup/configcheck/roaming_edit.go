package configcheck

import (
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/topology"
)

// furtherRoamingEdits returns what this network needs beside roamingClients, so that a durable
// subscription's backlog follows its client to every broker. ok is false if the files keep topics
// from a linked broker, which is the owner's choice.
func (r *Report) furtherRoamingEdits() (edits string, ok bool) {
	flow := r.network.For(message.Destination{Kind: message.Topic, Name: anyName})
	carries := map[[2]*topology.Node]bool{}
	for _, b := range r.network.Bridges {
		if flow.Carriage(b).Dynamic {
			carries[[2]*topology.Node{b.From, b.To}] = true
		}
	}
	var further []string
	hasOneWay := false
	for _, b := range r.network.Bridges {
		if !carries[[2]*topology.Node{b.From, b.To}] {
			return "", false
		}
		hasOneWay = hasOneWay || !carries[[2]*topology.Node{b.To, b.From}]
	}
	if hasOneWay {
		further = append(further, `set duplex="true" on each connector whose peer has none back`)
	}
	brokers := len(r.network.Nodes)
	isFullMesh := len(carries) == brokers*(brokers-1)
	if !isFullMesh && brokers > 2 && r.keepsTTLs() && !r.hasOnlyTTLsThatSuffice(flow) {
		further = append(further, r.routingEdit())
	}
	if slices.ContainsFunc(r.network.Nodes, lacksPeerGroups) {
		further = append(further, `set peerGroups="bridges" beside each authorizationPlugin, with only`+
			` the bridges' users in that group`)
	}
	if len(further) == 0 {
		return "", true
	}
	return "; in this network, also " + strings.Join(further, ", and "), true
}

// keepsTTLs reports whether some connector would not route although its broker had roamingClients.
func (r *Report) keepsTTLs() bool {
	return r.anyBridge(func(c *config.Network) bool { return !c.NoTTL })
}

// hasOnlyTTLsThatSuffice reports whether every connector sets a TTL, and every broker reaches all.
func (r *Report) hasOnlyTTLsThatSuffice(flow *topology.Flow) bool {
	isOutOfReach := func(n *topology.Node) bool {
		return len(flow.RoutesTo(n, topology.AsConfigured)) < len(r.network.Nodes)
	}
	return !r.anyBridge(func(c *config.Network) bool { return c.NoTTL }) &&
		!slices.ContainsFunc(r.network.Nodes, isOutOfReach)
}

// routingEdit returns the edit that makes all connectors route. A route ends at a connector with a
// TTL, so a path of several hops that works today can break while only some files are edited.
func (r *Report) routingEdit() string {
	const edit = `give each network connector routing="true" and no TTL`
	if r.hasFarTTL() {
		return edit + " (in all files at once, because a route ends at a connector with a TTL)"
	}
	return edit
}

// hasFarTTL reports whether the TTL of some connector allows more than one hop.
func (r *Report) hasFarTTL() bool {
	return r.anyBridge(func(c *config.Network) bool { return c.ConsumerTTL != 1 || c.MessageTTL != 1 })
}

func (r *Report) anyBridge(is func(*config.Network) bool) bool {
	return slices.ContainsFunc(r.network.Bridges, func(b *topology.Bridge) bool {
		return is(b.Connector)
	})
}
