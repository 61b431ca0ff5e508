package mesh

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/openwire"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

const day = 24 * time.Hour

// secure turns a planned node's listener into one with TLS.
func (n *node) secure(own *certs.Identity, trusted ...*certs.Identity) *node {
	n.url = strings.Replace(n.url, "tcp://", "ssl://", 1)
	n.elements = certs.SSLContext(n.t, own, trusted...)
	return n
}

// with adds options to the URI of a node's listener.
func (n *node) with(options string) *node {
	n.options = "&amp;" + strings.ReplaceAll(options, "&", "&amp;")
	return n
}

// waitStatus waits until the node's status in JSON does or does not contain a text.
func (n *node) waitStatus(text string, present bool) {
	n.t.Helper()
	wait.For(n.t, wait.Timeout, fmt.Sprint(n.name, "'s status has ", text, ": ", present),
		func() (string, bool) {
			s, err := n.Status(n.t.Context())
			must.OK(n.t, err)
			all, err := json.Marshal(s)
			must.OK(n.t, err)
			return string(all), strings.Contains(string(all), text) == present
		})
}

func dialTLS(t *testing.T, url string, config *tls.Config) *app {
	t.Helper()
	return dial(t, url, client.WithTLS(config))
}

// pass sends a message on one connection and receives it on another.
func pass(t *testing.T, from, to *app, queue, body string) {
	t.Helper()
	ctx := bound(t)
	producer, err := from.session.Producer(ctx, client.Queue(queue))
	must.OK(t, err)
	must.OK(t, producer.Send(ctx, client.NewText(body)))
	consumer, err := to.session.Consumer(ctx, client.Queue(queue))
	must.OK(t, err)
	m, err := consumer.Receive(ctx)
	must.OK(t, err)
	if text, _ := m.Text(); text != body {
		t.Errorf("received %d bytes, want %d", len(text), len(body))
	}
}

// refused fails unless a connection is refused with an error that contains want.
func refused(t *testing.T, url string, config *tls.Config, want string) {
	t.Helper()
	c, err := client.Dial(bound(t), url, client.WithTLS(config))
	if err == nil {
		_ = c.Close(bound(t))
	}
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("dialling %s: %v, want %q", url, err, want)
	}
}

func TestADuplexBridgeWithClientCertificatesCarriesMessagesBothWays(t *testing.T) {
	ca := certs.NewCA(t, "CA")
	for _, form := range []string{"static:(PEER)", "masterslave:(ABSENT,PEER)",
		"static:(failover:(ABSENT,PEER))"} {
		b := plan(t, "b").secure(ca.Issue("CN=b", certs.Loopback), ca).with("needClientAuth=true")
		b.url = "nio+" + b.url
		uri := strings.NewReplacer("PEER", b.url, "ABSENT", plan(t, "c").secure(ca).url).Replace(form)
		a := plan(t, "a").secure(ca.Issue("CN=a", certs.Loopback), ca).link(uri+quickly, `duplex="true"`)
		config := ca.ClientConfig(ca.Issue("CN=client"))
		onB, onA := dialTLS(t, b.start().url, config), dialTLS(t, a.start().url, config)
		pass(t, onA, onB, "there", strings.Repeat("large ", 500_000))
		pass(t, onB, onA, "back", "small")
	}
}

func TestEachNetworkConnectorMayHaveItsOwnSSLContext(t *testing.T) {
	east, west := certs.NewCA(t, "East"), certs.NewCA(t, "West")
	e := plan(t, "e").secure(east.Issue("CN=e", certs.Loopback), east).with("needClientAuth=true")
	w := plan(t, "w").secure(west.Issue("CN=w", certs.Loopback), west).with("needClientAuth=true")
	a := plan(t, "a").secure(east.Issue("CN=a", certs.Loopback), east).link(static(e), `name="e"`)
	a.networks += `<networkConnector name="w" uri="` + static(w) + `">` +
		certs.SSLContext(t, west.Issue("CN=a"), west) + `</networkConnector>`
	onE := dialTLS(t, e.start().url, east.ClientConfig(east.Issue("CN=client")))
	onW := dialTLS(t, w.start().url, west.ClientConfig(west.Issue("CN=client")))
	onA := dialTLS(t, a.start().url, east.ClientConfig())
	pass(t, onA, onE, "east", "1")
	pass(t, onA, onW, "west", "2")
}

