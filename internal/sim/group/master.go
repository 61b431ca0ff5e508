package group

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/internal/store/record"
	"hopwire/internal/store/replicated/member"
)

// Master is the store of a member that has become master. Its user may set the callbacks.
type Master struct {
	// OnLease reports that the lease was extended.
	OnLease func()
	// OnEnd reports that the member has been deposed, or has stopped or crashed. No other callback
	// follows it.
	OnEnd func()

	p       *process
	encoder record.BatchEncoder
	ended   bool
}

func (s *Master) end() {
	if !s.ended {
		s.ended = true
		if s.OnEnd != nil {
			s.OnEnd()
		}
	}
}

// Machine returns the master's machine.
func (s *Master) Machine() *Machine { return s.p.m }

// Store returns the master's store, for reading.
func (s *Master) Store() *mem.Store { return s.p.m.disk.data.Store }

// Writes returns the number of Apply calls, of all masters, whose batches the store has.
func (s *Master) Writes() int { return readPrefix(s.p.m).writes }

// Leased reports whether the master may send anything to clients now.
func (s *Master) Leased() bool { return !s.ended && s.p.leased() }

// Paused reports whether the master's process is frozen.
func (s *Master) Paused() bool { return s.p.m.paused }

// Space returns the space of the store, which is also full if no majority has room.
func (s *Master) Space() store.Space {
	space := s.p.Space()
	space.Full, space.Unavailable = space.Full || s.p.status.NoRoom, s.p.status.Problem.Text
	return space
}

// Damage makes the master give up, because a read has found damage.
func (s *Master) Damage(why error) {
	s.p.lease = member.Lease{}
	s.p.post(func() { s.p.member.Damage(why) })
}

// Apply replicates a batch, and calls done when a majority has synced it and the master has written
// it, or with a Limit error if the disk is too full. The other writes to the store wait meanwhile.
func (s *Master) Apply(b *store.Batch, done func(error)) {
	p := s.p
	finish := func(err error) {
		p.writes.release()
		if !s.ended && !p.failed {
			done(err)
		}
	}
	p.writes.do(func() {
		p.post(func() {
			switch space := p.Space(); {
			case p.failed || s.ended:
				finish(nil)
			case b.Puts() && space.FreeBytes >= 0 && space.FreeBytes < space.ReserveBytes/2:
				finish(message.Errorf(message.Limit, "the disk is full"))
			default:
				s.replicate(s.encoder.Encode([]*store.Batch{b}), finish)
			}
		})
	})
}

func (s *Master) replicate(payload []byte, finish func(error)) {
	p, g := s.p, s.p.m.g
	h := g.historyOf(p.written)
	if g.opt.Fault == ConfirmsAtOnce {
		h.confirmed = max(h.confirmed, s.Writes()+1)
	}
	p.member.Propose(payload, func(state member.State, err error) {
		if err != nil {
			p.failed = true
			finish(err)
			return
		}
		g.checkMajority(state, p.written)
		p.onDisk(&p.m.StoreStalls, writeTime, func() {
			p.apply([][]byte{payload}, state)
			h.confirmed = max(h.confirmed, s.Writes())
			g.stats.Confirmed++
			finish(nil)
		})
	})
}

// Change changes the members. done is not called if the machine crashes first.
func (s *Master) Change(kind member.ChangeKind, address string, done func(error)) {
	s.p.m.trace("changes the members: %s %s", kind, address)
	s.p.post(func() { s.p.member.Change(kind, address, done) })
}

// HandOver makes the master a slave, in favour of a member, or of any if address is "". done gets
// the successor's address, or the reason why the master stays.
func (s *Master) HandOver(address string, done func(string, error)) {
	s.p.post(func() {
		successor, err := s.p.member.Prefer(address, "")
		if err == nil {
			s.p.end(errStopped)
		}
		done(successor, err)
	})
}
