package session

import (
	"bytes"
	"io"

	"hopwire/internal/base/stepwise"
)

const (
	// An Input's buffer grows from minInput to maxInput while its peer sends much, and shrinks again
	// when it is quiet. Only a single larger frame makes it exceed maxInput.
	minInput = 512
	maxInput = 64 << 10
	// quietReads small reads in a row shrink the buffer.
	quietReads = 4
	// maxExpected limits the memory that a frame gets at once because the last one was as large.
	maxExpected = 8 << 20
)

// PreLoginFrame is the frame limit of a peer that has not logged in.
const PreLoginFrame = 16 << 10

// Source is what an Input needs of a Stream.
type Source interface {
	io.Reader
	Trusted() bool
	Restrained() bool
	FrameBudget() FrameBudget
}

// Input buffers a Stream for a Reader. Whatever size a frame claims to have, it takes memory as
// bytes arrive, or at once for twice the last large frame. It reserves that of large frames from
// the FrameBudget.
type Input struct {
	from       Source
	buf        []byte
	start, end int // of the unread bytes
	quiet      int
	expected   int // twice the size of the last frame above maxInput, up to maxExpected
}

// NewInput returns an Input that holds no memory yet.
func NewInput(from Source) *Input { return &Input{from: from} }

// Parser parses the frame at the start of buf, and must copy what it keeps. If the frame is
// complete, used is its size. Otherwise used is 0, and size is the frame's size or, while that is
// unknown, its limit; the next call then gets the same bytes and more. A Parser must refuse a frame
// above its limit as soon as it knows.
type Parser func(buf []byte) (used, size int, err error)

// ReadFrames blocks until parse has used at least one frame, and passes it all others that have
// arrived. Before the login it stops after one, because that may be the login, which raises the
// limit of the next. So it does while the Source is restrained.
func (in *Input) ReadFrames(parse Parser) error {
	for frames := 0; ; {
		size := 0
		if in.end > in.start {
			used, n, err := parse(in.unread())
			size = n
			if err != nil {
				return err
			}
			if used > 0 {
				in.start += used
				if len(in.buf) > maxInput {
					in.expected = min(2*used, maxExpected)
					in.resize(maxInput)
				}
				frames++
				if in.from.Trusted() && !in.from.Restrained() {
					continue
				}
			}
		}
		if frames > 0 {
			return nil
		}
		if err := in.fill(size); err != nil {
			return err
		}
	}
}

// Peek blocks until n bytes, at most PreLoginFrame, have arrived, and returns all unread ones.
func (in *Input) Peek(n int) ([]byte, error) {
	for in.end-in.start < n {
		if err := in.fill(n); err != nil {
			return nil, err
		}
	}
	return in.unread(), nil
}

// HasMore is Lookahead.HasMore. It discards the bytes in filler, which may stand between frames.
func (in *Input) HasMore(filler string) bool {
	for {
		rest, err := in.Peek(1)
		if err != nil {
			return false
		}
		if len(bytes.TrimLeft(rest, filler)) > 0 {
			return true
		}
		in.start = in.end
	}
}

// unread has no spare capacity, because the rest of the buffer may be from another connection.
func (in *Input) unread() []byte { return in.buf[in.start:in.end:in.end] }

// fill reads once, for a frame of at most size bytes.
func (in *Input) fill(size int) error {
	unread := in.end - in.start
	switch {
	case unread >= maxInput && unread == len(in.buf):
		to := max(unread+1, min(max(4*unread, in.expected), size))
		if err := in.from.FrameBudget().Take(to-len(in.buf), size); err != nil {
			return err
		}
		in.resize(to)
	case in.end == len(in.buf) && len(in.buf) < maxInput:
		in.resize(min(maxInput, max(minInput, 4*len(in.buf))))
	case unread == 0 && in.quiet >= quietReads && len(in.buf) > minInput:
		in.resize(max(minInput, len(in.buf)/4))
	case in.start > 0:
		in.start, in.end = 0, copy(in.buf, in.buf[in.start:in.end])
	}
	// The input after a large frame must fit into a buffer of maxInput.
	n, err := in.from.Read(in.buf[in.end:min(len(in.buf), in.end+maxInput)])
	in.end += n
	if len(in.buf) > maxInput {
		in.from.FrameBudget().Came(n)
	}
	in.quiet++
	if in.end > len(in.buf)/8 {
		in.quiet = 0
	}
	if n > 0 {
		return nil
	}
	return err
}

func (in *Input) resize(n int) {
	old, unread := in.buf, in.unread()
	in.buf = takeBuffer(n)
	in.start = 0
	in.end = stepwise.Copy(in.buf, unread)
	returnBuffer(old)
	in.quiet = 0
}
