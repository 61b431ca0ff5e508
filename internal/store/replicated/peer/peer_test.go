package peer

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/store/replicated"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// node is a network that keeps what it receives, and echoes streams.
type node struct {
	*network
	t *testing.T
	// front is the proxy whose address is the node's.
	front *proxy.Proxy
	gate  sync.RWMutex // Receive waits while it is locked

	mu      sync.Mutex
	packets [][]byte
	sender  string
	log     bytes.Buffer
}

// keys is a tlsconfig.Source whose content can be replaced.
type keys struct {
	atomic.Pointer[tlsconfig.Credentials]
}

func (k *keys) Credentials() *tlsconfig.Credentials { return k.Load() }

func newKeys(ca *certs.Identity) *keys {
	k, pool := &keys{}, x509.NewCertPool()
	pool.AppendCertsFromPEM(ca.CertificatePEM())
	k.Store(&tlsconfig.Credentials{Trusted: pool,
		Certificates: []tls.Certificate{ca.Issue("CN=member", certs.Loopback).TLS()}})
	return k
}

// start opens a node on a free port, with TLS if it has keys.
func start(t *testing.T, token string, k *keys) *node {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, front: proxy.Start(t, free.Addr().String())}
	o := Options{Bind: "tcp://" + free.Addr().String(), Address: n.front.Addr(), Token: token,
		Log: slog.New(slog.NewTextHandler(n, nil))}
	if k != nil {
		o.Bind, o.Keys = "ssl://"+free.Addr().String()+"?needClientAuth=true", k
	}
	free.Close()
	n.listen(o)
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func (n *node) listen(o Options) {
	n.t.Helper()
	wait.For(n.t, wait.Timeout, "listening", func() (string, bool) { // a dialer may have got the port
		opened, err := Listen(o, n)
		if err != nil {
			return err.Error(), false
		}
		n.network = opened.(*network)
		return "", true
	})
}

func (n *node) address() string { return n.front.Addr() }

func (n *node) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

func (n *node) logLines() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Count(n.log.String(), "\n")
}

func (n *node) Receive(from string, packet []byte) {
	n.gate.RLock()
	defer n.gate.RUnlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.packets, n.sender = append(n.packets, packet), from
}

func (n *node) Serve(from string, s replicated.Stream) {
	if all, err := io.ReadAll(s); err == nil {
		_, _ = s.Write(append(all, from...)) // the dialer checks it
	}
}

// received returns how many packets so far begin with a text.
func (n *node) received(prefix string) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.packets {
		if bytes.HasPrefix(p, []byte(prefix)) {
			count++
		}
	}
	return count
}

// deliver sends a text until it arrives, as a member does.
func (n *node) deliver(to *node, text string, bulk bool) {
	n.t.Helper()
	wait.For(n.t, wait.Timeout, text+" received", func() (string, bool) {
		n.Send(to.address(), []byte(text), bulk)
		return n.Fault(to.address()), to.received(text) > 0
	})
}

// eachScheme runs a test on two nodes without TLS, and on two with it.
func eachScheme(t *testing.T, test func(t *testing.T, a, b *node)) {
	t.Parallel()
	for name, k := range map[string]*keys{"tcp": nil, "ssl": newKeys(certs.NewCA(t, "ca"))} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, start(t, "secret", k), start(t, "secret", k))
		})
	}
}

func TestPacketsArriveWholeAndInOrder(t *testing.T) {
	eachScheme(t, func(t *testing.T, a, b *node) {
		var sent [][]byte
		for i, size := range []int{1, 5000, 3 << 20, 2, readBytes, readBytes - 9, 70_000, 1} {
			sent = append(sent, bytes.Repeat([]byte{byte(i)}, size))
		}
		a.deliver(b, "first", true)
		for _, p := range sent {
			a.Send(b.address(), p, true)
		}
		a.deliver(b, "last", true)
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, p := range b.packets {
			if text := string(p[:min(len(p), 5)]); text == "first" || text == "last" {
				continue
			}
			if len(sent) == 0 || !bytes.Equal(p, sent[0]) {
				t.Fatalf("with %d packets left, one of %d bytes is not the next", len(sent), len(p))
			}
			sent = sent[1:]
		}
		if len(sent) > 0 || b.sender != a.address() {
			t.Errorf("%d packets are missing, and the sender is %s", len(sent), b.sender)
		}
	})
}

