package ageing

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"

	"hopwire/client"
)

// ledger awaits each message of one sender, batch by batch. Unlike the ledger of hopwire verify, it
// keeps nothing of a batch that has arrived.
type ledger struct {
	load   *load
	sender uint64

	mu      sync.Mutex
	first   uint64 // the sequence number of the batch's first message
	arrived []bool
	missing int
	done    chan struct{}
}

// A body begins with its sender and its sequence number.
const (
	headBytes  = 16
	smallBytes = 200
	largeBytes = 1 << 20
)

// noise is the rest of a body. It does not compress.
var noise = func() []byte {
	b := make([]byte, largeBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	return b
}()

func (l *load) newLedger() *ledger { return &ledger{load: l, sender: l.numbers.Add(1)} }

// expect begins a batch of n messages.
func (l *ledger) expect(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first += uint64(len(l.arrived))
	l.arrived = make([]bool, n)
	l.missing = n
	l.done = make(chan struct{})
}

// body returns the body of the batch's message i.
func (l *ledger) body(i, size int) []byte {
	from := rand.IntN(len(noise) - size + 1)
	b := slices.Clone(noise[from : from+size])
	binary.BigEndian.PutUint64(b, l.sender)
	binary.BigEndian.PutUint64(b[8:], l.first+uint64(i))
	return b
}

// handle is a client.Handler.
func (l *ledger) handle(_ context.Context, m *client.Message) error {
	content, _ := m.Body() // one that cannot be read stays missing
	body, _ := content.([]byte)
	l.arrive(body)
	return nil
}

// arrive notes a message. After a fault it may have arrived before, also in an earlier visit.
func (l *ledger) arrive(body []byte) {
	if len(body) < headBytes {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := binary.BigEndian.Uint64(body[8:]) - l.first
	inBatch := binary.BigEndian.Uint64(body) == l.sender && i < uint64(len(l.arrived))
	if !inBatch || l.arrived[i] {
		l.load.repeated.Add(1)
		return
	}
	l.arrived[i] = true
	l.load.messages.Add(1)
	l.missing--
	if l.missing == 0 {
		close(l.done)
	}
}

// await waits for the whole batch.
func (l *ledger) await(v *visit) {
	v.Helper()
	select {
	case <-l.done:
	case <-v.ctx.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		v.Fatalf("%d of %d messages have not arrived, first number %d", l.missing, len(l.arrived),
			slices.Index(l.arrived, false))
	}
}
