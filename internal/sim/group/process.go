package group

import (
	"cmp"
	"errors"
	"io"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
	"hopwire/internal/store/replicated/member"
)

// process is one run of a member, in which it is master at most once. It implements member.Host.
type process struct {
	env
	member *member.Member
	master *Master // nil unless it has become that
	status *member.Status
	lease  member.Lease

	arrivals map[connection]time.Duration // of the last packet that it has sent on each
	packets  map[string]packetCount       // by recipient

	worker  serial       // runs Write and Install, with their syncs
	writes  serial       // to the store, including the master's wait for its commit
	written member.State // that the store has
	failed  bool         // the store must be reopened before it is written again

	receiving bool   // a copy of the store
	incoming  volume // that copy
	damage    error  // is marked on the disk when the process ends cleanly
	cause     error  // why it is ending, or nil
}

var (
	errStopped = errors.New("it is stopped")
	errRebuild = errors.New("it rebuilds itself")
)

// open starts a member on the machine's disk.
func (m *Machine) open() {
	if !m.on || m.process != nil {
		return
	}
	p := &process{m: m, began: m.uptime(), arrivals: map[connection]time.Duration{},
		packets: map[string]packetCount{}}
	o := member.Options{Address: m.Address, Voters: m.Voters, Learners: m.Learners, Weight: m.Weight,
		Tuning: m.g.opt.Tuning, Version: m.Version}
	o.Tuning.ElectionTimeout = cmp.Or(m.ElectionTimeout, o.Tuning.ElectionTimeout)
	err := p.open(o)
	if message.KindOf(err) == message.Corrupt {
		o.Damage = err
		p.member, err = member.New(&p.env, p, o)
	}
	m.trace("starts at index %d, damage: %v", p.written.Index, o.Damage)
	if err != nil {
		m.g.violate("%s cannot start: %v", m.Address, err)
		return
	}
	m.process, p.onEnd = p, p.member.EndIteration
	p.later(scrubPeriod, p.scrub)
}

func (p *process) open(o member.Options) (err error) {
	d := p.m.disk
	if d.mark != nil {
		return d.mark
	}
	p.m.g.noteSynced(p.m)
	o.Superseded = d.superseded
	o.Log = &logStore{volume: &d.log, p: p}
	o.State, err = member.ReadState(d.data)
	if err == nil && o.State.Group == nil {
		o.HasData, err = member.HasData(d.data)
	}
	if err == nil {
		p.written = o.State
		p.member, err = member.New(&p.env, p, o)
	}
	return err
}

// scrubPeriod is much shorter than a real member's, so that a run finds all damage.
const scrubPeriod = 3 * time.Second

func (p *process) scrub() {
	if p.m.disk.rotten {
		_ = p.export(io.Discard) // it reports damage
	}
	p.later(scrubPeriod, p.scrub)
}

// end makes the member leave, and then starts another. Only the first call has an effect.
func (p *process) end(cause error) {
	if p.cause != nil {
		return
	}
	p.m.trace("ends: %v", cause)
	p.cause, p.lease = cause, member.Lease{}
	var delay time.Duration
	if p.master != nil {
		p.master.end()
		delay = p.m.g.within(50 * time.Millisecond) // its broker stops first
	}
	p.later(delay, func() { p.member.Leave(func() { p.post(p.close) }) })
}

func (p *process) close() {
	m := p.m
	if p.damage != nil {
		m.disk.mark = message.Errorf(message.Corrupt, "%v", p.damage)
	}
	p.exit(len(m.disk.data.unsynced), len(m.disk.log.unsynced))
	if errors.Is(p.cause, errRebuild) {
		m.disk = newDisk()
		m.g.stats.Rebuilds++
	}
	m.g.clock.After(m.g.within(50*time.Millisecond), m.open)
}

// exit ends the process. So many of the unsynced writes to its store and to its log survive.
func (p *process) exit(dataWrites, logWrites int) {
	d := p.m.disk
	p.dead, p.ready, p.lease, p.m.process = true, nil, member.Lease{}, nil
	if p.master != nil {
		p.master.end()
	}
	d.data, d.log = d.data.reopened(dataWrites), d.log.reopened(logWrites)
}

