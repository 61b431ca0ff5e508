package configcheck

import (
	"context"

	"hopwire/internal/config"
	"hopwire/internal/security/jaas"
	"hopwire/internal/settings"
	"hopwire/internal/tlsconfig/keystore"
)

// WebFiles reads the key stores and the users of a web server. The error says why it cannot be
// served, and each warning why some users cannot log in.
func WebFiles(w *config.Web) (warnings []string, err error) {
	for _, p := range w.Ports {
		if p.Keys == nil {
			continue
		}
		if _, err := keystore.Open(*p.Keys); err != nil {
			return nil, err
		}
	}
	switch {
	case w.JAAS != nil:
		for _, p := range settings.JAAS(context.Background(), w.JAAS).Check() {
			if p.Severity != jaas.Suspect {
				return nil, p
			}
			warnings = append(warnings, p.Error())
		}
	case w.Users != "":
		realm, err := settings.UsersFile(w.Users).Read()
		if err != nil {
			return nil, err
		}
		for _, line := range realm.Problems {
			warnings = append(warnings, w.Users+": "+line)
		}
	}
	return warnings, nil
}
