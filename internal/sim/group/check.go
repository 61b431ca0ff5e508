package group

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"hopwire/internal/persistence/backup"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/replicated/raftlog"
)

// history is the group's own record of what was written, independent of the members.
type history struct {
	sums      []uint32       // of the first n writes, by n
	writesAt  map[uint64]int // the number of writes up to an index of the log
	confirmed int            // the number of writes up to the last confirmed one
}

// historyOf returns the history to which a state belongs. Only a recovery begins another one.
func (g *Group) historyOf(s member.State) *history {
	if s.Group != nil && g.successors[s.Group.ID] != nil {
		return g.successors[s.Group.ID]
	}
	return g.history
}

func newHistory() *history {
	return &history{sums: []uint32{0}, writesAt: map[uint64]int{}}
}

// prefix identifies the writes that a store has. It is a metadata entry that is written with them.
type prefix struct {
	writes int
	sum    uint32
}

const metaPrefix = "simulatedWrites"

func readPrefix(m *Machine) prefix {
	rec, _ := m.disk.data.Meta(metaPrefix) // it is open
	if rec == nil {
		return prefix{}
	}
	return prefix{int(binary.BigEndian.Uint32(rec)), binary.BigEndian.Uint32(rec[4:])}
}

// extendHistory checks the payloads that bring a machine's store up to an index, and returns the
// batch that records them there.
func (g *Group) extendHistory(m *Machine, payloads [][]byte, s member.State) *store.Batch {
	index := s.Index
	h, x := g.historyOf(s), readPrefix(m)
	for _, payload := range payloads {
		x = prefix{x.writes + 1, crc32.Update(x.sum, crc32.IEEETable, payload)}
		if x.writes == len(h.sums) {
			h.sums = append(h.sums, x.sum)
		}
	}
	others, known := h.writesAt[index]
	switch {
	case x.sum != h.sums[x.writes]:
		g.violate("the first %d writes of %s differ from those of another member", x.writes, m.Address)
	case known && others != x.writes:
		g.violate("%s has %d writes at index %d, but another member had %d", m.Address, x.writes, index,
			others)
	}
	h.writesAt[index] = x.writes
	rec := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(x.writes)), x.sum)
	return &store.Batch{Ops: []store.Op{{Kind: store.PutMeta, Name: metaPrefix, Value: rec}}}
}

// noteSynced records the state of a machine's log, which has no unsynced write.
func (g *Group) noteSynced(m *Machine) {
	if log, err := raftlog.Open(offlineLog{&m.disk.log}); err == nil {
		id, _ := log.Identity()
		g.synced[id] = log
	}
}

// checkMajority checks the commit that has taken a master from one state to the next.
func (g *Group) checkMajority(s, before member.State) {
	have, voters := 0, 0
	for _, seat := range s.Group.Seats {
		if seat.Voter == 0 {
			continue
		}
		voters++
		if log := g.synced[seat.Voter]; log != nil && log.Last() >= s.Index {
			if term, err := log.Term(s.Index); err != nil || term == s.Term { // or it is compacted
				have++
			}
		}
	}
	if s.Group != before.Group { // the voters before the last change may have committed it
		have++
	}
	if 2*have <= voters {
		g.violate("index %d is confirmed, but only %d of %d voters have synced it", s.Index, have, voters)
	}
}

func (g *Group) checkNewMaster(m *Machine) {
	h := g.historyOf(m.process.written)
	if has := readPrefix(m).writes; has < max(h.confirmed, len(h.sums)-1) {
		g.violate("the new master %s has %d writes, but %d were confirmed and %d applied", m.Address, has,
			h.confirmed, len(h.sums)-1)
	}
}

func (g *Group) checkLeases() {
	holders := map[*history]*Machine{}
	for _, m := range g.machines {
		if m.process == nil || !m.process.leased() {
			continue
		}
		h := g.historyOf(m.process.written)
		if holder := holders[h]; holder != nil {
			g.violate("both %s and %s have a lease", holder.Address, m.Address)
		}
		holders[h] = m
	}
}

// Unsettled returns nil if the group has come to rest: it has a master, and each member has its
// place, a durable store with the master's content, and a log that is compacted to its end.
func (g *Group) Unsettled() error {
	s := g.Master()
	if s == nil || !s.Leased() {
		return errors.New("there is no master")
	}
	state := s.p.written
	if len(state.Group.Outgoing) > 0 {
		return errors.New("a change of the members is not complete")
	}
	for _, seat := range state.Group.Seats {
		if err := g.Machine(seat.Address).behind(s, seat); err != nil {
			return fmt.Errorf("%s: %w", seat.Address, err)
		}
	}
	var first []byte
	for _, seat := range state.Group.Seats {
		var content bytes.Buffer
		err := backup.Replicas{}.Export(context.Background(), &content, g.Machine(seat.Address).disk.data)
		if err != nil {
			return fmt.Errorf("%s: %w", seat.Address, err)
		}
		if first != nil && !bytes.Equal(first, content.Bytes()) {
			return fmt.Errorf("the content of %s differs from that of %s", seat.Address,
				state.Group.Seats[0].Address)
		}
		first = content.Bytes()
	}
	return nil
}

// isNotFlapping selects the faults that must end soon. Breaks are remembered for minutes.
func isNotFlapping(l member.Link) bool { return l.Fault != member.Flapping }

// behind returns what a member lacks to be at rest, or nil.
func (m *Machine) behind(master *Master, seat member.Seat) error {
	switch p, want := m.process, master.p.written.Index; {
	case p == nil || p.status == nil || p.cause != nil:
		return errors.New("it does not run")
	case p.status.Problem.Kind != "":
		return errors.New(p.status.Problem.Text)
	case slices.ContainsFunc(p.status.Members, func(x member.Info) bool { return x.Stuck != "" }):
		return errors.New("it takes a disk for stuck")
	case slices.ContainsFunc(p.status.Links, isNotFlapping):
		return fmt.Errorf("it takes links for faulty: %v", p.status.Links)
	case p.status.Master != master.p.m.Address:
		return errors.New("it does not know the master")
	case seat.Votes != (seat.Voter != 0) || seat.Votes == (seat.Learner != 0):
		return errors.New("it has not joined")
	case p != master.p && !p.status.StandsBy:
		return errors.New("it does not stand by")
	case p.written.Index != want:
		return fmt.Errorf("it is at index %d, and the master at %d", p.written.Index, want)
	case len(m.disk.data.unsynced) > 0:
		return errors.New("its store is not synced")
	case m.LogBytes() > 0:
		return errors.New("its log is not compacted")
	}
	return nil
}
