package config

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config/schema"
)

// networks binds the network connectors of a broker.
func (b *builder) networks(n *bean, out *Broker) {
	seen := make(map[string]*Network)
	for _, c := range slices.Concat(n.many("networkConnectors"), n.many("networkConnectorURIs")) {
		if c.el.Open {
			out.Unserved = append(out.Unserved, UnservedNetwork{Pos: c.pos, Name: c.label, URI: c.el.Name,
				Why: "<" + c.el.Name + "> is not supported"})
			continue
		}
		net := b.network(c)
		if net == nil || b.Muted(c.at("uri")) {
			continue
		}
		if net.Links == nil && net.Agent == nil {
			out.Unserved = append(out.Unserved, UnservedNetwork{Pos: net.Pos, Name: net.Name,
				URI: net.URI.String(), Why: whyUnserved(net.URI)})
			continue
		}
		if first := seen[net.Name]; first != nil {
			b.duplicateName(first, net)
		} else {
			seen[net.Name] = net
		}
		out.Networks = append(out.Networks, net)
	}
	if len(out.Networks) > 0 && !out.AdvisorySupport {
		b.Risk(n.at("advisorySupport"), "advisorySupport is false in a network of brokers").
			So("peers do not learn of this broker's consumers, and forward only what they include " +
				"statically").Fix("set it to true, or use staticallyIncludedDestinations on the peers")
	}
}

// whyUnserved says why a network connector has neither links nor a discovery agent.
func whyUnserved(u *URI) string {
	if isKubernetes(u) {
		_, why := kubernetesService(u)
		return why
	}
	if slices.Contains(foreignAgents, u.Scheme) {
		return "discovery by " + u.Scheme + " is not supported"
	}
	for len(u.Members) > 0 {
		u = u.Members[0]
	}
	return fmt.Sprintf("bridges over %s are not supported", u.Scheme)
}

// foreignAgents are discovery agents of ActiveMQ and of its add-ons that Hopwire does not have.
var foreignAgents = []string{"zeroconf", "rendezvous", "ldap", "discovery", "fanout", "http",
	"fabric", "kubernetes"}

// duplicateName reports a second connector with the same name. Client ids and duplex bridges are
// derived from the name, so only one of the two can link to a given peer.
func (b *builder) duplicateName(first, second *Network) {
	for _, p := range first.peers() {
		if slices.Contains(second.peers(), p) {
			b.Problem(second.Pos, "two network connectors called %s lead to %s (the first is in line %d), "+
				"and only one of them can connect", second.Name, p, first.Pos.Line).
				Fix("give them different names")
			return
		}
	}
	b.Risk(second.Pos, "two network connectors are called %s (the first is in line %d)", second.Name,
		first.Pos.Line).So("if both lead to the same broker, only one can connect").
		Fix("give them different names")
}

// peers are the addresses that a connector dials.
func (n *Network) peers() []string {
	var out []string
	for _, l := range n.Links {
		for _, p := range l.Peers {
			out = append(out, strings.ToLower(p.URI.Address()))
		}
	}
	return out
}

