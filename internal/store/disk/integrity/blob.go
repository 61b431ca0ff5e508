package integrity

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/platform"
)

// A blob file has blocks of values, an index block with their offsets, and a footer. The blocks
// have the trailer of a table's blocks. Pebble's package sstable/blob describes the format.

const (
	blobSuffix      = ".blob"
	blobFooterSize  = 38
	blobIndexHeader = 4
	// Offsets in the footer, which starts with the checksum of the rest.
	footerIndexOffset = 4
	footerIndexLength = 12
	footerFileNumber  = 22
)

// unresolvedBlobs makes a table's iterator return a text in place of a value in a blob file.
var unresolvedBlobs = sstable.DebugHandlesBlobContext

// IsBlob reports whether a name or a path is that of a blob file.
func IsBlob(name string) bool { return strings.HasSuffix(name, blobSuffix) }

// MayEndBlob reports whether one of pebble's writes to a blob file may be the last. That is the
// only one to be shorter than pebble's buffer, and otherwise it ends with the footer.
func MayEndBlob(b []byte) bool {
	const bufferBytes = 4096
	return len(b) < bufferBytes || footerOK(b[len(b)-blobFooterSize:])
}

func footerOK(footer []byte) bool {
	sum := masked(crc32.Checksum(footer[footerIndexOffset:], castagnoli))
	return binary.LittleEndian.Uint32(footer) == sum
}

// BlobNames returns the names of the blob files to which the tables refer.
func BlobNames(tables []pebble.SSTableInfo) (names []string) {
	seen := map[uint64]bool{}
	for i := range tables {
		for _, id := range tables[i].GetBlobReferenceFiles() {
			// The id is the file's number, because pebble is not allowed to rewrite single files.
			if number := uint64(id); !seen[number] {
				seen[number] = true
				names = append(names, blobName(number))
			}
		}
	}
	slices.Sort(names)
	return names
}

func blobName(number uint64) string { return fmt.Sprintf("%06d%s", number, blobSuffix) }

// BlobError says that a blob file is damaged or missing. It is not one of pebble's corruption
// errors, because pebble 2.1 panics when it meets one while it opens a blob file.
type BlobError struct {
	Name string // of the file
	what string
}

// Error implements error.
func (e *BlobError) Error() string { return e.Name + " " + e.what }

// OpenBlob opens a blob file whose reads are checked. Damage is reported as a *BlobError.
func OpenBlob(fs vfs.FS, path string) (vfs.File, error) {
	if what := irregular(fs, path); what != "" {
		return nil, &BlobError{filepath.Base(path), "is " + what + " instead of a file"}
	}
	f, err := fs.Open(path)
	if Missing(err) {
		return nil, &BlobError{filepath.Base(path), "is missing"}
	}
	if err != nil {
		return nil, err
	}
	b := &blobFile{File: f, path: path}
	if err := b.readFooter(); err != nil {
		_ = f.Close() // it was only read
		return nil, err
	}
	return b, nil
}

// CheckBlobEnd returns a *BlobError if a blob file is missing, shortened or another file.
func CheckBlobEnd(fs vfs.FS, path string) error {
	f, err := OpenBlob(fs, path)
	if err != nil {
		return err
	}
	return f.Close()
}

// blobFile is a blob file with an intact footer.
type blobFile struct {
	vfs.File
	path   string
	size   int64
	footer [blobFooterSize]byte
}

func (f *blobFile) damaged(format string, args ...any) error {
	return &BlobError{filepath.Base(f.path), fmt.Sprintf(format, args...)}
}

func (f *blobFile) readFooter() error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if f.size = info.Size(); f.size >= blobFooterSize {
		if _, err := f.read(f.footer[:], f.size-blobFooterSize); err != nil {
			return err
		}
	}
	if !footerOK(f.footer[:]) {
		return f.damaged("is shortened, or its end is damaged")
	}
	own := blobName(binary.LittleEndian.Uint64(f.footer[footerFileNumber:]))
	if own != filepath.Base(f.path) {
		return f.damaged("is the wrong file: it was written as %s", own)
	}
	return nil
}

