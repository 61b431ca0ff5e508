package load

import (
	"bytes"
	"io"
	"sync/atomic"
	"time"
)

const (
	flushBytes = 16 << 10 // a producer flushes at this size, or before it blocks
	takeEach   = 16       // messages that a producer reserves in its lane at a time
)

// producer sends into a lane. It reads its own confirmations, so that no goroutine switch lies
// between a confirmation and the next send.
type producer struct {
	*conn
	client
	lane   *lane
	bodies *bodies
	open   int       // unconfirmed sends
	due    time.Time // of the last message, if there is a Rate
	pacer  *pacer    // nil without a Rate
}

// stream sends until it is stopped.
func (p *producer) stream(stopped *atomic.Bool) error {
	p.due = time.Now()
	for !stopped.Load() {
		n := p.lane.take(takeEach)
		if n == 0 {
			if err := p.flush(); err != nil {
				return err
			}
			p.lane.awaitRoom()
		}
		if err := p.produce(n); err != nil {
			return err
		}
	}
	return p.finish()
}

// refusal waits for an error from the broker, which a stream without confirmations would miss.
func (p *producer) refusal() error {
	unread, err := p.in.Peek(p.in.Buffered())
	if err != nil {
		return err
	}
	reader := newConn(p.socket)
	reader.in.Reset(io.MultiReader(bytes.NewReader(unread), p.socket))
	return newClient(reader, p.lane.o).confirmation()
}

// fill sends n messages. The last is confirmed, so that all before it have arrived.
func (p *producer) fill(n int) error {
	p.due = time.Now()
	if err := p.produce(n - 1); err != nil {
		return err
	}
	body, err := p.nextBody()
	if err != nil {
		return err
	}
	p.open++
	if err := p.request(body); err != nil {
		return err
	}
	return p.finish()
}

func (p *producer) produce(n int) error {
	for range n {
		body, err := p.nextBody()
		if err != nil {
			return err
		}
		if err := p.put(body); err != nil {
			return err
		}
		if len(p.out) >= flushBytes || p.pacer != nil {
			if err := p.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// nextBody waits until the next message is due, and stamps it with the scheduled time. This
// avoids coordinated omission when the broker stalls.
func (p *producer) nextBody() ([]byte, error) {
	if p.pacer == nil {
		return p.bodies.next(time.Now()), nil
	}
	p.due = p.due.Add(time.Duration(float64(time.Second) / p.lane.o.Rate))
	err := p.pacer.waitUntil(p.due)
	return p.bodies.next(p.due), err
}

// put writes a message, and waits until the window allows another.
func (p *producer) put(body []byte) error {
	if p.lane.o.Window == 0 {
		return p.send(body)
	}
	p.open++
	if err := p.request(body); err != nil {
		return err
	}
	return p.confirmAllBut(p.lane.o.Window - 1)
}

func (p *producer) confirmAllBut(n int) error {
	for ; p.open > n; p.open-- {
		if err := p.confirmation(); err != nil {
			return err
		}
	}
	return nil
}

func (p *producer) finish() error {
	if err := p.flush(); err != nil {
		return err
	}
	return p.confirmAllBut(0)
}
