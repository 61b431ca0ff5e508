package registry_test

import (
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"

	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

// broker is a broker with a key for TLS.
type broker struct {
	*server.Broker
	t   *testing.T
	ca  *certs.Identity
	log *wait.Output
}

// start runs a broker until the test ends. Each connector is given as scheme?options.
func start(t *testing.T, connectors ...string) *broker {
	t.Helper()
	b := &broker{t: t, ca: certs.NewCA(t, "ca"), log: &wait.Output{}}
	xml := `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">` +
		certs.SSLContext(t, b.ca.Issue("CN=broker", certs.Hosts("127.0.0.1")), b.ca) +
		`<transportConnectors>`
	for _, c := range connectors {
		scheme, options, _ := strings.Cut(strings.ReplaceAll(c, "&", "&amp;"), "?")
		uri := strings.TrimSuffix(scheme+"://127.0.0.1:0?"+options, "?")
		xml += `<transportConnector name="` + scheme + `" uri="` + uri + `"/>`
	}
	b.Broker = inproc.Start(t, xml+`</transportConnectors></broker>`,
		server.Options{Log: inproc.Log(b.log)})
	return b
}

// address returns host:port of the connector with that scheme.
func (b *broker) address(scheme string) string {
	b.t.Helper()
	for _, c := range b.Connectors() {
		if c.Name == scheme {
			return strings.TrimPrefix(c.Address, scheme+"://")
		}
	}
	b.t.Fatalf("connector %s is not open:\n%s", scheme, b.log)
	return ""
}

// dial connects to a connector, with TLS if its scheme has it.
func (b *broker) dial(scheme string) net.Conn {
	b.t.Helper()
	conn, err := net.Dial("tcp", b.address(scheme))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(wait.Timeout)); err != nil {
		b.t.Fatal(err)
	}
	if strings.HasSuffix(scheme, "ssl") {
		config := b.ca.ClientConfig()
		config.ServerName = "127.0.0.1"
		return tls.Client(conn, config)
	}
	return conn
}

// logs waits for a text in the log.
func (b *broker) logs(text string) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, "the log to have "+text, func() (string, bool) {
		return b.log.String(), strings.Contains(b.log.String(), text)
	})
}

func write(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	if _, err := conn.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
}

const stompConnect = "CONNECT\naccept-version:1.2\n\n\x00"
