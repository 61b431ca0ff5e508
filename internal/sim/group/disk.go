package group

import (
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/replicated/raftlog"
)

// Disk is the directory of a member.
type Disk struct {
	data, log  volume
	mark       error // why it must not be trusted, or nil
	superseded member.Succession
	rotten     bool // data has damage that a scrub may find
}

func newDisk() *Disk { return &Disk{data: newVolume(), log: newVolume()} }

// volume is a store whose writes of several batches are atomic.
type volume struct {
	*mem.Store
	unsynced []int // the number of batches of each write that is not durable
}

func newVolume() volume { return volume{Store: mem.NewUnsynced()} }

func (v *volume) write(batches ...*store.Batch) error {
	v.unsynced = append(v.unsynced, len(batches))
	return v.ApplyCommitted(batches)
}

func (v *volume) sync() {
	v.Sync(v.Unsynced())
	v.unsynced = nil
}

// syncFirst makes so many of the unsynced writes durable.
func (v *volume) syncFirst(writes int) {
	v.Sync(v.batchesOf(writes))
	v.unsynced = v.unsynced[writes:]
}

// batchesOf returns the number of batches in so many of the unsynced writes.
func (v *volume) batchesOf(writes int) (batches int) {
	for _, n := range v.unsynced[:writes] {
		batches += n
	}
	return batches
}

// reopened returns the volume after a crash that so many of its unsynced writes survive.
func (v *volume) reopened(writes int) volume {
	return volume{Store: v.CrashClone(v.batchesOf(writes))}
}

// rot makes all messages that the volume has now unreadable.
func (v *volume) rot() {
	headers, _ := v.Headers() // it is open
	for _, h := range headers {
		v.Damage(h.ID, 0, h.Reserved)
	}
}

// Image returns a copy of the durable content of the machine's disk.
func (m *Machine) Image() *Disk {
	d := *m.disk
	d.data, d.log = d.data.reopened(0), d.log.reopened(0)
	return &d
}

// SetDisk crashes the machine and gives it another disk.
func (m *Machine) SetDisk(d *Disk) {
	m.Crash()
	m.trace("gets another disk")
	m.disk = d
}

// Preload gives a machine that has never run a store with content.
func (m *Machine) Preload(b *store.Batch) error {
	defer m.disk.data.sync()
	return m.disk.data.write(b)
}

// Harm is something that destroys a member's copy.
type Harm string

// The kinds of Harm. All but the last two also crash the machine.
const (
	Wipe       Harm = "wipe"
	LoseLog    Harm = "loseLog"
	LoseStore  Harm = "loseStore"
	Unopenable Harm = "unopenable" // the damage is found at the next start
	RotLog     Harm = "rotLog"     // it is found when an old entry is read
	RotStore   Harm = "rotStore"   // it is found by a read, a copy or the scrub
)

// Harms lists the kinds of Harm.
var Harms = []Harm{Wipe, LoseLog, LoseStore, Unopenable, RotLog, RotStore}

// Harm destroys the machine's copy. A group survives that for a minority of its voters at a time.
func (m *Machine) Harm(h Harm) {
	m.trace("its disk is harmed: %s", h)
	if h != RotLog && h != RotStore {
		m.Crash()
	}
	switch d := m.disk; h {
	case Wipe:
		m.disk = newDisk()
		if old, err := raftlog.Open(offlineLog{&d.log}); err == nil && m.g.opt.Fault == KeepsID {
			fresh, _ := raftlog.Open(offlineLog{&m.disk.log}) // it is empty
			fresh.SetIdentity(old.Identity())
			fresh.Sync(func() {})
		}
	case LoseLog:
		d.log = newVolume()
	case LoseStore:
		d.data = newVolume()
	case Unopenable:
		d.mark = message.Errorf(message.Corrupt, "a file is damaged")
	case RotLog:
		d.log.rot()
	case RotStore:
		d.data.rot()
		d.rotten = true
	}
}

// LogBytes returns the size of the entries in the member's log.
func (m *Machine) LogBytes() int64 { return m.disk.log.Space().UsedBytes }

// offlineLog is a raftlog.Store for a log whose member does not run.
type offlineLog struct{ *volume }

// Commit implements raftlog.Store.
func (l offlineLog) Commit(b *store.Batch, done func(error)) {
	err := l.write(b)
	l.sync()
	done(err)
}

// logStore is the raftlog.Store of a running member.
type logStore struct {
	*volume
	p      *process
	writes serial
}

// Commit implements raftlog.Store. A crash can hit a batch that is written but not synced.
func (l *logStore) Commit(b *store.Batch, done func(error)) {
	p, g := l.p, l.p.m.g
	g.stats.LargestLogWrite = max(g.stats.LargestLogWrite, b.Bytes)
	if g.opt.Fault == LogLies {
		p.post(func() { done(nil) })
	}
	l.writes.do(func() {
		p.onDisk(&p.m.LogStalls, writeTime, func() {
			if err := l.write(b); err != nil {
				g.violate("%s: its log refused a batch: %v", p.m.Address, err)
			}
			p.onDisk(&p.m.LogStalls, p.syncTime(), func() {
				l.sync()
				g.noteSynced(p.m)
				if g.opt.Fault != LogLies {
					done(nil)
				}
				l.writes.release()
			})
		})
	})
}

// writeTime is the time of a write that is not synced.
const writeTime = 100 * time.Microsecond

func (p *process) syncTime() time.Duration {
	return time.Millisecond + p.m.g.within(p.m.g.opt.DiskJitter) + p.m.Slow
}

// onDisk runs f on the loop after d, as soon as the disk does not stall.
func (p *process) onDisk(stalls *bool, d time.Duration, f func()) {
	p.later(d, func() {
		if *stalls {
			p.onDisk(stalls, 100*time.Millisecond, f)
			return
		}
		f()
	})
}

// serial runs jobs one at a time, in order. Each job calls release when it has ended.
type serial struct{ jobs []func() }

func (s *serial) do(job func()) {
	s.jobs = append(s.jobs, job)
	if len(s.jobs) == 1 {
		job()
	}
}

func (s *serial) release() {
	s.jobs = s.jobs[1:]
	if len(s.jobs) > 0 {
		s.jobs[0]()
	}
}

// syncing is a store that makes each write durable at once.
type syncing struct{ *mem.Store }

// Apply implements store.Store.
func (s syncing) Apply(batches []*store.Batch) error {
	defer s.Sync(len(batches))
	return s.Store.Apply(batches)
}
