package configcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/config"
	"hopwire/internal/java/jetty"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/security/jaas"
	"hopwire/internal/setup/settings"
)

// WebWarning says why some users of a web server cannot log in.
type WebWarning struct {
	advice.Advice
	strictOnly bool // as in Finding
}

// WebFiles reads the key stores and the users of a web server. The error says why it cannot be
// served, and each warning why some users cannot log in.
// allowStock is --http-allow-stock-passwords.
func WebFiles(w *config.Web, allowStock bool) (warnings []WebWarning, err error) {
	warn := func(a advice.Advice) { warnings = append(warnings, WebWarning{Advice: a}) }
	caution := func(a advice.Advice) { warnings = append(warnings, WebWarning{a, true}) }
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
		logins := settings.JAAS(context.Background(), w.JAAS)
		for _, p := range logins.Check() {
			if !p.Severity.IsWarning() {
				a := p.Advice()
				return nil, advice.New(a.Text, a.Fix)
			}
			warnings = append(warnings, WebWarning{p.Advice(), p.Severity == jaas.Caution})
		}
		for _, p := range logins.CheckMembers() {
			caution(p.Advice())
		}
	case w.Users != "":
		realm, err := settings.UsersFile(w.Users).Read()
		if err != nil {
			return nil, err
		}
		for _, problem := range realm.Problems {
			warn(advice.Of(fmt.Errorf("%s: %w", w.Users, problem)))
		}
		data, _ := config.ReadRegularFile(w.Users) // it has just been read
		roles := slices.Concat(w.Admins, w.Readers, []string{"hopwire-operator", "hopwire-monitor"})
		for _, slip := range jetty.Slips(data, roles) {
			slip.Text = w.Users + ": " + slip.Text
			caution(slip)
		}
		if stock := realm.StockUsers(); len(stock) > 0 && !allowStock && !w.IsLoopback() &&
			!w.Clients.AreLocal() {
			warn(advice.Advice{
				Text: w.Users + ": stock passwords (" + strings.Join(stock, ", ") +
					") work from this machine only",
				Fix: "change them, or add --http-allow-stock-passwords"})
		}
	}
	return warnings, nil
}

// webServer finds the reasons why the web server of jetty.xml would not work as in ActiveMQ.
func webServer(w *config.Web) (out []Finding) {
	if w == nil {
		return nil
	}
	add := func(level Level, a advice.Advice, consequence string) {
		out = append(out, Finding{Level: level, Rule: WebServer, Pos: w.Pos, Text: a.Text,
			Consequence: consequence, Fix: cmp.Or(a.Fix, "correct the file, or its path or password")})
	}
	warnings, err := WebFiles(w, false)
	if err != nil {
		add(NotServed, advice.Of(err), "on this machine, the web server's port is not opened")
	}
	for _, warning := range warnings {
		add(Risk, warning.Advice, "some logins to the web server fail, or lack a permission")
		out[len(out)-1].StrictOnly = warning.strictOnly
	}
	if !w.IsLoopback() && !w.HasLogin() {
		add(Differs, advice.Advice{Text: "the web server is open to the network without a login",
			Fix: "start with --http-users FILE"}, "Hopwire serves it on 127.0.0.1 only")
	}
	return out
}
