package history

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"hopwire/internal/base/platform"
)

// FileName is the name of the history's file.
const FileName = "hopwire-history"

const (
	// The file is rewritten after this much has been appended, which limits its size and the time to
	// load it.
	maxAppendedBytes  = 8 << 20
	maxAppendedRounds = 1800
	// retryRounds is how many rounds are not written after a failure.
	retryRounds = 30
	// minFreeBytes is the free space below which the disk is left to the store. It exceeds the
	// store's reserve, its write-ahead logs and the history's largest file together.
	minFreeBytes = 256 << 20
)

var errDiskFull = fmt.Errorf("its disk has less than %d MiB free, which is left to the store",
	minFreeBytes>>20)

// file writes the history to disk. It never syncs, which could delay the store's syncs: the system
// keeps what a killed process has written, and a file that a power failure has damaged is read up
// to the damage.
type file struct {
	path string // "" to keep the history in memory
	log  *slog.Logger

	current       bool // it has everything so far, so the next round can be appended
	bytes, rounds int  // appended since it was rewritten
	pause         int  // rounds until the next attempt
	warned        bool // a failure to write has been logged
}

// load reads the file, and reports whether it was whole.
func (f *file) load(l *loader) bool {
	if f.path == "" {
		return false
	}
	err := f.read(l)
	switch {
	case err == nil:
	case errors.Is(err, fs.ErrNotExist):
		f.log.Info("starting a new history", "file", f.path)
		_ = os.MkdirAll(filepath.Dir(f.path), 0o750) // the first write reports a failure
	case errors.Is(err, errDamaged):
		f.log.Warn("a part of the history is lost; no message is affected", "file", f.path,
			"error", err)
	default:
		f.log.Warn("the history cannot be read, and the new one is kept in memory only; to store it,"+
			" delete the file and restart", "file", f.path, "error", err)
		f.path = ""
	}
	return err == nil
}

func (f *file) read(l *loader) error {
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // opening a pipe would wait for ever
		return errors.New("it is not a regular file")
	}
	in, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer in.Close()
	return l.load(in)
}

// save appends the records of a round, or rewrites the file from a snapshot that includes them.
// freeBytes is negative if it is not known.
func (f *file) save(records []byte, freeBytes int64, snapshot func(io.Writer) error) {
	if f.path == "" {
		return
	}
	if f.pause > 0 {
		f.pause--
		return
	}
	f.bytes, f.rounds = f.bytes+len(records), f.rounds+1
	var err error
	switch {
	case freeBytes >= 0 && freeBytes < minFreeBytes:
		err = errDiskFull
	case f.current && f.bytes <= maxAppendedBytes && f.rounds <= maxAppendedRounds:
		err = f.append(records)
	default:
		f.bytes, f.rounds, err = 0, 0, replaceFile(f.path, snapshot)
	}
	f.current = err == nil
	if err == nil {
		return
	}
	f.pause = retryRounds
	if !f.warned {
		f.warned = true
		f.log.Warn("the history cannot be written; it is kept in memory, and tried again every minute",
			"file", f.path, "error", err)
	}
}

// append opens the file each time, so that it notices when the file has been deleted.
func (f *file) append(records []byte) error {
	out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = out.Write(records)
	return errors.Join(err, out.Close())
}

// replaceFile leaves the old file in place if it fails.
func replaceFile(path string, write func(io.Writer) error) error {
	next := path + ".new"
	os.Remove(next) // left by a killed process
	out, err := platform.CreatePrivate(next)
	if err != nil {
		return err
	}
	err = errors.Join(write(out), out.Close())
	if err == nil {
		err = os.Rename(next, path)
	}
	if err != nil {
		os.Remove(next)
	}
	return err
}
