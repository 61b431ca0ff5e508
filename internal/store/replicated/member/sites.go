package member

import "slices"

// The voters are one site, and the learners the other. A switch exchanges Seat.Votes of all seats
// in one entry, which changes nothing for raft. From then on, whoever leads takes the next step: it
// promotes the new voters, demotes the old ones, and hands over when only its own vote is left.

// switchTo returns the group in which the site of a seat is meant to vote.
func (m *Member) switchTo(target *Seat) (*Group, error) {
	g := m.group()
	if target.Votes {
		return new(*g), nil // the switch has been made or begun, and a repeated command waits for it
	}
	for _, s := range g.Seats {
		switch p := m.live(s.Address); {
		case s.Votes || s.Voter != 0: // the latter still has its vote, after an unfinished switch
		case p != nil && p.foreign(g):
			return nil, refuse("%s has the store of another group; hopwire explain says how it can join",
				s.Address)
		case p == nil || p.ID != s.Learner || p.Damaged || !m.keepsUp(p):
			return nil, refuse("%s is not up to date; start it and wait until it has caught up, or remove"+
				" it", s.Address)
		case !p.canServe():
			return nil, refuse("%s could not serve clients; hopwire members says why", s.Address)
		case differing(p.Readiness, m.host.Readiness()) != nil:
			return nil, refuse("%s has other users, permissions or policies than the master; first give all"+
				" members the same files, as hopwire deploy does", s.Address)
		}
	}
	return g.withSitesExchanged(), nil
}

func (g *Group) withSitesExchanged() *Group {
	next := *g
	next.Seats = slices.Clone(g.Seats)
	for i := range next.Seats {
		next.Seats[i].Votes = !next.Seats[i].Votes
	}
	return &next
}

func (s Seat) awaitsVote() bool { return s.Votes && s.Voter == 0 }

func (s Seat) awaitsDemotion() bool { return !s.Votes && s.Voter != 0 }

// isSwitching reports whether voters of the old site are left. g may be nil.
func (g *Group) isSwitching() bool {
	return g != nil && slices.ContainsFunc(g.Seats, Seat.awaitsDemotion)
}

// demoteVoter returns the group after one more voter of the old site has become a learner, or nil.
func (m *Member) demoteVoter() *Group {
	g := m.group()
	if slices.ContainsFunc(g.Seats, Seat.awaitsVote) {
		return nil
	}
	for _, s := range g.Seats {
		if !s.awaitsDemotion() || s.Voter == m.id {
			continue
		}
		if s.Learner == 0 { // otherwise the voter has lost its disk, and the learner replaces it
			s.Learner = s.Voter
		}
		s.Voter = 0
		next := g.with(s)
		if live, all := m.countVoters(next, nil); 2*live > all {
			return next
		}
	}
	return nil
}

// isLastOfOldSite reports whether only the leader's own vote keeps a switch from ending.
func (m *Member) isLastOfOldSite() bool {
	isUnfinished := func(s Seat) bool {
		return s.awaitsVote() || (s.awaitsDemotion() && s.Voter != m.id)
	}
	g := m.group()
	return g.isSwitching() && m.settled() && !slices.ContainsFunc(g.Seats, isUnfinished)
}

// otherSiteWait is for how many times StartWait a site that starts listens for the other one.
const otherSiteWait = 6

// awaitsOtherSite reports whether the member has just started, and has heard neither a leader nor a
// learner. The learners may have founded a successor meanwhile. What this site confirmed before it
// heard of that would be missing there.
func (m *Member) awaitsOtherSite() bool {
	if m.election.sawLeader || m.env.Mono()-m.started >= otherSiteWait*m.opts.Tuning.StartWait {
		return false
	}
	hasLearners := false
	for _, s := range m.seats() {
		hasNoCopy := m.group() != nil && s.Learner == 0
		if s.Votes || hasNoCopy {
			continue
		}
		if s.Address == m.opts.Address || m.peers[s.Address] != nil {
			return false
		}
		hasLearners = true
	}
	return hasLearners
}
