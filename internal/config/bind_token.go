package config

import (
	"net/url"

	"hopwire/internal/netio/tlsconfig/keystore"
)

// TokenClient says how a network connector gets the access token that is its password at the peer.
type TokenClient struct {
	Endpoint, ID, Secret, Scope, Audience string
	// Trust has tokenCaCertificate, or else javax.net.ssl.trustStore.
	Trust keystore.Files
}

// tokenClient binds the token attributes of a <networkConnector>, or returns nil if it has none.
// The connector's login at the peer is the client's id and secret.
func (b *builder) tokenClient(n *bean, c *Network) *TokenClient {
	if !n.has("tokenEndpoint") {
		for _, name := range []string{"tokenScope", "tokenAudience", "tokenCaCertificate"} {
			if n.has(name) {
				b.Problem(n.at(name), "%s needs tokenEndpoint", name).Fix("add that, or remove it")
			}
		}
		return nil
	}
	t := &TokenClient{Endpoint: n.text("tokenEndpoint"), ID: c.UserName, Secret: c.Password,
		Scope: n.text("tokenScope"), Audience: n.text("tokenAudience")}
	if c.RemoteUserName != "" {
		t.ID, t.Secret = c.RemoteUserName, c.RemotePassword
	}
	at := n.at("tokenEndpoint")
	switch u, err := url.Parse(t.Endpoint); {
	case b.Muted(at):
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil:
		b.Problem(at, "tokenEndpoint of network connector %s is not a valid URL", c.Name).
			Fix("write https://HOST/PATH, without a password")
	case t.ID == "" || t.Secret == "":
		b.Problem(at, "network connector %s has a tokenEndpoint, but no client", c.Name).
			Fix("set userName to the client's id, and password to its secret")
	}
	if name := "tokenCaCertificate"; n.has(name) {
		t.Trust.TrustStore = b.locate(n.text(name), n.at(name), name+" on <networkConnector>")
	} else {
		t.Trust = b.sslProperties(at)
		t.Trust.KeyStore, t.Trust.KeyStorePassword = "", ""
	}
	return t
}
