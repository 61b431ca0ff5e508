package server

import (
	"slices"
	"strings"

	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/config"
)

// withoutNeedlessAdvice removes from an event any advice against what the operator has asked for.
// It returns false if nothing is left to log.
func withoutNeedlessAdvice(c *config.Broker, e bridge.Event) (bridge.Event, bool) {
	if e.Kind == session.DuplexMirror && c.LastRun {
		return e, false // a hand-over has to dial a peer, even one that dials this broker
	}
	if rest, ok := strings.CutSuffix(e.Text, session.RoutingAdvice); ok {
		asksForRouting := func(n *config.Network) bool { return n.Name == e.Connector && n.AlwaysRouted }
		if c.RoamingClients || slices.ContainsFunc(c.Networks, asksForRouting) {
			e.Text = rest
		}
	}
	return e, true
}
