package backup

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// Format is the version of the format that Write produces, and the highest that can be read.
const Format = 1

// firstLine begins a backup. The format version and a newline follow.
const firstLine = "hopwire backup "

// kind is the first byte of a frame's content. The values are part of the file format.
type kind byte

// The kinds of frames.
const (
	kindInfo    kind = 'I'
	kindMeta    kind = 'M'
	kindHeader  kind = 'H' // of a queue, a topic log or a subscription
	kindMessage kind = 'Q' // of a queue
	kindTopic   kind = 'T' // a topic's message with its references
	kindBranch  kind = 'B' // a prepared branch with its messages
	kindPeer    kind = 'P'
	kindWindow  kind = 'W'
	kindJob     kind = 'J'
	kindRecord  kind = 'R'
	kindLoss    kind = 'L' // something that could not be read
	kindFailure kind = 'F' // the writer gave up
	kindEnd     kind = 'E'
)

const (
	// maxFrameBytes is the maximum size of a frame. It equals OpenWire's limit for a message.
	maxFrameBytes = math.MaxInt32
	bufferBytes   = 256 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frameWriter writes frames: the length, a checksum, the content and another checksum. A checksum
// covers the first line and all lengths and contents so far, so it also detects a missing frame.
type frameWriter struct {
	w   *bufio.Writer
	sum uint32
}

func newFrameWriter(w io.Writer) *frameWriter {
	f := &frameWriter{w: bufio.NewWriterSize(w, bufferBytes)}
	f.write(fmt.Appendln(nil, firstLine+strconv.Itoa(Format)))
	return f
}

func (f *frameWriter) write(p []byte) {
	f.sum = crc32.Update(f.sum, castagnoli, p)
	_, _ = f.w.Write(p) // bufio.Writer returns the error again from every later write
}

func (f *frameWriter) writeSum() error {
	_, err := f.w.Write(binary.BigEndian.AppendUint32(f.w.AvailableBuffer(), f.sum))
	return err
}

// frame writes one frame whose content is the concatenation of parts.
func (f *frameWriter) frame(parts ...[]byte) error {
	var size int64
	for _, p := range parts {
		size += int64(len(p))
	}
	if size > maxFrameBytes {
		return message.Errorf(message.Limit, "a message or transaction has %d bytes, and a backup"+
			" holds at most %d", size, maxFrameBytes)
	}
	f.write(binary.BigEndian.AppendUint32(f.w.AvailableBuffer(), uint32(size)))
	_ = f.writeSum() // the next call returns the error too
	for _, p := range parts {
		f.write(p)
	}
	return f.writeSum()
}

// frameReader reads what frameWriter writes.
type frameReader struct {
	r      *bufio.Reader
	sum    uint32
	offset int64 // of the next byte
	start  int64 // of the current frame
	buf    []byte
	word   [4]byte
}

func newFrameReader(r io.Reader) (*frameReader, error) {
	f := &frameReader{r: bufio.NewReaderSize(r, bufferBytes)}
	start, err := f.r.Peek(len(firstLine) + len("999\n"))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, f.readError(err)
	}
	line, _, whole := strings.Cut(string(start), "\n")
	number, ours := strings.CutPrefix(line, firstLine)
	switch format, err := strconv.Atoi(number); {
	case len(start) == 0:
		return nil, message.Errorf(message.Corrupt, "the backup is empty")
	case !whole || !ours || err != nil || format < 1:
		return nil, message.Errorf(message.Corrupt, "this is not a backup that hopwire backup wrote;"+
			" if it is compressed, unpack it first")
	case format > Format:
		return nil, message.Errorf(message.IllegalState, "the backup has format %d, but this version"+
			" reads formats up to %d: use a newer Hopwire", format, Format)
	}
	return f, f.read(make([]byte, len(line)+1))
}

// Begins reports whether r begins like a backup of any format.
func Begins(r io.Reader) bool {
	start, _ := io.ReadAll(io.LimitReader(r, int64(len(firstLine)))) // on error, start cannot match
	return string(start) == firstLine
}

func (f *frameReader) readError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return message.Errorf(message.Corrupt, "the backup is incomplete: it ends after %d bytes",
			f.offset)
	}
	return fmt.Errorf("cannot read the backup at byte %d: %w", f.offset, err)
}

// damaged returns the error for the current frame.
func (f *frameReader) damaged(why error) error {
	return message.Errorf(message.Corrupt, "the backup is damaged at byte %d: %w", f.start, why)
}

func (f *frameReader) read(p []byte) error {
	n, err := io.ReadFull(f.r, p)
	f.offset += int64(n)
	if err != nil {
		return f.readError(err)
	}
	f.sum = crc32.Update(f.sum, castagnoli, p)
	return nil
}

func (f *frameReader) checkSum() error {
	want := f.sum
	if err := f.read(f.word[:]); err != nil {
		return err
	}
	f.sum = want
	if binary.BigEndian.Uint32(f.word[:]) != want {
		return f.damaged(errors.New("a checksum is wrong"))
	}
	return nil
}

// next returns the content of the next frame, which is not empty, and is valid until the next call.
func (f *frameReader) next() ([]byte, error) {
	f.start = f.offset
	if err := f.read(f.word[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(f.word[:])
	if err := f.checkSum(); err != nil {
		return nil, err
	}
	if size == 0 || size > maxFrameBytes {
		return nil, f.damaged(fmt.Errorf("a frame has the length %d", size))
	}
	// Grow the buffer as bytes arrive, so that a corrupt length cannot cause a huge allocation.
	for f.buf = f.buf[:0]; len(f.buf) < int(size); {
		have := len(f.buf)
		more := min(int(size)-have, max(have, bufferBytes))
		f.buf = slices.Grow(f.buf, more)[:have+more]
		if err := f.read(f.buf[have:]); err != nil {
			return nil, err
		}
	}
	return f.buf, f.checkSum()
}

// checkEnd returns an error if anything follows the last frame.
func (f *frameReader) checkEnd() error {
	switch _, err := f.r.Peek(1); {
	case err == nil:
		f.start = f.offset
		return f.damaged(errors.New("data follows its end"))
	case !errors.Is(err, io.EOF):
		return f.readError(err)
	}
	return nil
}
