package openwire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"hopwire/internal/base/stepwise"
)

const (
	// LargeFrame is the size in bytes above which a frame gets its own memory.
	LargeFrame = 32 << 10

	idleBuffer       = 512      // holds a hello, a login or a subscription
	smallBuffer      = 4 << 10  // the least once more than idleBuffer was needed
	largeBuffer      = 64 << 10 // holds any frame that is not large
	largeStep        = 1 << 20  // at most this is allocated at first: the size may be false
	largeGrowth      = 4        // factor by which a large frame's memory grows
	shrinkAfterReads = 64       // nearly empty reads after which the buffer shrinks

	// maxExpected limits the memory that a frame gets at once because the last large frame had at
	// least half its size.
	maxExpected = 8 << 20
)

// FrameReader splits a byte stream into frames. Its buffer grows from 512 bytes to 64 KiB with
// the traffic, and shrinks again.
type FrameReader struct {
	r         io.Reader
	limit     int64
	room      FrameRoom // may be nil
	helloDone bool      // SetLimit was called
	begun     bool      // a frame was returned

	buf        []byte
	start, end int    // unread bytes of buf
	large      []byte // the part of a large frame that has been read
	largeSize  int    // its full size; 0 if no large frame is being read
	lastLarge  int    // the size of the last large frame that was read in parts
	frames     [][]byte
	quietReads int
	err        error // of the last read; returned once its data is used up
}

// NewFrameReader returns a reader that expects the hello. Until SetLimit is called, it returns one
// frame per batch, refuses frames above HelloLimit, and recognizes peers that speak another
// protocol.
func NewFrameReader(r io.Reader) *FrameReader {
	return &FrameReader{r: r, limit: HelloLimit, buf: make([]byte, idleBuffer)}
}

// SetLimit ends the hello phase, and sets the largest frame size in bytes, without the size prefix.
// With 0 or less, only the 4-byte size limits a frame.
func (f *FrameReader) SetLimit(limit int64) {
	if limit <= 0 || limit > math.MaxInt32 {
		limit = math.MaxInt32
	}
	f.limit, f.helloDone = limit, true
}

// FrameRoom limits the memory that large frames take while they are read.
type FrameRoom interface {
	// Take is called before n more bytes are allocated for a large frame whose full size is size. It
	// may block. An error ends the reading.
	Take(n, size int) error
	// Came reports that n more bytes of the frame were read.
	Came(n int)
}

// SetRoom makes the reader ask r before it allocates memory for a frame above LargeFrame. The
// granted memory is that of the first frame of the next batch, and passes to the caller with that
// frame. After an error it is unused. A large frame that arrives complete within one read of 64 KiB
// is not asked for.
func (f *FrameReader) SetRoom(r FrameRoom) { f.room = r }

// ReadBatch waits for a frame, and returns it with all others that the same read completed, without
// their size prefixes. The frames are valid until the next call, except that the caller may keep
// one that is longer than LargeFrame.
//
// An error is returned only after the frames before it. It is io.EOF between frames,
// io.ErrUnexpectedEOF within one, a *FrameTooBigError, *StrangerError or *ProtocolError, or the
// stream's own error.
func (f *FrameReader) ReadBatch() ([][]byte, error) {
	f.frames = f.frames[:0]
	for {
		err := f.split()
		if len(f.frames) > 0 {
			f.begun = true
			return f.frames, nil
		}
		if err != nil {
			return nil, err
		}
		if f.err != nil {
			return nil, f.ended()
		}
		if err := f.read(); err != nil {
			return nil, err
		}
	}
}

// Shrink gives up the memory that earlier traffic needed, unless bytes are buffered. Call it when
// the peer is likely to stay silent, because the buffer cannot shrink while ReadBatch waits.
func (f *FrameReader) Shrink() {
	if f.start == f.end && len(f.buf) > idleBuffer {
		f.buf, f.start, f.end, f.frames = make([]byte, idleBuffer), 0, 0, nil
	}
}

// split collects the complete frames in the buffer.
func (f *FrameReader) split() error {
	if f.largeSize > 0 {
		if len(f.large) < f.largeSize {
			return nil
		}
		f.frames = append(f.frames, f.large)
		f.lastLarge = f.largeSize
		f.large, f.largeSize = nil, 0
	}
	for f.end-f.start >= 4 && (f.helloDone || len(f.frames) == 0) {
		size := int64(int32(binary.BigEndian.Uint32(f.buf[f.start:])))
		if err := f.checkSize(size); err != nil {
			return err
		}
		whole := int64(f.end-f.start-4) >= size
		if !whole && size > LargeFrame {
			if len(f.frames) == 0 {
				return f.beginLarge(int(size))
			}
			return nil
		}
		if !whole {
			return nil
		}
		f.start += 4
		frame := f.buf[f.start : f.start+int(size) : f.start+int(size)]
		if size > LargeFrame {
			frame = bytes.Clone(frame)
		}
		f.frames = append(f.frames, frame)
		f.start += int(size)
	}
	return nil
}

func (f *FrameReader) checkSize(size int64) error {
	if size >= 1 && size <= f.limit {
		return nil
	}
	if !f.begun {
		if p := detectProtocol(f.buf[f.start:f.end]); p != "" {
			return &StrangerError{Protocol: p}
		}
		if text := textOf(f.buf[f.start:f.end]); text != "" {
			return &StrangerError{Text: text}
		}
	}
	if size < 1 {
		return &ProtocolError{Reason: fmt.Sprintf("frame of size %d", size)}
	}
	return &FrameTooBigError{Size: size, Limit: f.limit}
}

