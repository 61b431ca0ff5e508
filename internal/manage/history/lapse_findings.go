package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// maxLinkFindings limits the findings about the links of a hub.
const maxLinkFindings = 10

const (
	crashFix = "read the end of each run in that broker's log, and the system's log for a lack of" +
		" memory or a failed liveness probe"
	pauseFix = "give that machine more CPU or memory, and check it for swapping, CPU quotas and" +
		" snapshots"
)

// lapseSeries is the lapses of one kind and peer. They repeat by the same rule as other failures.
type lapseSeries struct {
	failure.Series
	kind LapseKind
	peer string
}

// repeated returns the series that have repeated lately. Their times, like now, count from 1970.
func (l *Lapses) repeated(now time.Duration) (all []*lapseSeries) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, x := range l.all {
		at := time.Duration(x.TimeMs) * time.Millisecond
		if at > now { // the clock has gone back
			continue
		}
		i := slices.IndexFunc(all,
			func(s *lapseSeries) bool { return s.kind == x.Kind && s.peer == x.Peer })
		if i < 0 {
			i = len(all)
			all = append(all, &lapseSeries{kind: x.Kind, peer: x.Peer})
		}
		all[i].Add(max(at, all[i].Last), &failure.Failure{Text: x.Text})
	}
	return slices.DeleteFunc(all,
		func(s *lapseSeries) bool { return !s.HasRepeated() || !s.IsRecent(now) })
}

func since1970(t time.Time) time.Duration { return time.Duration(t.UnixNano()) }

// Ongoing returns the number of crashes or pauses if they keep happening, and otherwise 0.
func (l *Lapses) Ongoing(kind LapseKind, now time.Time) int {
	for _, s := range l.repeated(since1970(now)) {
		if s.kind == kind && s.GoesOn(since1970(now)) {
			return int(s.Count)
		}
	}
	return 0
}

// Findings returns a warning for each lapse that keeps happening, and a notice for each that has
// stopped lately. who names the machine, as in "the broker". The findings have no Broker yet.
func (l *Lapses) Findings(who string, at time.Time) (all []operate.Finding) {
	now := since1970(at)
	repeated := l.repeated(now)
	slices.SortStableFunc(repeated,
		func(a, b *lapseSeries) int { return cmp.Compare(b.Last, a.Last) })
	links := 0
	for _, s := range repeated {
		f := operate.Finding{Severity: manage.Notice, Part: "broker", Reason: string(message.Unstable)}
		switch s.kind {
		case Crash:
			f.Text = who + " has crashed"
			f.Fix = crashFix
		case Pause:
			f.Text = who + " has stood still"
			f.Fix = pauseFix
		case Election:
			f.Part = "store"
			f.Text = "the group has had to elect another master"
			f.Fix = "find the member or the link that keeps failing with hopwire members and the members'" +
				" logs; if the machines only pause, raise electionTimeout"
		case BrokenLink:
			if links++; links > maxLinkFindings {
				continue
			}
			f.Part = "bridge"
			f.Subject = s.peer
			f.Text = "the link with " + s.peer + " has broken"
			f.Fix = "check the network between the two brokers, and whether " + s.peer + " crashes or pauses"
		default: // of a later release
			continue
		}
		if s.GoesOn(now) {
			f.Severity = manage.Warning
		}
		f.Text += " " + inspect.HowOften(&s.Series, now)
		if s.Text != "" {
			f.Text += ": " + s.Text
		}
		all = append(all, f)
	}
	return all
}

// MemberFindings returns the warnings for the results of Ongoing on another member of the group.
func MemberFindings(address string, crashes, pauses int) (all []operate.Finding) {
	add := func(what string, count int, fix string) {
		if count > 0 {
			all = append(all, operate.Finding{Severity: manage.Warning, Part: "broker",
				Reason: string(message.Unstable), Fix: fix,
				Text: fmt.Sprintf("member %s has %s %d times lately", address, what, count)})
		}
	}
	add("crashed", crashes, crashFix)
	add("stood still", pauses, pauseFix)
	return all
}
