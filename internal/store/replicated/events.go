package replicated

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"hopwire/internal/store/replicated/member"
)

// warnDelay is how long a problem must last before the operator is asked to fix it. Every start and
// every election has problems for a moment.
const warnDelay = 3 * time.Second

// problemLog logs each problem of a member once.
type problemLog struct {
	problem member.Problem
	since   time.Time
	logged  bool
}

// note takes the problem that a member has now, which may be zero.
func (l *problemLog) note(log *slog.Logger, p member.Problem, now time.Time) {
	if p != l.problem {
		*l = problemLog{problem: p, since: now}
	}
	switch {
	case l.logged || p.Kind == "":
	case p.Fix == "":
		log.Info(p.Text)
		l.logged = true
	case now.Sub(l.since) >= warnDelay:
		log.Warn(p.String())
		l.logged = true
	}
}

// logChanges logs the differences between two views of the group. old is nil at the start, when the
// others have not been heard yet.
func logChanges(log *slog.Logger, old, s *member.Status) {
	if old == nil {
		return
	}
	if s.Master != old.Master && s.Master != "" {
		log.Info("the group has a master", "master", s.Master, "term", s.Term)
	}
	if s.OtherMaster != old.OtherMaster && s.OtherMaster != "" && s.Master != "" {
		log.Warn("another group with members of this one has a master too, so clients may reach either",
			"master", s.OtherMaster)
	}
	logFaults(log, old, s)
	for _, x := range s.Members {
		i := slices.IndexFunc(old.Members, func(o member.Info) bool { return o.Address == x.Address })
		if x.Address == s.Address ||
			i >= 0 && old.Members[i].Condition == x.Condition && old.Members[i].Role == x.Role {
			continue
		}
		level := log.Warn
		if x.Condition == member.OK || x.Condition == member.Copying {
			level = log.Info
		}
		level("a member has changed", "member", x.Address, "role", x.Role, "condition", x.Condition)
	}
}

// logFaults logs the links and the disks whose faults have begun or ended.
func logFaults(log *slog.Logger, old, s *member.Status) {
	for _, l := range s.Links {
		isKnown := func(o member.Link) bool { return o.Ends == l.Ends && o.Fault == l.Fault }
		if !slices.ContainsFunc(old.Links, isKnown) {
			log.Warn("a link between members has a fault", "member", l.Ends[0], "other", l.Ends[1],
				"fault", l.Fault)
		}
	}
	for _, l := range old.Links {
		if !slices.ContainsFunc(s.Links, func(now member.Link) bool { return now.Ends == l.Ends }) {
			log.Info("a link between members shows its fault no more", "member", l.Ends[0],
				"other", l.Ends[1])
		}
	}
	for i := range s.Members {
		x := &s.Members[i]
		isKnown := func(o member.Info) bool { return o.Address == x.Address && o.Stuck == x.Stuck }
		if x.Stuck != "" && !slices.ContainsFunc(old.Members, isKnown) {
			log.Warn("the disk of a member makes no progress", "member", x.Address, "work", x.Stuck,
				"error", cmp.Or(x.StuckError, "it does not respond"))
		}
	}
}
