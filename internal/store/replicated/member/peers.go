package member

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// The first byte of a packet is its kind. A member ignores kinds that it does not know.
const (
	reportPacket = 1 // a report in JSON
	raftPacket   = 2 // the group's id in 8 bytes, big-endian, and raft's message in protobuf
	// recoverPacket has the id of a group in the same way, and asks to found its successor.
	recoverPacket = 3
	probePacket   = 4 // probeBytes without a meaning

	raftHeader = 9
)

// report is what a member says about itself.
type report struct {
	ID      uint64 `json:"id"`                // 0 if it is damaged, or has only just started
	Group   uint64 `json:"group"`             // 0 if it has none
	Index   uint64 `json:"index"`             // of the last entry that it has applied
	Voters  string `json:"voters,omitempty"`  // the list in its file, while it has no group
	HasData bool   `json:"hasData,omitempty"` // it has no group, but a store with content
	Weight  int    `json:"weight,omitempty"`
	Version string `json:"version"`
	Full    bool   `json:"full,omitempty"`
	Damaged bool   `json:"damaged,omitempty"`
	Leads   bool   `json:"leads,omitempty"` // it holds a lease
	Master  bool   `json:"master,omitempty"`
	Leaving bool   `json:"leaving,omitempty"` // it has been deposed
	Seated  bool   `json:"seated,omitempty"`  // its group has a seat for the recipient

	// Unheard lists the members that have been silent lately.
	Unheard []string `json:"unheard,omitempty"`
	// Starting is set from the start of the member until it first stands by or becomes master.
	Starting bool `json:"starting,omitempty"`
	// SeesRoom says that it hears a majority whose disks are not full.
	SeesRoom bool `json:"seesRoom,omitempty"`
	// TakesRelayed is that of its Options.
	TakesRelayed bool `json:"takesRelayed,omitempty"`

	SlowWriteMs int64 `json:"slowWriteMs,omitempty"` // the time of a write, if its disk is slow
	// SlowHandOver is set while it hands over because of its disk. It counts such hand-overs.
	SlowHandOver int `json:"slowHandOver,omitempty"`

	Readiness    *Readiness    `json:"readiness,omitempty"`
	Differs      []string      `json:"differs,omitempty"`  // see Info
	BehindMs     *int64        `json:"behindMs,omitempty"` // see Info; nil if it is unknown
	Survey       *survey       `json:"survey,omitempty"`
	Predecessors []Predecessor `json:"predecessors,omitempty"` // of its group
	Successor    string        `json:"successor,omitempty"`    // Succession.By, if it is superseded

	workReport
	// FaultHandOver is to Member.faultHandOvers what SlowHandOver is to those for a slow disk.
	FaultHandOver int `json:"faultHandOver,omitempty"`
}

// preferredTo reports whether a member would be a better master than another with its handicap.
func (r *report) preferredTo(other *report) bool {
	if r.isExpired() != other.isExpired() {
		return other.isExpired()
	}
	if r.Full != other.Full {
		return other.Full
	}
	if lost, otherLost := len(r.lostRoutes()), len(other.lostRoutes()); lost != otherLost {
		return lost < otherLost
	}
	if r.isOutdated() != other.isOutdated() {
		return other.isOutdated()
	}
	if slow, otherSlow := r.SlowWriteMs > 0, other.SlowWriteMs > 0; slow != otherSlow {
		return otherSlow
	}
	return r.Weight > other.Weight
}

// foreign reports whether a member has data that is not the group's, which must not be overwritten.
func (r *report) foreign(g *Group) bool {
	return r.HasData || r.Group != 0 && g != nil && r.Group != g.ID
}

// peer is another member, or a broker that takes itself for one.
type peer struct {
	report        // its last
	text   []byte // of that report
	heard  time.Duration
	raftID uint64 // the sender of its last raft message
	link   linkWork
}

// maxPeers limits the addresses that a member keeps track of.
const maxPeers = 4 * MaxMembers

// currentTicks is for how many ticks even a member that keeps up seems to be behind, because it
// learns of the master's index by a report. It reports that as 0, so its reports repeat.
const currentTicks = 2

