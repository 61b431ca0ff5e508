package retryfs

import (
	"bufio"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// bufferBytes is how much of a table is written at once. Pebble writes each block separately, at
// unaligned offsets, which costs the kernel several times as much.
const bufferBytes = 256 << 10

// bufferedFile buffers a table or a blob file.
type bufferedFile struct {
	vfs.File
	w          *bufio.Writer
	size       int64 // with the buffered bytes
	syncsWhole bool  // a SyncTo has synced the whole file, as it does on systems other than Linux
}

// writers holds the buffers of closed files. A flush may write dozens of files.
var writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, bufferBytes) }}

func buffered(f vfs.File) *bufferedFile {
	w := writers.Get().(*bufio.Writer)
	w.Reset(f)
	return &bufferedFile{File: f, w: w}
}

// Write implements vfs.File.
func (f *bufferedFile) Write(b []byte) (int, error) {
	n, err := f.w.Write(b)
	f.size += int64(n)
	return n, err
}

// discard drops what has not been written yet.
func (f *bufferedFile) discard() {
	f.size -= int64(f.w.Buffered())
	f.w.Reset(f.File)
}

// Sync implements vfs.File.
func (f *bufferedFile) Sync() error { return errors.Join(f.w.Flush(), f.File.Sync()) }

// SyncData implements vfs.File.
func (f *bufferedFile) SyncData() error { return errors.Join(f.w.Flush(), f.File.SyncData()) }

// SyncTo implements vfs.File. Pebble calls it often, for bytes that have long left the buffer. A
// flush at each call would put all later writes at unaligned offsets.
func (f *bufferedFile) SyncTo(length int64) (bool, error) {
	if f.syncsWhole || length > f.size-int64(f.w.Buffered()) {
		if err := f.w.Flush(); err != nil {
			return false, err
		}
	}
	whole, err := f.File.SyncTo(length)
	f.syncsWhole = whole
	return whole && f.w.Buffered() == 0, err
}

// Close implements vfs.File.
func (f *bufferedFile) Close() error {
	err := errors.Join(f.w.Flush(), f.File.Close())
	writers.Put(f.w)
	f.w = nil
	return err
}
