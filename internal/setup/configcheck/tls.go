package configcheck

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/setup/topology"
)

// KeyStores reads the files that a broker needs for TLS.
func KeyStores(b *config.Broker) (out []Finding) {
	now := time.Now()
	for _, used := range b.SSLContexts() {
		c, errs := keystore.Inspect(used.Files)
		for _, err := range errs {
			f := Finding{Level: Error, Rule: KeyStoreInvalid, Pos: used.Pos, Text: err.Error(),
				Consequence: doesNotStart, Fix: "correct the file or its password", Err: err}
			if used.Optional {
				f.Level, f.Consequence = NotServed, "the connectors with TLS are not opened"
			}
			if err.Unreadable() {
				f.Rule, f.Fix = KeyStoreUnreadable, "correct the path, or check on the broker's machine"
				f.Consequence += " on this machine as this user"
			}
			if errors.Is(err, fs.ErrPermission) {
				f.Fix = "let the broker's user read the file (chown or chmod), and check as that user"
			}
			out = append(out, f)
		}
		out = append(out, trustedCertificates(b, used, c)...)
		for _, v := range c.Validities(now) {
			if v.Due(now) {
				out = append(out, Finding{Level: Risk, Rule: Expiry, Pos: used.Pos, Text: v.Describe(now),
					Consequence: expiryConsequence[v.Role],
					Fix:         "replace the file; a running broker reloads it"})
			}
		}
	}
	return append(out, databaseKeys(b)...)
}

// trustedCertificates finds trusted certificates that do not work as in Java, or allow too much.
func trustedCertificates(b *config.Broker, used config.SSLContext, c *keystore.Context,
) (out []Finding) {
	use := x509.ExtKeyUsageServerAuth
	if slices.ContainsFunc(Opened(b), func(t *config.Transport) bool {
		return used.Files == b.FilesFor(t) && (t.URI.TLS().NeedClientAuth || t.URI.TLS().WantClientAuth)
	}) {
		use = x509.ExtKeyUsageClientAuth
	}
	for _, concern := range c.Concerns(use) {
		f := Finding{Level: Risk, Rule: TrustedCertificate, Pos: used.Pos,
			Text:        "trust store " + used.TrustStore + ": " + concern.Text,
			Consequence: concern.Consequence, Fix: concern.Fix}
		if concern.Differs {
			f.Level = Differs
		}
		out = append(out, f)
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
	own := r.credentials(b.Owner().FilesOf(b.Connector))
	peer := r.credentials(d.Peer.FilesFor(d.Listener))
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
