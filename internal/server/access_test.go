package server

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func guardedConnector(name, uri, lists string) string {
	return fmt.Sprintf(`<transportConnector name=%q uri=%q><transportConnectorPolicy>
		<remoteAddressConnectorPolicy %s/></transportConnectorPolicy></transportConnector>`,
		name, uri, lists)
}

func connectorsXML(all ...string) string {
	return "<transportConnectors>" + strings.Join(all, "") + "</transportConnectors>"
}

// dialConnector connects to a connector's port on the loopback interface.
func dialConnector(t *testing.T, b *Broker, name string) net.Conn {
	t.Helper()
	for _, l := range b.listeners {
		if l.config.Name == name {
			c := must.Get(new(net.Dialer).DialContext(t.Context(), "tcp", "127.0.0.1:"+l.port()))(t)
			t.Cleanup(func() { c.Close() })
			must.OK(t, c.SetDeadline(time.Now().Add(wait.Timeout)))
			return c
		}
	}
	t.Fatalf("connector %s is not open", name)
	return nil
}

// isClosed reports whether the broker closes a connection without sending anything more.
func isClosed(c net.Conn) bool {
	n, err := io.Copy(io.Discard, c)
	return n == 0 && !errors.Is(err, os.ErrDeadlineExceeded)
}

// ask sends a STOMP frame and returns the answer, or "" if the connection has ended.
func ask(c net.Conn, frame string) string {
	if _, err := io.WriteString(c, frame+"\n\n\x00"); err != nil {
		return ""
	}
	answer, _ := bufio.NewReaderSize(c, 4096).ReadString(0)
	return strings.TrimLeft(answer, "\n")
}

func logsIn(c net.Conn) bool { return strings.HasPrefix(ask(c, "CONNECT"), "CONNECTED") }

func TestEveryKindOfConnectorRefusesAnAddressBeforeAnyHandshake(t *testing.T) {
	t.Parallel()
	schemes := strings.Fields("tcp ssl auto auto+ssl stomp stomp+ssl mqtt amqp ws wss")
	all := []string{guardedConnector("open", "stomp://127.0.0.1:0", `allowList="127.0.0.0/8"`)}
	for _, scheme := range schemes { // with timeouts that cannot be what closes the connection
		all = append(all, guardedConnector(scheme,
			scheme+"://127.0.0.1:0?connectionTimeout=600000&amp;protocolDetectionTimeOut=600000",
			`allowList="127.0.0.0/8" denyList="127.0.0.1/32"`))
	}
	log := &wait.Output{}
	b := run(t, `persistent="false"`,
		certs.SSLContext(t, certs.SelfSigned(t, "CN=mq"))+connectorsXML(all...),
		Options{NoControl: true, Log: slog.New(slog.NewTextHandler(log, nil))})
	for _, scheme := range schemes {
		if !isClosed(dialConnector(t, b, scheme)) {
			t.Errorf("%s serves a denied address", scheme)
		}
	}
	if !logsIn(dialConnector(t, b, "open")) {
		t.Error("an allowed address is refused")
	}
	if got := strings.Count(log.String(), "refused for its address"); got != len(schemes) {
		t.Errorf("the log has %d refusals, want %d", got, len(schemes))
	}
}

func TestBehindABalancerTheListsApplyToTheClient(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false"`, connectorsXML(guardedConnector("s",
		"stomp://127.0.0.1:0?proxyProtocolFrom=127.0.0.1", `allowList="192.0.2.0/24,2001:db8::/32"`)),
		Options{NoControl: true})
	for header, want := range map[string]bool{
		"TCP4 192.0.2.1 192.0.2.9 1 2":     true,
		"TCP4 198.51.100.1 192.0.2.9 1 2":  false,
		"TCP6 2001:db8::1 2001:db8::9 1 2": true,
		"TCP6 2001:db9::1 2001:db8::9 1 2": false,
		"UNKNOWN":                          false, // the balancer's own address counts
	} {
		c := dialConnector(t, b, "s")
		must.Get(io.WriteString(c, "PROXY "+header+"\r\n"))(t)
		if got := logsIn(c); got != want {
			t.Errorf("%s logs in: %t, want %t", header, got, want)
		}
	}
}

func TestAChangedAddressFileAppliesAtOnceAndAFaultyOneNever(t *testing.T) {
	t.Parallel()
	list := certs.File(t, "allow.txt", []byte("127.0.0.0/8\n"))
	log := &wait.Output{}
	b := run(t, `persistent="false"`, `<plugins><runtimeConfigurationPlugin checkPeriod="3600000"/>
		</plugins>`+connectorsXML(guardedConnector("s", "stomp://127.0.0.1:0",
		`allowList="file:`+list+`"`)),
		Options{NoControl: true, Log: slog.New(slog.NewTextHandler(log, nil))})
	reload := func(text string) {
		must.OK(t, os.WriteFile(list, []byte(text), 0o600))
		b.reloader.check(t.Context())
	}
	open := dialConnector(t, b, "s")
	if !logsIn(open) {
		t.Fatal("an allowed address is refused")
	}
	reload("127.0.0.0/8\n10.0.0.0/8\n")
	if got := ask(open, "BEGIN\ntransaction:t\nreceipt:r"); !strings.HasPrefix(got, "RECEIPT") {
		t.Errorf("a connection that is still allowed gets %q", got)
	}
	reload("10.0.0.0/8\n")
	if _, err := io.Copy(io.Discard, open); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a connection that is no longer allowed stays open")
	}
	for _, text := range []string{"10.0.0.0/8\n", "", "# nobody\n", "mq1\n", "1\x002\x00"} {
		reload(text)
		if logsIn(dialConnector(t, b, "s")) {
			t.Errorf("the list %q admits the address", text)
		}
	}
	if !strings.Contains(log.String(), "has no entries") {
		t.Errorf("the log does not name the empty list:\n%s", log)
	}
	reload("127.0.0.1/32\n")
	if !logsIn(dialConnector(t, b, "s")) {
		t.Error("an address that is allowed again is refused")
	}
}