// onWorker runs a write after the earlier ones, and then done. With sync, it is durable by then.
// The master goes on writing during that sync, which does not cover those later writes.
func (p *process) onWorker(write func(), sync bool, done func()) {
	finish := func() {
		p.post(done)
		p.worker.release()
	}
	p.worker.do(func() {
		p.whileLocked(func() {
			if p.failed {
				p.worker.release()
				return
			}
			write()
			if !sync {
				finish()
				return
			}
			covered := len(p.m.disk.data.unsynced)
			p.onDisk(&p.m.StoreStalls, p.syncTime(), func() {
				p.m.disk.data.syncFirst(covered)
				finish()
			})
		})
	})
}

// whileLocked runs f between two writes to the store.
func (p *process) whileLocked(f func()) {
	p.writes.do(func() {
		p.onDisk(&p.m.StoreStalls, writeTime+p.m.Slow, func() {
			f()
			p.writes.release()
		})
	})
}

// Write implements member.Host.
func (p *process) Write(committed []member.Payload, s member.State, sync bool, done func()) {
	var payloads [][]byte
	for _, payload := range committed {
		payloads = append(payloads, payload.Bytes())
	}
	p.onWorker(func() {
		if s.Index > p.written.Index {
			p.apply(payloads, s)
		} else if len(payloads) > 0 {
			p.m.g.violate("%s writes up to index %d again", p.m.Address, s.Index)
		}
	}, sync, done)
}

// apply writes committed payloads atomically with a state.
func (p *process) apply(payloads [][]byte, s member.State) {
	g, data := p.m.g, &p.m.disk.data
	var batches []*store.Batch
	var err error
	for i := 0; err == nil && i < len(payloads); i++ {
		batches, err = record.DecodeBatches(batches, payloads[i])
	}
	batches = append(batches, g.extendHistory(p.m, payloads, s))
	if g.opt.Fault == PositionApart {
		err, batches = errors.Join(err, data.write(batches...)), nil
	}
	if err = errors.Join(err, data.write(append(batches, s.Batch(p.written))...)); err != nil {
		g.violate("%s cannot apply the entries up to %d: %v", p.m.Address, s.Index, err)
	}
	p.written = s
}

// Space implements member.Host.
func (p *process) Space() store.Space { return p.m.Space() }

var errUnreadable = errors.New("input/output error")

// Reads implements member.Host.
func (p *process) Reads() member.Reads {
	reads := member.Reads{IsRunning: p.m.ReadsStall && p.master != nil}
	if p.m.ReadsFail {
		reads.Err = errUnreadable
	}
	return reads
}

// Readiness implements member.Host.
func (p *process) Readiness() *member.Readiness { return new(p.m.Readiness) }

// Lease implements member.Host.
func (p *process) Lease(until member.Lease) {
	p.lease = until
	p.m.g.checkLeases()
	if s := p.master; s != nil && s.OnLease != nil && s.Leased() {
		s.OnLease()
	}
}

func (p *process) leased() bool { return p.Mono() < p.lease.Mono && p.Wall() < p.lease.Wall }

// Status implements member.Host.
func (p *process) Status(s *member.Status) {
	if old := p.status; old == nil || old.Problem != s.Problem || old.Term != s.Term {
		p.m.trace("term %d, index %d: %s", s.Term, p.written.Index, s.Problem.Text)
	}
	p.status = s
	if s.HandOver.To != "" {
		p.end(errors.New(string(s.HandOver.Cause)))
	}
}

// Master implements member.Host.
func (p *process) Master() {
	g := p.m.g
	p.m.trace("is master at index %d", p.written.Index)
	if p.cause != nil {
		return
	}
	g.checkNewMaster(p.m)
	p.master = &Master{p: p}
	g.master = p.master
	g.stats.Masters++
	g.opt.OnMaster(p.master)
}

// Deposed implements member.Host.
func (p *process) Deposed(why error) { p.end(why) }

// Damaged implements member.Host.
func (p *process) Damaged(why error) { p.damage = why }

// Failed implements member.Host.
func (p *process) Failed(err error) {
	p.m.g.violate("%s fails: %v", p.m.Address, err)
	p.end(err)
}

// Rebuild implements member.Host.
func (p *process) Rebuild() { p.end(errRebuild) }
