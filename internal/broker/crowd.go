package broker

// What the store has no room for is tried again as a whole, and nobody can consume what a commit
// holds. So commits that fit one by one must not meet in a batch that never fits: on a disk that is
// nearly full they take turns.

// crowds reports whether the commit of sends has to wait until what is on its way is durable.
func (b *Broker) crowds(sends []*arrival) bool {
	if b.journal.undurable < pieceBytes {
		return false
	}
	var bytes int64
	for _, a := range sends {
		bytes += a.records() * a.m.Size()
	}
	return bytes > 0 && b.diskLacks(bytes)
}

// records is how often a send is stored: once for each member of a composite that stores it.
func (a *arrival) records() (n int64) {
	b := a.b
	if !a.m.Persistent || !b.opt.Persistent {
		return 0
	}
	for _, name := range b.places(a.wire) {
		if b.storesAt(name) {
			n++
		}
	}
	return n
}

// commitBytes is what diskLacks is asked for with one more send written ahead.
func (a *arrival) commitBytes() int64 {
	b, tx, size := a.b, a.tx, a.m.Size()
	unwritten, records := tx.bytes, max(1, a.records())
	if o := tx.overflow; o != nil {
		unwritten += o.bytes
		records = max(records, o.records)
	}
	twice := max(pieceBytes, size) // what is written again before its first record goes
	if tx.branch != nil {
		twice = max(twice, tx.bytes)
	}
	// What comes in other batches is not in a log at the same time, and so takes half the room.
	others := b.openBytes - unwritten + b.copiesBytes
	return records*(unwritten+size+twice) + others/2
}

// expectCopies counts what the commit stores of a send beyond the one record that it has before.
func (o *overflow) expectCopies(a *arrival) {
	n := a.records()
	bytes := max(0, n-1) * a.m.Size()
	o.records = max(o.records, n)
	o.copiesBytes += bytes
	o.b.copiesBytes += bytes
}

// expectNothing gives back the room that was kept for the commit.
func (o *overflow) expectNothing() {
	o.expect(-o.unstoredBytes)
	o.b.copiesBytes -= o.copiesBytes
	o.copiesBytes = 0
}
