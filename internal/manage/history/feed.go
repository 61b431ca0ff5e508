package history

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
)

// This file is the master's side of the copies that the slaves of a replicated group keep.
//
// A feed is a series of chunks, each after its length as a little-endian uint32. The first chunk is
// a whole file, and each further one has the records of a round.

// maxBehindChunks is how many rounds may wait for a slave. A slower slave has to start again.
const maxBehindChunks = 32

var errFeedEnded = errors.New("the feed of the history has ended")

// feed is the connection of one slave.
type feed struct {
	chunks     chan []byte // closed when the feed ends
	hasStarted bool        // it was sent the whole file
}

// feeds are the connections of a Recorder. Any goroutine may use them.
type feeds struct {
	mu       sync.Mutex
	open     map[*feed]struct{}
	isClosed bool
}

// Feed writes the history to w, and then each new round. It returns when the recorder has stopped,
// when ctx ends, or when w fails or falls behind. [Copy] reads what it writes.
func (r *Recorder) Feed(ctx context.Context, w io.Writer, flush func() error) error {
	f := r.feeds.join()
	defer r.feeds.leave(f)
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case chunk, isOpen := <-f.chunks:
			if !isOpen {
				return errFeedEnded
			}
			if _, err := w.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(chunk)))); err != nil {
				return err
			}
			if _, err := w.Write(chunk); err != nil {
				return err
			}
			if err := flush(); err != nil {
				return err
			}
		}
	}
}

func (s *feeds) join() *feed {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := &feed{chunks: make(chan []byte, maxBehindChunks)}
	if s.isClosed {
		close(f.chunks)
		return f
	}
	if s.open == nil {
		s.open = map[*feed]struct{}{}
	}
	s.open[f] = struct{}{}
	return f
}

func (s *feeds) leave(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, f)
}

// publish sends the records of a round. A new feed gets a snapshot, which includes them.
func (s *feeds) publish(records []byte, snapshot func(io.Writer) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) == 0 {
		return
	}
	records = bytes.Clone(records) // the caller reuses them
	var whole bytes.Buffer
	for f := range s.open {
		chunk := records
		if !f.hasStarted {
			if whole.Len() == 0 {
				_ = snapshot(&whole) // a buffer takes every write
			}
			chunk = whole.Bytes()
			f.hasStarted = true
		}
		select {
		case f.chunks <- chunk:
		default:
			close(f.chunks)
			delete(s.open, f)
		}
	}
}

// end ends the feeds after the chunks that they have. The slaves then start again, unless isLast.
func (s *feeds) end(isLast bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f := range s.open {
		close(f.chunks)
	}
	clear(s.open)
	s.isClosed = isLast
}
