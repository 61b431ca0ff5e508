package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// keytoolStores makes the stores of two brokers as ActiveMQ's manual does: self-signed certificates
// without alternative names, each in the other's trust store. That of b has expired. It returns an
// <sslContext> for each.
func keytoolStores(t *testing.T) (a, b string) {
	dir := t.TempDir()
	// A key of the default size takes seconds to generate.
	const generate = "-genkeypair -alias broker -dname CN=localhost -keyalg RSA -keysize 2048" +
		" -keystore "
	certs.Keytool(t, dir, generate+"a.ks -storetype jks -keypass "+certs.Password)
	certs.Keytool(t, dir, generate+"b.ks -startdate -100d")
	context := func(own, peer string) string { // a key store serves as a trust store
		return fmt.Sprintf(`<sslContext><sslContext keyStore="file:%s" keyStorePassword="%s"`+
			` trustStore="%s" trustStorePassword="%[2]s"/></sslContext>`, filepath.Join(dir, own),
			certs.Password, filepath.Join(dir, peer))
	}
	return context("a.ks", "b.ks"), context("b.ks", "a.ks")
}

func TestBridgesOverTLSWorkWithKeytoolsSelfSignedCertificates(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	ofA, ofB := keytoolStores(t)
	mostPairs(t, func(t *testing.T, p pair) {
		b := broker.Start(t, p.b, broker.Options{Name: "b", Compat: p.compat(), Elements: ofB,
			TLS: "nio+ssl?needClientAuth=true"})
		only := func(queue string) string {
			return `<dynamicallyIncludedDestinations><queue physicalName="` + queue +
				`"/></dynamicallyIncludedDestinations>`
		}
		options := "?socket.verifyHostName=false"
		if p.a != broker.ActiveMQ { // 5.17 cannot set this option on Java 17
			options += "&socket.enabledProtocols=TLSv1.2"
		}
		a := broker.Start(t, p.a, broker.Options{Name: "a", Compat: p.compat(), Elements: ofA,
			Connectors: []broker.Connector{
				{Name: "one", URI: "static:(" + b.TLSURL("localhost") + ")", Elements: only("one")},
				{Name: "both", URI: "static:(failover:(" + b.TLSURL("127.0.0.1") + options +
					")?maxReconnectAttempts=0)",
					Attributes: `duplex="true"`, Elements: only("both.*")}}})
		d := jms.Start(t, jms.V5)
		for queue, way := range map[string][2]*broker.Broker{"one": {a, b}, "both.there": {a, b},
			"both.back": {b, a}} {
			c := d.Connect(way[1].URL()).Consumer("queue://" + queue)
			d.Connect(way[0].URL()).Send("queue://"+queue, 30, "m{}")
			c.Wait(30, wait.Timeout)
		}
	})
}

func TestBothBrokersAdmitTheSameClientsOverTLS(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	ca, unlisted := certs.NewCA(t, "ca"), certs.NewCA(t, "unlisted")
	revoked, pinned := ca.Issue("CN=revoked"), certs.SelfSigned(t, "CN=p", certs.ExpiresIn(-time.Hour))
	trust := certs.File(t, "trust", certs.JKS(nil, ca, unlisted, pinned))
	context := fmt.Sprintf(`<sslContext><sslContext keyStore="%s" keyStorePassword="%s"`+
		` trustStore="%s" crlPath="%s"/></sslContext>`,
		certs.File(t, "keys", ca.Issue("CN=localhost").PKCS12()), certs.Password, trust,
		certs.File(t, "crl", ca.CRL(time.Hour, revoked)))
	mostKinds(t, func(t *testing.T, k broker.Kind) {
		b := broker.Start(t, k, broker.Options{Elements: context,
			TLS: "ssl?transport.needClientAuth=true"})
		d := jms.Start(t, jms.V5)
		for name, c := range map[string]struct {
			own      *certs.Identity
			admitted bool
		}{
			"issued":                      {ca.Issue("CN=alice"), true},
			"itself trusted, and expired": {pinned, true},
			"none":                        {nil, false},
			"expired":                     {ca.Issue("CN=old", certs.ExpiresIn(-time.Hour)), false},
			"revoked":                     {revoked, false},
			"its issuer has no CRL":       {unlisted.Issue("CN=bob"), false},
			"a namesake of its issuer":    {certs.NewCA(t, "ca").Issue("CN=eve"), false},
		} {
			conn, err := d.Dial(jms.ConnectOptions{URL: b.TLSURL("localhost"), TrustStore: trust,
				KeyStore: certs.File(t, "own", certs.JKS(c.own))})
			if (err == nil) != c.admitted {
				t.Errorf("%s: %v", name, err)
			} else if err == nil {
				conn.Send("queue://Q", 1, name)
			}
		}
		// The commands, with the Go client, work against both.
		own, root := ca.Issue("CN=operator"), certs.File(t, "ca.pem", ca.CertificatePEM())
		url, cert := b.TLSURL("localhost"), certs.File(t, "own.pem", own.CertificatePEM())
		pem := []string{"--ca", root, "--cert", cert, "--key", certs.File(t, "key", own.KeyPEM())}
		fresh := broker.Start(t, broker.Hopwire, broker.Options{Name: "new", Elements: context,
			Persistent: true, TLS: "ssl?needClientAuth=true"})
		for _, c := range []struct {
			args      []string
			env, want string
		}{
			{append([]string{"producer", "Q", "--brokerUrl", url, "--messageCount=2"}, pem...), "", `2 mes`},
			{[]string{"browse", "Q", "--count", "--amqurl", url}, "-Djavax.net.ssl.trustStore=" + trust +
				" -Djavax.net.ssl.keyStorePassword=" + certs.Password + " -Djavax.net.ssl.keyStore=" +
				certs.File(t, "p12", own.PKCS12()), `\b4\b`},
			{append([]string{"drain", url, "Q", "--to", fresh.TLSURL("localhost")}, pem...), "", `\b4\b`},
			{append([]string{"consumer", "Q", "--messageCount=4", "--brokerUrl", fresh.TLSURL("localhost")},
				pem...), "", `4 mes`},
		} {
			cmd := broker.Command(t, c.args...)
			cmd.Env = append(cmd.Environ(), "ACTIVEMQ_SSL_OPTS="+c.env)
			if out, err := cmd.CombinedOutput(); err != nil || !regexp.MustCompile(c.want).Match(out) {
				t.Errorf("%s: %v, want %s:\n%s", c.args[0], err, c.want, out)
			}
		}
	})
}