func (m *Member) ownReport() report {
	r := report{ID: m.id, Index: m.reader.State.Index, Weight: m.opts.Weight, Version: m.opts.Version,
		Full: m.host.Space().Full, Damaged: m.opts.Damage != nil, Leads: m.leased(),
		Master: m.master && m.leased(), Leaving: m.deposed != nil,
		TakesRelayed: m.opts.TakesRelayed,
		Starting:     m.starting(),
		Unheard:      m.unheard(),
		workReport:   m.work.summary,
		SlowWriteMs:  m.disk.meter.Slow(m.env.Mono()).Milliseconds(),
		Readiness:    m.host.Readiness(),
		Differs:      m.difference.lasting(m.env.Mono()),
		Survey:       m.ownSurvey(),
		Successor:    m.successorAddress()}
	if behind, known := m.behind(m.opts.Address); known {
		if behind < currentTicks*m.opts.Tuning.Tick {
			behind = 0
		}
		r.BehindMs = new(behind.Milliseconds())
	}
	if m.handOver.Cause == SlowDisk {
		r.SlowHandOver = m.disk.handOvers.count
	}
	if m.handsOverForFault {
		r.FaultHandOver = m.faultHandOvers.count
	}
	if g := m.group(); g != nil {
		r.Group = g.ID
		r.Predecessors = g.Predecessors
	} else {
		r.HasData = m.opts.HasData
		r.Voters = strings.Join(slices.Sorted(slices.Values(m.opts.Voters)), ",")
	}
	return r
}

// addresses returns the other members, and the brokers that have reported lately, in order.
func (m *Member) addresses() []string {
	all := slices.Collect(maps.Keys(m.peers))
	if g := m.group(); g != nil {
		for _, s := range g.Seats {
			all = append(all, s.Address)
		}
	} else {
		all = slices.Concat(all, m.opts.Voters, m.opts.Learners)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(a string) bool { return a == m.opts.Address })
}

func (m *Member) sendReports() {
	maps.DeleteFunc(m.peers, func(address string, _ *peer) bool {
		return m.live(address) == nil && m.group().seat(address) == nil
	})
	r := m.ownReport()
	r.SeesRoom = m.group() != nil && m.majorityHasRoom()
	var packet []byte // the members share it, because the host does not modify it
	for _, address := range m.addresses() {
		if seated := m.group().seat(address) != nil; packet == nil || seated != r.Seated {
			r.Seated = seated
			text, _ := json.Marshal(&r) // it has only numbers and strings
			packet = append([]byte{reportPacket}, text...)
		}
		m.host.Send(address, packet, false)
	}
}

// live returns the peer at an address if it has been heard lately, and otherwise nil.
func (m *Member) live(address string) *peer {
	if p := m.peers[address]; p != nil && m.env.Mono()-p.heard < m.times(2) {
		return p
	}
	return nil
}

// liveVoter returns the peer that has the vote of a seat, if it runs and could become master.
func (m *Member) liveVoter(s Seat) *peer {
	if p := m.live(s.Address); p != nil && s.Voter != 0 && p.ID == s.Voter && !p.Damaged &&
		!p.Leaving && !p.foreign(m.group()) {
		return p
	}
	return nil
}

// countVoters returns how many voters of a group run and pass a test, which may be nil, and how
// many voters it has.
func (m *Member) countVoters(g *Group, test func(*report) bool) (passed, all int) {
	for _, s := range g.Seats {
		var r *report
		if p := m.liveVoter(s); p != nil {
			r = &p.report
		} else if s.Voter == m.id && m.id != 0 {
			r = new(m.ownReport())
		}
		if s.Voter != 0 {
			all++
		}
		if r != nil && (test == nil || test(r)) {
			passed++
		}
	}
	return passed, all
}

func (m *Member) majorityHasRoom() bool {
	n, all := m.countVoters(m.group(), func(r *report) bool { return !r.Full })
	return 2*n > all
}

