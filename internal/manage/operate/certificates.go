package operate

import (
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

const renewFix = "for the directory of a cluster, run hopwire init --renew DIR and" +
	" hopwire deploy DIR"

// fileFinding turns one of Status.Warnings, which are about files, into a finding.
func fileFinding(s *manage.Status, line string) Finding {
	f := Finding{Severity: manage.Warning, Part: "listener", Text: line,
		Fix: message.CertificateExpiry.Releases()}
	isUnusable := false
	for _, c := range s.Certificates {
		if !strings.Contains(line, c.File+" expire") {
			continue
		}
		f.Reason = string(message.CertificateExpiry)
		isUnusable = isUnusable || (c.Unusable && strings.Contains(line, c.File+" expired"))
	}
	if strings.Contains(line, "host.pem expire") {
		f.Fix += "; " + renewFix
	}
	if isUnusable && s.Waits == "" {
		f.Severity = manage.Critical
		f.Text += ", so no client that verifies it can connect"
	}
	return f
}
