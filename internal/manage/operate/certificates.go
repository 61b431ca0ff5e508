package operate

import (
	"regexp"
	"slices"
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
		if f.Expired = expiredIn(line); f.Expired != nil {
			f.Expired.IsOwn = true
		}
	}
	return f
}

// ExpiredCertificate describes the certificate that a finding is about. It names no host or user.
type ExpiredCertificate struct {
	Date string `json:"date"` // of the expiry, by which the findings of several brokers are matched
	// IsOwn means that it is the certificate of the finding's broker.
	IsOwn bool `json:"own,omitempty"`
}

// expiryPattern matches the descriptions of package tlsconfig, and those of key stores.
var expiryPattern = regexp.MustCompile(
	`(our )?(certificate "[^"]*")(?:, which| in key store .*?)? expired on (\S+ \S+ UTC)`)

// expiredIn returns the expired certificate that a text names, or nil.
func expiredIn(text string) *ExpiredCertificate {
	match := expiryPattern.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	return &ExpiredCertificate{Date: match[3], IsOwn: match[1] != ""}
}

// expiryBehind returns the Date of the broker's certificate that causes a finding, or "".
func expiryBehind(f *Finding, all []Finding) string {
	for i := range all {
		g := &all[i]
		if g.Expired == nil {
			continue
		}
		isOfBroker := slices.ContainsFunc(all, g.keepsDown) || g.Expired.IsOwn
		isSame := f.Expired != nil && f.Expired.Date == g.Expired.Date
		if g.keepsDown(*f) || (isSame && isOfBroker) {
			return g.Expired.Date
		}
	}
	return ""
}

// keepsDown reports whether the expired certificate of f belongs to one end of a bridge that is
// down.
func (f *Finding) keepsDown(bridge Finding) bool {
	if bridge.Part != "bridge" || bridge.Reason != string(message.BridgeDown) || bridge.Stopped != "" {
		return false
	}
	switch {
	case f.Reason == string(message.CertificateExpiry):
		return false // the bridges may not use that certificate; if they do, their errors say so
	case f.Expired.IsOwn:
		return f.Broker == bridge.Broker || f.Broker == bridge.Subject
	case f.Part == "bridge":
		return f.Subject == bridge.Broker || f.Subject == bridge.Subject
	}
	// A listener knows the peer that it refuses only by the name in the certificate.
	return strings.Contains(f.Text, `"CN=`+bridge.Subject+`"`)
}

// blameCertificate words the finding for the bridges and the connections that one expired
// certificate stops.
func (m *MergedFinding) blameCertificate(g *causeGroup) {
	var owners []string
	text := "a broker's certificate expired on " + g.key.expiry
	for i := range g.ends {
		f := &g.ends[i]
		if f.Reason == string(message.CertificateExpiry) {
			m.Finding = *f
			owners = append(owners, f.Broker)
		} else if match := expiryPattern.FindStringSubmatch(f.Text); match != nil {
			text = match[2] + " expired on " + g.key.expiry
		}
	}
	if len(owners) > 0 { // certificates that were made together expire together
		m.Brokers = slices.Compact(slices.Sorted(slices.Values(owners)))
		if len(m.Brokers) > 1 {
			m.Text = "on " + m.Broker + ", for example, " + m.Text
		}
		return
	}
	m.Finding = Finding{Severity: m.Severity, Broker: m.Broker, Part: "listener", Count: m.Count,
		Reason: string(message.CertificateExpiry), Text: text + ", so bridges are down",
		Fix: "renew that certificate on its broker; " + renewFix}
}
