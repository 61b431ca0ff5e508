package backup

import (
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/metrics"
	"testing"

	"hopwire/internal/store"
	"hopwire/test/kit/must"
)

// heapWatch records the largest live heap that it sees at a read or a write.
type heapWatch struct {
	io.ReadWriter
	peak uint64
}

func (h *heapWatch) look() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	h.peak = max(h.peak, live[0].Value.Uint64())
}

func (h *heapWatch) Read(p []byte) (int, error)  { h.look(); return h.ReadWriter.Read(p) }
func (h *heapWatch) Write(p []byte) (int, error) { h.look(); return h.ReadWriter.Write(p) }

// BenchmarkMillion backs up and restores a disk store with a million messages of 1 KiB.
func BenchmarkMillion(b *testing.B) {
	const messages = 1_000_000
	from := openDisk(b)
	fill := &batcher{ctx: b.Context(), to: from}
	fill.add(store.Op{Kind: store.PutHeader, Header: &store.Header{ID: 1, Destination: orders, Head: 1,
		Reserved: messages + 1, Count: messages}})
	random := rand.NewChaCha8([32]byte{})
	for seq := store.Seq(1); seq <= messages; seq++ {
		m := text(orders, 2*int64(seq))
		m.Content = make([]byte, 1024)
		_, _ = random.Read(m.Content)
		fill.add(store.Op{Kind: store.PutMessage, Dest: 1, Seq: seq, Message: m})
		must.OK(b, fill.flushIfFull())
	}
	must.OK(b, fill.flush())
	f, err := os.Create(filepath.Join(b.TempDir(), "backup"))
	must.OK(b, err)
	defer f.Close()
	run := func(name string, use func(*testing.B, io.ReadWriter) error) {
		b.Run(name, func(b *testing.B) {
			file := &heapWatch{ReadWriter: f}
			for b.Loop() {
				_, err := f.Seek(0, io.SeekStart)
				must.OK(b, err)
				must.OK(b, use(b, file))
			}
			b.ReportMetric(float64(file.peak)/(1<<20), "live-heap-MiB")
		})
	}
	run("write", func(b *testing.B, file io.ReadWriter) error {
		return Write(b.Context(), file, from, Info{})
	})
	run("verify", func(b *testing.B, file io.ReadWriter) error {
		_, err := Verify(b.Context(), file, nil)
		return err
	})
	run("restore", func(b *testing.B, file io.ReadWriter) error {
		_, err := Restore(b.Context(), file, openDisk(b), RestoreOptions{Now: made})
		return err
	})
}
