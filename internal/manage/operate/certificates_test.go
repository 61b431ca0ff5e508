package operate

import (
	"strings"
	"testing"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// In this mesh, mq2 has restarted with an expired certificate. It dials mq1, and mq3 dials it.
func TestAnExpiredCertificateIsOneFindingThatNamesIt(t *testing.T) {
	const (
		expired = `certificate "CN=mq2" expired on 2027-01-05 00:00 UTC; renew it`
		refused = `the peer refused our certificate "CN=mq2", which expired on 2027-01-05 00:00 UTC`
		ofFile  = `certificate "CN=mq2" in key store host.pem expired on 2027-01-05 00:00 UTC`
	)
	down := func(on, peer, why string) Finding {
		f := bridgeFinding(on, &manage.Bridge{Name: "mesh", LastPeer: peer, State: "BACKOFF",
			Error: why, PeerIsAway: true})
		f.Broker = on
		return f
	}
	handshake := func(on, why string, hasDetails bool) Finding {
		return FailureView{Broker: on, Details: hasDetails}.finding(&inspect.Failing{
			Severity: inspect.Warning, Reason: message.HandshakeFailed, Text: "it failed", Details: why})
	}
	own := fileFinding(&manage.Status{Certificates: []manage.Certificate{{File: "host.pem",
		Unusable: true}}}, ofFile)
	own.Broker = "mq2"
	ofOthers := []Finding{down("mq1", "mq2", ""), down("mq3", "mq2", expired)}
	for name, c := range map[string]struct {
		findings []Finding
		others   int
	}{
		"asking mq1": {findings: append(ofOthers, handshake("mq1", expired, true))},
		"asking mq3": {findings: append(ofOthers, handshake("mq1", expired, false))},
		"a pair":     {findings: []Finding{down("mq1", "mq2", ""), handshake("mq1", expired, true)}},
		"asking all": {findings: append(ofOthers, handshake("mq1", expired, true), own,
			handshake("mq2", refused, true), down("mq2", "mq1", refused), down("mq2", "mq3", ""))},
		"bridges without TLS": {findings: []Finding{own, down("mq2", "mq3", "")}, others: 1},
		"a further fault":     {findings: append(ofOthers, down("mq1", "mq4", "")), others: 1},
		"a client's certificate": {others: 1, findings: append(ofOthers,
			handshake("mq1", `certificate "CN=shop" expired on 2026-12-24 00:00 UTC`, true))},
	} {
		a := &NetworkAttention{Brokers: []string{"mq1", "mq3"}}
		a.Add(c.findings...)
		merged := MergeByCause(a, false)
		first := merged.Findings[0]
		isNamed := first.Reason == "CERTIFICATE_EXPIRY" && strings.Contains(first.Text, `"CN=mq2"`)
		if !isNamed || merged.Critical+merged.Warnings != 1+c.others {
			t.Errorf("%s: %+v", name, merged)
		}
	}
}
