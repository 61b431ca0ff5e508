package broker

// What a client sends faster than the disk takes it, and nobody consumes, waits in its socket at no
// cost, and in the broker at that of memory. So one who fills the next batch is not read on until
// the store has answered the one before. Nothing is parked, refused or told for that.
const (
	// intakeBytes fill a batch: less than half a memtable, above which the store takes a slower way.
	intakeBytes = 6 << 20
	// intakeEachBytes is what each connection may add to a batch, however full that is.
	intakeEachBytes = 256 << 10
)

// intake is what was sent to the store, for queues without consumers, since its last answer.
type intake struct {
	answers int64 // journal.answers when bytes began at 0
	bytes   int64
}

func (n *intake) since(answers int64) int64 {
	if n.answers != answers {
		return 0
	}
	return n.bytes
}

func (n *intake) add(answers, size int64) { *n = intake{answers, n.since(answers) + size} }

// takeIn counts a send that has room. Who is to hear of a lack of it is read until there is one.
func (b *Broker) takeIn(d *destination, a *arrival, k class) {
	if k != stored || a.conn == nil || d.queue == nil || len(d.queue.Cursors()) > 0 ||
		b.failsForSpace(d) || b.opt.SendFailIfNoSpaceAfter > 0 ||
		d.policy.Memory.SendFailIfNoSpaceAfter > 0 {
		return
	}
	b.journal.intake.add(b.journal.answers, a.m.Size())
	a.conn.intake.add(b.journal.answers, a.m.Size())
	if a.conn.outruns() {
		a.conn.pace()
	}
}

// outruns reports whether the connection is to wait for the batch that is on its way.
func (c *Connection) outruns() bool {
	j := &c.b.journal
	return j.busy && j.intake.since(j.answers) >= intakeBytes>>c.b.opt.Shrink &&
		c.intake.since(j.answers) >= intakeEachBytes
}
