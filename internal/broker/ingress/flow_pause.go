package ingress

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
)

// PauseBytes is the size of a client's waiting sends at which its connection is no longer read.
const PauseBytes = 16 << 20

// If a client sends faster than the disk writes and nobody consumes, its messages are better off in
// its socket than in the broker's memory. A client that has filled the next batch is therefore not
// read until the store has answered the current one. Nothing is blocked, refused or logged for
// this.
const (
	// IntakeBytes fill a batch. This is less than half a memtable, above which the store is slower.
	IntakeBytes = 6 << 20
	// intakeBytesPerConnection is what each connection may add to a batch, however full that is.
	intakeBytesPerConnection = 256 << 10
)

// intake counts the bytes stored for queues without consumers since the store's last answer.
type intake struct {
	batch int64 // the value of Journal.Batches to which bytes belongs
	bytes int64
}

func (n *intake) since(batch int64) int64 {
	if n.batch != batch {
		return 0
	}
	return n.bytes
}

func (n *intake) add(batch, size int64) { *n = intake{batch, n.since(batch) + size} }

// countIntake counts an admitted send. A sender that wants an error when space runs out is not
// paused, so that it gets that error.
func (in *Ingress) countIntake(d *dest.Destination, s *Send, k class) {
	unconsumed := k == stored|job || k == stored && d.Queue != nil && len(d.Queue.Cursors()) == 0
	if !unconsumed || s.sender == nil ||
		in.failsIfNoSpace(d) || in.cfg.FailAfter > 0 || d.Policy.Memory.SendFailIfNoSpaceAfter > 0 {
		return
	}
	batch, size := in.journal.Batches(), s.Message.Size()
	in.flow.intake.add(batch, size)
	s.sender.intake.add(batch, size)
	if s.sender.outrunsDisk() {
		s.sender.UpdatePause()
	}
}

func (sd *Sender) outrunsDisk() bool {
	in := sd.in
	batch := in.journal.Batches()
	return in.journal.Busy() && in.flow.intake.since(batch) >= IntakeBytes>>in.rt.Shrink &&
		sd.intake.since(batch) >= intakeBytesPerConnection
}

// ShouldPause reports whether the next UpdatePause will stop reading from the connection.
func (sd *Sender) ShouldPause() bool {
	in := sd.in
	if sd.conn.Closed || sd.conn.IsBridge {
		return false
	}
	if sd.waitingBytes < PauseBytes>>in.rt.Shrink {
		return sd.outrunsDisk()
	}
	// A slow disk and a read finish without the client's help.
	if in.journal.Backlogged() && !in.journal.Holding() || sd.awaitsLoad() {
		return true
	}
	return !sd.mayFreeSpace()
}

// UpdatePause stops or resumes reading from the connection.
func (sd *Sender) UpdatePause() {
	out, ok := sd.conn.Out.(conn.Pauser)
	pause := sd.ShouldPause()
	if !ok || pause == sd.paused {
		return
	}
	sd.paused = pause
	out.Hold(pause)
	if f := &sd.in.flow; pause {
		f.paused = append(f.paused, sd)
	} else {
		lists.Remove(&f.paused, sd)
	}
}
