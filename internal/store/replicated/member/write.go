package member

import (
	"errors"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// writes is the state of a member's writes to its log and its store.
type writes struct {
	held     []*pb.Message // appends that wait for a snapshot to be installed
	synced   uint64        // the store is durable up to this index
	syncing  bool
	nextSync time.Duration
	logged   uint64 // the last entry of the last append that is durable
}

// fragmentWindow is how many fragments of a payload may be in raft without being committed. It
// limits the size of a write to the log, and what heartbeats find before them in the network.
const fragmentWindow = 4

// proposal is the master's payload that is not committed yet.
type proposal struct {
	rest        []byte // the part that raft has not got yet
	uncommitted int    // fragments that raft has
	scheduled   bool   // the next fragment is about to follow
	began       time.Duration
	progressed  time.Duration // when a fragment was last committed, or else began
	ownDisk     diskWait
	done        func(State, error)
}

// Propose replicates a payload, whose memory it keeps until it calls done. Only the master calls
// it, for one payload at a time. Once a majority has synced the payload, done gets the state that
// the host must write with it, before any later Write. An error wraps store.ErrLeaseLost, and the
// payload may then still be committed.
func (m *Member) Propose(payload []byte, done func(State, error)) {
	if m.deposed != nil {
		done(State{}, m.deposed)
		return
	}
	now := m.env.Mono()
	m.proposal = &proposal{rest: payload, began: now, progressed: now, done: done}
	m.withRaft(m.proposeFragment)
}

// proposeFragment gives raft the next fragment of the proposal.
func (m *Member) proposeFragment() {
	p := m.proposal
	e, rest := cutFragment(p.rest, m.opts.Tuning.FragmentBytes)
	p.rest = rest
	p.uncommitted++
	err := m.raft.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: new(m.id), Entries: []*pb.Entry{e}})
	if err != nil {
		m.depose(errReplaced)
	}
}

// withinPayload reports whether the log ends with a part of the proposal. No other entry may then
// be added, because a State is never within a payload.
func (m *Member) withinPayload() bool { return m.proposal != nil && len(m.proposal.rest) > 0 }

// continueProposal schedules the next fragment if the window has room. Each fragment has an
// iteration of its own, because it is copied for each member, and heartbeats must get in between.
func (m *Member) continueProposal() {
	p := m.proposal
	if !m.withinPayload() || p.scheduled || p.uncommitted >= fragmentWindow {
		return
	}
	p.scheduled = true
	m.env.Soon(func() {
		p.scheduled = false
		if m.proposal == p { // otherwise the member has been deposed
			m.withRaft(m.proposeFragment)
			m.withRaft(m.reconcile) // a change of the group may have waited for the last fragment
		}
	})
}

var errReplaced = errors.New("another member has been elected, or a majority cannot be reached")

// append writes to the log, and then releases the answers that depend on it.
func (m *Member) append(msg *pb.Message) {
	switch {
	case m.snapshots.installing:
		m.writes.held = append(m.writes.held, msg)
		return
	case msg.GetSnapshot() != nil:
		m.install(msg)
		return
	}
	m.appendNow(msg)
}

func (m *Member) appendNow(msg *pb.Message) {
	if msg.GetTerm() != 0 {
		m.log.SetHardState(msg.GetTerm(), msg.GetVote(), msg.GetCommit())
		m.noteCommitted(msg.GetCommit())
	}
	entries := msg.GetEntries()
	m.log.Append(entries)
	m.log.Sync(func() {
		if len(entries) > 0 {
			m.noteLogged(entries[len(entries)-1].GetIndex())
		}
		for _, response := range msg.GetResponses() {
			m.dispatch(response)
		}
	})
}

// apply passes committed entries to the store. A deposed member applies none: its broker may still
// be reading the store, which may also hold a batch that was never committed.
func (m *Member) apply(msg *pb.Message) {
	var payloads []Payload
	for _, e := range msg.GetEntries() {
		if m.deposed != nil {
			return
		}
		payload, change, err := m.reader.Next(e, m.master)
		switch {
		case message.KindOf(err) == message.Corrupt:
			m.Damage(err)
		case err != nil:
			m.host.Failed(err)
			m.depose(err)
		case change != nil:
			m.raft.ApplyConfChange(change)
			m.noteChange(e)
		case payload == nil && len(e.GetData()) == 0:
			m.noteChange(e)
		case payload != nil && m.master:
			p := m.proposal
			m.proposal = nil
			m.judgeDisk(p)
			p.done(m.reader.State, nil)
		case payload != nil:
			payloads = append(payloads, payload)
		case m.master: // more fragments of its proposal follow
			m.proposal.uncommitted--
			m.proposal.progressed = m.env.Mono()
		}
	}
	switch {
	case m.deposed != nil:
	case m.master:
		// Its host has written the payload. A Write would wait for the next proposal.
		m.step(msg.GetResponses()...)
	default:
		m.host.Write(payloads, m.reader.State, false, func() {
			m.step(msg.GetResponses()...)
			m.retryTakeOver()
		})
	}
}

// syncPeriod is the time between two syncs of the store.
const syncPeriod = time.Second

// syncStore makes the store durable once per syncPeriod, and compacts the log.
func (m *Member) syncStore() {
	w, state := &m.writes, m.reader.State
	if w.syncing || m.deposed != nil || m.env.Mono() < w.nextSync {
		return
	}
	w.nextSync = m.env.Mono() + syncPeriod
	if state.Index <= w.synced {
		m.compact()
		return
	}
	w.syncing = true
	m.host.Write(nil, state, true, func() {
		w.syncing, w.synced = false, state.Index
		m.withRaft(m.compact)
	})
}

// fullLogBytes is how much log a member with a full disk keeps for the others.
const fullLogBytes = 16 << 20

// compact deletes the entries that no member needs, and those beyond the limit. A slave keeps them
// too, because it may become master.
func (m *Member) compact() {
	if m.snapshots.installing || m.group() == nil {
		return
	}
	needed := uint64(never)
	for _, s := range m.group().Seats {
		if s.Address == m.opts.Address || s.Voter == 0 && s.Learner == 0 {
			continue
		}
		index := uint64(0)
		if p := m.peers[s.Address]; p != nil {
			index = p.Index
		}
		needed = min(needed, index)
	}
	space := m.host.Space()
	limit := m.opts.Tuning.LogBytes + space.UsedBytes
	if space.Full {
		limit = min(limit, fullLogBytes)
	}
	m.log.Compact(min(max(needed, m.log.Excess(limit)), m.writes.synced,
		m.raft.BasicStatus().Applied))
	m.log.Sync(func() {})
}

// exhausted reports whether a member should stop appending. A master refuses puts much earlier, so
// among equal disks the acknowledgements that free space still fit.
func exhausted(s store.Space) bool { return s.FreeBytes >= 0 && s.FreeBytes < s.ReserveBytes/4 }
