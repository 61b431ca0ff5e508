package group

import (
	"fmt"
	"time"

	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
)

// Machine is the computer of one member. Its exported fields may be changed.
type Machine struct {
	Address string
	// Voters, Learners and Weight are its configuration, which it reads at each start.
	Voters, Learners []string
	Weight           int
	Version          string // of Hopwire, which it reports from its next start on
	// Slow is added to each write. A disk that stalls finishes none.
	Slow                   time.Duration
	LogStalls, StoreStalls bool
	// ReadsFail is noticed in each role, because of the scrub. Only a master notices ReadsStall.
	ReadsFail, ReadsStall bool
	// ElectionTimeout, if it is not 0, replaces that of the group from the next start on.
	ElectionTimeout time.Duration
	Readiness       member.Readiness

	g                 *Group
	disk              *Disk
	process           *process // nil while it is off, and for a moment between two runs
	on                bool
	links             map[*Machine]*Link
	capacity, reserve int64

	rate time.Duration // of its monotonic clock, in thousandths
	skew time.Duration // how far its wall clock is ahead

	paused, suspended bool
	suspendedAt       time.Duration
	slept             time.Duration // the time of all suspensions that have ended

	wasLimited bool // see HasLackedSpace
}

func (m *Machine) trace(format string, args ...any) {
	if trace := m.g.opt.Trace; trace != nil {
		trace(m.Address + ": " + fmt.Sprintf(format, args...))
	}
}

// Start switches the machine on.
func (m *Machine) Start() {
	m.on = true
	m.open()
}

// Crash switches the machine off. Its stores lose a random part of their unsynced writes.
func (m *Machine) Crash() {
	m.trace("crashes")
	m.on = false
	if p := m.process; p != nil {
		p.exit(m.g.rnd.IntN(len(m.disk.data.unsynced)+1), m.g.rnd.IntN(len(m.disk.log.unsynced)+1))
	}
	m.Resume()
}

// Stop switches the machine off cleanly. A leader hands over first.
func (m *Machine) Stop() {
	m.trace("stops")
	m.on = false
	if p := m.process; p != nil {
		p.post(func() { p.end(errStopped) })
	}
}

// Pause freezes the member until Resume. With suspend, its monotonic clock stands still too.
func (m *Machine) Pause(suspend bool) {
	if !m.paused && m.process != nil {
		m.trace("pauses, suspended: %v", suspend)
		m.paused, m.suspended, m.suspendedAt = true, suspend, m.g.clock.Now()
	}
}

// Resume ends a pause.
func (m *Machine) Resume() {
	if !m.paused {
		return
	}
	m.trace("resumes")
	if m.suspended {
		m.slept += m.g.clock.Now() - m.suspendedAt
	}
	m.paused, m.suspended = false, false
	if p := m.process; p != nil {
		p.schedule()
	}
}

// Skew sets how far the machine's wall clock is ahead.
func (m *Machine) Skew(d time.Duration) {
	m.trace("its clock jumps to %v ahead", d)
	m.skew = d
	m.g.checkLeases()
}

// uptime is the machine's monotonic clock.
func (m *Machine) uptime() time.Duration {
	now := m.g.clock.Now()
	if m.suspended {
		now = m.suspendedAt
	}
	return (now - m.slept) * m.rate / 1000
}

// SetCapacity limits the size of the store's messages; 0 is no limit. With less than reserve bytes
// free, the disk is full.
func (m *Machine) SetCapacity(capacity, reserve int64) {
	m.capacity, m.reserve = capacity, reserve
	m.wasLimited = m.wasLimited || capacity > 0
}

// HasLackedSpace reports whether the store has ever been given a limit.
func (m *Machine) HasLackedSpace() bool { return m.wasLimited }

// Space returns the size and the free space of the member's store.
func (m *Machine) Space() store.Space {
	s := store.Space{UsedBytes: m.disk.data.Space().UsedBytes, FreeBytes: -1}
	if m.capacity > 0 {
		s.FreeBytes, s.ReserveBytes = max(0, m.capacity-s.UsedBytes), m.reserve
		s.Full = s.FreeBytes < m.reserve
	}
	return s
}

// Status returns the member's last view of the group, or nil while it has none.
func (m *Machine) Status() *member.Status {
	if m.process == nil {
		return nil
	}
	return m.process.status
}

// Receive gives the member a packet, if it runs.
func (m *Machine) Receive(from string, packet []byte) {
	if p := m.process; p != nil {
		p.post(func() { p.member.Receive(from, packet) })
	}
}
