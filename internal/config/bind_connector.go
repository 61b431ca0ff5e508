package config

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/uri"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/address"
)

// scheme returns the scheme of a transport URI, or nil after a problem.
func (b *builder) scheme(u *URI, at Pos) *schema.Scheme {
	s := schema.SchemeNamed(u.Scheme)
	if s == nil {
		b.Problem(at, "unknown transport scheme %s", u.Scheme).Fix("%s", b.schemeAdvice(u.Scheme))
	}
	return s
}

// schemeAdvice suggests a known scheme in place of an unknown one. It never drops TLS.
func (b *builder) schemeAdvice(unknown string) string {
	isSecure := address.AsksForTLS(unknown)
	var names []string
	for _, known := range schema.Schemes() {
		if !isSecure || address.AsksForTLS(known.Name) {
			names = append(names, known.Name)
		}
	}
	if !isSecure {
		return b.suggest(unknown, names, "use tcp://host:port")
	}
	// A client's form, such as mqtts, or one with a suffix that the protocol does not take.
	for _, protocol := range []string{"amqp+ws", "ws", "stomp", "mqtt", "amqp", "auto"} {
		if strings.HasPrefix(unknown, protocol) {
			secure := protocol + "+ssl"
			if strings.HasSuffix(protocol, "ws") {
				secure = protocol + "s"
			}
			return "use " + secure + "://host:port"
		}
	}
	return b.suggest(unknown, names, "use ssl://host:port")
}

// uri parses an attribute that is a URI; nil after a problem.
func (b *builder) uri(n *bean, attribute string) *URI {
	u, err := uri.Parse(n.text(attribute))
	if err != nil {
		a := advice.Of(err)
		b.Problem(n.at(attribute), "%s on <%s>: %s", attribute, n.el.Name, a.Text).
			Fix("%s", cmp.Or(a.Fix, "correct the URI"))
	}
	return u
}

// transport binds <transportConnector>; nil when it is not used.
func (b *builder) transport(n *bean) *Transport {
	if !n.has("uri") {
		b.Unserved(n.pos, "transport connector %s has no uri", cmp.Or(n.text("name"), "without a name")).
			So("no port is opened for it").Fix(`add one, such as uri="tcp://127.0.0.1:61616"`)
		return nil
	}
	at, u := n.at("uri"), b.uri(n, "uri")
	if u == nil {
		return nil
	}
	name := n.connectorName(u)
	if u.User {
		b.Risk(at, "the uri of connector %s contains a user", name).
			So("it has no effect, because clients log in with their own").Fix("remove it from the uri")
	}
	switch s := b.scheme(u, at); {
	case s == nil:
		return nil
	case s.Status != schema.Supported:
		b.notOpened(at, name, u, s)
		return nil
	}
	addresses := b.addressLists(n)
	var t *Transport
	bind := func() { t = b.openedTransport(n, u) }
	if u.OnlyOpenWire() {
		bind()
	} else if b.Tolerate("connector "+name+" is not opened", bind) {
		return nil // files with mistakes in the other connectors have always been accepted
	}
	if t != nil {
		t.Addresses = addresses
	}
	return t
}

// openedTransport binds a <transportConnector> whose scheme is supported; nil after a problem.
func (b *builder) openedTransport(n *bean, u *URI) *Transport {
	at, name := n.at("uri"), n.connectorName(u)
	if u.Host == "" {
		b.Problem(at, "uri on <transportConnector>: %s has no host", u).
			Fix("use %s://host:port", u.Scheme)
		return nil
	}
	options := b.options(u, at, "server", "transport.", "wireFormat.", "auto.")
	b.checkTLSOptions(u, at)
	b.checkProtocolOptions(u, at)
	b.checkAutoProtocols(options["auto."].raw("protocols"), at)
	t := &Transport{
		Pos:          n.pos,
		Name:         name,
		URI:          u,
		LinkStealing: n.bool("allowLinkStealing") || options["server"].bool("allowLinkStealing"),
		Quota:        quota(n),
		TLS:          b.sslContext(n.one("sslContext")),
		AutoStart:    n.bool("autoStart"),
		DiscoveryURI: n.text("discoveryUri"),
	}
	if t.TLS != nil && !u.Encrypted() {
		b.Risk(n.one("sslContext").pos, "connector %s has an <sslContext>, but no TLS", name).
			So("its clients connect unencrypted, as in ActiveMQ").
			Fix("change the scheme to %s", uri.WithTLS(u.Scheme))
	}
	if !t.AutoStart {
		b.Risk(n.at("autoStart"), "connector %s is not opened, because autoStart is false", name).
			So("clients cannot connect to it").Fix("remove autoStart to open it")
	}
	b.advertising(n, t)
	return t
}

// checkAutoProtocols warns of the names in auto.protocols that enable nothing.
func (b *builder) checkAutoProtocols(list string, at Pos) {
	for name := range strings.SplitSeq(list, ",") {
		if name != "" && !slices.Contains(schema.AutoProtocols, name) {
			b.Risk(at, "option auto.protocols: %q is not a protocol", name).
				So("it enables nothing, as in ActiveMQ").
				Fix("use default (OpenWire), stomp, mqtt or amqp, in lower case and without spaces")
		}
	}
}

// notOpened reports a transport connector whose scheme is not supported.
func (b *builder) notOpened(at Pos, name string, u *URI, s *schema.Scheme) {
	if s.Status == schema.NoEffect {
		b.Harmless(at, "connector %s is not opened", name).So("%s is for %s", s.Name, s.Doc)
		return
	}
	fix := "remove it if no client uses it, or else serve those clients from an ActiveMQ broker " +
		"that is bridged to this one"
	b.Unserved(at, "connector %s is not opened, because %s is not supported", name, s.Doc).
		So("clients cannot connect to %s", u).Fix("%s", fix)
}

// connectorName returns the name of a transport connector, or its address if it has none.
func (n *bean) connectorName(u *URI) string { return cmp.Or(n.text("name"), u.String()) }

// quota binds a transport connector's limits per connection, or returns nil if it has none.
func quota(n *bean) *message.Quota {
	const producers = "maximumProducersAllowedPerConnection"
	const consumers = "maximumConsumersAllowedPerConnection"
	if !n.has(producers) && !n.has(consumers) {
		return nil
	}
	return &message.Quota{Producers: n.int(producers), Consumers: n.int(consumers)}
}
