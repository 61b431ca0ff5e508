package member

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/progress"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/raftlog"
)

// A master hands over if its own disk is what its writes wait for. The measure is the time from the
// commit of an entry by the others to the end of the master's own sync, which another master would
// save. That time is short if all disks are slow, and zero if the majority needs this disk.
const (
	// minDiskWait is the least wait of one write that counts. A hand-over disconnects all clients, so
	// it must gain more than the difference between two sound disks.
	minDiskWait = 50 * time.Millisecond
	// Writes are judged in periods of at least diskPeriod. The disk is slow in one if the waits were
	// three quarters of the writes' time. slowPeriods in a row are more than a single stall.
	diskPeriod  = 2 * time.Second
	slowPeriods = 4
	// minStreakWait is the least sum of the waits in those periods. On a nearly idle master each write
	// is a period of its own, and a few short waits cost less than a hand-over.
	minStreakWait = 3 * time.Second
)

// diskWatch is what a member knows of slow disks.
type diskWatch struct {
	meter progress.Meter // of its log; for the operator, and for choosing a successor

	periodEnd     time.Duration
	spent, waited time.Duration // by the writes of this period; and of that, for its own disk
	slowPeriods   int
	streakWait    time.Duration // the sum of waited over the slowPeriods

	handOvers handOverSeries // because of a slow disk
}

// diskWait is the time for which a proposal has waited for the master's own disk alone.
type diskWait struct {
	total time.Duration
	index uint64 // the committed entry that is awaited now, or 0
	since time.Duration
}

// noteCommitted records that a majority has the entries up to an index.
func (m *Member) noteCommitted(index uint64) {
	if m.proposal == nil || index <= m.writes.logged {
		return
	}
	w := &m.proposal.ownDisk
	if w.index == 0 {
		w.since = m.env.Mono()
	}
	w.index = index
}

// noteLogged records that the member's own log is durable up to an index.
func (m *Member) noteLogged(index uint64) {
	m.writes.logged = index
	if m.proposal == nil {
		return
	}
	if w := &m.proposal.ownDisk; w.index != 0 && index >= w.index {
		w.total += m.env.Mono() - w.since
		w.index = 0
	}
}

// judgeDisk takes a proposal that has been committed, and decides whether the master hands over.
func (m *Member) judgeDisk(p *proposal) {
	d, now := &m.disk, m.env.Mono()
	d.spent += now - p.began
	if p.ownDisk.total >= minDiskWait {
		d.waited += p.ownDisk.total
	}
	if now < d.periodEnd {
		return
	}
	if d.waited > 0 && 4*d.waited >= 3*d.spent {
		d.slowPeriods++
		d.streakWait += d.waited
	} else {
		d.slowPeriods = 0
		d.streakWait = 0
	}
	d.periodEnd = now + diskPeriod
	d.spent = 0
	d.waited = 0
	slow := d.slowPeriods >= slowPeriods && d.streakWait >= minStreakWait
	if slow && !d.handOvers.isPaused(now) && m.hasSoundSuccessor() && m.decideHandOver(SlowDisk) {
		d.handOvers.add(now, maxSlowHandOvers)
	}
}

// hasSoundSuccessor reports whether the successor has no fault that is worse than a slow disk.
func (m *Member) hasSoundSuccessor() bool {
	s, o := m.servingSuccessor(), m.outlook()
	return s != nil && o.handicapOf(s.Address) <= doubtful &&
		len(o.reportOf(s.Address).lostRoutes()) <= len(o.own.lostRoutes())
}

// timedLog is the storage of a log, with a meter on its writes.
type timedLog struct {
	raftlog.Store
	env   loop.Env
	meter *progress.Meter
}

// Commit implements raftlog.Store.
func (l timedLog) Commit(b *store.Batch, done func(error)) {
	write := l.meter.Begin(l.env.Mono(), b.Bytes)
	l.Store.Commit(b, func(err error) {
		l.meter.End(l.env.Mono(), write, nil)
		done(err)
	})
}
