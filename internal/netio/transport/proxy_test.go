package transport

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/wait"
)

const (
	proxyV1   = "PROXY TCP4 192.0.2.7 192.0.2.1 4711 1883\r\n"
	proxyV2   = "\r\n\r\n\x00\r\nQUIT\n"
	v2Address = "\xc0\x00\x02\x07\xc0\x00\x02\x01\x12\x67\x07\x5b"
)

// dialWithHeader sends a header and then a TLS handshake to a port.
func dialWithHeader(t *testing.T, p *tlsPort, header string) (net.Conn, error) {
	socket := p.send(header)
	config := p.ca.ClientConfig()
	config.ServerName = "127.0.0.1"
	_ = socket.SetDeadline(time.Now().Add(wait.Timeout))
	return socket, tls.Client(socket, config).HandshakeContext(t.Context())
}

func TestAListedProxyNamesItsClientBeforeTLS(t *testing.T) {
	p := listenTLS(t, "proxyProtocolFrom=192.0.2.99,127.0.0.0/8")
	for _, c := range []struct{ header, want string }{
		{proxyV1, "tcp://192.0.2.7:4711"},
		{"PROXY TCP6 2001:db8::7 2001:db8::1 4711 1883\r\n", "tcp://[2001:db8::7]:4711"},
		{proxyV2 + "\x21\x11\x00\x0c" + v2Address, "tcp://192.0.2.7:4711"},
		{proxyV2 + "\x21\x11\x00\x10" + v2Address + "\x04\x00\x01x", "tcp://192.0.2.7:4711"},
		{"PROXY UNKNOWN\r\n", ""},
		{proxyV2 + "\x20\x00\x00\x00", ""}, // LOCAL, as in a health check
		{proxyV2 + "\x20\x11\x00\x0c" + v2Address, ""},
	} {
		socket, err := dialWithHeader(t, p, c.header)
		if err != nil {
			t.Fatalf("%q: %v", c.header, err)
		}
		if c.want == "" {
			c.want = "tcp://" + socket.LocalAddr().String()
		}
		accepted := next(t, p.accepted)
		if got := accepted.Remote(); got != c.want {
			t.Errorf("%q: the client is %s, want %s", c.header, got, c.want)
		}
		accepted.Close()
	}
}

func TestAListedProxyMustSendAHeaderAndOthersMustNot(t *testing.T) {
	listed := listenTLS(t, "proxyProtocolFrom=127.0.0.1")
	for _, header := range []string{"", "PROXY TCP4 nonsense\r\n", "PROXY " + strings.Repeat("1", 200),
		proxyV2 + "\x21\x11\xff\xff", proxyV2 + "\x21\x11\x00\x02ab"} {
		if _, err := dialWithHeader(t, listed, header); err == nil {
			t.Errorf("%q is accepted", header)
		}
	}
	other := listenTLS(t, "proxyProtocolFrom=192.0.2.99")
	if _, err := dialWithHeader(t, other, proxyV1); err == nil {
		t.Error("a header from an address that is not listed is accepted")
	}
	if _, err := dialWithHeader(t, other, ""); err != nil {
		t.Fatalf("a direct client is refused: %v", err)
	}
	next(t, other.accepted).Close()
	if n := len(listed.accepted) + len(other.accepted); n > 0 {
		t.Errorf("%d refused connections were passed on", n)
	}
}

func TestAnUnfinishedProxyHeaderTimesOut(t *testing.T) {
	socket := listenTLS(t, "proxyProtocolFrom=127.0.0.1&connectionTimeout=50").send("PROXY TCP4")
	_ = socket.SetDeadline(time.Now().Add(wait.Timeout))
	if _, err := io.ReadAll(socket); err != nil && strings.Contains(err.Error(), "timeout") {
		t.Error("the connection stays open")
	}
}

func TestAnInvalidListOfProxiesIsRefused(t *testing.T) {
	for _, list := range []string{"true", "lb.example.org", "10.0.0.1,", "10.0.0.0/33"} {
		_, err := Listen("tcp://127.0.0.1:0?proxyProtocolFrom="+list, nil)
		if err == nil || !strings.Contains(err.Error(), "a list of IP addresses") {
			t.Errorf("%s: got %v", list, err)
		}
	}
}

func FuzzProxyHeader(f *testing.F) {
	f.Add([]byte(proxyV1 + "rest"))
	f.Add([]byte(proxyV2 + "\x21\x11\x00\x0c" + v2Address + "rest"))
	f.Fuzz(func(t *testing.T, data []byte) {
		raw, err := proxyHeaderOf(bytes.NewReader(data))
		if err == nil && (len(raw) > maxProxyV2Bytes || !bytes.HasPrefix(data, raw)) {
			t.Errorf("%q is no header of %q", raw, data)
		}
	})
}
