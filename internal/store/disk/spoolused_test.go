package disk_test

import (
	"path/filepath"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
)

// Twice the limit is written, and takes almost nothing on the disk.
func TestATempStoreCountsWhatItTakesOnDisk(t *testing.T) {
	const limit, size = 2 << 20, 100_000
	p := disk.NewSpool(disk.Options{Dir: filepath.Join(t.TempDir(), "s"), LimitBytes: limit,
		ReserveBytes: -1, Poll: time.Hour})
	defer p.Close()
	ops := puts(1, 1, 2*limit/size, 1, func(m *message.Message) { m.Content = make([]byte, size) })
	ops = append(ops, header(1, message.Queue, 3000, len(ops)))
	if err := p.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	if used := p.Space().UsedBytes; used >= limit/2 {
		t.Errorf("%d of %d bytes are said to be used", used, limit)
	}
}