func TestAFailedHandshakeNamesItsCauseOnBothSides(t *testing.T) {
	ca, other := certs.NewCA(t, "CA"), certs.NewCA(t, "Other")
	good := ca.Issue("CN=good", certs.Loopback)
	expired := ca.Issue("CN=old", certs.Loopback, certs.ExpiresIn(-day))
	const need, weRefuse = "transport.needClientAuth=true", "the peer refused our certificate"
	for name, c := range map[string]struct {
		listener, bridge   *certs.Identity // nil is plain text
		listenWith, dialTo string
		inStatus, inLog    string // of the bridge; of the listener
	}{
		"expired server": {expired, good, "", "", "expired on", "which expired on"},
		"expired client": {good, expired, need, "", "which expired on", "expired on"},
		"unknown issuer": {other.Issue("CN=x", certs.Loopback), good, "", "", "unknown issuer", weRefuse},
		"wrong name":     {ca.Issue("CN=elsewhere"), good, "", "", "wrong name", weRefuse},
		"wrong client name": {good, ca.Issue("CN=x"), need + "&transport.verifyHostName=true", "",
			weRefuse, "wrong name"},
		"foreign client": {good, other.Issue("CN=x"), need, "", "does not trust the issuer",
			"no client certificate"},
		"foreign client in TLS 1.2": {good, other.Issue("CN=x"), need, "?socket.enabledProtocols=TLSv1.2",
			"does not trust the issuer", "no client certificate"},
		"plain bridge":   {good, nil, "", "", "answers with TLS", "plain text on a TLS port"},
		"plain listener": {nil, good, "", "", "TLS on a plain port", "TLS on a plain port"},
		"versions": {good, good, "transport.enabledProtocols=TLSv1.3", "?enabledProtocols=TLSv1.2",
			"no common TLS version", "no common TLS version"},
		"suites": {good, good, "transport.enabledCipherSuites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
			"?socket.enabledCipherSuites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
			"no common cipher suite", "no common cipher suite"},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := plan(t, "a"), plan(t, "b").with(c.listenWith)
			url := b.url
			if c.listener != nil {
				b.secure(c.listener, ca)
			}
			if c.bridge != nil {
				a.elements, url = certs.SSLContext(t, c.bridge, ca), strings.Replace(url, "tcp", "ssl", 1)
			}
			b.start()
			a.link("static:("+url+c.dialTo+")"+quickly).start().waitStatus(c.inStatus, true)
			a.logs(c.inStatus)
			b.logs(c.inLog)
			wait.For(t, wait.Timeout, "several attempts", func() (string, bool) {
				bridge := a.Bridges()[0]
				return fmt.Sprint(bridge), bridge.Attempt > 3
			})
			if log := b.log.String(); strings.Count(log, c.inLog) != 1 ||
				!strings.Contains(log, "source=127.0.0.1") {
				t.Errorf("want one line that names the peer:\n%s", log)
			}
		})
	}
}

func TestRenewedFilesAreUsedWithoutDroppingAConnection(t *testing.T) {
	old, renewed := certs.NewCA(t, "Old"), certs.NewCA(t, "Renewed")
	alice, bob := old.Issue("CN=alice"), old.Issue("CN=bob")
	keys := certs.File(t, "keys", old.Issue("CN=n", certs.Loopback, certs.ExpiresIn(29*day)).PKCS12())
	trust, crl := certs.File(t, "trust", old.CertificatePEM()), certs.File(t, "crl", old.CRL(7*day))
	n := plan(t, "n").secure(old).with("needClientAuth=true")
	n.elements = fmt.Sprintf(`<sslContext><sslContext keyStore="file:%s" keyStorePassword="%s"
		trustStore="%s" crlPath="%s"/></sslContext>`, keys, certs.Password, trust, crl)
	first := dialTLS(t, n.start().url, old.ClientConfig(bob))
	n.logs("expires in 29 days")
	n.waitStatus("expires in 29 days", true)

	// A half-written key store is not used, and does not hold back a revocation.
	next := renewed.Issue("CN=n", certs.Loopback).PKCS12()
	must.OK(t, os.WriteFile(keys, next[:len(next)/2], 0o600))
	must.OK(t, os.WriteFile(crl, old.CRL(7*day, bob), 0o600))
	n.logs("incomplete or damaged; the previous key store stays in use")
	n.waitStatus("the previous key store stays in use", true)
	n.logs("revocation list reloaded")
	dialTLS(t, n.url, old.ClientConfig(alice))
	refused(t, n.url, old.ClientConfig(bob), "the peer refused our certificate")
	n.logs("was revoked on")

	must.OK(t, os.WriteFile(keys, next, 0o600))
	must.OK(t, os.WriteFile(trust, renewed.CertificatePEM(), 0o600))
	must.OK(t, os.WriteFile(crl, renewed.CRL(7*day), 0o600))
	n.waitStatus(`"warnings":[]`, true)
	n.waitStatus("CN=Old", false)
	n.logs("trust store reloaded")
	refused(t, n.url, renewed.ClientConfig(alice), "no client certificate")
	pass(t, first, dialTLS(t, n.url, renewed.ClientConfig(renewed.Issue("CN=carol"))), "Q", "still up")
}

