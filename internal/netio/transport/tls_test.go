package transport

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/netio/tlsconfig"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

type fixedKeys tlsconfig.Credentials

func (k *fixedKeys) Credentials() *tlsconfig.Credentials { return (*tlsconfig.Credentials)(k) }

type changingKeys struct {
	atomic.Pointer[tlsconfig.Credentials]
}

func (k *changingKeys) Credentials() *tlsconfig.Credentials { return k.Load() }

// tlsPort is a listener with TLS, for a protocol other than OpenWire.
type tlsPort struct {
	*Listener
	t        *testing.T
	ca       *certs.Identity
	accepted chan *Conn
	failures chan string
}

func listenTLS(t *testing.T, options string, prepare ...func(*Listener)) *tlsPort {
	l, err := Listen("stomp+ssl://127.0.0.1:0?"+options, nil)
	if err != nil {
		t.Fatal(err)
	}
	p := &tlsPort{l, t, certs.NewCA(t, "ca"), make(chan *Conn, 100), make(chan string, 100)}
	l.UseTLS(&fixedKeys{Trusted: p.ca.ClientConfig().RootCAs,
		Certificates: []tls.Certificate{p.ca.Issue("CN=b", certs.Loopback).TLS()}},
		func(_ string, f *tlsconfig.Failure) { p.failures <- f.Reason })
	for _, f := range prepare {
		f(l)
	}
	ended := make(chan error)
	go func() { ended <- l.Serve(t.Context(), func(c *Conn) { p.accepted <- c }) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return p
}

func next[T any](t *testing.T, from chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(wait.Timeout):
		t.Fatalf("no %T", value)
	}
	return value
}

// connect returns both ends of a connection.
func (p *tlsPort) connect(own ...*certs.Identity) (*tls.Conn, *Conn) {
	p.t.Helper()
	client, err := tls.Dial("tcp", p.Addr().String(), p.ca.ClientConfig(own...))
	if err != nil {
		p.t.Fatal(err)
	}
	server := next(p.t, p.accepted)
	p.t.Cleanup(func() { server.Close(); client.NetConn().Close() })
	return client, server
}

// send opens a plain connection and writes to it.
func (p *tlsPort) send(data string) net.Conn {
	c, err := net.Dial("tcp", p.Addr().String())
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { c.Close() })
	_, _ = io.WriteString(c, data) // the listener may close first
	return c
}

func (p *tlsPort) fails(want string) {
	p.t.Helper()
	if got := next(p.t, p.failures); !strings.Contains(got, want) {
		p.t.Errorf("%s, want %s", got, want)
	}
}

func TestAConnectionHasThePeersVerifiedChain(t *testing.T) {
	p := listenTLS(t, "transport.wantClientAuth=true")
	if _, c := p.connect(); !c.Encrypted() || c.PeerCertificates() != nil {
		t.Errorf("without a certificate: %v", c.PeerCertificates())
	}
	alice := p.ca.Issue("CN=alice")
	if _, c := p.connect(alice); len(c.PeerCertificates()) != 2 ||
		!c.PeerCertificates()[0].Equal(alice.Certificate) {
		t.Errorf("with a certificate: %v", c.PeerCertificates())
	}
}

func TestRecordsArriveWholeAndInOrderUpToTheEnd(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	var want []byte
	for i := range 2000 {
		want = fmt.Appendf(want, "%*d", i%7*i, i)
	}
	go func() {
		for rest, n := want, 1; len(rest) > 0; n = n*7%40_000 + 1 {
			written, _ := client.Write(rest[:min(n, len(rest))])
			rest = rest[max(1, written):]
		}
		_ = client.CloseWrite()
	}()
	if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes: %v", len(got), len(want), err)
	}
}

func TestSoWriteTimeoutEndsAWriteOverTLS(t *testing.T) {
	_, server := listenTLS(t, "transport.soWriteTimeout=100&socketBufferSize=4096").connect()
	err := server.writeBlocking(make([]byte, 32<<20), new(time.Time))
	if !strings.Contains(fmt.Sprint(err), "soWriteTimeout") {
		t.Error(err)
	}
}

func TestCloseEndsABlockedWriteOverTLS(t *testing.T) {
	client, server := listenTLS(t, "socketBufferSize=4096").connect()
	ended := make(chan error, 2)
	go func() { ended <- server.writeBlocking(make([]byte, 32<<20), new(time.Time)) }()
	if _, err := client.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	go func() { ended <- server.Close() }()
	if first, second := next(t, ended), next(t, ended); first == nil && second == nil {
		t.Error("the write has succeeded")
	}
}

