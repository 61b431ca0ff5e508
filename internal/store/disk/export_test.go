package disk

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/keys"
	"hopwire/test/kit/wait"
)

// SetRaw writes a record directly to pebble.
func SetRaw(s *Store, kind byte, id store.DestID, seq store.Seq, value []byte) error {
	return s.db.Set(keys.Seq(nil, kind, id, seq), value, pebble.Sync)
}

// SetHeader writes arbitrary bytes as a header.
func SetHeader(s *Store, id store.DestID, value []byte) error {
	return s.db.Set(keys.Dest(nil, keys.KindHeader, id), value, pebble.Sync)
}

// Snapshot takes a snapshot, as reads do.
func Snapshot(s *Store) interface{ Close() error } { return s.db.NewSnapshot() }

// Flush writes the memtables to tables.
func Flush(s *Store) error { return s.db.Flush() }

// CompactAll moves everything into the lowest level.
func CompactAll(s *Store) error {
	return errors.Join(s.db.Flush(), s.db.Compact(context.Background(), []byte{0}, []byte{255}, false))
}

// AwaitBackground waits until no flush or compaction runs, and their obsolete files are deleted.
func AwaitBackground(t testing.TB, s *Store) {
	t.Helper()
	wait.For(t, wait.Timeout, "at rest", func() (string, bool) {
		m := s.db.Metrics()
		busy := m.Flush.NumInProgress + m.Compact.NumInProgress
		return fmt.Sprint(busy, " flushes and compactions run"), busy == 0
	})
	s.db.TestOnlyWaitForCleaning()
}

// HoldCompactions keeps new compactions from starting, and waits for those that run.
func HoldCompactions(t testing.TB, s *Store) {
	t.Helper()
	s.scheduler.Hold(true)
	AwaitBackground(t, s)
}

// CompactionHealth returns the number of failed compactions and the read amplification.
func CompactionHealth(s *Store) (fails int64, amp int) {
	m := s.db.Metrics()
	return s.scheduler.Failures(), m.ReadAmp()
}

// CPU returns the user and system time of this process. Unlike either, their sum is exact.
func CPU() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // fails only for invalid arguments
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// Levels describes the content of the levels.
func Levels(s *Store) string { return s.db.Metrics().String() }

// ChunkBytes returns the length of a log or manifest without the leftovers of a recycled file.
func ChunkBytes(b []byte) (at int) {
	num := uint32(0)
	if b[6] >= 5 { // a log's
		num = binary.LittleEndian.Uint32(b[7:])
	}
	to, _, _ := integrity.IntactTo(bytes.NewReader(b), num, int64(len(b))) // memory gives no errors
	return int(to)
}

// Stalled returns the number of compactions that are stalled at damage.
func Stalled(s *Store) int { return s.fs.Damaged.Stalled() }

// Canceled returns the number of cancelled compactions.
func Canceled(s *Store) int64 { return s.db.Metrics().Compact.CancelledCount }

// RewriteBlobs copies all bodies to new blob files.
func RewriteBlobs(s *Store) error { return s.rewriteBlobs(context.Background()) }
