package sim

import (
	"strings"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/journal"
	"hopwire/internal/config"
	"hopwire/internal/config/uri"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/security"
	"hopwire/internal/setup/settings"
	"hopwire/internal/setup/topology"
)

// minIndexed lets selectors use indexes on the short queues of a simulation.
const minIndexed = 2

// options returns the core's options that are the same at every start.
func (c *NodeConfig) options(id message.BrokerID) broker.Options {
	url := "sim://" + c.Name
	if c.File == nil {
		return broker.Options{Name: c.Name, ID: id, URL: url, Persistent: true, Advisories: true,
			Policies: c.Policies, MemoryLimitBytes: c.MemoryLimit, AckLinger: journal.DefaultLinger,
			HubLinks: c.HubLinks, MinIndexed: minIndexed,
			Virtual: policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()}}}
	}
	b := c.File.Broker()
	o := settings.Broker(b, settings.NoDisk, id, url)
	// A run must not depend on the memory of the host machine.
	o.ResidentBytes, o.Shrink = o.ResidentBytes<<o.Shrink, 0
	o.HubLinks = c.HubLinks
	o.DetourRecords = c.DetourRecords
	o.MinIndexed = minIndexed
	o.MemoryLimitBytes = settings.MemoryLimit(b.Usage.Memory, settings.NominalHeapBytes)
	// The groups of JAAS users are not in the file, nor are the permissions in a directory.
	if b.Authorization != nil && b.Authorization.LDAP == nil && b.JAAS == nil {
		o.Authorizer = trusting{settings.Authorizer(b.Authorization)}
	}
	if b.Auth != nil {
		var err error
		if o.Authenticator, err = settings.Authenticator(b.Auth); err != nil {
			panic(err) // settings.Check has already reported it
		}
	}
	return o
}

// connectors returns the connectors that the broker's configuration starts automatically.
func (c *NodeConfig) connectors() (all []options.Options) {
	if c.File == nil {
		return nil
	}
	for _, n := range c.File.Broker().Networks {
		for _, l := range n.Links {
			if n.AutoStart {
				all = append(all, settings.Connector(n, l, c.File.Compat))
			}
		}
	}
	return all
}

// Compat is the broker's compatibility level.
func (n *Node) Compat() int {
	if n.cfg.File == nil {
		return config.DefaultCompat
	}
	return n.cfg.File.Compat
}

// user returns the local user of a connector's bridges.
func (n *Node) user(o *options.Options) *message.Principal {
	if n.cfg.File == nil || n.cfg.File.Broker().Authorization == nil ||
		n.cfg.File.Broker().JAAS != nil {
		return n.cfg.Permissions.user(o)
	}
	users, _ := n.options.Authenticator.(*security.Simple) // nil without authentication
	return settings.LocalUser(&config.Network{UserName: o.UserName, Password: o.Password}, users)
}

// trustedUser is the user of applications under Options.Trusted. No configuration can contain this
// name.
const trustedUser = "\x00trusted"

// trusting gives trustedUser all permissions.
type trusting struct{ *security.Map }

// May implements broker.Authorizer.
func (t trusting) May(p *message.Principal, perm access.Permission, d message.Destination) bool {
	return p.User == trustedUser || t.Map.May(p, perm, d)
}

// Readable implements broker.Authorizer.
func (t trusting) Readable(p *message.Principal) []message.Destination {
	if p.User == trustedUser {
		return allTopics
	}
	return t.Map.Readable(p)
}

// hostOf returns the name of the broker that matches an address better than all others, or "".
func (w *World) hostOf(text string) string {
	if name, ok := strings.CutPrefix(text, "sim://"); ok {
		return name
	}
	u, err := uri.Parse(text)
	if err != nil {
		return ""
	}
	name, best := "", topology.NoMatch
	for _, n := range w.nodes {
		switch f := n.cfg.match(u); {
		case f > best:
			name, best = n.cfg.Name, f
		case f == best:
			name = ""
		}
	}
	return name
}

// match rates how well an address matches this broker.
func (c *NodeConfig) match(u *config.URI) topology.Match {
	var listeners []*config.Transport
	if c.File != nil {
		listeners = c.File.Broker().Transports
	}
	return topology.MatchAddress(u, c.Name, c.Hosts, listeners)
}

// Reconfigure replaces the broker's configuration from its next start on. Its connectors stay.
func (n *Node) Reconfigure(file *config.Config) {
	n.cfg.File = file
	n.options = n.cfg.options(n.ID())
}

// SetActiveMQ changes NodeConfig.ActiveMQ for the broker's later links, as a migration does.
func (n *Node) SetActiveMQ(imitates bool) { n.cfg.ActiveMQ = imitates }

// SetLevel changes NodeConfig.Level for the broker's later links, as an upgrade or a rollback does.
func (n *Node) SetLevel(level int) { n.cfg.Level = level }
