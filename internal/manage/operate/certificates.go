package operate

import (
	"slices"
	"strings"

	"hopwire/internal/manage"
)

const renewFix = "for a cluster from hopwire init, run hopwire init --renew and hopwire deploy"

// fileFinding turns one of Status.Warnings, which are about files, into a finding.
func fileFinding(s *manage.Status, line string) Finding {
	f := Finding{Severity: manage.Warning, Part: "listener", Text: line,
		Fix: "replace the file with a valid one; the broker reloads it"}
	if strings.Contains(line, "host.pem expire") {
		f.Fix += "; " + renewFix
	}
	refusesClients := func(c manage.Certificate) bool {
		return c.Unusable && strings.Contains(line, c.File+" expired")
	}
	if s.Waits == "" && slices.ContainsFunc(s.Certificates, refusesClients) {
		f.Severity = manage.Critical
		f.Text += ", so no client that verifies it can connect"
	}
	return f
}