// network binds <networkConnector>, or returns nil if it is invalid. A connector of an unsupported
// kind has no links.
func (b *builder) network(n *bean) *Network {
	out := &Network{
		Pos:                              n.pos,
		Name:                             n.text("name"),
		UserName:                         n.raw("userName"),
		Password:                         n.raw("password"),
		TLS:                              b.sslContext(n.one("sslContext")),
		Duplex:                           n.bool("duplex"),
		StaticBridge:                     n.bool("staticBridge"),
		DynamicOnly:                      n.bool("dynamicOnly"),
		SyncDurableSubs:                  n.bool("syncDurableSubs"),
		Durable:                          b.destinations(n, "durableDestinations"),
		ConduitSubscriptions:             n.bool("conduitSubscriptions"),
		ConduitNetworkQueueSubscriptions: n.bool("conduitNetworkQueueSubscriptions"),
		Dynamic:                          b.destinations(n, "dynamicallyIncludedDestinations"),
		Static:                           b.destinations(n, "staticallyIncludedDestinations"),
		Excluded:                         b.destinations(n, "excludedDestinations"),
		DestinationFilter:                n.text("destinationFilter"),
		UseVirtualDestSubs:               n.bool("useVirtualDestSubs"),
		BridgeTempDestinations:           n.bool("bridgeTempDestinations"),
		DecreaseConsumerPriority:         n.bool("decreaseNetworkConsumerPriority"),
		ConsumerPriorityBase:             n.int("consumerPriorityBase"),
		ConsumerTTL:                      1,
		Prefetch:                         n.int("prefetchSize"),
		AdvisoryPrefetch:                 n.int("advisoryPrefetchSize"),
		AdvisoryAckPct:                   n.int("advisoryAckPercentage"),
		AlwaysSyncSend:                   n.bool("alwaysSyncSend"),
		UseCompression:                   n.bool("useCompression"),
		AdjustExpiration:                 strings.ToLower(n.text("adjustExpiration")),
		SuppressDuplicateQueues:          n.bool("suppressDuplicateQueueSubscriptions"),
		SuppressDuplicateTopics:          n.bool("suppressDuplicateTopicSubscriptions"),
		AdvisoryForFailed:                n.bool("advisoryForFailedForward"),
		ClientIDToken:                    n.raw("clientIdToken"),
		AutoStart:                        n.bool("autoStart"),
		InDoubtTimeout:                   n.timeout("inDoubtTimeout"),
		ForwardAhead:                     n.bool("forwardAhead"),
		FollowDevices:                    strings.ToLower(n.text("followDevices")),
	}
	if !out.AutoStart {
		b.Risk(n.at("autoStart"), "network connector %s stays stopped, because autoStart is false",
			out.Name).So("it forwards nothing").Fix("start it with hopwire connector start")
	}
	if n.has("remoteUserName") || n.has("remotePassword") {
		out.RemoteUserName, out.RemotePassword = out.UserName, out.Password
	}
	if n.has("remoteUserName") {
		out.RemoteUserName = n.raw("remoteUserName")
	}
	if n.has("remotePassword") {
		out.RemotePassword = n.raw("remotePassword")
	}
	out.Token = b.tokenClient(n, out)
	out.WeighConsumers = strings.EqualFold(n.text("conduitWeight"), "consumers")
	out.Unbalanced = !n.bool("balanceQueues")
	out.NoTTL = !n.has("networkTTL") && !n.has("consumerTTL") && !n.has("messageTTL")
	b.routing(n, out)
	n.ttl("networkTTL", &out.ConsumerTTL)
	out.MessageTTL = out.ConsumerTTL
	n.ttl("consumerTTL", &out.ConsumerTTL)
	n.ttl("messageTTL", &out.MessageTTL)
	b.checkNetwork(n, out)
	b.checkVirtualDemand(n, out)
	if !b.links(n, out) {
		return nil
	}
	return out
}

// ttl binds a hop limit if the file sets it.
func (n *bean) ttl(name string, to *int) {
	if n.has(name) {
		*to = n.int(name)
	}
}

// checkNetwork reports settings that contradict each other.
func (b *builder) checkNetwork(n *bean, c *Network) {
	if c.Name == "" {
		b.Problem(n.at("name"), "name on <networkConnector> is empty").
			Fix("give it a name, or remove the attribute")
	}
	if c.StaticBridge && len(c.Static) == 0 {
		b.Risk(n.at("staticBridge"), "staticBridge is set without staticallyIncludedDestinations").
			So("the connector forwards nothing").Fix("list the destinations to forward")
	}
	for _, d := range slices.Concat(c.Dynamic, c.Static) {
		if Patterns(c.Excluded).Covers(d.Destination) {
			b.Risk(n.pos, "network connector %s both includes and excludes %s", c.Name, d.Destination).
				So("none of its messages are forwarded").Fix("remove it from one list")
		}
	}
}

