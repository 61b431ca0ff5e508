package configcheck

import (
	"fmt"
	"maps"
	"net"
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/config/uri"
	"hopwire/internal/setup/topology"
)

// memberPort finds a transport connector that needs the port of its broker's <replicatedStore>.
func memberPort(b *config.Broker) (out []Finding) {
	r := b.Persistence.Replication
	if r == nil {
		return nil
	}
	for _, t := range Opened(b) {
		if samePort(t.URI, r.Bind) {
			out = append(out, Finding{Level: Error, Rule: PortClash, Pos: t.Pos, Text: fmt.Sprintf(
				"connector %s and <replicatedStore> both listen on port %s", t.Name, t.URI.Port),
				Consequence: "the broker cannot become the master",
				Fix:         "give the members a port that clients do not use"})
		}
	}
	return out
}

// memberHosts returns the addresses under which other brokers reach the connectors of a member.
func memberHosts(b *config.Broker) (hosts []string) {
	if r := b.Persistence.Replication; r != nil && !uri.OnLoopback(r.Address) {
		for _, t := range b.Transports {
			hosts = append(hosts, memberHost(r)+":"+t.URI.Port)
		}
	}
	return hosts
}

func memberHost(r *config.Replication) string {
	host, _, _ := net.SplitHostPort(r.Address)
	return host
}

// checkGroups compares each member of a <replicatedStore> with those before it, and reports its
// first disagreement.
func (r *Report) checkGroups(all []topology.Member) {
	all = slices.DeleteFunc(slices.Clone(all), func(m topology.Member) bool {
		own := m.Broker.Persistence.Replication
		return own == nil || own.Address == "" // its file has an error
	})
	for i, m := range all {
		for _, other := range all[:i] {
			if f := disagreement(m.Broker, other.Broker); f.Text != "" {
				own, theirs := m.Broker.Persistence.Replication, other.Broker.Persistence.Replication
				r.add(Risk, MembersDiffer, own.Pos, fmt.Sprintf("this member and the one in %s %s",
					lineOf(theirs.Pos), f.Text), f.Consequence, f.Fix)
				break
			}
		}
	}
}

// disagreement returns what keeps two members from working together. Its Text may be "".
func disagreement(a, b *config.Broker) Finding {
	x, y := a.Persistence.Replication, b.Persistence.Replication
	oneHost := memberHost(x) == memberHost(y) ||
		uri.OnLoopback(x.Address) && uri.OnLoopback(y.Address)
	const apart, one = "they never connect to each other", "only one of them starts"
	switch {
	case !x.SameGroup(y):
	case x.Address == y.Address:
		return Finding{Text: "are both " + x.Address, Consequence: "the group lacks a member",
			Fix: "give each file its own bind or advertise"}
	case oneHost && samePort(x.Bind, y.Bind):
		return Finding{Text: "both listen on port " + x.Bind.Port, Consequence: one,
			Fix: "give each member on a host its own port"}
	case oneHost && StoreDirectory(a) == StoreDirectory(b):
		return Finding{Text: "both have their store in " + StoreDirectory(a), Consequence: one,
			Fix: "give each member its own directory"}
	case x.Token != y.Token:
		return Finding{Text: "have different values of securityToken", Consequence: apart,
			Fix: "give all members the same one"}
	case x.Bind.Scheme != y.Bind.Scheme:
		return Finding{Text: "mix tcp:// and ssl://", Consequence: apart,
			Fix: "give all members the same scheme"}
	case !slices.Equal(slices.Sorted(slices.Values(x.Voters)), slices.Sorted(slices.Values(y.Voters))):
		return Finding{Text: "list different members", Consequence: "they cannot form a new group",
			Fix: "give all members the same list"}
	case a.Name != b.Name || a.ID != b.ID:
		return Finding{Text: "differ in brokerName or brokerId",
			Consequence: "after a failover, peers take the master for another broker",
			Fix:         "give all members the same"}
	case slices.Contains(a.Differences(b), "plugins"):
		return Finding{Text: "differ in their users, passwords, permissions or other plugins",
			Consequence: "who may do what changes with a failover",
			Fix:         "give all members the same <plugins> and property files"}
	case x.RelayClients != y.RelayClients:
		return Finding{Text: "differ in relayClients",
			Consequence: "slaves refuse clients while a member without it is the master",
			Fix:         "give all members the same"}
	case x.RelayClients && oneHost && sharePort(a, b):
		return Finding{Text: "have relayClients, and a transport connector on the same port",
			Consequence: "a slave can hold the port that the master needs",
			Fix:         "give each member on a host its own ports"}
	case x.RelayClients && !slices.Equal(sortedKeys(a), sortedKeys(b)):
		return Finding{Text: "differ in the names or schemes of their transport connectors",
			Consequence: "a slave cannot relay the clients of a connector that the master lacks",
			Fix:         "give all members the same"}
	case x.ElectionTimeout != y.ElectionTimeout:
		return Finding{Text: "differ in electionTimeout",
			Consequence: "the time of a failover depends on which member is the master",
			Fix:         "give all members the same"}
	}
	return Finding{}
}

func sharePort(a, b *config.Broker) bool {
	first, _ := clash(a, b, Opened)
	return first != nil
}

func sortedKeys(b *config.Broker) []string { return slices.Sorted(maps.Values(ConnectorKeys(b))) }

// ConnectorKeys names each connector by its name and scheme, because the members' hosts and ports
// may differ. Connectors that are alike in both are numbered in the order of the file.
func ConnectorKeys(b *config.Broker) map[*config.Transport]string {
	keys, count := map[*config.Transport]string{}, map[string]int{}
	for _, t := range Opened(b) {
		key := fmt.Sprintf("%s (%s)", t.Name, t.URI.Scheme)
		if t.Name == t.URI.String() { // it has no name
			key = t.URI.Scheme
		}
		count[key]++
		if count[key] > 1 {
			key = fmt.Sprintf("%s #%d", key, count[key])
		}
		keys[t] = key
	}
	return keys
}
