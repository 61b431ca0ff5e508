package member

import (
	"bytes"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// election says when a member may vote and campaign.
type election struct {
	voteFrom     time.Duration // before this, a leader's lease may depend on this member
	campaignFrom time.Duration
	takeOver     *pb.Message // the last request of a leader to succeed it
	sawLeader    bool        // since the member's start
}

// retryTakeOver repeats a hand-over that raft has ignored because a change of the group was still
// being applied. Raft ignores it again once the term has ended.
func (m *Member) retryTakeOver() {
	if msg := m.election.takeOver; msg != nil && m.deposed == nil {
		m.step(msg)
	}
}

// holdVote keeps the member from voting and campaigning for a time from now.
func (m *Member) holdVote(d time.Duration) {
	e := &m.election
	e.voteFrom = max(e.voteFrom, m.env.Look()+d) // Mono may be from before the leader's question
	e.campaignFrom = e.voteFrom + m.jitter()
}

// jitter returns up to two ticks, so that members rarely campaign at once.
func (m *Member) jitter() time.Duration {
	return time.Duration(m.env.Rand() % uint64(2*m.opts.Tuning.Tick))
}

// transferContext marks raft's vote requests in a hand-over.
var transferContext = []byte("CampaignTransfer")

// admitsVote reports whether raft may see a vote request. Raft's own check is not enough: it lets a
// restarted member vote at once.
func (m *Member) admitsVote(msg *pb.Message) bool {
	if !bytes.Equal(msg.GetContext(), transferContext) {
		if m.env.Mono() < m.election.voteFrom {
			return false
		}
		_ = m.raft.ForgetLeader() // it fails only for another kind of lease
	}
	return true
}

// delayCampaign gives an election that is under way the time for its syncs. That time does not grow
// with the election timeout, or a split vote would double a long failover.
func (m *Member) delayCampaign() {
	from := m.env.Mono() + m.opts.Tuning.Promise + m.jitter()
	m.election.campaignFrom = max(m.election.campaignFrom, from)
}

// campaign starts an election if no leader has been heard for long enough.
func (m *Member) campaign() {
	e, now := &m.election, m.env.Mono()
	from := e.campaignFrom
	switch voters := m.group().confState().Voters; {
	case len(voters) == 1 && voters[0] == m.id && len(m.group().Outgoing) == 0:
		from = 0
	case now >= from:
		from += m.courtesy()
	}
	if _, busy := m.log.Progress(); now < from || busy || m.awaitsOtherSite() {
		return
	}
	e.campaignFrom = now + m.opts.Tuning.Tick + m.jitter()
	_ = m.raft.Campaign() // raft ignores it for a learner
}

// courtesy returns the head start of the voters that are preferred as master, or 0 if there is
// none. They may lack entries, so this member must not wait for them for good.
func (m *Member) courtesy() (d time.Duration) {
	o := m.outlook()
	own := o.handicapOf(m.opts.Address)
	for _, s := range m.group().Seats {
		if m.liveVoter(s) == nil || !o.isPreferred(s.Address, m.opts.Address) {
			continue
		}
		d = max(d, 4*m.opts.Tuning.Tick)
		// This member would only hand over again, so it leaves time for a second round of votes.
		if own >= losesPackets && o.handicapOf(s.Address) < own {
			d = max(d, 2*m.opts.Tuning.Promise)
		}
	}
	return d
}

// noteRole acts on a change of raft's role.
func (m *Member) noteRole() {
	s := m.raft.BasicStatus()
	leads := s.RaftState == raft.StateLeader
	if l := m.leadership; l != nil && (!leads || l.term != s.GetTerm()) {
		m.leadership = nil
		m.host.Lease(Lease{})
		m.holdVote(0)
		m.delayCampaign()
		if m.master {
			m.depose(errReplaced)
		}
		m.finishRequest(errNotMaster)
	}
	if leads && m.leadership == nil {
		m.leadership = &leadership{term: s.GetTerm(), changed: never, began: m.env.Mono()}
		if m.deposed == nil {
			m.requestLease()
		}
	}
}
