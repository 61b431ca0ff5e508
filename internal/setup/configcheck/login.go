package configcheck

import (
	"context"

	"hopwire/internal/config"
	"hopwire/internal/security/jaas"
	"hopwire/internal/setup/settings"
)

// loginFiles finds the mistakes of login.config and of the files that it names. None of them stops
// the start.
func loginFiles(b *config.Broker) (out []Finding) {
	if b.JAAS == nil {
		return nil
	}
	seen := map[jaas.Problem]bool{} // realms share files
	for _, p := range settings.JAAS(context.Background(), b.JAAS).Check() {
		if seen[*p] {
			continue
		}
		seen[*p] = true
		f := Finding{Level: Risk, Rule: LoginFile, Pos: config.Pos{File: p.File, Line: p.Line},
			Text: p.Text, Consequence: p.Consequence, Fix: p.Fix}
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