func TestAClientVerifiesTheBrokerAsActiveMQsDoes(t *testing.T) {
	// As from keytool -genkeypair, more than 90 days ago.
	own := certs.SelfSigned(t, "CN=localhost", certs.ExpiresIn(-day))
	n := plan(t, "n").secure(own, own).with("wantClientAuth=true").start()
	byName := strings.Replace(n.url, "127.0.0.1", "localhost", 1)
	dialTLS(t, byName, own.ClientConfig())
	dialTLS(t, "failover:("+byName+")", own.ClientConfig(own))
	dialTLS(t, n.url+"?socket.verifyHostName=false", own.ClientConfig())
	refused(t, n.url, own.ClientConfig(), "wrong name")
	refused(t, byName, nil, "expired on")
	refused(t, byName+"?verifyHostName=false", certs.SelfSigned(t, "CN=localhost").ClientConfig(),
		"expired on")
	fresh := plan(t, "fresh").secure(certs.SelfSigned(t, "CN=localhost"), own).start()
	refused(t, fresh.url+"?verifyHostName=false", own.ClientConfig(), "is self-signed")
}

func TestACertificateThatIsItselfTrustedIsPresented(t *testing.T) {
	ca := certs.NewCA(t, "CA")
	alice := ca.Issue("CN=alice")
	n := plan(t, "n").secure(ca.Issue("CN=n", certs.Loopback), alice).with("needClientAuth=true")
	dialTLS(t, n.start().url, ca.ClientConfig(alice))
	refused(t, n.url, ca.ClientConfig(ca.Issue("CN=bob")), "no client certificate")
	refused(t, n.url, ca.ClientConfig(ca.Issue("CN=alice")), "the peer refused our certificate")
}

func TestOneBridgeOverTLSFollowsWhicheverAddressAnswers(t *testing.T) {
	id := certs.SelfSigned(t, "CN=n", certs.Loopback)
	x, y := plan(t, "Pair").secure(id, id), plan(t, "Pair").secure(id, id)
	b := plan(t, "b").link("static:(failover:" + list(x, y) + "?maxReconnectAttempts=0)" + quickly)
	b.elements = x.elements
	onB := dial(t, b.start().url)
	for i, master := range []*node{x, x, y} {
		pass(t, onB, dialTLS(t, master.start().url, id.ClientConfig()), fmt.Sprint("Q", i), "m")
		master.stop()
	}
}

func TestClientsOverTLSLearnOnlyAddressesWithTLS(t *testing.T) {
	ca := certs.NewCA(t, "CA")
	id := ca.Issue("CN=n", certs.Loopback)
	plain, b := plan(t, "plain").start(), plan(t, "b").secure(id, ca).start()
	// The first connector of a, which its peers are given, is plain.
	a, second := plan(t, "a").link(static(plain, b)), plan(t, "second").secure(id, ca)
	a.elements = second.elements
	a.ports = `<transportConnector uri="` + second.url + `" updateClusterClients="true"/>`
	a.start().shows("b", "plain")
	socket, err := tls.Dial("tcp", strings.TrimPrefix(second.url, "ssl://"), ca.ClientConfig())
	must.OK(t, err)
	defer socket.Close()
	if got, want := advertised(t, socket, b.url), second.url+","+b.url; got != want {
		t.Errorf("advertised %s, want %s", got, want)
	}
}

// advertised logs in as a failover client, and returns the first list of brokers that has url.
// Only a manageable client gets a list at its login. Another would depend on a later update.
func advertised(t *testing.T, c net.Conn, url string) string {
	must.OK(t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	peer := openwireraw.Greet(t, c, openwireraw.Hello())
	peer.Send(&openwire.ConnectionInfo{ConnectionID: &openwire.ConnectionId{Value: "c"},
		ClientID: "c", FaultTolerant: true, Manageable: true})
	for {
		list := openwireraw.Await[*openwire.ConnectionControl](peer).ConnectedBrokers
		if strings.Contains(list, ",") && strings.Contains(list, url) {
			return list
		}
	}
}
