package patient

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// gatherBytes is how much of a table is written at once. Pebble writes each block alone, at odd
// offsets, which costs the system several times as much.
const gatherBytes = 256 << 10

// gatheredFile is a table that a flush writes, from begin to end. A compaction's is none: when it
// gives up for lack of room, nothing may be left to write.
type gatheredFile struct {
	vfs.File
	w *bufio.Writer
}

func gather(f vfs.File) vfs.File { return &gatheredFile{f, bufio.NewWriterSize(f, gatherBytes)} }

// Write implements vfs.File.
func (f *gatheredFile) Write(b []byte) (int, error) { return f.w.Write(b) }

// Sync implements vfs.File.
func (f *gatheredFile) Sync() error { return errors.Join(f.w.Flush(), f.File.Sync()) }

// SyncData implements vfs.File.
func (f *gatheredFile) SyncData() error { return errors.Join(f.w.Flush(), f.File.SyncData()) }

// SyncTo implements vfs.File.
func (f *gatheredFile) SyncTo(length int64) (bool, error) {
	if err := f.w.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

// Close implements vfs.File.
func (f *gatheredFile) Close() error { return errors.Join(f.w.Flush(), f.File.Close()) }