// destinations binds a list; nil when the file has none.
func (b *builder) destinations(n *bean, property string) []NetworkDestination {
	var out []NetworkDestination
	for _, d := range n.many(property) {
		dest := b.destination(d)
		b.warnFalseWildcards(d.pos, dest.Destination)
		for _, o := range dest.Options {
			switch durable, err := schema.ParseBool(o.Value); {
			case o.Name != "forceDurable":
				b.Risk(d.at("physicalName"), "unknown option %s of %s in <%s>", o.Name, dest.Destination,
					property).So("it has no effect").
					Fix("%s", b.suggest(o.Name, []string{"forceDurable"}, "remove it"))
			case err != nil:
				b.Risk(d.at("physicalName"), "forceDurable of %s is %q", dest.Destination, o.Value).
					So("it counts as false, as in ActiveMQ").Fix("write true or false")
			default:
				dest.ForceDurable = durable
			}
		}
		out = append(out, dest)
	}
	return out
}

// links binds the connector's URI; it reports whether the connector can be used.
func (b *builder) links(n *bean, c *Network) bool {
	attribute := "uri"
	if !n.has(attribute) && n.has("discoveryURI") {
		attribute = "discoveryURI"
	}
	if !n.has(attribute) {
		b.Problem(n.pos, "<networkConnector> has no uri").
			Fix(`add one, such as uri="static:(tcp://host:port)"`)
		return false
	}
	if list, _, _ := strings.Cut(n.text(attribute), "?"); list == "static:()" {
		// ActiveMQ starts on it, and the first host of a mesh has nobody to dial.
		b.Harmless(n.at(attribute), "network connector %s lists no address", c.Name).
			So("it makes no bridge; other brokers can still dial this one")
		return false
	}
	at, u := n.at(attribute), b.uri(n, attribute)
	if u == nil {
		return false
	}
	c.URI = u
	if u.NamesUser() {
		b.Risk(at, "the uri of network connector %s contains a user", c.Name).
			So("the bridge does not log in with it").Fix("set userName and password instead")
	}
	u.Inherit(u.OptionsUnder("discovered.*"))
	switch {
	case u.Scheme == "static" || u.Scheme == "simple":
		for _, m := range u.Members {
			l := b.link(m, at)
			if slices.ContainsFunc(c.Links, l.same) {
				b.Risk(at, "%s is listed twice", m).So("it gets one bridge").Fix("remove one")
				continue
			}
			c.Links = append(c.Links, l)
		}
		c.BackOff = b.backOff(b.options(u, at, "static")["static"])
	case u.Scheme == "masterslave":
		if len(u.Members) < 2 {
			b.Problem(at, "masterslave: needs two or more addresses").
				Fix("for one, write static:(%s)", u.JoinMembers((*URI).String))
		}
		options := b.options(u, at, "masterslave")["masterslave"]
		c.Links = []Link{{Peers: b.peers(u, at), Randomize: options.bool("randomize")}}
		c.BackOff = b.backOff(options)
	case u.Scheme == "multicast" || u.Scheme == "dns":
		b.agent(c, at)
	case isKubernetes(u):
		b.kubernetesAgent(c, at)
	case slices.Contains(foreignAgents, u.Scheme):
	case u.Scheme == "failover" || schema.SchemeNamed(u.Scheme) != nil:
		b.Risk(at, "the uri of network connector %s has no discovery agent", c.Name).
			So("Hopwire reads it as static:(%s), but ActiveMQ does not start with it", u).Fix("write it so")
		c.Links = []Link{b.link(u, at)}
		c.BackOff = b.backOff(b.newBean(schema.OptionsAt("static"), at))
	default:
		b.Problem(at, "unknown discovery agent %s", u.Scheme).
			Fix("%s", b.suggest(u.Scheme, []string{"static", "masterslave", "multicast", "dns", "failover",
				"simple"}, "use static:(tcp://host:port)"))
		return false
	}
	b.dropUndialable(c, at)
	return true
}

