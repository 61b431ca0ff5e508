package transport

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// shapedPipe returns a shaper and the reader of its output.
func shapedPipe(t testing.TB, s Shape) (*Shaper, io.Reader) {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close(); far.Close() })
	h := NewWriter(Wrap(near, Options{StallTimeout: time.Hour}), nil, nil).Shape(s)
	return h, h.Reader(far)
}

// cross writes p and reads it back. That would block if the write were not flushed.
func cross(t testing.TB, h *Shaper, r io.Reader, p []byte) {
	written := make(chan error, 1)
	go func() { written <- h.write(p) }()
	got := make([]byte, len(p))
	if _, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, p) {
		t.Fatalf("%d bytes arrived changed: %v", len(p), err)
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
}

func TestEachCompressedWriteCanBeReadAtOnce(t *testing.T) {
	near, far := socketPairForTest(t)
	h := NewWriter(Wrap(near, Options{StallTimeout: time.Hour}), nil, nil).Shape(Shape{Compress: true})
	r, random := h.Reader(far), rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{1, 13, 500, historyBytes, 1, 40_000, 7, 3*flushBytes + 1, 200} {
		for _, symbols := range []int{1, 4, 256} {
			p := make([]byte, size)
			for i := range p {
				p[i] = byte(random.IntN(symbols))
			}
			cross(t, h, r, p)
		}
	}
	if n := h.Traffic(); n.Received != n.Sent || n.SentOnWire > n.Sent*2/3 {
		t.Errorf("%+v", n)
	}
}

func socketPairForTest(t *testing.T) (near, far net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err == nil {
		far, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

func TestALimitedConnectionWritesSteadilyAndSavesNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, r := shapedPipe(t, Shape{BytesPerSecond: 1000})
		cross(t, h, r, []byte("first"))
		<-time.After(time.Hour)
		go h.write(make([]byte, 100_000)) //nolint:errcheck // the reader would notice
		start, p := time.Now(), make([]byte, 4096)
		for left, last := 100_000, start; left > 0; last = time.Now() {
			n, err := r.Read(p)
			left -= n
			if err != nil || time.Since(last) > time.Second/slicesPerSecond {
				t.Fatalf("after a silence of %v: %v", time.Since(last), err)
			}
		}
		if took := time.Since(start).Round(time.Second); took != 100*time.Second {
			t.Errorf("100 kB took %v", took)
		}
	})
}

func TestInvalidCompressedInputIsAnError(t *testing.T) {
	h, _ := shapedPipe(t, Shape{Compress: true})
	if p, err := io.ReadAll(h.Reader(bytes.NewReader([]byte{0xff, 0xff, 0xff}))); err == nil {
		t.Errorf("read %q", p)
	}
}

// order returns a body of about 1 kB, with random ids and amounts.
func order(r *rand.Rand, head, line, tail string) []byte {
	b := fmt.Appendf(nil, head, r.Uint64(), r.IntN(100_000), 1_700_000_000+r.IntN(1e6))
	for range 10 {
		b = fmt.Appendf(b, line, r.IntN(1e8), 1+r.IntN(9), float64(r.IntN(10_000))/100)
	}
	return append(b, tail...)
}

// BenchmarkCompression reports the share of bytes saved, for messages that are written one at a
// time and for a backlog.
func BenchmarkCompression(b *testing.B) {
	for name, f := range map[string][3]string{
		"JSON": {`{"orderId":"%016x","customer":{"id":%d,"country":"DE"},"createdAt":%d,"lines":[`,
			`{"sku":"%08d","quantity":%d,"unitPrice":%.2f,"currency":"EUR","status":"reserved"},`, `]}`},
		"XML": {`<?xml version="1.0"?><order id="%016x"><customer>%d</customer><created>%d</created>`,
			`<line><sku>%08d</sku><quantity>%d</quantity><price currency="EUR">%.2f</price></line>`,
			`</order>`},
	} {
		for _, batch := range []int{1, 100} {
			b.Run(fmt.Sprintf("%s/%d", name, batch), func(b *testing.B) {
				h, r := shapedPipe(b, Shape{Compress: true})
				random := rand.New(rand.NewPCG(1, 2))
				for b.Loop() {
					var p []byte
					for range batch {
						p = append(p, order(random, f[0], f[1], f[2])...)
					}
					cross(b, h, r, p)
				}
				n := h.Traffic()
				b.ReportMetric(100-100*float64(n.SentOnWire)/float64(n.Sent), "%saved")
			})
		}
	}
}