func TestAStreamCarriesBothDirectionsAndEndsWithItsNetwork(t *testing.T) {
	eachScheme(t, func(t *testing.T, a, b *node) {
		dial := func() (s replicated.Stream) {
			wait.For(t, wait.Timeout, "a stream", func() (_ string, ok bool) {
				var err error
				s, err = a.Dial(t.Context(), b.address())
				return a.Fault(b.address()), err == nil
			})
			t.Cleanup(func() { s.Close() })
			return s
		}
		s, sent := dial(), strings.Repeat("copy", 1<<18)
		_, err := io.WriteString(s, sent)
		if err = errors.Join(err, s.CloseWrite()); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(s); err != nil || string(got) != sent+a.address() {
			t.Errorf("the answer has %d bytes, and the error %v", len(got), err)
		}
		s = dial()
		if err := a.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(s); err == nil || errors.Is(err, errStalled) {
			t.Errorf("after Close, a stream ends with %v", err)
		}
	})
}

func TestAPortCanBeReopenedAndNothingOldArrivesThere(t *testing.T) {
	eachScheme(t, func(t *testing.T, a, b *node) {
		for _, round := range []string{"one", "two", "three"} {
			a.deliver(b, round, false)
			if err := b.Close(); err != nil {
				t.Fatal(err)
			}
			wait.For(t, wait.Timeout, "a fault", func() (string, bool) {
				return "", a.Fault(b.address()) != "" && a.links[b.address()].small.outbox.Load() == nil
			})
			a.Send(b.address(), []byte("old"), false)
			b.listen(b.opts)
		}
		a.deliver(b, "new", false)
		wait.For(t, wait.Timeout, "without a fault", func() (string, bool) {
			return a.Fault(b.address()), a.Fault(b.address()) == ""
		})
		if b.received("old") > 0 {
			t.Error("a packet that was sent without a connection has arrived")
		}
	})
}

func TestAConnectionIntoABlackHoleIsReplaced(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for name, d := range map[string]proxy.Direction{"up": proxy.Up, "down": proxy.Down,
		"both": proxy.Both} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := start(t, "", nil), start(t, "", nil)
			a.deliver(b, "small", false)
			a.deliver(b, "bulk", true)
			before := b.front.Connections()
			b.front.Stall(d) // it passes no close on, either
			wait.For(t, wait.Timeout, "dialed again", func() (string, bool) {
				a.Send(b.address(), []byte("lost"), false)
				return "", b.front.Connections() >= before+2
			})
			b.front.Heal()
			a.deliver(b, "again", true)
		})
	}
}

func TestSendNeitherBlocksNorQueuesWithoutLimit(t *testing.T) {
	t.Parallel()
	a, b := start(t, "", nil), start(t, "", nil)
	a.deliver(b, "first", true)
	b.gate.Lock()
	const sent = 1000
	packet := append([]byte("large"), make([]byte, 1<<20)...)
	for range sent {
		a.Send(b.address(), packet, true)
	}
	b.gate.Unlock()
	a.deliver(b, "last", true)
	if got := b.received("large"); got > sent/4 {
		t.Errorf("%d MiB have waited for a member that did not read", got)
	}
}

