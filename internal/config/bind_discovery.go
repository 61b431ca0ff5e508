package config

import (
	"cmp"
	"net"
	"regexp"
	"strconv"
	"strings"

	"hopwire/internal/domain/policy"
	"hopwire/internal/netio/discovery"
)

// The address of multicast://default, and the default port of a peer found by DNS.
const (
	defaultGroupHost = "239.255.2.3"
	defaultGroupPort = "6155"
	defaultPeerPort  = "61616"
)

// agent binds a connector's multicast:// or dns://.
func (b *builder) agent(c *Network, at Pos) {
	u := c.URI
	options := b.options(u, at, u.Scheme)[u.Scheme]
	c.BackOff = b.backOff(options)
	found := &URI{Scheme: u.Scheme, Host: u.Host, Port: u.Port,
		Options: u.OptionsUnder("discovered.*")}
	b.options(found, at, "client", "wireFormat.")
	c.Discovered = found.Options
	if u.Scheme == "multicast" {
		c.Agent = b.multicast(u, options)
		return
	}
	d := discovery.DNS{Name: u.Host, Port: u.Port, Interval: options.millis("refreshInterval"),
		Scheme: b.dnsScheme(options)}
	if !strings.HasPrefix(d.Name, "_") {
		d.Port = cmp.Or(d.Port, defaultPeerPort)
	}
	if d.Name == "" || d.Port == "0" {
		b.Problem(at, "%s has no name or no valid port", u).
			Fix("write dns://name:port, or dns://_service._tcp.name")
	}
	c.Agent = d
}

func (b *builder) multicast(u *URI, n *bean) discovery.Multicast {
	host := u.Host
	if host == "default" {
		host = defaultGroupHost
	}
	if ip := net.ParseIP(host); host == "" || u.Port == "0" || ip != nil && !ip.To4().IsMulticast() {
		b.Problem(n.pos, "%s is not an IPv4 multicast address", u).
			Fix("write multicast://default, or an address like multicast://%s:%s", defaultGroupHost,
				defaultGroupPort)
	}
	if n.text("group") == "" {
		b.Problem(n.pos, "option group of %s is empty", u).Fix("name a group, or remove the option")
	}
	return discovery.Multicast{
		Address:    net.JoinHostPort(host, cmp.Or(u.Port, defaultGroupPort)),
		Group:      n.text("group"),
		Interval:   n.millis("keepAliveInterval"),
		TimeToLive: n.int("timeToLive"),
		NoLoopback: n.bool("loopBackMode"),
		SendOn:     cmp.Or(n.text("networkInterface"), n.text("interface")),
		JoinOn:     n.text("joinNetworkInterface"),
	}
}

// advertising binds how a transport connector advertises itself and other brokers.
func (b *builder) advertising(n *bean, t *Transport) {
	t.Cluster = b.cluster(n)
	if p := n.one("publishedAddressPolicy"); p != nil {
		t.Published = b.published(p)
	}
	if t.DiscoveryURI == "" {
		return
	}
	at := n.at("discoveryUri")
	if u := b.uri(n, "discoveryUri"); u != nil && u.Scheme == "multicast" {
		t.Announce = new(b.multicast(u, b.options(u, at, u.Scheme)[u.Scheme]))
	}
}

func (b *builder) cluster(n *bean) *policy.Cluster {
	c := &policy.Cluster{Rebalance: n.bool("rebalanceClusterClients"),
		OnRemove: n.bool("updateClusterClientsOnRemove")}
	for _, text := range n.list("updateClusterFilter") {
		r, err := regexp.Compile("^(?:" + text + ")$")
		if err != nil {
			b.Problem(n.at("updateClusterFilter"), "updateClusterFilter %q is not supported: %v", text, err).
				Fix("use regular expressions without look-around, such as east-.*")
		}
		c.Filter = append(c.Filter, r)
	}
	if n.bool("updateClusterClients") {
		return c
	}
	if c.Rebalance || c.OnRemove || c.Filter != nil {
		b.Risk(n.pos, "settings for cluster clients are given without updateClusterClients").
			So("they have no effect").Fix(`set updateClusterClients="true"`)
	}
	return nil
}

func (b *builder) published(n *bean) discovery.Published {
	isPort := func(text string) bool {
		port, err := strconv.ParseUint(text, 10, 16)
		return err == nil && port > 0
	}
	return discovery.Published{
		Strategy: strings.ToUpper(n.text("publishedHostStrategy")),
		Query:    n.text("clusterClientUriQuery"),
		Hosts:    b.mapping(n, "hostMapping", func(text string) bool { return text != "" }),
		Ports:    b.mapping(n, "portMapping", isPort),
	}
}

// mapping reads hostMapping or portMapping: from=to,from=to.
func (b *builder) mapping(n *bean, name string, valid func(string) bool) map[string]string {
	if n.text(name) == "" {
		return nil
	}
	out := map[string]string{}
	for pair := range strings.SplitSeq(n.text(name), ",") {
		from, to, _ := strings.Cut(pair, "=")
		from, to = strings.TrimSpace(from), strings.TrimSpace(to)
		if !valid(from) || !valid(to) {
			b.Problem(n.at(name), "%s has the invalid entry %q", name, pair).
				Fix("write %s=%[1]s", strings.TrimSuffix(name, "Mapping"))
		}
		out[from] = to
	}
	return out
}
