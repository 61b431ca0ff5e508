package broker

import (
	"slices"

	"hopwire/internal/message"
	"hopwire/internal/plural"
)

// commit puts the seal into the open unit, and gives what is to run when that is durable. done runs
// behind the last piece, so that what the client sends next passes none.
func (o *overflow) commit(by *Connection, done func()) func() {
	o.seal, o.by, o.done = o.put(0, nil), by, done
	o.b.overflows = append(o.b.overflows, o)
	return func() {
		o.sealed = true
		o.goOn()
	}
}

// goOn takes the next piece to its destinations.
func (o *overflow) goOn() {
	b := o.b
	switch {
	case len(o.pieces) == 0:
		if !o.damaged {
			o.seal.branch.drop(b)
		}
		drop(&b.overflows, o)
		o.expect(-o.unstoredBytes)
		o.answer()
	case b.stopping():
		o.answerEarly()
	default:
		p := o.pieces[0]
		o.pieces = o.pieces[1:]
		p.readBack(func(sends []*arrival, err error) {
			switch {
			case err == nil:
				o.missing += p.branch.stored - int64(len(sends))
				o.deliver(p, sends)
			case message.KindOf(err) == message.Corrupt: // it was told
				p.release()
				o.damaged = true
				o.missing += p.branch.stored
				o.goOn()
			default: // the broker stops
				o.answerEarly()
			}
		})
	}
}

// deliver lets a piece take effect, when it is known what its destinations had before, and slow
// consumers have left memory for it.
func (o *overflow) deliver(p *transaction, sends []*arrival) {
	b := o.b
	if b.stopping() {
		o.answerEarly()
		return
	}
	again := func() { o.deliver(p, sends) }
	if !b.haveNumbers(sends, waiter{run: again}) {
		return
	}
	for _, a := range sends {
		d := b.find(firstOf(a.wire))
		if d == nil {
			continue
		}
		if at, reason := o.lacks(d, a.m); reason != "" {
			o.awaitMemory(at, reason, again)
			return
		}
	}
	if p.awaitsTurn(sends, again) {
		return
	}
	if restored := p.branch.again == nil; restored {
		sends = slices.DeleteFunc(sends, b.endedByRestart)
	}
	p.enact(sends, o.goOn)
}

// endedByRestart drops a send of before the broker's start that is not persistent.
func (b *Broker) endedByRestart(a *arrival) bool {
	if !a.m.Persistent {
		a.giveUp()
	}
	return !a.m.Persistent
}

// lacks tells what a message waits for, and where. Only a stored one does, at a topic, for
// consumers that are not durable: all else leaves memory, or was bounded when it was sent.
func (o *overflow) lacks(d *destination, m *message.Message) (*destination, message.Reason) {
	b := o.b
	if unbounded := b.isStored(d, m) || m.Persistent && o.logged[d.name]; !unbounded {
		return nil, ""
	}
	for _, name := range b.places(d.name) {
		if t := b.find(name); t != nil && t.queue == nil && t.usage.Used() > 0 {
			if reason := b.lacksAt(t, 0); reason != "" {
				return t, reason
			}
		}
	}
	return nil, ""
}

// awaitMemory has a piece tried again in a while, and shows at the topic that it waits.
func (o *overflow) awaitMemory(d *destination, reason message.Reason, again func()) {
	b := o.b
	if o.waited != d {
		o.waited = d
		b.countDropped(d, reason, 1)
		b.tell(Event{Kind: SendParked, Reason: reason, Dest: d.name, Text: "the commit of a large" +
			" transaction, including its later messages to any destination, is blocked until slow" +
			" consumers acknowledge or close"})
	}
	b.spool.again()
	b.eviction.next = b.eviction.target
	d.pieces++
	d.piecesLack = reason
	b.env.After(retryFirst, func() {
		d.pieces--
		again()
	})
}

// pieces counts the large commits that wait.
func (e *explainer) pieces() {
	if d := e.named; d.pieces > 0 && e.id == nil {
		e.row(d.piecesLack, "blocked commits of large transactions").Count += int64(d.pieces)
	}
}

// answerEarly answers a commit whose pieces a stop leaves to the next start, as soon as its client
// can send nothing more.
func (o *overflow) answerEarly() {
	if o.sealed && (o.by == nil || o.by.finished || o.by.closed) {
		o.answer()
	}
}

func (o *overflow) answer() {
	if done := o.done; done != nil {
		o.done = nil
		done()
	}
}

// partial is the error of a commit that took effect without some of its messages; else nil.
// Package client knows it by its first words.
func (tx *transaction) partial() error {
	if tx.overflow == nil || tx.overflow.missing == 0 {
		return nil
	}
	err := message.Errorf(message.Corrupt, "%s is committed in part: %s could not be read from the"+
		" store; see the broker's log for what to do", tx.id, plural.Of(tx.overflow.missing, "message"))
	if tx.id.XA {
		return xaError(xaMixed, "%s", err)
	}
	return err
}
