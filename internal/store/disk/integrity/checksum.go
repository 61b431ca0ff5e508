package integrity

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Check returns a corruption error if b, read from a table at an offset, is damaged. Pebble reads
// only whole blocks with their trailer, and the footer at the end of the file.
func Check(f vfs.File, path string, b []byte, at int64) error {
	if checksumOK(b) {
		return nil
	}
	if info, err := f.Stat(); err == nil && at+int64(len(b)) == info.Size() {
		return nil
	}
	return fmt.Errorf("the block of %d bytes at byte %d of %s has a wrong checksum: %w", len(b), at,
		filepath.Base(path), pebble.ErrCorruption)
}

// checkedFile is a table whose blocks are checked as they are read.
type checkedFile struct {
	vfs.File
	path string
}

// ReadAt implements vfs.File.
func (f *checkedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	if err == nil {
		err = Check(f.File, f.path, b[:n], at)
	}
	return n, err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumOK reports whether a block matches the checksum in its trailer. The checksum is masked as
// in LevelDB: rotated by 15 bits, plus a constant.
func checksumOK(b []byte) bool {
	if len(b) < 5 {
		return true
	}
	n := len(b) - 4
	return binary.LittleEndian.Uint32(b[n:]) == masked(crc32.Checksum(b[:n], castagnoli))
}

func masked(c uint32) uint32 { return (c>>15 | c<<17) + 0xa282ead8 }

func unmasked(c uint32) uint32 {
	c -= 0xa282ead8
	return c>>17 | c<<15
}
