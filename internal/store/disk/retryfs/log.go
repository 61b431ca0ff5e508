package retryfs

import (
	"bufio"
	"errors"
	"math"
)

// logBlockBytes is the size of the blocks of a write-ahead log.
const logBlockBytes = 32 << 10

// A sync into space that was never written must also write the file's size and its list of blocks,
// which takes up to twice as long. Pebble avoids that by reusing its logs, but a quiet store needs
// hours to fill the first ones. So a log that gets small syncs is filled with zeros a little ahead,
// in space that pebble has reserved for it anyway. One sync in hundreds then pays for the others.
// The zeros look like the end of the log, as the old records of a reused one do.
const (
	// preparedBytes is how far the zeros reach.
	preparedBytes = 256 << 10
	// smallSyncBytes is the largest sync that is followed by zeros. For larger ones, writing each
	// byte twice would cost more than it saves. A log that is shorter than this gets none either, so
	// the start of the store writes nothing more.
	smallSyncBytes = 32 << 10
)

// zeros is one page. After a larger write Linux would cache the file in larger units, and some file
// systems write the whole unit at each sync.
var zeros [4 << 10]byte

// logFile is a write-ahead log. Pebble writes a large batch block by block, which costs the kernel
// half as much again as writes of bufferBytes. So whole blocks wait for the rest of their batch:
// for a shorter write, or for a sync.
type logFile struct {
	*retryFile
	blocks *bufio.Writer // nil while no block waits

	written int64 // the length of the log
	synced  int64 // its length at the last sync
	size    int64 // of the file with its zeros or old records; outdated once written exceeds it
}

// newLog wraps a file from FS.file, which may have the content of an earlier log.
func newLog(f *retryFile) *logFile {
	l := &logFile{retryFile: f}
	if info, err := f.Stat(); err == nil {
		l.size = info.Size()
	} else {
		l.size = math.MaxInt64 // it is not prepared, which only costs time
	}
	return l
}

// prepare writes zeros after the log, if another write like the last would extend the file. Pebble
// writes and syncs a log on one goroutine, so the zeros cannot overwrite a record.
func (f *logFile) prepare() {
	last := f.written - f.synced
	f.synced = f.written
	if f.written+last <= f.size || last > smallSyncBytes || f.written < smallSyncBytes ||
		!f.fs.p.hasPlenty() {
		return
	}
	f.size = max(f.size, f.written)
	for end := f.written + preparedBytes; f.size < end; {
		// These writes bypass the retries. If one fails, the log's own writes extend the file.
		n, err := f.File.WriteAt(zeros[f.size%int64(len(zeros)):], f.size)
		f.size += int64(n)
		if err != nil {
			return
		}
	}
}

// Write implements vfs.File.
func (f *logFile) Write(b []byte) (int, error) {
	f.written += int64(len(b))
	isBlock := len(b) == logBlockBytes
	if f.blocks == nil {
		if !isBlock {
			return f.retryFile.Write(b)
		}
		f.blocks = writers.Get().(*bufio.Writer)
		f.blocks.Reset(f.retryFile)
	}
	n, err := f.blocks.Write(b)
	if err == nil && !isBlock {
		err = f.flush()
	}
	return n, err
}

func (f *logFile) flush() error {
	if f.blocks == nil {
		return nil
	}
	err := f.blocks.Flush()
	writers.Put(f.blocks)
	f.blocks = nil
	return err
}

// Sync implements vfs.File.
func (f *logFile) Sync() error { return errors.Join(f.flush(), f.retryFile.Sync()) }

// SyncData implements vfs.File.
func (f *logFile) SyncData() error {
	err := f.flush()
	f.prepare()
	return errors.Join(err, f.retryFile.SyncData())
}

// SyncTo implements vfs.File.
func (f *logFile) SyncTo(length int64) (bool, error) {
	if err := f.flush(); err != nil {
		return false, err
	}
	return f.retryFile.SyncTo(length)
}

// Close implements vfs.File.
func (f *logFile) Close() error { return errors.Join(f.flush(), f.retryFile.Close()) }
