package integrity

import (
	"fmt"
	"io"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/platform"
)

// sectorBytes is the smallest unit in which a disk fails.
const sectorBytes = 512

// UnreadableError says that the disk cannot deliver a block of a table.
type UnreadableError struct {
	Path   string
	Offset int64 // of the block
	Err    error
}

// Error implements error.
func (e *UnreadableError) Error() string {
	return fmt.Sprintf("the disk cannot read the block at byte %d of %s (%v)", e.Offset, e.Path,
		syscall.EIO)
}

// Unwrap returns the error of the read.
func (e *UnreadableError) Unwrap() error { return e.Err }

// AsDamage returns a file system on which unreadable sectors of the files in dir read as garbage.
// Their blocks then fail their checksums, so a repair counts them as lost like any other damage.
func AsDamage(fs vfs.FS, dir string) vfs.FS { return forgivingFS{fs, dir} }

type forgivingFS struct {
	vfs.FS
	dir string
}

// Open implements vfs.FS.
func (fs forgivingFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil || fs.PathDir(name) != fs.dir {
		return f, err
	}
	return &forgivingFile{File: f}, nil
}

type forgivingFile struct {
	vfs.File
	offset int64 // of the next Read
}

// Read implements vfs.File.
func (f *forgivingFile) Read(b []byte) (int, error) {
	n, err := f.ReadAt(b, f.offset)
	f.offset += int64(n)
	return n, err
}

// ReadAt implements vfs.File. It repeats a failed read sector by sector, to lose no more than the
// disk has lost.
func (f *forgivingFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	if !platform.IsUnreadable(err) {
		return n, err
	}
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	end := min(at+int64(len(b)), max(at, info.Size()))
	for from := at; from < end; {
		to := min(end, from-from%sectorBytes+sectorBytes)
		sector := b[from-at : to-at]
		switch _, err := f.File.ReadAt(sector, from); {
		case platform.IsUnreadable(err):
			for i := range sector {
				sector[i] = 0xff // zeros would pass for the padding of a write-ahead log
			}
		case err != nil:
			return int(from - at), err
		}
		from = to
	}
	if n = int(end - at); n < len(b) {
		return n, io.EOF
	}
	return n, nil
}
