package configcheck

import (
	"context"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/security/jaas"
	"hopwire/internal/security/oidc"
	"hopwire/internal/setup/settings"
)

// loginFiles finds the mistakes of login.config and of the files that it names. None of them stops
// the start.
func loginFiles(b *config.Broker) (out []Finding) {
	if b.JAAS == nil {
		return nil
	}
	seen := map[jaas.Problem]bool{} // realms share files
	logins := settings.JAAS(context.Background(), b.JAAS)
	for _, p := range append(logins.Check(), logins.CheckMembers()...) {
		if seen[*p] {
			continue
		}
		seen[*p] = true
		f := Finding{Level: Risk, Rule: LoginFile, Pos: config.Pos{File: p.File, Line: p.Line},
			Text: p.Text, Consequence: p.Consequence, Fix: p.Fix, StrictOnly: p.Severity == jaas.Caution}
		if p.Line > 0 {
			f.Pos.Col = 1
		}
		switch p.Severity {
		case jaas.Broken:
			f.Level = NotServed
		case jaas.Unreadable:
			f.Level, f.Rule = NotServed, LoginFileUnreadable
		}
		out = append(out, f)
	}
	return out
}

// tokenEndpoints finds the bridges that expose their secret, or cannot verify their provider.
func tokenEndpoints(b *config.Broker) (out []Finding) {
	for _, n := range b.Networks {
		if n.Token == nil {
			continue
		}
		if oidc.IsExposed(n.Token.Endpoint) {
			out = append(out, Finding{Level: Risk, Rule: TokenEndpoint, Pos: n.Pos,
				Text:        "the tokenEndpoint of network connector " + n.Name + " has no TLS",
				Consequence: "its secret and its tokens cross the network in clear text", Fix: "use https"})
		}
		if _, err := keystore.Open(n.Token.Trust); err != nil {
			out = append(out, Finding{Level: NotServed, Rule: TokenEndpoint, Pos: n.Pos,
				Text:        "network connector " + n.Name + ": " + err.Error(),
				Consequence: "on this machine, it cannot verify its tokenEndpoint and gets no token",
				Fix:         "correct tokenCaCertificate, or else javax.net.ssl.trustStore"})
		}
	}
	return out
}
