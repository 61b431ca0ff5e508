package hostile

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/wait"
)

// tlsProcess is a broker with a listener for TLS, and a client that is connected to it.
type tlsProcess struct {
	*process
	address  string
	config   *tls.Config
	producer *client.Producer
}

func newTLSProcess(t *testing.T) *tlsProcess {
	ca := certs.NewCA(t, "ca")
	p := &tlsProcess{address: fmt.Sprint("127.0.0.1:", broker.FreePort(t)), config: ca.ClientConfig()}
	p.process = newProcess(t, setup{attrs: `persistent="false" transportConnectorURIs="ssl://` +
		p.address + `?connectionTimeout=600000"`,
		body: certs.SSLContext(t, ca.Issue("CN=b", certs.Loopback), ca)})
	p.producer = p.connect()
	return p
}

func (p *tlsProcess) connect() *client.Producer {
	ctx, cancel := context.WithTimeout(p.t.Context(), wait.Timeout)
	defer cancel()
	c, err := client.Dial(ctx, "ssl://"+p.address+"?connectionTimeout=0", client.WithTLS(p.config))
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = c.Close(p.t.Context()) })
	s, err := c.Session(ctx, client.AutoAck)
	if err != nil {
		p.t.Fatal(err)
	}
	producer, err := s.Producer(ctx, client.Topic("T"))
	if err != nil {
		p.t.Fatal(err)
	}
	return producer
}

// roundTrips makes confirmed sends on the connection, and returns their mean duration.
func (p *tlsProcess) roundTrips(n int) time.Duration {
	ctx, cancel := context.WithTimeout(p.t.Context(), wait.Timeout)
	defer cancel()
	began := time.Now()
	for range n {
		if err := p.producer.Send(ctx, client.NewText("m")); err != nil {
			p.t.Fatal(err)
		}
	}
	return time.Since(began) / time.Duration(n)
}

func TestHalfFinishedTLSHandshakesAreBoundedAndKeepNobodyOut(t *testing.T) {
	const crowd, limit, eachBytes = 3000, 1024, 400 << 10
	p := newTLSProcess(t)
	memory, files, mark := p.peakRSS(), p.files(), p.log.mark()
	// This ClientHello announces 64 KiB, and stops just below what a handshake may send.
	record := "\x16\x03\x01\x3e\x80\x01\x00\xff\xff" + strings.Repeat("x", 16000-4)
	for range crowd {
		if _, err := knock(t, p.address).Write([]byte(record + record)); err != nil {
			t.Fatal(err)
		}
	}
	took := p.roundTrips(100)
	p.connect() // it is accepted after all of them
	grown, open := p.peakRSS()-memory, p.files()-files
	t.Logf("%d handshakes: %d MiB and %d files more, %v for a send", crowd, grown>>20, open, took)
	if open > limit+50 || grown > limit*eachBytes {
		t.Errorf("%d MiB and %d files more", grown>>20, open)
	}
	p.awaitLog(mark, "the peer was too slow")
	if n := p.log.count(mark, "TLS handshake failed"); n != 1 {
		t.Errorf("%d lines:\n%s", n, p.log.tail(2000))
	}
}

func TestConnectedClientsAreServedDuringAFloodOfTLSHandshakes(t *testing.T) {
	const flooders, handshakes = 100, 1000
	p := newTLSProcess(t)
	quiet, memory, mark := p.roundTrips(200), p.peakRSS(), p.log.mark()
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	var done atomic.Int64
	for range flooders {
		all.Go(func() {
			// It trusts nobody, so the broker does all the work of a handshake, which then fails.
			d := tls.Dialer{NetDialer: &net.Dialer{}, Config: &tls.Config{ServerName: "other"}}
			for ; ctx.Err() == nil; done.Add(1) {
				_, _ = d.DialContext(ctx, "tcp", p.address)
			}
		})
	}
	p.awaitLog(mark, "TLS handshake failed")
	busy := p.roundTrips(200)
	p.connect()
	wait.For(t, wait.Timeout, "flooded", func() (string, bool) {
		return fmt.Sprint(done.Load(), " handshakes"), done.Load() >= handshakes
	})
	grown := p.peakRSS() - memory
	t.Logf("a send takes %v, and %v during the flood; %d MiB more", quiet, busy, grown>>20)
	if n := p.log.count(mark, "TLS handshake failed"); grown > 200<<20 || n > 5 {
		t.Errorf("%d MiB more, and %d lines in the log", grown>>20, n)
	}
}
