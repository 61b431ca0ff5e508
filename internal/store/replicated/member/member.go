package member

import (
	"errors"
	"math"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
	"hopwire/internal/store/replicated/raftlog"
)

// Member is one member of a replicated store. Its methods are called on the loop, and
// EndIteration at the end of each iteration.
type Member struct {
	env  loop.Env
	host Host
	opts Options

	id     uint64
	log    *raftlog.Log
	raft   *raft.RawNode // nil while the member has no durable id, or if it is damaged or superseded
	reader Reader        // its State has been handed to the host, which may still be writing it
	peers  map[string]*peer
	tooOld map[string]string // the versions of the members that are shut out, by address

	election   election
	leadership *leadership // nil unless raft leads
	writes     writes
	snapshots  snapshots
	disk       diskWatch
	work       work
	catchUp    catchUp
	difference difference
	handOver   HandOver // set for good
	started    time.Duration
	// currentAt has, for this member and the others, a time at which it had all confirmed writes.
	currentAt map[string]time.Duration
	// cutSince has the links that are cut, with the time by the clock of work.
	cutSince map[[2]string]time.Duration

	// faultHandOvers are those by a master that could still write; see checkProgress.
	faultHandOvers    handOverSeries
	handsOverForFault bool

	master   bool      // Host.Master has been called
	stoodBy  bool      // a Status has had StandsBy
	deposed  error     // set for good when it has given up
	proposal *proposal // at most one is in flight
	request  *request  // an operator's change that is under way
	left     func()    // see Leave

	preferred string // see Prefer
	// confirmedTerm is the last term in which the member may have confirmed entries to a leader.
	confirmedTerm uint64
	// probing means that a heartbeat was answered in this iteration; see send.
	probing bool
}

// New starts a member. It returns a Corrupt error if the log and the store do not belong together.
func New(env loop.Env, host Host, o Options) (*Member, error) {
	o.Tuning = o.Tuning.WithDefaults()
	m := &Member{env: env, host: host, opts: o, peers: map[string]*peer{},
		tooOld: map[string]string{}}
	m.snapshots.sending = map[uint64]bool{}
	m.holdVote(o.Tuning.StartWait)
	m.started = env.Mono()
	m.currentAt = map[string]time.Duration{}
	m.cutSince = map[[2]string]time.Duration{}
	for address, behind := range o.Behind {
		m.currentAt[address] = m.started - behind
	}
	if o.Damage == nil {
		if err := m.openLog(); err != nil {
			return nil, err
		}
	}
	env.Soon(m.tick)
	return m, nil
}

func (m *Member) openLog() (err error) {
	if m.log, err = raftlog.Open(timedLog{m.opts.Log, m.env, &m.disk.meter}); err != nil {
		return err
	}
	state := m.opts.State
	id, address := m.log.Identity()
	_, err = m.log.Term(state.Index)
	switch {
	case id == 0 && state.Group != nil:
		return message.Errorf(message.Corrupt, "its log is missing")
	case errors.Is(err, raft.ErrCompacted):
		return message.Errorf(message.Corrupt, "its store is empty or older than its log")
	case state.Group != nil && address != m.opts.Address:
		return message.Errorf(message.IllegalState, "it belongs to the member %s, but this broker is"+
			" %s: correct bind or advertise, or use an empty directory", address, m.opts.Address)
	case id == 0 || address != m.opts.Address:
		m.log.SetIdentity(m.newID(), m.opts.Address)
	}
	m.reader = Reader{State: state}
	if m.successorAddress() == "" {
		m.startRaft(state)
	} else {
		m.log.Seal() // 0.6.0 did not seal the log, and a crash may have lost the write
	}
	return nil
}

// newID returns a random id that is neither 0 nor one of raft's own.
func (m *Member) newID() uint64 { return m.env.Rand()>>1 | 1 }

// startRaft starts raft on a store that has this state, as soon as the log is durable.
func (m *Member) startRaft(state State) {
	m.raft, m.reader, m.writes.synced = nil, Reader{State: state}, 0
	// The store is ahead of the log after a snapshot or a founding, and ahead of the commit index
	// because that is not synced.
	term, err := m.log.Term(state.Index)
	if err != nil || term != state.Term {
		m.log.Reset(state.Index, state.Term)
	}
	hard := m.log.HardState()
	term, vote := hard.GetTerm(), hard.GetVote()
	if term < state.Term {
		term, vote = state.Term, raft.None
	}
	m.confirmedTerm = term
	m.log.SetHardState(term, vote, max(hard.GetCommit(), state.Index))
	m.log.Sync(func() {
		if m.successorAddress() != "" {
			return
		}
		m.id, _ = m.log.Identity()
		var err error
		if m.raft, err = raft.NewRawNode(m.raftConfig()); err != nil {
			m.host.Failed(err)
		}
	})
}

