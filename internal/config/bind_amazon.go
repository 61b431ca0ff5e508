package config

import (
	"maps"
	"slices"
	"strings"

	"hopwire/internal/config/uri"
)

// amazonEndpoints are the listeners that Amazon MQ gives a broker, all with TLS.
var amazonEndpoints = []struct{ name, plain, port string }{
	{"openwire", "tcp", "61617"}, {"amqp", "amqp", "5671"}, {"stomp", "stomp", "61614"},
	{"mqtt", "mqtt", "8883"}, {"wss", "ws", "61619"},
}

// isAmazonMQ reports whether a file leaves its listeners to Amazon MQ. That service takes a bare
// <broker> without the settings that it supplies itself, and connectors with a name and no uri.
func (b *builder) isAmazonMQ(broker *bean, connectors []*bean) bool {
	if len(connectors) > 0 {
		return !slices.ContainsFunc(connectors, func(c *bean) bool { return c.has("uri") })
	}
	return b.bare && !slices.ContainsFunc([]string{"brokerName", "dataDirectory", "persistent"},
		broker.has)
}

// amazonConnectors returns Amazon MQ's listeners, each with the settings of the connector of its
// name, and then the other connectors. Other machines reach them only with a login and TLS.
func (b *builder) amazonConnectors(broker *bean, connectors []*bean, out *Broker) (all []*bean) {
	login, encrypted := b.requiresLogin(broker), out.TLS.KeyStore != ""
	host := "127.0.0.1"
	if login && encrypted {
		host = "0.0.0.0"
	}
	var uris []string
	for _, e := range amazonEndpoints {
		c, scheme := b.empty("transportConnector", broker.pos), e.plain
		named := func(c *bean) bool { return c.text("name") == e.name }
		if i := slices.IndexFunc(connectors, named); i >= 0 {
			c.pos, c.values, c.props = connectors[i].pos, maps.Clone(connectors[i].values),
				connectors[i].props
			connectors = slices.Delete(connectors, i, i+1)
		}
		if scheme == "ws" && !login {
			continue // any web site could use it through a browser on this machine
		}
		if encrypted {
			scheme = uri.WithTLS(scheme)
		}
		uris = append(uris, scheme+"://"+host+":"+e.port)
		c.values["name"] = setting{text: e.name, pos: c.pos}
		c.values["uri"] = setting{text: uris[len(uris)-1], pos: c.pos}
		all = append(all, c)
	}
	var lacking []string
	if !login {
		lacking = append(lacking, "its users in a <simpleAuthenticationPlugin>")
	}
	if !encrypted {
		lacking = append(lacking, "a keyStore in <sslContext>")
	}
	fix := "to change an address, give every connector that you need a uri"
	if len(lacking) > 0 {
		fix = "to serve other machines, add " + strings.Join(lacking, " and ")
	}
	store := "in memory"
	if out.Persistence.OnDisk() {
		store = "in " + absolute(out.Persistence.Directory)
	}
	b.Notice(broker.pos, Warning, Differs, "the file has Amazon MQ's form, without addresses").
		So("the broker is called %s, keeps its messages %s, and listens on %s", out.Name, store,
			strings.Join(uris, ", ")).Fix("%s", fix)
	return append(all, connectors...)
}

// requiresLogin reports whether the authentication plugin that counts refuses anonymous clients.
func (b *builder) requiresLogin(broker *bean) bool {
	required := b.opts.HasLogin
	for _, p := range broker.many("plugins") {
		if isAuthentication(p) {
			required = p.el.Name != "simpleAuthenticationPlugin" || !p.bool("anonymousAccessAllowed")
		}
	}
	return required
}

// SupplyBridgePasswords gives each network connector of a file in Amazon MQ's form the password of
// the broker's own user with its userName. That form has no password attribute.
func (b *Broker) SupplyBridgePasswords() {
	if !b.AmazonMQ || b.Auth == nil {
		return
	}
	for _, n := range b.Networks {
		i := slices.IndexFunc(b.Auth.Users, func(u User) bool { return u.Name == n.UserName })
		if i >= 0 && n.Password == "" {
			n.Password = b.Auth.Users[i].Password
		}
	}
}
