package member

import (
	"encoding/binary"
	"errors"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// leadership is the state of one term in which the member leads.
type leadership struct {
	term  uint64
	lease Lease
	began time.Duration
	// yielded means that the leader has asked another member to take over; see yield.
	yielded bool
	// changed is the index of the term's first entry or of the last change of the group, and never
	// while that is not committed.
	changed    uint64
	lastCommit uint64 // the commit index at the previous tick

	outdoneFor time.Duration // for which another member would have done better
	fullFor    time.Duration // for which its disk has been full, and a majority's not
}

// A leader gives up after so many election timeouts.
const (
	copyTimeouts = 3 // for which a write has waited for a voter that needs a copy
	fullTimeouts = 5 // for which its disk has been full; compacting the log may free it
)

// lead is a leader's tick.
func (m *Member) lead() {
	m.raft.Tick()
	m.noteRole()
	if m.leadership == nil {
		return
	}
	m.requestLease()
	m.reconcile()
	m.leadership.lastCommit = m.raft.BasicStatus().GetCommit()
	m.checkSpace()
	m.checkCopies()
	m.checkProgress()
	m.considerHandOver()
	m.yield()
}

// requestLease asks a majority whether the member still leads. The request carries the lease that
// the answer grants.
func (m *Member) requestLease() {
	d := m.opts.Tuning.Promise * 9 / 10 // the members' clocks may run at different rates
	request := binary.BigEndian.AppendUint64(nil, uint64(m.env.Mono()+d))
	m.raft.ReadIndex(binary.BigEndian.AppendUint64(request, uint64(m.env.Wall()+d.Milliseconds())))
}

func (m *Member) extendLease(answers []raft.ReadState) {
	if len(answers) == 0 || m.leadership == nil || m.leadership.yielded || m.deposed != nil {
		return
	}
	request := answers[len(answers)-1].RequestCtx
	m.leadership.lease = Lease{Mono: time.Duration(binary.BigEndian.Uint64(request)),
		Wall: int64(binary.BigEndian.Uint64(request[8:]))}
	m.host.Lease(m.leadership.lease)
	m.becomeMaster()
	if m.master {
		m.currentAt[m.opts.Address] = m.env.Mono()
	}
}

func (m *Member) leased() bool {
	l := m.leadership
	return l != nil && m.deposed == nil && m.env.Mono() < l.lease.Mono && m.env.Wall() < l.lease.Wall
}

// noteChange records that the first entry of a term, or a change of the group, is committed.
func (m *Member) noteChange(e *pb.Entry) {
	if l := m.leadership; l != nil && e.GetTerm() == l.term {
		l.changed = e.GetIndex()
		m.env.Soon(func() { m.withRaft(m.reconcile) })
	}
}

// settled reports whether the member leads, and its store has the term's first entry, and so all
// earlier ones, and every change of the group that was proposed since.
func (m *Member) settled() bool {
	return m.leadership != nil && m.deposed == nil &&
		m.raft.BasicStatus().Applied >= m.leadership.changed
}

func (m *Member) becomeMaster() {
	if !m.master && m.leased() && m.settled() && m.group().Formed && !m.shouldYield() {
		m.master = true
		m.difference = difference{}
		m.currentAt[m.opts.Address] = m.env.Mono()
		m.host.Status(m.status())
		m.host.Master()
	}
}

// checkSpace makes a leader give up if its full disk holds up a group that could work without it.
func (m *Member) checkSpace() {
	l := m.leadership
	if !m.host.Space().Full || !m.othersHaveRoom() {
		l.fullFor = 0
		return
	}
	l.fullFor += m.opts.Tuning.Tick
	if l.fullFor >= m.times(fullTimeouts) && m.successor() != 0 {
		m.depose(errors.New("its disk is full, so another member takes over"))
	}
}

// checkCopies makes a master give up if its write needs a voter that first needs a copy. The store
// cannot be copied while a write waits for its commit, so each would wait for the other. The next
// leader sends the copy before it becomes master.
func (m *Member) checkCopies() {
	if m.proposal == nil || m.env.Mono()-m.proposal.progressed < m.times(copyTimeouts) {
		return
	}
	for _, s := range m.group().Seats {
		if m.snapshots.sending[s.Voter] {
			m.depose(errors.New("there is no majority until " + s.Address + " has a copy of the store"))
		}
	}
}

// depose ends the member's time as leader and master for good, and hands over if it can.
func (m *Member) depose(why error) {
	if m.deposed != nil {
		return
	}
	m.deposed = message.Errorf(message.Unavailable, "%w: %s", store.ErrLeaseLost, why.Error())
	m.host.Lease(Lease{})
	if p := m.proposal; p != nil {
		m.proposal = nil
		p.done(State{}, m.deposed)
	}
	m.finishRequest(errNotMaster)
	m.withRaft(func() {
		if id := m.successor(); id != 0 {
			m.raft.TransferLeader(id)
		}
	})
	m.sendReports() // so that a leader does not hand over to this member
	if m.left == nil {
		m.host.Deposed(m.deposed)
	}
}

// successor returns the voter to which a leader hands over, or 0 if there is none.
func (m *Member) successor() uint64 { return m.successorExcept("") }

func (m *Member) successorExcept(address string) uint64 {
	if m.leadership == nil {
		return 0
	}
	var best Seat
	for _, s := range m.group().Seats {
		p := m.liveVoter(s)
		switch {
		case p == nil || s.Address == address || !m.isReplicating(p):
		case s.Address == m.preferred:
			return p.ID
		case best.Voter == 0 || m.isBetterSuccessor(s, best):
			best = s
		}
	}
	return best.Voter
}

// isBetterSuccessor compares two seats with live voters.
func (m *Member) isBetterSuccessor(s, other Seat) bool {
	p, q, o := m.peers[s.Address], m.peers[other.Address], m.outlook()
	isStuck := func(s Seat) bool { return o.handicapOf(s.Address) >= cannotRead }
	switch {
	case p.isExpired() != q.isExpired():
		return q.isExpired()
	case s.Votes != other.Votes:
		return s.Votes
	case isStuck(s) != isStuck(other):
		return isStuck(other)
	case m.keepsUp(p) != m.keepsUp(q):
		return m.keepsUp(p)
	}
	return o.isPreferred(s.Address, other.Address)
}

// progress returns how far each member's log is known to match the leader's.
func (m *Member) progress() map[uint64]tracker.Progress {
	all := map[uint64]tracker.Progress{}
	m.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) { all[id] = p })
	return all
}