// Limits of the entries that are on their way to one member, and to the store.
const (
	inflightPackets = 256
	inflightBytes   = 16 << 20
	applyBytes      = 2 << 20
)

func (m *Member) raftConfig() *raft.Config {
	t := m.opts.Tuning
	const heartbeatTicks = 3 // the lease sends one at each tick as soon as the term has an entry
	return &raft.Config{ID: m.id, Storage: storage{m.log, &m.reader.State},
		Applied:      m.reader.State.Index,
		ElectionTick: max(heartbeatTicks+1, int(t.ElectionTimeout/t.Tick)), HeartbeatTick: heartbeatTicks,
		MaxSizePerMsg: uint64(t.FragmentBytes), MaxCommittedSizePerReady: applyBytes,
		MaxInflightMsgs: inflightPackets, MaxInflightBytes: inflightBytes,
		AsyncStorageWrites: true, CheckQuorum: true, PreVote: true, ReadOnlyOption: raft.ReadOnlySafe,
		DisableProposalForwarding: true, StepDownOnRemoval: true,
		Logger: quiet{}}
}

// storage implements raft.Storage.
type storage struct {
	*raftlog.Log
	state *State
}

// InitialState implements raft.Storage.
func (s storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return s.HardState(), s.state.Group.confState(), nil
}

// Snapshot implements raft.Storage. The content is copied by the host.
func (s storage) Snapshot() (*pb.Snapshot, error) { return s.state.snapshot(), nil }

func (m *Member) group() *Group { return m.reader.State.Group }

func (m *Member) tick() {
	m.env.After(m.opts.Tuning.Tick, m.tick)
	m.watchWork()
	m.withRaft(func() {
		m.noteRole()
		switch {
		case m.deposed != nil:
		case m.group() == nil:
			m.found()
		case m.leadership != nil:
			m.lead()
		default:
			m.campaign()
		}
	})
	m.withRaft(m.syncStore)
	m.sendReports()
	m.host.Status(m.status())
}

// withRaft calls f if raft is running. Raft panics if it cannot read the log.
func (m *Member) withRaft(f func()) {
	if m.raft == nil {
		return
	}
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case error:
			if !errors.Is(cause, raftlog.ErrUnreadable) {
				panic(cause)
			}
			m.distrustLog(cause)
		default:
			panic(cause)
		}
	}()
	f()
}

// distrustLog stops raft for good.
func (m *Member) distrustLog(why error) {
	m.raft, m.leadership = nil, nil
	m.Damage(why)
}

// Damage reports that the store has damage. The member gives up, so that the damage is not taken
// for the group's content.
func (m *Member) Damage(why error) {
	if m.opts.Damage == nil {
		m.opts.Damage = why
		m.host.Damaged(why)
		m.depose(why)
	}
}

// step passes messages to raft, which ignores those of members that it does not know.
func (m *Member) step(list ...*pb.Message) {
	m.withRaft(func() {
		for _, msg := range list {
			_ = m.raft.Step(msg)
		}
	})
}

// EndIteration does what raft has decided.
func (m *Member) EndIteration() {
	m.withRaft(func() {
		for m.raft != nil && m.raft.HasReady() {
			ready := m.raft.Ready()
			m.noteRole() // first, because a lease must end before a vote leaves
			m.extendLease(ready.ReadStates)
			for _, msg := range ready.Messages {
				m.dispatch(msg)
			}
			m.becomeMaster()
		}
	})
	m.probing = false
	m.continueProposal()
	m.finishLeaving()
}

func (m *Member) dispatch(msg *pb.Message) {
	switch {
	case m.raft == nil:
	case msg.GetTo() == raft.LocalAppendThread:
		m.append(msg)
	case msg.GetTo() == raft.LocalApplyThread:
		m.apply(msg)
	case msg.GetTo() == m.id:
		m.step(msg)
	case msg.GetType() == pb.MsgSnap:
		m.sendSnapshot(msg)
	default:
		m.send(msg)
	}
}

// never is an index that no log reaches.
const never = math.MaxUint64

// times returns a multiple of the election timeout.
func (m *Member) times(factor float64) time.Duration {
	return time.Duration(factor * float64(m.opts.Tuning.ElectionTimeout))
}