func (f *blobFile) read(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	switch {
	case platform.IsUnreadable(err):
		return n, &UnreadableError{Path: f.path, Offset: at, Err: err}
	case errors.Is(err, io.EOF) && n < len(b):
		return n, f.damaged("is shortened")
	}
	return n, err
}

// ReadAt implements vfs.File. Pebble reads whole blocks, and once the end of the file, of which it
// uses only the footer.
func (f *blobFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.read(b, at)
	switch {
	case err != nil:
		return n, err
	case at+int64(n) == f.size && n >= blobFooterSize:
		copy(b[n-blobFooterSize:], f.footer[:]) // the one that was checked
	case !checksumOK(b):
		return n, f.damaged("has a wrong checksum in the block of %d bytes at byte %d", n, at)
	}
	return n, nil
}

// SalvageBlob calls f, unless it is nil, with each value in the intact blocks of a blob file. It
// returns what is wrong with the file, or nil. f must not keep its argument.
func SalvageBlob(ctx context.Context, fs vfs.FS, path string,
	f func(value []byte) error) (damage *BlobError, err error) {
	if err := CheckBlobEnd(fs, path); err != nil && !errors.As(err, &damage) {
		return nil, err
	}
	data, err := Read(fs, path)
	if Missing(err) {
		return damage, nil
	}
	if err != nil {
		return nil, err
	}
	var found []block.Handle
	if damage == nil {
		found = indexedBlocks(data)
	}
	if found == nil {
		if damage == nil {
			damage = &BlobError{filepath.Base(path), "has a damaged index"}
		}
		if found, err = findBlocks(ctx, data); err != nil {
			return nil, err
		}
	}
	for _, h := range found {
		b := contentOf(data, h)
		if b == nil && damage == nil {
			damage = &BlobError{filepath.Base(path), fmt.Sprintf("is damaged at byte %d", h.Offset)}
		}
		if f == nil || shape(b, 0) != blobValuesShape {
			continue
		}
		var d colblk.BlockDecoder
		d.Init(b, 0)
		values := d.RawBytes(0)
		for i := range d.Rows() {
			if err := f(values.At(i)); err != nil {
				return nil, err
			}
		}
	}
	return damage, ctx.Err()
}

// blobValuesShape is the shape of a block of values: no header, and one column of bytes.
var blobValuesShape = string([]byte{0, byte(colblk.DataTypeBytes)})

// indexedBlocks returns the value blocks of a blob file with an intact footer, or nil if its index
// is damaged.
func indexedBlocks(data []byte) (found []block.Handle) {
	footer := data[len(data)-blobFooterSize:]
	index := contentOf(data, block.Handle{
		Offset: binary.LittleEndian.Uint64(footer[footerIndexOffset:]),
		Length: binary.LittleEndian.Uint64(footer[footerIndexLength:])})
	if index == nil {
		return nil
	}
	var d colblk.BlockDecoder
	d.Init(index, blobIndexHeader)
	// The second column has the offset of each block, and that of the index.
	offsets := colblk.DecodeColumn(&d, 1, d.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
	for i := range d.Rows() {
		length := offsets.At(i+1) - offsets.At(i) - blockTrailer
		found = append(found, block.Handle{Offset: offsets.At(i), Length: length})
	}
	return found
}

// contentOf returns the decompressed content of a block, or nil if it is damaged.
func contentOf(data []byte, h block.Handle) []byte {
	end := h.Offset + h.Length + blockTrailer
	if end > uint64(len(data)) || !checksumOK(data[h.Offset:end]) {
		return nil
	}
	stored := data[h.Offset:][:h.Length]
	compression := block.CompressionIndicator(data[end-blockTrailer])
	switch compression {
	case block.NoCompressionIndicator:
		return slices.Clone(stored) // the decoders need it aligned
	case block.SnappyCompressionIndicator:
	default:
		return nil // the checksum matched by chance
	}
	size, err := block.DecompressedLen(compression, stored)
	if err != nil {
		return nil
	}
	b := make([]byte, size)
	if block.DecompressInto(compression, stored, b) != nil {
		return nil
	}
	return b
}
