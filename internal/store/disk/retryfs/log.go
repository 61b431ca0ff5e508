package retryfs

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// logBlockBytes is the size of the blocks of a write-ahead log.
const logBlockBytes = 32 << 10

// logFile is a write-ahead log. Pebble writes a large batch block by block, which costs the kernel
// half as much again as writes of bufferBytes. So whole blocks wait for the rest of their batch:
// for a shorter write, or for a sync.
type logFile struct {
	vfs.File
	blocks *bufio.Writer // nil while no block waits
}

// Write implements vfs.File.
func (f *logFile) Write(b []byte) (int, error) {
	isBlock := len(b) == logBlockBytes
	if f.blocks == nil {
		if !isBlock {
			return f.File.Write(b)
		}
		f.blocks = writers.Get().(*bufio.Writer)
		f.blocks.Reset(f.File)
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
func (f *logFile) Sync() error { return errors.Join(f.flush(), f.File.Sync()) }

// SyncData implements vfs.File.
func (f *logFile) SyncData() error { return errors.Join(f.flush(), f.File.SyncData()) }

// SyncTo implements vfs.File.
func (f *logFile) SyncTo(length int64) (bool, error) {
	if err := f.flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

// Close implements vfs.File.
func (f *logFile) Close() error { return errors.Join(f.flush(), f.File.Close()) }
