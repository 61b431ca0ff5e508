package load

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// floorJournalBytes is the size of the floor's file. The file is written once at the start, so that
// no sync has to allocate blocks.
const floorJournalBytes = 64 << 20

// floor does the least that a broker must do to store every message: it reads the message into
// memory that it reuses, appends it to a file, syncs, confirms it, and writes it to a consumer. It
// has one queue, which forgets its messages while there is no consumer.
type floor struct {
	journal *os.File
	offset  int64
	arrived chan *floorFrame
	frames  sync.Pool

	mu        sync.Mutex
	consumers []net.Conn
	turn      int
}

type floorFrame struct {
	bytes []byte // with the header
	from  net.Conn
}

// ServeFloor serves clients of the Protocol Floor until the listener or the journal fails.
func ServeFloor(l net.Listener, journal *os.File) error {
	if _, err := journal.Write(make([]byte, floorJournalBytes)); err != nil {
		return err
	}
	if err := journal.Sync(); err != nil {
		return err
	}
	const sends = 1000 // that may wait for the disk
	f := &floor{journal: journal, arrived: make(chan *floorFrame, sends),
		frames: sync.Pool{New: func() any { return new(floorFrame) }}}
	failed := make(chan error, 2)
	go func() { failed <- f.store() }()
	go func() { failed <- f.accept(l) }()
	return <-failed
}

func (f *floor) accept(l net.Listener) error {
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go f.serve(c)
	}
}

var floorConfirmation = appendFloorFrame(nil, floorConfirm, nil)

// serve reads a connection until it ends. So a failed write to it needs no handling.
func (f *floor) serve(c net.Conn) {
	defer c.Close()
	defer f.unsubscribe(c)
	in := bufio.NewReader(c)
	for {
		header, err := in.Peek(floorHeaderBytes)
		if err != nil {
			return
		}
		kind := header[floorHeaderBytes-1]
		size := floorHeaderBytes + int(binary.BigEndian.Uint32(header))
		frame := f.frames.Get().(*floorFrame)
		frame.bytes = slices.Grow(frame.bytes[:0], size)[:size]
		frame.from = c
		if _, err := io.ReadFull(in, frame.bytes); err != nil {
			return
		}
		switch kind {
		case floorMessage:
			f.arrived <- frame
			continue
		case floorSubscribe:
			f.subscribe(c)
		case floorPing:
			_, _ = c.Write(floorConfirmation)
		}
		f.frames.Put(frame)
	}
}

func (f *floor) subscribe(c net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.consumers = append(f.consumers, c)
	_, _ = c.Write(floorConfirmation)
}

func (f *floor) unsubscribe(c net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.consumers = slices.DeleteFunc(f.consumers, func(other net.Conn) bool { return other == c })
}

// store handles the messages that have arrived, with one sync for all of them.
func (f *floor) store() error {
	var batch []*floorFrame
	for {
		batch = append(batch[:0], <-f.arrived)
		for len(f.arrived) > 0 {
			batch = append(batch, <-f.arrived)
		}
		for _, frame := range batch {
			if err := f.append(frame.bytes); err != nil {
				return err
			}
		}
		if err := unix.Fdatasync(int(f.journal.Fd())); err != nil {
			return err
		}
		for _, frame := range batch {
			_, _ = frame.from.Write(floorConfirmation)
			f.deliver(frame.bytes)
			f.frames.Put(frame)
		}
	}
}

func (f *floor) append(b []byte) error {
	if f.offset+int64(len(b)) > floorJournalBytes {
		f.offset = 0
	}
	n, err := f.journal.WriteAt(b, f.offset)
	f.offset += int64(n)
	return err
}

func (f *floor) deliver(b []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.consumers) > 0 {
		f.turn++
		_, _ = f.consumers[f.turn%len(f.consumers)].Write(b)
	}
}
