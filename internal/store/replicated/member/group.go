package member

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Group is the membership, as the log defines it. It is never modified, only replaced.
type Group struct {
	ID uint64 `json:"id"` // random
	// Formed means that every voter of the first list has joined. Until then there is no master.
	Formed bool   `json:"formed"`
	Seats  []Seat `json:"seats"`
	// Outgoing has the previous voters while a joint change is under way.
	Outgoing []uint64 `json:"outgoing,omitempty"`
	// Predecessors are the groups from which this one was recovered, oldest first.
	Predecessors []Predecessor `json:"predecessors,omitempty"`
}

// Seat is the place of one address in a group. It has two ids while a member replaces its
// predecessor at that address, and none before the first has joined.
type Seat struct {
	Address string `json:"address"`
	Votes   bool   `json:"votes"`             // its member is meant to vote
	Voter   uint64 `json:"voter,omitempty"`   // the id that votes
	Learner uint64 `json:"learner,omitempty"` // the id that only follows
}

// seat returns the seat of an address, or nil. g may be nil.
func (g *Group) seat(address string) *Seat {
	for i := 0; g != nil && i < len(g.Seats); i++ {
		if g.Seats[i].Address == address {
			return &g.Seats[i]
		}
	}
	return nil
}

// addressOf returns the address of an id, or "". g may be nil.
func (g *Group) addressOf(id uint64) string {
	for i := 0; g != nil && id != 0 && i < len(g.Seats); i++ {
		if g.Seats[i].has(id) {
			return g.Seats[i].Address
		}
	}
	return ""
}

func (s Seat) has(id uint64) bool { return id != 0 && (s.Voter == id || s.Learner == id) }

// joins reports whether the member of a voter's seat does not count in every majority yet.
func (g *Group) joins(s Seat) bool {
	return s.Voter == 0 || s.Learner != 0 ||
		len(g.Outgoing) > 0 && !slices.Contains(g.Outgoing, s.Voter)
}

// with returns a copy of the group that has this seat.
func (g *Group) with(s Seat) *Group {
	next := *g
	next.Seats = slices.Clone(g.Seats)
	if old := next.seat(s.Address); old != nil {
		*old = s
	} else {
		next.Seats = append(next.Seats, s)
	}
	return &next
}

// confState returns the group as raft sees it. g may be nil.
func (g *Group) confState() *pb.ConfState {
	c := &pb.ConfState{AutoLeave: new(false)}
	if g == nil {
		return c
	}
	for _, s := range g.Seats {
		if s.Voter != 0 {
			c.Voters = append(c.Voters, s.Voter)
		}
		if s.Learner != 0 {
			c.Learners = append(c.Learners, s.Learner)
		}
	}
	c.VotersOutgoing = slices.Clone(g.Outgoing)
	return c
}

// changeTo returns the change that turns g into next, and completes next. The change carries next
// as its context. A change of several ids is joint, and the following change must end that.
func (g *Group) changeTo(next *Group) *pb.ConfChangeV2 {
	c, from, to := &pb.ConfChangeV2{}, g.confState(), next.confState()
	add := func(kind pb.ConfChangeType, ids, except []uint64) {
		for _, id := range ids {
			if !slices.Contains(except, id) {
				c.Changes = append(c.Changes, &pb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(id)})
			}
		}
	}
	add(pb.ConfChangeAddNode, to.Voters, from.Voters)
	add(pb.ConfChangeAddLearnerNode, to.Learners, from.Learners)
	add(pb.ConfChangeRemoveNode, slices.Concat(from.Voters, from.Learners),
		slices.Concat(to.Voters, to.Learners))
	next.Outgoing = nil
	switch {
	case len(c.Changes) > 1:
		c.Transition, next.Outgoing = pb.ConfChangeTransitionJointExplicit.Enum(), from.Voters
	case len(c.Changes) == 0 && len(g.Outgoing) == 0: // raft ignores id 0; no change would end a joint
		add(pb.ConfChangeUpdateNode, []uint64{0}, nil)
	}
	next.Formed = next.Formed || !slices.ContainsFunc(next.Seats, Seat.awaitsVote)
	c.Context = next.encode()
	return c
}

func (g *Group) encode() []byte {
	rec, _ := json.Marshal(g) // it has only numbers and strings
	return rec
}

func decodeGroup(rec []byte) (*Group, error) {
	g := &Group{}
	if json.Unmarshal(rec, g) != nil || g.ID == 0 {
		return nil, message.Errorf(message.Corrupt, "its list of members cannot be decoded")
	}
	return g, nil
}

// State is the position of a member's store in the log. It is written with the batches that lead
// to it. A store that is in no group has the zero State.
type State struct {
	Index, Term uint64 // of the last entry that was applied
	Group       *Group
}

// The metadata entries of a State. The position is Index and Term in 8 bytes each, big-endian, and
// the group is JSON.
const (
	metaPosition = "replicationPosition"
	metaGroup    = "replicationGroup"
)

// IsStateMeta reports whether a metadata entry is part of a State.
func IsStateMeta(name string) bool { return name == metaPosition || name == metaGroup }

// Batch returns the changes that store s in a store that has the State old.
func (s State) Batch(old State) *store.Batch {
	position, group := store.Op{Kind: store.PutMeta, Name: metaPosition},
		store.Op{Kind: store.PutMeta, Name: metaGroup}
	if s.Group == nil {
		return &store.Batch{Ops: []store.Op{position, group}}
	}
	position.Value = binary.BigEndian.AppendUint64(make([]byte, 0, 16), s.Index)
	position.Value = binary.BigEndian.AppendUint64(position.Value, s.Term)
	if s.Group == old.Group {
		return &store.Batch{Ops: []store.Op{position}}
	}
	group.Value = s.Group.encode()
	return &store.Batch{Ops: []store.Op{position, group}}
}

// ReadState returns the State of a store.
func ReadState(st store.Store) (s State, err error) {
	position, err := st.Meta(metaPosition)
	if err != nil || position == nil {
		return s, err
	}
	group, err := st.Meta(metaGroup)
	if err != nil {
		return s, err
	}
	if len(position) != 16 {
		return s, message.Errorf(message.Corrupt, "its position in the log cannot be decoded")
	}
	s.Index, s.Term = binary.BigEndian.Uint64(position), binary.BigEndian.Uint64(position[8:])
	s.Group, err = decodeGroup(group)
	return s, err
}

// HasData reports whether a store has destinations, jobs or records.
func HasData(st store.Store) (bool, error) {
	headers, err := st.Headers()
	if err != nil || len(headers) > 0 {
		return true, err
	}
	jobs, err := st.JobTotals()
	if err != nil || len(jobs) > 0 {
		return true, err
	}
	keys, err := store.RecordKeys(st)
	return len(keys) > 0, err
}