func TestHandshakesAreLimitedInTimeAndSize(t *testing.T) {
	p := listenTLS(t, "connectionTimeout=100")
	// If the time is over before the bytes arrive, the connection counts as a health check.
	for began := time.Now(); len(p.failures) == 0 && time.Since(began) < wait.Timeout; {
		c := p.send("\x16\x03")
		_ = c.SetDeadline(began.Add(wait.Timeout))
		_, _ = io.Copy(io.Discard, c) // until the listener closes or resets it
	}
	p.fails("not finished within 100ms")
	p = listenTLS(t, "")
	p.send("").Close() // a health check is no failure
	record := "\x16\x03\x01\x40\x00\x01\x00\xff\xff" + strings.Repeat("x", 16<<10-4)
	p.send(strings.Repeat(record, 3))
	p.fails("more than 32 KiB")
}

func TestASlowHandshakeMakesRoomForANewOne(t *testing.T) {
	p := listenTLS(t, "connectionTimeout=600000&maximumConnections=4")
	began := time.Now()
	p.send("\x16\x03")
	p.send("\x16\x03")
	p.connect()
	if took := time.Since(began); took < slowHandshake {
		t.Errorf("a third handshake ran after %v", took)
	}
	p.fails("too slow")
}

func TestAListenerWhoseSchemeHasTLSNeverServesPlainText(t *testing.T) {
	l, err := Listen("wss://127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if l.Serve(t.Context(), nil) == nil {
		t.Error("it serves without a certificate")
	}
}

func TestSeparateHandshakesDoNotWaitForThoseOfOtherListeners(t *testing.T) {
	p := listenTLS(t, "", (*Listener).SeparateHandshakes)
	for range cap(processors) {
		processors <- struct{}{}
		t.Cleanup(func() { <-processors })
	}
	dialer := &net.Dialer{Timeout: wait.Timeout}
	client, err := tls.DialWithDialer(dialer, "tcp", p.Addr().String(), p.ca.ClientConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	next(t, p.accepted).Close()
}

func TestAPartOfATLSRecordIsASignOfLife(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	heard := server.WatchInput()
	if heard() {
		t.Error("the peer is heard before it has sent anything")
	}
	go func() { _, _ = server.Read(make([]byte, 1)) }() // ends with the connection
	headerOfALongRecord := []byte{23, 3, 3, 0x40, 0}
	if _, err := client.NetConn().Write(headerOfALongRecord); err != nil {
		t.Fatal(err)
	}
	wait.For(t, wait.Timeout, "heard", func() (string, bool) { return "", heard() })
}

// resumes connects with a configuration, and reports whether that has resumed a session.
func (p *tlsPort) resumes(config *tls.Config) bool {
	client := must.Get(tls.Dial("tcp", p.Addr().String(), config))(p.t)
	defer client.Close()
	next(p.t, p.accepted).Close()
	must.Get(io.ReadAll(client))(p.t) // the ticket arrives after the handshake
	return client.ConnectionState().DidResume
}

func TestASessionIsResumedUntilTheCredentialsChange(t *testing.T) {
	keys := &changingKeys{}
	p := listenTLS(t, "", func(l *Listener) {
		keys.Store(l.handshakes.keys.Credentials())
		l.handshakes.keys = keys
	})
	config := p.ca.ClientConfig()
	config.MaxVersion = tls.VersionTLS12
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	got := []bool{p.resumes(config), p.resumes(config)}
	keys.Store(new(*keys.Load()))
	got = append(got, p.resumes(config), p.resumes(config))
	if !slices.Equal(got, []bool{false, true, false, true}) {
		t.Errorf("resumed %v", got)
	}
}

func TestAClientThatIsNotJavaGetsNoTicketAfterTheHandshake(t *testing.T) {
	p := listenTLS(t, "")
	config := p.ca.ClientConfig()
	config.MinVersion = tls.VersionTLS13
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	p.resumes(config) // the first connection would get the ticket
	if p.resumes(config) {
		t.Error("a session was resumed")
	}
}

func TestAListenerThatAsksForCertificatesResumesNoSession(t *testing.T) {
	for _, option := range []string{"transport.needClientAuth=true", "transport.wantClientAuth=true"} {
		p := listenTLS(t, option)
		config := p.ca.ClientConfig(p.ca.Issue("CN=alice"))
		config.MaxVersion = tls.VersionTLS12 // with which this client would get a ticket
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		p.resumes(config) // would fetch a ticket
		if p.resumes(config) {
			t.Errorf("%s: a session was resumed", option)
		}
	}
}