func TestAConnectorsOwnSSLContextReplacesTheBrokers(t *testing.T) {
	t.Parallel()
	inner, outer := certs.NewCA(t, "inner"), certs.NewCA(t, "outer")
	host := certs.Hosts("127.0.0.1")
	const uri = `uri="stomp+ssl://127.0.0.1:0?needClientAuth=true"`
	b := run(t, `persistent="false"`, certs.SSLContext(t, inner.Issue("CN=mq", host), inner)+
		connectorsXML(`<transportConnector name="inner" `+uri+`/>`,
			`<transportConnector name="outer" `+uri+`>`+
				certs.SSLContext(t, outer.Issue("CN=mq", host), outer)+`</transportConnector>`),
		Options{NoControl: true})
	authorities := map[string]*certs.Identity{"inner": inner, "outer": outer}
	for connector, ofBroker := range authorities {
		for name, ofClient := range authorities {
			c := ofBroker.ClientConfig(ofClient.Issue("CN=app"))
			c.ServerName = "127.0.0.1"
			if got := logsIn(tls.Client(dialConnector(t, b, connector), c)); got != (name == connector) {
				t.Errorf("a client of %s logs in at %s: %t", name, connector, got)
			}
		}
	}
}

// The results are those of ActiveMQ 6.4.1.
func TestWildcardsAndCompositesNeedAnEntry(t *testing.T) {
	t.Parallel()
	b := run(t, `persistent="false" peerGroups="peers"`, `<plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="a" password="p" groups="ga"/>
		<authenticationUser username="b" password="p" groups="gb"/></users></simpleAuthenticationPlugin>
		<wildcardAuthorizationPlugin><map><wildcardAuthorizationMap><entries>
		<wildcardAuthorizationEntry roles="ga" consumerPatterns="a.>" producerPatterns="p.>,q.>"
			destinationPatterns="q.>"/>
		<wildcardAuthorizationEntry type="topic" consumerPatterns="news.*"/>
		<wildcardAuthorizationEntry mode="network" consumerPatterns=">"/>
		<compositeAuthorizationEntry roles="ga" consumerPatterns="a.*,c.*" producerPatterns="a.*"/>
		</entries></wildcardAuthorizationMap></map></wildcardAuthorizationPlugin></plugins>`+
		connectorsXML(`<transportConnector name="s" uri="stomp://127.0.0.1:0"/>`),
		Options{NoControl: true})
	for _, c := range []struct{ user, command, destination, denied string }{
		{"a", "SUBSCRIBE", "/queue/a.>", ""},
		{"a", "SUBSCRIBE", "/topic/a.*", ""},
		{"a", "SUBSCRIBE", "/queue/b.y", ""},
		{"a", "SUBSCRIBE", "/queue/a.x,/queue/a.y", ""},
		{"a", "SUBSCRIBE", "/queue/b.*", "consume from"},
		{"a", "SUBSCRIBE", "/queue/>", "consume from"},
		{"a", "SUBSCRIBE", "/queue/a.x,/queue/b.y", "consume from"},
		{"a", "SUBSCRIBE", "/queue/a.x,/queue/c.*", "consume from"},
		{"b", "SUBSCRIBE", "/queue/a.>", "consume from"},
		{"b", "SUBSCRIBE", "/topic/news.*", ""},
		{"b", "SUBSCRIBE", "/topic/news.>", "consume from"},
		{"b", "SUBSCRIBE", "/queue/news.*", "consume from"},
		{"a", "SEND", "/queue/a.x,/queue/a.y", ""},
		{"a", "SEND", "/queue/q.*", ""},
		{"a", "SEND", "/queue/a.x,/queue/b.y", "produce to"},
		{"a", "SEND", "/queue/a.>", "produce to"},
		{"a", "SEND", "/queue/p.*", "create"},
	} {
		conn := dialConnector(t, b, "s")
		ask(conn, "CONNECT\npasscode:p\nlogin:"+c.user)
		got := ask(conn, c.command+"\nreceipt:r\nid:1\nselector:false\ndestination:"+c.destination)
		want := "RECEIPT"
		if c.denied != "" {
			want = "not authorized to " + c.denied + " a composite or wildcard destination"
		}
		if !strings.Contains(got, want) {
			t.Errorf("%v is answered with %q, want %q", c, got, want)
		}
	}
}