// dropUndialable removes the addresses whose scheme is not supported. A connector that has none
// left is reported in Broker.Unserved.
func (b *builder) dropUndialable(c *Network, at Pos) {
	var links []Link
	var dropped []*URI
	for _, l := range c.Links {
		l.Peers = slices.DeleteFunc(l.Peers, func(p Peer) bool {
			drop := !p.URI.IsOpenWire()
			if drop {
				dropped = append(dropped, p.URI)
			}
			return drop
		})
		if len(l.Peers) > 0 {
			links = append(links, l)
		}
	}
	c.Links = links
	if links == nil {
		return
	}
	for _, u := range dropped {
		b.Unserved(at, "bridges over %s are not supported", u.Scheme).
			So("network connector %s never connects to %s", c.Name, u).
			Fix("use a tcp or ssl address of that peer")
	}
}

// backOff binds the delays between attempts. The longest delay is at least the initial one.
func (b *builder) backOff(n *bean) BackOff {
	out := BackOff{
		Initial:        n.millis("initialReconnectDelay"),
		Max:            n.millis("maxReconnectDelay"),
		Exponential:    n.bool("useExponentialBackOff"),
		Multiplier:     n.float("backOffMultiplier"),
		MinConnectTime: n.millis("minConnectTime"),
		MaxAttempts:    n.int("maxReconnectAttempts"),
	}
	if n.has("maxReconnectDelay") && out.Max < out.Initial {
		b.Notice(n.pos, Warning, Differs, "maxReconnectDelay (%s) is less than initialReconnectDelay "+
			"(%s)", n.text("maxReconnectDelay"), n.text("initialReconnectDelay")).
			So("initialReconnectDelay is used for both").Fix("lower initialReconnectDelay")
	}
	out.Max = max(out.Max, out.Initial)
	out.Chosen = out.MaxAttempts > 0 || slices.ContainsFunc([]string{"initialReconnectDelay",
		"maxReconnectDelay", "useExponentialBackOff", "backOffMultiplier"}, n.has)
	return out
}

// same reports whether both links have the same single address.
func (l Link) same(o Link) bool {
	return len(l.Peers) == 1 && len(o.Peers) == 1 &&
		strings.EqualFold(l.Peers[0].URI.Address(), o.Peers[0].URI.Address())
}

// link binds one member of static:(...), which may be a failover of several addresses.
func (b *builder) link(u *URI, at Pos) Link {
	if u.Scheme != "failover" {
		return Link{Peers: b.peer(u, at)}
	}
	options := b.options(u, at, "failover")["failover"]
	return Link{Peers: b.peers(u, at), Randomize: options.bool("randomize")}
}

func (b *builder) peers(u *URI, at Pos) []Peer {
	u.Inherit(u.OptionsUnder("nested.*"))
	var out []Peer
	for _, m := range u.Members {
		out = append(out, b.peer(m, at)...)
	}
	return out
}

// peer binds an address to dial, or returns nil if its scheme is unknown.
func (b *builder) peer(u *URI, at Pos) []Peer {
	s := b.scheme(u, at)
	if s == nil {
		b.Mute(at)
		return nil
	}
	if !s.IsOpenWire() {
		return []Peer{{URI: u}}
	}
	if u.Host == "" || u.Port == "" || u.Port == "0" {
		b.Problem(at, "%s has no host and port", u).Fix("use %s://host:port", u.Scheme)
	}
	b.options(u, at, "client", "wireFormat.")
	b.checkTLSOptions(u, at)
	return []Peer{{URI: u}}
}

// routing decides whether a connector routes. Like a TTL, its attribute overrides Options.OneHop,
// and so does the broker's roamingClients.
func (b *builder) routing(n *bean, out *Network) {
	out.AlwaysRouted = n.bool("routing")
	routes := !b.opts.OneHop
	if n.has("routing") {
		routes = out.AlwaysRouted
	}
	out.Routed = out.NoTTL && routes
	if out.AlwaysRouted && !out.NoTTL {
		b.Problem(n.at("routing"), `routing="true" contradicts the TTL of this network connector`).
			Fix("remove the TTL to reach any distance, or remove routing")
	}
	if b.roaming && out.NoTTL && !n.has("routing") {
		out.AlwaysRouted = true
		out.Routed = true
	}
}
