package server

import (
	"cmp"
	"context"

	"hopwire/internal/bridge"
	"hopwire/internal/netio/transport"
	"hopwire/internal/server/readiness"
)

// routesToTest implements readiness.Sources.Routes. A slave tests the routes of the bridges that it
// would start. The master tests only those of bridges that cannot connect.
func (b *Broker) routesToTest(ctx context.Context, s *Setup) (routes []readiness.Route) {
	if b.bridgesStarted.Load() {
		routes, _ = askLoop(ctx, b, func(done func([]readiness.Route, error)) {
			done(b.routesOfDownBridges(), nil)
		}) // it fails only when the broker stops
		return routes
	}
	c := b.config
	if b.followsFile() {
		c = cmp.Or(s.reloaded.Load(), s).config.Broker()
	}
	for _, n := range c.Networks {
		if !n.AutoStart {
			continue
		}
		for _, l := range n.Links {
			var uris []string
			for _, p := range l.Peers {
				uris = append(uris, p.URI.Text())
			}
			routes = appendRoute(routes, uris)
		}
	}
	return routes
}

// routesOfDownBridges runs on the loop. Slaves know no discovered peers, so those are left out.
func (b *Broker) routesOfDownBridges() (routes []readiness.Route) {
	for _, c := range b.connectors {
		state := c.Connector.Status().State
		if isDown := state == bridge.Connecting || state == bridge.Backoff; isDown &&
			c.config.Agent == nil {
			routes = appendRoute(routes, c.options.URIs)
		}
	}
	return routes
}

// appendRoute appends the route of a bridge with these URIs, unless one of them is not for TCP.
func appendRoute(routes []readiness.Route, uris []string) []readiness.Route {
	var route readiness.Route
	for _, text := range uris {
		u, err := transport.ParseURI(text)
		if err != nil {
			return routes
		}
		route = append(route, u.Address())
	}
	return append(routes, route)
}
