package retryfs

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// bufferBytes is how much of a table is written at once. Pebble writes each block separately, at
// unaligned offsets, which costs the kernel several times as much.
const bufferBytes = 256 << 10

// bufferedFile buffers a table that a flush writes. Compaction output is not buffered, because
// nothing may be left to write when a compaction gives up for lack of space.
type bufferedFile struct {
	vfs.File
	w *bufio.Writer
}

func buffered(f vfs.File) vfs.File { return &bufferedFile{f, bufio.NewWriterSize(f, bufferBytes)} }

// Write implements vfs.File.
func (f *bufferedFile) Write(b []byte) (int, error) { return f.w.Write(b) }

// Sync implements vfs.File.
func (f *bufferedFile) Sync() error { return errors.Join(f.w.Flush(), f.File.Sync()) }

// SyncData implements vfs.File.
func (f *bufferedFile) SyncData() error { return errors.Join(f.w.Flush(), f.File.SyncData()) }

// SyncTo implements vfs.File.
func (f *bufferedFile) SyncTo(length int64) (bool, error) {
	if err := f.w.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

// Close implements vfs.File.
func (f *bufferedFile) Close() error { return errors.Join(f.w.Flush(), f.File.Close()) }
