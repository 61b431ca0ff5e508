package broker

import "hopwire/internal/store"

// wait is something to run when changes are durable: those of a unit, nil for none, those that have
// to do with some destinations, or all before.
type wait struct {
	f    func()
	unit *unit
	of   []store.DestID
	all  bool
}

// whenAllDurable runs f when everything collected so far is durable: at once when nothing is on its
// way.
func (j *journal) whenAllDurable(f func()) {
	if !j.collects() && !j.busy && j.held.empty() {
		f()
		return
	}
	j.now.waits = append(j.now.waits, wait{f: f, all: true})
}

// whenDurable is whenAllDurable for who depends on the open unit and on headers alone.
func (j *journal) whenDurable(f func()) { j.whenDurableWith(nil, f) }

// whenDurableWith is whenDurable and whenDurableOf in one wait. One within the other would wait for
// a second batch, behind those who came later.
func (j *journal) whenDurableWith(of []store.DestID, f func()) {
	if !j.collects() && !j.busy && !j.hold.has(of) {
		f()
		return
	}
	w := wait{f: f, of: of}
	if u := j.open; u != nil && len(u.ops) > 0 {
		w.unit = u
		u.named = u.named || len(of) > 0 // the wait may outlast it
	}
	j.now.waits = append(j.now.waits, w)
}

// whenDurableOf is whenAllDurable for who depends on what was put into some destinations, or came
// with that.
func (j *journal) whenDurableOf(of []store.DestID, f func()) {
	if !j.collects() && !j.busy && !j.hold.has(of) {
		f()
		return
	}
	j.now.waits = append(j.now.waits, wait{f: f, of: of})
}

// whenHandedOver runs f when everything collected so far was handed over, but for what is held.
func (j *journal) whenHandedOver(f func()) {
	if !j.collects() {
		f()
		return
	}
	j.reads = append(j.reads, f)
}