func TestAWrongConfigurationIsRefusedWithItsCauseAndLoggedOnce(t *testing.T) {
	t.Parallel()
	trusted := newKeys(certs.NewCA(t, "ca"))
	for _, c := range []struct {
		name             string
		token            string
		dialer, listener *keys
		direct           bool  // it dials the port instead of the member's address
		want             error // nil is a *tlsconfig.Failure
	}{
		{name: "another token", token: "guess", want: errToken},
		{name: "no token", want: errToken},
		{name: "another token with TLS", dialer: trusted, listener: trusted, want: errToken},
		{name: "another address", token: "secret", direct: true, want: errAddress},
		{name: "no TLS", token: "secret", listener: trusted, want: errEncrypted},
		{name: "TLS on a plain port", token: "secret", dialer: trusted},
		{name: "another authority", token: "secret", dialer: newKeys(certs.NewCA(t, "other")),
			listener: trusted},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a, b := start(t, c.token, c.dialer), start(t, "secret", c.listener)
			to := b.address()
			if c.direct {
				to = b.listener.Addr().String()
			}
			refusals := 0
			wait.For(t, wait.Timeout, "refused three times", func() (string, bool) {
				a.Send(to, []byte("packet"), false)
				_, err := a.Dial(t.Context(), to)
				if err == nil {
					t.Fatal("it was accepted")
				}
				if _, tls := errors.AsType[*tlsconfig.Failure](err); errors.Is(err, c.want) ||
					c.want == nil && tls {
					refusals++
				}
				return err.Error(), refusals >= 3 && b.logLines() > 0 && a.Fault(to) != ""
			})
			if b.received("") > 0 || b.logLines() != 1 {
				t.Errorf("it has received %d packets, and logged %d lines", b.received(""), b.logLines())
			}
		})
	}
}

func TestAReloadedKeyStoreTakesEffect(t *testing.T) {
	t.Parallel()
	trusted, other := newKeys(certs.NewCA(t, "ca")), newKeys(certs.NewCA(t, "other"))
	a, b := start(t, "", trusted), start(t, "", other)
	wait.For(t, wait.Timeout, "a fault", func() (string, bool) {
		a.Send(b.address(), []byte("refused"), false)
		return "", a.Fault(b.address()) != ""
	})
	other.Store(trusted.Load())
	a.deliver(b, "there", false)
	b.deliver(a, "back", false)
}

func TestIdleStrangersAreLimitedAndKeepNoMemberOut(t *testing.T) {
	eachScheme(t, func(t *testing.T, a, b *node) {
		var idle []net.Conn
		for range maxConnections + 20 {
			c, err := net.Dial("tcp", b.listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			idle = append(idle, c)
		}
		a.deliver(b, "member", false)
		for _, c := range idle {
			_ = c.SetReadDeadline(time.Now().Add(wait.Timeout))
			if _, err := io.ReadAll(c); err != nil {
				t.Fatalf("a stranger's connection ends with %v", err)
			}
		}
	})
}

func TestAPacketBeyondTheLimitEndsItsConnection(t *testing.T) {
	t.Parallel()
	a, b := start(t, "", nil), start(t, "", nil)
	c, err := a.connect(t.Context(), b.address(), b.address(), bulkKind)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = c.WriteAll(binary.BigEndian.AppendUint32(nil, maxPacketBytes+1))
	for sent := 0; err == nil && sent < 8*maxPacketBytes; sent += 1 << 20 {
		err = c.WriteAll(make([]byte, 1<<20))
	}
	if err == nil || b.received("") > 0 {
		t.Errorf("the writes end with %v, and %d packets have arrived", err, b.received(""))
	}
}

func TestAMemberThatGetsNoPacketsIsNotDialedForEver(t *testing.T) {
	t.Parallel()
	a, b := start(t, "", nil), start(t, "", nil)
	a.deliver(b, "before", false)
	a.dropUnused()
	a.dropUnused()
	wait.For(t, wait.Timeout, "disconnected",
		func() (string, bool) { return "", b.listener.Open() == 0 })
	a.deliver(b, "after", false)
}

func TestProbesHaveAConnectionOfTheirOwnThatOnlyAProbeOpens(t *testing.T) {
	eachScheme(t, func(t *testing.T, a, b *node) {
		a.deliver(b, "small", false)
		a.deliver(b, "bulk", true)
		if a.useLink(b.address()).probe.outbox.Load() != nil {
			t.Error("a member that may not know probes was dialed for them")
		}
		wait.For(t, wait.Timeout, "a probe received", func() (string, bool) {
			a.SendProbe(b.address(), []byte("probe"))
			return "", b.received("probe") > 0
		})
		if sent, _ := a.Packets(b.address()); sent == 0 && runtime.GOOS == "linux" {
			t.Error("no packet was counted")
		}
	})
}
