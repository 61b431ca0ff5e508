package configcheck

import (
	"fmt"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/tlsconfig"
	"hopwire/internal/tlsconfig/keystore"
	"hopwire/internal/topology"
)

// keyStores reads the files that a broker needs for TLS. A file that is not on this machine is only
// a risk, because configurations are often checked elsewhere.
func keyStores(b *config.Broker) (out []Finding) {
	now := time.Now()
	for _, used := range b.SSLContexts() {
		c, errs := keystore.Inspect(used.Files)
		for _, err := range errs {
			f := Finding{Level: Error, Rule: KeyStoreInvalid, Pos: used.Pos, Text: err.Error(),
				Consequence: doesNotStart, Fix: "correct the file or its password"}
			if err.Unreadable() {
				f.Level, f.Rule = Risk, KeyStoreUnreadable
				f.Consequence = "it is not checked, and the broker does not start on this machine as this" +
					" user"
				f.Fix = "correct the path, or check again on the broker's machine"
			}
			switch {
			case used.Optional && err.Unreadable():
				f.Consequence = "it is not checked, and the connectors with TLS are not opened on this" +
					" machine as this user"
			case used.Optional:
				f.Level, f.Consequence = NotServed, "the connectors with TLS are not opened"
			}
			out = append(out, f)
		}
		for _, v := range c.Validities(now) {
			if v.Due(now) {
				out = append(out, Finding{Level: Risk, Rule: Expiry, Pos: used.Pos, Text: v.Describe(now),
					Consequence: expiryConsequence[v.Role],
					Fix:         "replace the file; a running broker reloads it"})
			}
		}
	}
	return out
}

var expiryConsequence = map[keystore.Role]string{
	keystore.KeyStore:    "from that date, peers refuse it unless it is itself in their trust store",
	keystore.TrustStore:  "from that date, the certificates that it has issued are refused",
	keystore.Revocations: "from that date, all certificates of that issuer are refused",
}

// checkTLS finds addresses of a bridge whose handshake will fail.
func (r *Report) checkTLS(b *topology.Bridge) {
	for _, d := range b.Dials {
		text, fix := d.Mismatch()
		if text == "" && d.URI.Encrypted() {
			text, fix = r.predictHandshake(b, d)
		}
		if text != "" {
			r.add(Risk, HandshakeFails, b.Connector.Pos,
				fmt.Sprintf("network connector %s: %s", b.Connector.Name, text),
				"the bridge never connects to that address", fix)
		}
	}
}

// predictHandshake verifies each side's certificate as the other will, if this machine has the
// files of both.
func (r *Report) predictHandshake(b *topology.Bridge, d topology.Dial) (text, fix string) {
	own, peer := r.credentials(b.Owner().FilesOf(b.Connector)), r.credentials(d.Peer.TLS)
	if own == nil || peer == nil {
		return "", ""
	}
	err := tlsconfig.Predict(own, d.URI.TLS(), d.URI.Host, peer, d.Listener.URI.TLS())
	if err == nil {
		return "", ""
	}
	return fmt.Sprintf("with the files on this machine, the TLS handshake with %s fails: %v", d.URI,
		err), "correct the stores, unless the brokers' machines have other files under these paths"
}

// credentials returns the content of files, or nil if one of them cannot be read.
func (r *Report) credentials(f keystore.Files) *tlsconfig.Credentials {
	c, known := r.keys[f]
	if !known {
		if context, err := keystore.Open(f); err == nil {
			c = context.Credentials()
		}
		r.keys[f] = c
	}
	return c
}
