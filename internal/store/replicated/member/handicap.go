package member

import (
	"errors"
	"slices"
	"time"

	"hopwire/internal/base/progress"
)

// All members report how their work advances (work.go), so each can tell how well any other would
// do as master. Elections prefer the member with the least handicap, and a master hands over only
// to a member with a lesser one than its own. A fault that all members share moves nothing.

// handicap says how badly a member would do as master.
type handicap int

const (
	fit          handicap = iota
	doubtful              // its disk, or a link that its majority needs, has had a fault lately
	losesPackets          // its majority needs a link that does
	cannotRead
	cannotWrite // its disk has stalled, or it has no majority whose links and logs work
)

// outlook is the reports by which a member judges itself and the others.
type outlook struct {
	m   *Member
	own report
}

func (m *Member) outlook() *outlook { return &outlook{m: m, own: m.ownReport()} }

// reportOf returns the report of this member or of a live peer, and otherwise nil.
func (o *outlook) reportOf(address string) *report {
	if address == o.m.opts.Address {
		return &o.own
	}
	if p := o.m.live(address); p != nil {
		return &p.report
	}
	return nil
}

// handicapOf judges this member or a live peer.
func (o *outlook) handicapOf(address string) handicap {
	return max(o.reportOf(address).diskHandicap(), o.majorityHandicap(address))
}

func (r *report) diskHandicap() handicap {
	isOfDisk := func(f fault) bool { return f.Kind == progress.Writing || f.Kind == progress.Reading }
	switch {
	case r.isWritingStuck():
		return cannotWrite
	case r.health(progress.Reading, "").IsStuck():
		return cannotRead
	case slices.ContainsFunc(r.Faults, isOfDisk):
		return doubtful
	}
	return fit
}

// majorityHandicap returns the handicap of the worst voter in a member's best majority.
func (o *outlook) majorityHandicap(address string) handicap {
	var voters []handicap
	for _, s := range o.m.group().Seats {
		if s.Voter != 0 {
			voters = append(voters, o.voterHandicap(address, s))
		}
	}
	slices.Sort(voters)
	return voters[len(voters)/2]
}

// voterHandicap says how much a master at an address could rely on the voter of a seat.
func (o *outlook) voterHandicap(master string, s Seat) handicap {
	if s.Address == master {
		return fit
	}
	m, masters, voters := o.m, o.reportOf(master), o.reportOf(s.Address)
	if voters == nil {
		// This member does not hear the voter, but the other member may.
		return masters.linkHandicap(s.Address)
	}
	hasVote := s.Voter == m.id || m.liveVoter(s) != nil
	if !hasVote || voters.health(progress.Writing, logPart).IsStuck() {
		return cannotWrite
	}
	return max(masters.linkHandicap(s.Address), voters.linkHandicap(master))
}

// linkHandicap judges the link with another member by what this end has measured.
func (r *report) linkHandicap(other string) handicap {
	large, loss := r.health(progress.Replicating, other), r.health(progress.Transmitting, other)
	switch {
	case slices.Contains(r.Unheard, other), large.IsStuck():
		return cannotWrite
	case loss.IsStuck():
		return losesPackets
	case !large.IsSound(), !loss.IsSound(), r.LossPercent[other] > 0, r.Breaks[other] > 0:
		return doubtful
	}
	return fit
}

// isPreferred reports whether the member at one address would be a better master than another.
func (o *outlook) isPreferred(address, other string) bool {
	r, others := o.reportOf(address), o.reportOf(other)
	if h, otherH := o.handicapOf(address), o.handicapOf(other); h != otherH &&
		r.isExpired() == others.isExpired() && r.Full == others.Full {
		return h < otherH
	}
	return r.preferredTo(others)
}

// How long another member must have been the better one before a leader gives way.
const (
	// settleTime covers the time by which the members notice a common fault one after another.
	settleTime = probePeriod + 500*time.Millisecond
	// diskTimeouts is the number of election timeouts if the leader's disk has stalled. Disks often
	// stall for some seconds.
	diskTimeouts = 5
	// doubtTimeouts is the number if the other member is not fit either. It may only be between two
	// of its own stalls, as when all disks are overloaded.
	doubtTimeouts = 10
	// If the other member's disk is slow, a stall must also last as long as slowWrites of its writes,
	// up to maxSlowTimeouts. A write can wait for many syncs while the store flushes or compacts, and
	// the other member would have such stalls too.
	slowWrites      = 100
	maxSlowTimeouts = 60
)