func (f *FrameReader) beginLarge(size int) error {
	have := f.buf[f.start+4 : f.end]
	first := min(size, max(LargeFrame, len(have)))
	if f.helloDone {
		step := max(largeStep, 2*min(f.lastLarge, maxExpected/2))
		first = max(nextCapacity(size, step), len(have))
	}
	if err := f.take(first, size); err != nil {
		return err
	}
	f.largeSize = size
	f.large = append(uncleared(first), have...)
	f.start, f.end = 0, 0
	f.progress(len(have))
	return nil
}

// nextCapacity returns the next capacity for a large frame, at most limit. The steps end exactly at
// the frame's size, so all discarded buffers together take a third of that.
func nextCapacity(size, limit int) int {
	for size > limit {
		size = (size + largeGrowth - 1) / largeGrowth
	}
	return size
}

func (f *FrameReader) take(n, size int) error {
	if f.room == nil {
		return nil
	}
	return f.room.Take(n, size)
}

func (f *FrameReader) progress(n int) {
	if f.room != nil {
		f.room.Came(n)
	}
}

// read reads once, into the large frame or the buffer. It leaves the stream's error in f.err.
func (f *FrameReader) read() error {
	if f.largeSize > 0 {
		return f.readLarge()
	}
	f.fit()
	n, err := f.r.Read(f.buf[f.end:])
	f.end += n
	f.err = err
	if f.end == len(f.buf) || f.end > len(f.buf)/4 {
		f.quietReads = 0
	} else {
		f.quietReads++
	}
	return nil
}

func (f *FrameReader) readLarge() error {
	if len(f.large) == cap(f.large) {
		to := nextCapacity(f.largeSize, largeGrowth*cap(f.large))
		if err := f.take(to-cap(f.large), f.largeSize); err != nil {
			return err
		}
		more := uncleared(to)[:len(f.large)]
		stepwise.Copy(more, f.large)
		f.large = more
	}
	n, err := f.r.Read(f.large[len(f.large):min(cap(f.large), f.largeSize)])
	f.large = f.large[:len(f.large)+n]
	f.err = err
	f.progress(n)
	return nil
}

// fit moves the unread bytes to the front of a buffer whose size follows the traffic.
func (f *FrameReader) fit() {
	left := f.end - f.start
	size := len(f.buf)
	switch {
	case f.end == size && size < largeBuffer:
		size = max(2*size, smallBuffer)
	case f.quietReads >= shrinkAfterReads && size > smallBuffer && left <= size/4:
		size, f.quietReads = size/2, 0
	}
	to := f.buf
	if size != len(f.buf) {
		to = make([]byte, size)
	}
	copy(to, f.buf[f.start:f.end])
	f.buf, f.start, f.end = to, 0, left
}

func (f *FrameReader) ended() error {
	if errors.Is(f.err, io.EOF) && (f.end > f.start || f.largeSize > 0) {
		return io.ErrUnexpectedEOF
	}
	return f.err
}

// detectProtocol returns the well-known protocol that b starts with, or "".
func detectProtocol(b []byte) string {
	if len(b) >= 2 && (b[0] == 0x16 || b[0] == 0x15) && b[1] == 3 { // a handshake or an alert
		return "TLS"
	}
	if b[0] == 0x10 && (bytes.Contains(b[:min(len(b), 12)], []byte("MQTT")) ||
		bytes.Contains(b[:min(len(b), 12)], []byte("MQIsdp"))) {
		return "MQTT"
	}
	for _, s := range protocolPrefixes {
		if bytes.HasPrefix(b, []byte(s.start)) {
			return s.protocol
		}
	}
	return ""
}

// textShown is how many bytes of unknown text an error quotes.
const textShown = 32

// textOf returns the first line of b if it starts with four characters of text, and otherwise "".
func textOf(b []byte) string {
	line := b[:min(len(b), textShown)]
	for i, c := range line {
		if c < ' ' || c > '~' {
			if i < 4 && c != '\n' && c != '\r' && c != '\t' {
				return ""
			}
			if i >= 4 {
				line = line[:i]
				break
			}
		}
	}
	return string(bytes.TrimSpace(line))
}

// protocolPrefixes are the first bytes of other protocols. Read as a size, each is far above
// HelloLimit.
var protocolPrefixes = []struct{ start, protocol string }{
	{"CONNECT\n", "STOMP"}, {"CONNECT\r", "STOMP"}, {"STOM", "STOMP"}, {"AMQP", "AMQP"},
	{"GET ", "HTTP"}, {"POST", "HTTP"}, {"PUT ", "HTTP"}, {"HEAD", "HTTP"}, {"OPTI", "HTTP"},
	{"DELE", "HTTP"}, {"CONN", "HTTP"}, {"TRAC", "HTTP"}, {"PATC", "HTTP"}, {"PRI ", "HTTP"},
}

// skipHead is how many bytes of a frame Skip returns.
const skipHead = 8 << 10

// Skip discards the frame that ReadBatch refused with a *FrameTooBigError, and returns up to its
// first 8 KiB, without the size prefix. ReadBatch then continues with the next frame.
func (f *FrameReader) Skip() (head []byte, err error) {
	left := int64(int32(binary.BigEndian.Uint32(f.buf[f.start:])))
	f.start += 4
	head = make([]byte, 0, min(left, skipHead))
	for left > 0 {
		if f.start == f.end {
			if f.err != nil {
				return nil, io.ErrUnexpectedEOF
			}
			if len(f.buf) < smallBuffer {
				f.buf = make([]byte, smallBuffer)
			}
			f.start = 0
			f.end, f.err = f.r.Read(f.buf)
			continue
		}
		piece := f.buf[f.start:min(int64(f.end), int64(f.start)+left)]
		head = append(head, piece[:min(len(piece), cap(head)-len(head))]...)
		f.start += len(piece)
		left -= int64(len(piece))
	}
	return head, nil
}