// isReplicating reports whether a member takes the leader's entries as they come.
func (m *Member) isReplicating(p *peer) bool {
	return m.progress()[p.ID].State == tracker.StateReplicate
}

// keepsUp reports whether a member has all that was committed a tick ago. A distant one never has
// under load, so it may be half an election timeout behind by its own measure.
func (m *Member) keepsUp(p *peer) bool {
	progress := m.progress()[p.ID]
	if progress.State != tracker.StateReplicate {
		return false
	}
	isClose := p.BehindMs != nil &&
		m.env.Mono()-p.heard+time.Duration(*p.BehindMs)*time.Millisecond < m.times(0.5)
	return isClose || progress.Match >= m.leadership.lastCommit
}

// Prefer chooses the member to which Leave hands over. If address is "", the master chooses any but
// the member except. It returns that member's address, or an error if it could not take over now.
func (m *Member) Prefer(address, except string) (string, error) {
	if !m.master || m.deposed != nil {
		return "", errNotMaster
	}
	m.preferred = ""
	if address == "" {
		address = m.group().addressOf(m.successorExcept(except))
	}
	switch s := m.group().seat(address); {
	case address == "" && m.successor() != 0:
		return "", refuse("only %s, which was asked, could take over; name it if you want that", except)
	case address == "":
		return "", refuse("no other voter is up to date; start one, or wait until it has caught up")
	case s == nil:
		return "", errNoMember(address)
	case address == m.opts.Address:
		return "", refuse("%s is the master already", address)
	case !s.Votes:
		return "", refuse("%s is a learner; promote it first, or see hopwire members switch", address)
	case m.liveVoter(*s) == nil || !m.keepsUp(m.peers[address]):
		return "", refuse("%s is not up to date; start it, or wait until it has caught up", address)
	case m.peers[address].isExpired():
		return "", refuse("the certificate of %s has expired; renew it first", address)
	}
	m.preferred = address
	return address, nil
}

// Leave prepares the member for being closed. A leader hands over, and calls done when its
// successor leads, or after an election timeout. A master first takes up to as long to finish a
// change of the group.
func (m *Member) Leave(done func()) { m.leaveAfterChange(m.env.Mono()+m.times(1), done) }

// changing reports whether a master's successor may not know that the last change of the group has
// ended. It would then need a majority of the old voters too, which may be none without the master.
func (m *Member) changing() bool {
	if !m.master || m.leadership == nil || m.deposed != nil {
		return false
	}
	next := m.peers[m.group().addressOf(m.successor())]
	return next != nil && (len(m.group().Outgoing) > 0 || next.Index < m.leadership.changed)
}

func (m *Member) leaveAfterChange(limit time.Duration, done func()) {
	if m.changing() && m.env.Mono() < limit {
		m.env.After(m.opts.Tuning.Tick, func() { m.leaveAfterChange(limit, done) })
		return
	}
	m.left = done
	m.depose(errors.New("the broker is stopping"))
	m.env.After(m.times(1), m.leaveNow)
	if m.raft == nil || m.raft.BasicStatus().LeadTransferee == raft.None {
		m.leaveNow()
	}
}

// finishLeaving ends Leave when another member leads.
func (m *Member) finishLeaving() {
	if m.left == nil {
		return
	}
	if m.raft == nil {
		m.leaveNow()
	} else if lead := m.raft.BasicStatus().Lead; lead != raft.None && lead != m.id {
		m.leaveNow()
	}
}

func (m *Member) leaveNow() {
	if done := m.left; done != nil {
		m.left = nil
		done()
	}
}
