package config

// peerGroups binds the groups whose users may be peers. It must follow the plugins.
func (b *builder) peerGroups(n *bean, out *Broker) {
	if !n.has("peerGroups") {
		return
	}
	out.PeerGroups = n.list("peerGroups")
	switch at := n.at("peerGroups"); {
	case out.PeerGroups == nil:
		b.Problem(at, "peerGroups on <broker> is empty").
			Fix("name the groups of the bridges' users")
	case out.Auth == nil && out.JAAS == nil:
		b.Problem(at, "peerGroups on <broker> needs an authentication plugin, which gives users their"+
			" groups").Fix("add one, such as <simpleAuthenticationPlugin>")
	}
}
