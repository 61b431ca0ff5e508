package configcheck

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
)

// Broker returns the warnings that follow from several settings of a broker together. A start logs
// them.
func Broker(b *config.Broker) []Finding {
	return slices.Concat(openListeners(b), UnsupportedDiscovery(b), selfBridges(b), unknownUsers(b),
		loginFiles(b), tokenEndpoints(b), memoryLimit(b), missingRetries(b))
}

// openListeners finds ports that other machines can use without a login.
func openListeners(b *config.Broker) (out []Finding) {
	if b.Authenticates() {
		return nil
	}
	for _, t := range Opened(b) {
		if t.URI.Encrypted() && t.URI.TLS().NeedClientAuth {
			continue
		}
		if ip := net.ParseIP(hostOf(t.URI)); ip != nil && ip.IsLoopback() {
			out = append(out, openWebSocket(t)...)
			continue
		}
		out = append(out, Finding{Level: Risk, Rule: OpenListener, Pos: t.Pos,
			Text:        "connector " + t.Name + " is open to the network and there is no authentication",
			Consequence: "anyone who reaches the port can send, consume and delete messages",
			Fix:         "add a simpleAuthenticationPlugin, or listen on 127.0.0.1"})
	}
	return out
}

const originsOption = "websocket.allowedOrigins"

// openWebSocket finds a WebSocket on loopback that any web site can use through a local browser.
func openWebSocket(t *config.Transport) []Finding {
	sites, _ := optionOf(t, originsOption)
	if !slices.Contains(strings.Split(strings.ReplaceAll(sites, " ", ""), ","), "*") {
		return nil
	}
	return []Finding{{Level: Risk, Rule: OpenWebSocket, Pos: t.Pos, StrictOnly: true,
		Text:        "connector " + t.Name + " accepts every web site and there is no authentication",
		Consequence: "any page in a browser on this machine can send, consume and delete messages",
		Fix:         "replace * with your sites in the uri's option " + originsOption}}
}

// UnsupportedDiscovery finds connectors that would link brokers in ActiveMQ and do not here.
func UnsupportedDiscovery(b *config.Broker) (out []Finding) {
	for _, u := range b.Unserved {
		out = append(out, Finding{Level: NotServed, Rule: NeverConnects, Pos: u.Pos,
			Text: fmt.Sprintf("network connector %s never connects: %s", cmp.Or(u.Name, u.URI),
				u.Why),
			Consequence: "no messages are forwarded over it",
			Fix:         "list the peers as static:(tcp://host:port)"})
	}
	for _, t := range Opened(b) {
		if t.DiscoveryURI != "" && t.Announce == nil {
			out = append(out, Finding{Level: NotServed, Rule: NeverAnnounced, Pos: t.Pos,
				Text:        "connector " + t.Name + " is not announced: only multicast is supported",
				Consequence: "brokers and clients that rely on this discovery do not find the broker",
				Fix:         "give them the broker's address"})
		}
	}
	return out
}

// selfBridges finds network connectors that dial a listener of their own broker.
func selfBridges(b *config.Broker) (out []Finding) {
	byPort := make(map[string][]*config.Transport)
	for _, t := range Opened(b) {
		byPort[t.URI.Port] = append(byPort[t.URI.Port], t)
	}
	for _, n := range b.Networks {
		for _, l := range n.Links {
			for _, p := range l.Peers {
				for _, t := range byPort[p.URI.Port] {
					if !samePort(p.URI, t.URI) || isWildcard(t.URI.Host) && !isLocal(p.URI) {
						continue
					}
					out = append(out, Finding{Level: Risk, Rule: SelfBridge, Pos: n.Pos,
						Text: fmt.Sprintf("network connector %s: %s is this broker itself (line %d listens there)",
							n.Name, p.URI, t.Pos.Line),
						Consequence: "no bridge is made to that address",
						Fix:         "take the address out of the uri"})
				}
			}
		}
	}
	return out
}

// isLocal reports whether a host is an address or the name of this machine.
func isLocal(u *config.URI) bool {
	ip := net.ParseIP(hostOf(u))
	if ip == nil {
		name, err := os.Hostname()
		return err == nil && strings.EqualFold(name, u.Host)
	}
	own, err := net.InterfaceAddrs()
	return ip.IsLoopback() || ip.IsUnspecified() ||
		err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.Equal(ip)
		})
}

// unknownUsers finds network connectors whose user their own broker does not know.
func unknownUsers(b *config.Broker) (out []Finding) {
	if b.Authorization == nil || b.Auth == nil {
		return nil
	}
	users, err := settings.Authenticator(b.Auth)
	if err != nil {
		return nil // settings.Check reports it as an error
	}
	for _, n := range b.Networks {
		login := access.Login{UserName: n.UserName, Password: n.Password}
		if _, err := users.Authenticate(login); err != nil {
			out = append(out, Finding{Level: Risk, Rule: UnknownUser, Pos: n.Pos,
				Text: fmt.Sprintf("network connector %s: userName %q cannot log in to its own broker (%s)",
					n.Name, n.UserName, err),
				Consequence: "its bridges have none of the permissions that the authorizationPlugin grants",
				Fix: "give it the userName and password of a user of the simpleAuthenticationPlugin; if the" +
					" peer needs another login, put that into remoteUserName and remotePassword"})
		}
	}
	return out
}

// missingRetries finds the connectors that reject a failed delivery, which no plugin retries.
func missingRetries(b *config.Broker) (out []Finding) {
	if b.Scheduler != nil && b.Scheduler.Redelivery != nil {
		return nil
	}
	rejects := func(o config.Option) bool {
		return strings.TrimPrefix(o.Name, "transport.") == "rejectFailedDeliveries" &&
			strings.EqualFold(o.Value, "true")
	}
	for _, t := range Opened(b) {
		if slices.ContainsFunc(t.URI.Options, rejects) {
			out = append(out, Finding{Level: Risk, Rule: NoRetries, Pos: t.Pos,
				Text:        "connector " + t.Name + " has rejectFailedDeliveries without a redeliveryPlugin",
				Consequence: "a message becomes a dead letter at its first failed delivery",
				Fix:         "add the plugin; see docs/messaging/retries.md"})
		}
	}
	return out
}

// Routing returns the network connectors that reach any distance between Hopwire brokers.
func Routing(b *config.Broker) []*config.Network {
	return slices.DeleteFunc(slices.Clone(b.Networks),
		func(n *config.Network) bool { return !n.Routed || n.StaticBridge })
}

const oneHopFix = `to keep ActiveMQ's single hop, start with --one-hop or set networkTTL="1"`

// defaultTTL reports that a connector without a TTL reaches further than in ActiveMQ.
func defaultTTL(n *config.Network) Finding {
	return Finding{Level: Differs, Rule: DefaultTTL, Pos: n.Pos,
		Text: "network connector " + n.Name + " has no networkTTL",
		Consequence: "between Hopwire brokers it reaches any distance, where ActiveMQ's reaches one" +
			" hop, so the spokes of a hub would share their queues",
		Fix: oneHopFix + "; check all files of the network together to see what changes"}
}
