package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"
)

// This file is a slave's side of its copy of the master's history; see feed.go.

// copySuffix ends the name of the copy. The file has the usual format.
const copySuffix = "-copy"

// maxChunkBytes exceeds the size of the largest history.
const maxChunkBytes = 64 << 20

// Copy keeps the history that a master's [Recorder.Feed] writes beside the file at path, until the
// feed ends. A Recorder for that path then continues the copy. freeBytes returns the free space of
// the disk, or a negative number if that is unknown.
func Copy(feed io.Reader, path string, freeBytes func() int64, log *slog.Logger) error {
	r := New(path+copySuffix, log)
	l := loader{table: r.table, timeline: &r.timeline}
	var chunk bytes.Buffer
	for isFirst := true; ; isFirst = false {
		err := readChunk(feed, &chunk)
		if err != nil {
			return err
		}
		if isFirst {
			err = l.load(bytes.NewReader(chunk.Bytes()))
			chunk = bytes.Buffer{} // the file is written from the table, and later chunks are small
		} else {
			err = l.loadRecords(bytes.NewReader(chunk.Bytes()), 0)
		}
		if err != nil {
			return fmt.Errorf("the master's history: %w", err)
		}
		r.stopped = l.stopped
		r.timeline.takeUnsaved(r.table.last - r.table.skew) // this forgets the old incidents
		r.file.save(chunk.Bytes(), freeBytes(), r.snapshot)
	}
}

func readChunk(feed io.Reader, into *bytes.Buffer) error {
	var header [4]byte
	if _, err := io.ReadFull(feed, header[:]); err != nil {
		return err
	}
	size := int64(binary.LittleEndian.Uint32(header[:]))
	if size > maxChunkBytes {
		return fmt.Errorf("the master's history has more than %d MiB", maxChunkBytes>>20)
	}
	into.Reset()
	_, err := io.CopyN(into, feed, size)
	return err
}

// hasNewerCopy reports whether the member has followed a master since it was last the master.
func hasNewerCopy(path string) bool {
	copied, err := os.Stat(path + copySuffix)
	if path == "" || err != nil {
		return false
	}
	own, err := os.Stat(path)
	return err != nil || !copied.ModTime().Before(own.ModTime())
}

// adoptCopy makes a newer copy the file, and reports whether there was one.
func (f *file) adoptCopy() bool {
	if !hasNewerCopy(f.path) {
		return false
	}
	if err := os.Rename(f.path+copySuffix, f.path); err != nil {
		f.log.Warn("the previous master's history cannot be continued; no message is affected",
			"error", err)
		return false
	}
	return true
}

// maxTakeover is the age up to which a copy without a stop shows that the previous master has
// failed. An older copy may only mean that this member has not been running.
const maxTakeover = time.Minute

// IsUnreadable reports whether Copy has ended because it cannot read the master's format. Asking
// that master again would only transfer the whole history once more.
func IsUnreadable(err error) bool { return errors.Is(err, errNewer) || errors.Is(err, errDamaged) }