// checkProgress makes a leader give way if another member would get more work done.
func (m *Member) checkProgress() {
	l, o := m.leadership, m.outlook()
	own := o.handicapOf(m.opts.Address)
	better := o.betterMaster(own)
	if better == "" {
		l.outdoneFor = 0
		return
	}
	l.outdoneFor += m.opts.Tuning.Tick
	readStalls := o.own.health(progress.Reading, "").State == progress.Stalled
	wait := settleTime
	switch {
	case o.handicapOf(better) != fit:
		wait = m.times(doubtTimeouts)
	case o.own.isWritingStuck() || readStalls:
		wait = m.times(diskTimeouts)
	}
	if o.own.isWritingStuck() {
		write := time.Duration(o.reportOf(better).SlowWriteMs) * time.Millisecond
		wait = max(wait, min(slowWrites*write, m.times(maxSlowTimeouts)))
	}
	// A clean stop would wait for the work that has stalled, so the leader then gives up at once.
	switch now := m.env.Mono(); {
	case l.outdoneFor < wait:
	case o.own.isWritingStuck():
		m.giveUpFor(better, "its disk does not respond, so another member takes over")
	case own == cannotWrite:
		m.giveUpFor(better, "it cannot replicate to a majority, and another member can; check its"+
			" network, and the MTU on the way to the other members")
	case !m.master || m.handOver.To != "" || m.faultHandOvers.isPaused(now):
	case readStalls:
		m.faultHandOvers.add(now, maxFaultHandOvers)
		m.handsOverForFault = true
		m.giveUpFor(better, "its disk does not answer a read, so another member takes over")
	case m.preferred == "":
		m.faultHandOvers.add(now, maxFaultHandOvers)
		m.handsOverForFault = true
		m.preferred = better
		m.handOver = HandOver{To: better, Cause: causeOf(own)}
	}
}

func (m *Member) giveUpFor(successor, why string) {
	m.preferred = successor
	m.depose(errors.New(why))
}

func causeOf(h handicap) HandOverCause {
	switch h {
	case cannotRead:
		return UnreadableDisk
	case losesPackets:
		return PacketLoss
	}
	return NoRoute
}

// betterMaster returns the best of the voters that would do better than this member, whose
// handicap is own, or "".
func (o *outlook) betterMaster(own handicap) (best string) {
	if own <= doubtful && len(o.own.lostRoutes()) == 0 {
		return ""
	}
	for _, s := range o.m.group().Seats {
		p := o.m.liveVoter(s)
		if p != nil && o.wouldDoBetter(s, p, own) && (best == "" || o.isPreferred(s.Address, best)) {
			best = s.Address
		}
	}
	return best
}

func (o *outlook) wouldDoBetter(s Seat, p *peer, own handicap) bool {
	others := o.handicapOf(s.Address)
	if own == cannotWrite {
		return others < own // nothing is confirmed now, so no other flaw counts
	}
	if !s.Votes || !p.canServe() || !o.m.isReplicating(p) {
		return false
	}
	if own == cannotRead {
		return others < own
	}
	// The master still serves its clients, so its successor must have no flaw at all.
	isFlawless := others == fit && !p.isOutdated() && p.SlowWriteMs == 0
	return isFlawless && (own == losesPackets || p.hasMoreRoutes(&o.own))
}

// hasMoreRoutes reports whether a member reaches a bridge's peer that the master has lost, and all
// peers that the master reaches.
func (r *report) hasMoreRoutes(master *report) bool {
	if r.Readiness == nil {
		return false
	}
	lost := master.lostRoutes()
	isLost := func(peer string) bool { return slices.Contains(lost, peer) }
	wouldBeLost := func(peer string) bool { return !isLost(peer) }
	return slices.ContainsFunc(r.Readiness.Reached, isLost) &&
		!slices.ContainsFunc(r.Readiness.Unreached, wouldBeLost)
}

// A master's own load can cause its fault, which then moves with the role. So after a hand-over the
// next one waits for firstPause, and each further one four times as long.
const (
	firstPause        = 30 * time.Second
	maxSlowHandOvers  = 6 // the longest pause is 8.5 hours
	maxFaultHandOvers = 3 // the longest pause is 8 minutes
	// handOverMemory is the time without a hand-over after which the earlier ones are forgotten.
	handOverMemory = 24 * time.Hour
)

// handOverSeries counts hand-overs by any master, as far as this member has heard of them.
type handOverSeries struct {
	count int
	last  time.Duration
}

// isPaused reports whether the last hand-over is too recent for another.
func (s *handOverSeries) isPaused(now time.Duration) bool {
	return s.count > 0 && now-s.last < firstPause<<(2*(s.count-1))
}

// add records a hand-over of this member.
func (s *handOverSeries) add(now time.Duration, most int) {
	if now-s.last > handOverMemory {
		s.count = 0
	}
	s.note(s.count+1, now, most)
}

// note records that a master is making the nth hand-over of the series. It ignores an n of 0.
func (s *handOverSeries) note(n int, now time.Duration, most int) {
	if n > 0 {
		s.count = min(n, most)
		s.last = now
	}
}