// othersHaveRoom reports whether a majority has room, as this member or a possible successor sees
// it. The successor may hear a voter whose link to this member is broken.
func (m *Member) othersHaveRoom() bool {
	witnesses, _ := m.countVoters(m.group(), func(r *report) bool { return r.SeesRoom && !r.Full })
	return witnesses > 0 || m.majorityHasRoom()
}

// Receive takes a packet from the member at an address. The host has authenticated that member.
// The member may keep the packet.
func (m *Member) Receive(from string, packet []byte) {
	if len(packet) == 0 || from == m.opts.Address {
		return
	}
	if len(packet) >= probeBytes && m.group().seat(from) != nil {
		m.largePackets(from).Advance(m.work.awake)
	}
	if m.tooOld[from] != "" && packet[0] != reportPacket {
		return
	}
	switch packet[0] {
	case reportPacket:
		m.receiveReport(from, packet[1:])
	case recoverPacket:
		m.receiveRecover(from, packet[1:])
	case raftPacket:
		if msg := m.accept(from, packet); msg != nil && msg.GetType() != pb.MsgSnap {
			m.withRaft(func() { m.receiveRaft(msg) })
		}
	}
}

func (m *Member) receiveReport(from string, text []byte) {
	var r report
	p := m.peers[from]
	switch {
	case p == nil && len(m.peers) >= maxPeers:
		return
	case p != nil && bytes.Equal(text, p.text): // an idle member repeats its report
		r = p.report
	case json.Unmarshal(text, &r) != nil || r.ID > maxNumber:
		return
	}
	if m.shutsOut(from, r.Version) {
		return
	}
	if p == nil {
		p = &peer{}
		m.peers[from] = p
	}
	p.report, p.heard = r, m.env.Mono()
	p.text = text
	m.noteHeard(p)
	if r.Master && !r.foreign(m.group()) {
		m.noteMaster(r.Index)
		m.difference.update(m.host.Readiness(), r.Readiness, p.heard)
	}
	m.noteBehind(from, &r)
	m.noteSuccessor(from, &r)
	m.disk.handOvers.note(r.SlowHandOver, p.heard, maxSlowHandOvers)
	m.faultHandOvers.note(r.FaultHandOver, p.heard, maxFaultHandOvers)
	if m.opts.Damage != nil && m.deposed == nil && r.Leads && r.Seated {
		m.deposed = m.opts.Damage
		m.host.Rebuild()
	}
}

// accept decodes a raft message. It returns nil unless the message is from this member's group, for
// this id, and from the address of its sender's id. A message for an earlier id at this address
// must never be answered.
func (m *Member) accept(from string, packet []byte) *pb.Message {
	msg, g := &pb.Message{}, m.group()
	switch {
	case m.raft == nil || len(packet) < raftHeader:
		return nil
	case g == nil && m.opts.HasData, g != nil && binary.BigEndian.Uint64(packet[1:]) != g.ID:
		return nil
	case proto.Unmarshal(packet[raftHeader:], msg) != nil || !wellFormed(msg):
		return nil
	case msg.GetTo() != m.id || msg.GetFrom() == m.id:
		return nil
	}
	// A member that lags may not know the sender yet.
	if known := g.addressOf(msg.GetFrom()); known != "" && known != from {
		return nil
	}
	if p := m.peers[from]; p != nil {
		p.raftID = msg.GetFrom()
	}
	return msg
}

// maxNumber is the highest id, term and index. Raft reserves higher ids, and adds to the others.
const maxNumber = math.MaxInt64

// wellFormed reports whether a member could have sent a message. Raft panics at some others.
func wellFormed(msg *pb.Message) bool {
	term := msg.GetLogTerm()
	for i, e := range msg.GetEntries() {
		if e.GetIndex() != msg.GetIndex()+1+uint64(i) || e.GetTerm() < term ||
			e.GetType() != pb.EntryNormal && e.GetType() != pb.EntryConfChangeV2 {
			return false
		}
		term = e.GetTerm()
	}
	switch kind, context := msg.GetType(), len(msg.GetContext()); {
	case kind == pb.MsgApp && (msg.GetIndex() == 0 || term > msg.GetTerm()): // see found
		return false
	case kind == pb.MsgHeartbeatResp && context != 0 && context != heartbeatContextBytes:
		return false
	}
	return msg.GetTerm() != 0 && msg.GetFrom() != 0 && slices.Contains(peerTypes, msg.GetType()) &&
		max(msg.GetTerm(), msg.GetFrom(), msg.GetIndex()) <= maxNumber
}

