package config

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/config/uri"
	"hopwire/internal/netio/discovery"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// FilesOf returns the files that the bridges of a network connector use for TLS.
func (b *Broker) FilesOf(n *Network) keystore.Files {
	return *cmp.Or(n.TLS, &b.TLS)
}

// FilesFor returns the files that a transport connector uses for TLS.
func (b *Broker) FilesFor(t *Transport) keystore.Files {
	return *cmp.Or(t.TLS, &b.TLS)
}

// SSLContext is a set of files that a broker needs, and where the file asks for them.
type SSLContext struct {
	Pos Pos
	keystore.Files
	// Optional is set if only connectors need the files that the broker can start without.
	Optional bool
}

// SSLContexts returns the files of the connectors that use TLS. An <sslContext> that no connector
// needs is not among them, so its files need not exist.
func (b *Broker) SSLContexts() (out []SSLContext) {
	add := func(at Pos, f keystore.Files, optional bool) {
		if i := slices.IndexFunc(out, func(c SSLContext) bool { return c.Files == f }); i < 0 {
			out = append(out, SSLContext{at, f, optional})
		} else if !optional {
			out[i].Optional = false
		}
	}
	if r := b.Persistence.Replication; r != nil && r.Bind.Encrypted() {
		add(b.tlsPos, b.TLS, false)
	}
	for _, t := range b.Transports {
		switch {
		case !t.AutoStart || !t.URI.Encrypted():
		case t.TLS != nil:
			add(t.Pos, *t.TLS, !t.URI.OnlyOpenWire())
		default:
			add(b.tlsPos, b.TLS, !t.URI.OnlyOpenWire())
		}
	}
	for _, n := range b.Networks {
		switch {
		case !n.dialsTLS():
		case n.TLS != nil:
			add(n.Pos, *n.TLS, false)
		default:
			add(b.tlsPos, b.TLS, false)
		}
	}
	return out
}

// dialsTLS reports whether a connector is known to have a peer with TLS.
func (n *Network) dialsTLS() bool {
	if d, ok := n.Agent.(discovery.DNS); ok {
		return tlsconfig.Encrypted(d.Scheme)
	}
	return slices.ContainsFunc(n.Links, func(l Link) bool {
		return slices.ContainsFunc(l.Peers, func(p Peer) bool { return p.URI.Encrypted() })
	})
}

// brokerKeys binds a broker's <sslContext>, or else the javax.net.ssl properties.
func (b *builder) brokerKeys(n *bean, out *Broker) {
	if c := n.one("sslContext"); c != nil {
		out.TLS, out.tlsPos = *b.sslContext(c), c.pos
	} else {
		out.TLS, out.tlsPos = b.sslProperties(n.pos), n.pos
	}
	if r := out.Persistence.Replication; r != nil && r.Bind.Encrypted() && out.TLS.KeyStore == "" {
		b.Problem(r.Pos, "<replicatedStore> uses ssl://, but there is no key store").
			Fix("set keyStore and trustStore in <sslContext>")
	}
}

// dropWithoutKeys drops the transport connectors that lack a certificate.
func (b *builder) dropWithoutKeys(out *Broker) {
	out.Transports = slices.DeleteFunc(out.Transports, func(t *Transport) bool {
		switch o, files := t.URI.TLS(), out.FilesFor(t); {
		case !t.URI.Encrypted():
		case files.KeyStore == "":
			b.Unserved(t.Pos, "connector %s is not opened, because there is no key store", t.Name).
				So("clients cannot connect to %s", t.URI).
				Fix("set keyStore in <sslContext>, or else -D javax.net.ssl.keyStore=FILE")
			return true
		case (o.NeedClientAuth || o.WantClientAuth) && files.TrustStore == "":
			b.Unserved(t.Pos, "connector %s asks for client certificates, but there is no trust store",
				t.Name).So("no client certificate is accepted").
				Fix("set trustStore in <sslContext>, or else -D javax.net.ssl.trustStore=FILE")
		}
		return false
	})
}

// sslContext binds <sslContext>, or returns nil if n is nil.
func (b *builder) sslContext(n *bean) *keystore.Files {
	if n == nil {
		return nil
	}
	file := func(name string) string {
		return b.locate(n.text(name), n.at(name), name+" on <sslContext>")
	}
	return &keystore.Files{KeyStore: file("keyStore"), KeyFile: file("keyFile"),
		KeyStorePassword: n.raw("keyStorePassword"), KeyPassword: n.raw("keyStoreKeyPassword"),
		TrustStore: file("trustStore"), TrustStorePassword: n.raw("trustStorePassword"),
		CRL: file("crlPath")}
}

// sslProperties binds the system properties of Java's default SSLContext.
func (b *builder) sslProperties(at Pos) keystore.Files {
	property := func(name string) string { return b.doc.JVMProperty("javax.net.ssl." + name) }
	file := func(name string) string {
		property(name + "Type") // the content decides; asking keeps a -D from counting as unused
		if property(name) == "NONE" {
			return ""
		}
		return b.locate(property(name), at, "javax.net.ssl."+name)
	}
	return keystore.Files{KeyStore: file("keyStore"), KeyStorePassword: property("keyStorePassword"),
		TrustStore: file("trustStore"), TrustStorePassword: property("trustStorePassword")}
}

// locate returns the absolute path of a file, or "" for no location.
func (b *builder) locate(location string, at Pos, what string) string {
	if location == "" {
		return ""
	}
	path, err := b.doc.Locate(location)
	if err != nil {
		b.Problem(at, "%s: %v", what, err).Fix("give the path of a file on this machine")
	}
	return path
}

// checkTLSOptions reports the TLS options of an address that will not work as written.
func (b *builder) checkTLSOptions(u *URI, at Pos) {
	if u.Encrypted() {
		for _, d := range u.TLS().Deviations() {
			b.Notice(at, Warning, Differs, "%s: %s", u, d.What).So("%s", d.Instead).
				Fix("list only what docs/security/tls.md names")
		}
		return
	}
	for _, o := range u.Options {
		switch name := uri.TLSOptionName(o); {
		case name == "needClientAuth" && u.TLS().NeedClientAuth:
			b.Notice(at, Restricting, Unserved, "option %s of %s restricts access, but needs TLS", o.Name,
				u).So("clients could connect without a certificate").
				Fix("change the scheme to %s", uri.WithTLS(u.Scheme))
		case name != "":
			b.Harmless(at, "option %s of %s has no effect", o.Name, u).
				So("it applies to TLS connections only")
		}
	}
}

// dnsScheme binds the scheme with which the peers of dns:// are dialled; "" is tcp.
func (b *builder) dnsScheme(options *bean) string {
	switch scheme := strings.ToLower(options.text("transportType")); scheme {
	case "ssl", "nio+ssl":
		return scheme
	case "tcp", "nio":
	default:
		b.Notice(options.pos, NotSupported, Differs, "transportType %s is not supported", scheme).
			So("peers are dialled with plain tcp").Fix("use tcp or ssl")
	}
	return ""
}
