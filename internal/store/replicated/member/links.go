package member

import (
	"slices"
	"time"

	"hopwire/internal/base/progress"
)

// Link is a link between two members that has a fault.
type Link struct {
	Ends        [2]string // the members' addresses, in the order of Status.Members
	Fault       LinkFault
	LossPercent int // for Lossy, in the worse direction
	Breaks      int // for Flapping
}

// LinkFault is the worst fault of a link.
type LinkFault string

// The faults of a link, from the worst on.
const (
	NoLargePackets LinkFault = "no-large-packets"
	Cut            LinkFault = "cut" // both members run, but one does not hear the other
	Lossy          LinkFault = "lossy"
	Flapping       LinkFault = "flapping"
)

// IsDown reports whether no write can be replicated over the link.
func (l Link) IsDown() bool { return l.Fault == NoLargePackets || l.Fault == Cut }

// cutTimeouts is for how many election timeouts a link must be cut before it is reported. The
// members notice one after another that a member has stopped or started.
const cutTimeouts = 3

// faultyLinks returns the links that have a fault, as far as this member hears of them.
func (o *outlook) faultyLinks() (links []Link) {
	seats := o.m.seats()
	for i, a := range seats {
		for _, b := range seats[i+1:] {
			if l := o.describeLink([2]string{a.Address, b.Address}); l.Fault != "" {
				links = append(links, l)
			}
		}
	}
	return links
}

func (o *outlook) describeLink(ends [2]string) Link {
	l := Link{Ends: ends}
	var isStalled, isUnheard, isLossy bool
	running := 0
	for i, address := range ends {
		r, other := o.reportOf(address), ends[1-i]
		if r == nil || r.foreign(o.m.group()) {
			continue
		}
		running++
		isStalled = isStalled || r.health(progress.Replicating, other).IsStuck()
		isUnheard = isUnheard || slices.Contains(r.Unheard, other)
		isLossy = isLossy || r.health(progress.Transmitting, other).IsStuck()
		l.LossPercent = max(l.LossPercent, r.LossPercent[other])
		l.Breaks = max(l.Breaks, r.Breaks[other])
	}
	hasLongCut := o.m.cutFor(ends, isUnheard && running == len(ends)) >= o.m.times(cutTimeouts)
	switch {
	case isStalled:
		return Link{Ends: ends, Fault: NoLargePackets}
	case hasLongCut:
		return Link{Ends: ends, Fault: Cut}
	case isLossy && l.LossPercent > 0 && running == len(ends):
		return Link{Ends: ends, Fault: Lossy, LossPercent: l.LossPercent}
	case l.Breaks > 0:
		return Link{Ends: ends, Fault: Flapping, Breaks: l.Breaks}
	}
	return Link{}
}

// cutFor notes whether a link is cut now, and returns for how long it has been.
func (m *Member) cutFor(ends [2]string, isCut bool) time.Duration {
	if !isCut {
		delete(m.cutSince, ends)
		return 0
	}
	if _, known := m.cutSince[ends]; !known {
		m.cutSince[ends] = m.work.awake
	}
	return m.work.awake - m.cutSince[ends]
}

// movesLargePackets reports whether they pass between this member and a live peer in both
// directions, and have not stalled lately.
func (o *outlook) movesLargePackets(address string) bool {
	return o.own.health(progress.Replicating, address).IsSound() &&
		o.reportOf(address).health(progress.Replicating, o.m.opts.Address).IsSound()
}

// linkBetween returns the link between two members, which is zero if it has no fault.
func (s *Status) linkBetween(a, b string) Link {
	for _, l := range s.Links {
		if l.Ends == [2]string{a, b} || l.Ends == [2]string{b, a} {
			return l
		}
	}
	return Link{}
}

// SpareVoters returns how many more voters can fail, whichever they are, before no master can be
// elected. It is negative if none can be now.
func (s *Status) SpareVoters() int {
	var working []string
	voters := 0
	for i := range s.Members {
		x := &s.Members[i]
		if x.Role == RoleLearner || x.IsNew {
			continue
		}
		voters++ // also one that is joining, because it takes the place of a lost voter
		if x.Role != RoleJoining && x.Condition == OK && x.Stuck != progress.Writing {
			working = append(working, x.Address)
		}
	}
	majority := voters/2 + 1
	spare := len(working) - majority
	if slices.ContainsFunc(s.Links, Link.IsDown) {
		for spare >= 0 && !s.survives(working, 0, spare, majority) {
			spare--
		}
	}
	return spare
}

// survives reports whether some voter reaches a majority after any failures among voters[from:].
func (s *Status) survives(voters []string, from, failures, majority int) bool {
	if failures == 0 {
		return slices.ContainsFunc(voters, func(master string) bool {
			reached := 0
			for _, other := range voters {
				if !s.linkBetween(master, other).IsDown() {
					reached++
				}
			}
			return reached >= majority
		})
	}
	for i := from; i < len(voters); i++ {
		if !s.survives(slices.Concat(voters[:i], voters[i+1:]), i, failures-1, majority) {
			return false
		}
	}
	return true
}
