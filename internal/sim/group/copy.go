package group

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/store/replicated/member"
)

// transfer is one copy of a store on its way to another member.
type transfer struct {
	from, to *process
	offer    []byte
	done     func(error)
	arriving bool // the recipient has accepted it, and does not have all of it yet
	over     bool
}

var (
	errBroken  = errors.New("the connection is broken")
	errRefused = errors.New("the member has refused the copy")
)

// copyTime is the longest time that the content of a store is in transit.
const copyTime = 300 * time.Millisecond

// SendSnapshot implements member.Host.
func (p *process) SendSnapshot(to string, offer []byte, done func(error)) {
	p.m.trace("offers a copy to %s", to)
	t := &transfer{from: p, offer: offer, done: done}
	if m := p.m.g.Machine(to); m != nil {
		t.to = m.process
	}
	t.watch()
	if !t.over {
		t.to.later(p.m.g.latency(), t.accept)
	}
}

// watch ends the transfer when its connection breaks.
func (t *transfer) watch() {
	switch {
	case t.over:
	case t.to == nil || t.to.dead || t.from.dead || t.from.m.Link(t.to.m).Cut ||
		t.to.m.Link(t.from.m).Cut || t.from.m.Link(t.to.m).DropsLarge:
		t.end(errBroken)
	default:
		t.from.m.g.clock.After(copyTime/4, t.watch)
	}
}

func (t *transfer) end(err error) {
	if t.arriving {
		t.arriving, t.to.receiving = false, false
	}
	if !t.over {
		t.over = true
		t.from.later(t.from.m.g.latency(), func() { t.done(err) })
	}
}

func (t *transfer) accept() {
	if t.over || t.to.receiving || !t.to.member.WantsSnapshot(t.from.m.Address, t.offer) {
		t.end(errRefused)
		return
	}
	t.arriving, t.to.receiving = true, true
	// A disk store's snapshot waits while the master waits for a commit.
	t.from.later(t.from.m.g.latency(), func() { t.from.whileLocked(t.send) })
}

func (t *transfer) send() {
	var content bytes.Buffer
	if err := t.from.export(&content); err != nil {
		t.end(err)
		return
	}
	t.to.later(t.from.m.g.within(copyTime), func() {
		if !t.over {
			t.receive(&content)
		}
	})
}

func (t *transfer) receive(content io.Reader) {
	p, copied := t.to, newVolume()
	// The import reuses its batches, so it needs a store that does not keep them.
	err := backup.Replicas{}.Import(context.Background(), content, syncing{copied.Store})
	state, stateErr := member.ReadState(copied)
	if err = errors.Join(err, stateErr); err != nil {
		p.m.g.violate("%s cannot read a copy: %v", p.m.Address, err)
		t.end(err)
		return
	}
	t.arriving, p.incoming = false, copied
	p.member.Restore(t.from.m.Address, t.offer, state, func() {
		p.receiving, p.incoming = false, volume{}
		t.end(nil)
	})
}

// export writes the content of the store, and reports damage to the member.
func (p *process) export(w io.Writer) error {
	err := backup.Replicas{}.Export(context.Background(), w, p.m.disk.data)
	if message.KindOf(err) == message.Corrupt {
		p.post(func() { p.member.Damage(err) })
	}
	return err
}

// Install implements member.Host.
func (p *process) Install(done func()) {
	p.onWorker(func() {
		d := p.m.disk
		d.data, d.rotten = p.incoming.reopened(0), false
		p.written, _ = member.ReadState(d.data) // receive has read it
		p.m.trace("installs a copy at index %d", p.written.Index)
		p.m.g.extendHistory(p.m, nil, p.written)
		p.m.g.stats.Copies++
	}, true, done)
}