// heartbeatContextBytes is the size of the number by which raft counts the requests for a lease.
const heartbeatContextBytes = 8

var peerTypes = []pb.MessageType{pb.MsgApp, pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp,
	pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgSnap, pb.MsgTimeoutNow}

var errRolledBack = errors.New("its log lacks entries that it has confirmed, so its disk is an" +
	" older copy")

// rolledBack reports whether a heartbeat shows that the log has lost writes. A heartbeat commits
// only entries that this member has confirmed in its term, and raft does not compare them again.
func (m *Member) rolledBack(heartbeat *pb.Message) bool {
	commit := heartbeat.GetCommit()
	return commit > m.log.Last() || commit > 0 && heartbeat.GetTerm() > m.confirmedTerm
}

func (m *Member) receiveRaft(msg *pb.Message) {
	kind, current := msg.GetType(), msg.GetTerm() >= m.raft.BasicStatus().GetTerm()
	if current && (kind == pb.MsgApp || kind == pb.MsgHeartbeat) {
		m.holdVote(m.times(1))
		m.election.sawLeader = true
	}
	switch {
	case kind == pb.MsgHeartbeat && current && m.rolledBack(msg):
		m.distrustLog(errRolledBack)
		return
	case kind == pb.MsgApp && len(msg.GetEntries()) > 0 && exhausted(m.host.Space()):
		m.writeMeter(logPart).Fail(m.work.awake, errExhausted)
		return
	case kind == pb.MsgAppResp && !msg.GetReject() && msg.GetIndex() > m.log.Last():
		return
	case (kind == pb.MsgVote || kind == pb.MsgPreVote) && !m.admitsVote(msg):
		return
	case kind == pb.MsgTimeoutNow && m.deposed != nil:
		return
	case kind == pb.MsgTimeoutNow && current:
		m.election.takeOver = msg
	case kind == pb.MsgHeartbeatResp:
		m.probing = true
	}
	term := m.raft.BasicStatus().GetTerm()
	m.step(msg)
	if m.raft != nil && m.raft.BasicStatus().GetTerm() > term {
		m.delayCampaign()
	}
}

// addressOf returns the address of a raft id, or "".
func (m *Member) addressOf(id uint64) string {
	if address := m.group().addressOf(id); address != "" {
		return address
	}
	for _, address := range m.addresses() {
		if p := m.peers[address]; p != nil && (p.ID == id || p.raftID == id) {
			return address
		}
	}
	return ""
}

func (m *Member) send(msg *pb.Message) {
	if msg.GetType() == pb.MsgAppResp && !msg.GetReject() && msg.GetIndex() > 0 {
		m.confirmedTerm = max(m.confirmedTerm, msg.GetTerm())
	}
	appends := msg.GetType() == pb.MsgApp
	// After each commit raft sends the new commit index, which would double the packets of a write.
	// The next append or heartbeat carries it too. But the empty append that follows a heartbeat finds
	// out whether entries were lost, and a new voter must know of its vote before a hand-over.
	if appends && len(msg.GetEntries()) == 0 && m.master && !m.probing && m.settled() {
		return
	}
	if address := m.addressOf(msg.GetTo()); address != "" && m.tooOld[address] == "" {
		m.host.Send(address, m.encode(msg), appends)
	}
}

func (m *Member) encode(msg *pb.Message) []byte {
	packet := append(make([]byte, 0, raftHeader+proto.Size(msg)), raftPacket)
	group := uint64(0)
	if g := m.group(); g != nil {
		group = g.ID
	} else if p := m.peers[m.addressOf(msg.GetTo())]; p != nil { // it is joining that group
		group = p.Group
	}
	packet = binary.BigEndian.AppendUint64(packet, group)
	packet, _ = proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(packet, msg) // it is valid
	return packet
}
