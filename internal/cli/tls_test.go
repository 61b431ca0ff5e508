package cli

import (
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/test/kit/certs"
)

func TestOptionsForTLSAreCheckedBeforeConnecting(t *testing.T) {
	t.Parallel()
	for want, args := range map[string]string{
		`need a URL with ssl`:    "producer --brokerUrl tcp://127.0.0.1:1 --ca /no/ca",
		`trust store /no/ca: no`: "consumer --brokerUrl failover:(ssl://127.0.0.1:1) --ca /no/ca",
		`--keyFile needs`:        "browse Q --amqurl ssl://127.0.0.1:1 --key /no/key",
		`key store /no/ks: no`:   "drain tcp://127.0.0.1:1 --to ssl://127.0.0.1:1 --cert /no/ks",
	} {
		expect(t, 2, want, strings.Fields(args)...)
	}
}

func TestAMissingKeyStoreFailsTheChecksAsItFailsTheStart(t *testing.T) {
	file := certs.File(t, "a.xml", []byte(`<broker persistent="false"><sslContext>
		<sslContext keyStore="/no/ks"/></sslContext><transportConnectors>
		<transportConnector uri="ssl://127.0.0.1:0"/></transportConnectors></broker>`))
	expect(t, 2, "key store /no/ks: no", "start", "--check", file)
	expect(t, 2, "key store /no/ks: no", "start", file)
}

func TestStatusPrintsWarningsAboutCertificates(t *testing.T) {
	t.Parallel()
	got := printed(&manage.Status{Broker: "b", Warnings: []string{"certificate expires"}})
	if !strings.Contains(got, "\n  warning: certificate expires\n") {
		t.Error(got)
	}
}
