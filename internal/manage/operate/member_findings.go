package operate

import (
	"fmt"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

const (
	// A member is behind above maxLag or maxBehindMs. One that keeps up can seem to lack the writes of
	// one tick.
	maxLag      = 5000
	maxBehindMs = 30_000

	dayMs = 24 * 60 * 60_000
	// expiringMs is how long before its end a slave's certificate is a finding, as the master's is.
	expiringMs = 30 * dayMs
)

// groupFindings returns the warnings about a group and its members.
func groupFindings(g *manage.Group) (all []Finding) {
	add := func(f Finding) {
		f.Severity = manage.Warning
		f.Part = "store"
		all = append(all, f)
	}
	for _, f := range MemberFindings(g) {
		f.Text = "member " + f.Text
		add(f)
	}
	if g.SpareVoters == 0 {
		add(Finding{Text: "if one more voter fails, the group has no majority and confirms nothing",
			Fix: "bring the missing members back, or add one; hopwire members lists them"})
	}
	return all
}

func groupWarnings(g *manage.Group) (lines []string) {
	all := groupFindings(g)
	for i := range all {
		lines = append(lines, all[i].Text)
	}
	return lines
}

// MemberFindings says what is wrong with the members. Each Text begins with an address, and Fix is
// "" if the Text has the fix.
func MemberFindings(g *manage.Group) (all []Finding) {
	if g.OtherMaster != "" && g.Master != "" {
		all = append(all, Finding{
			Text: g.OtherMaster + " is the master of another group, as after hopwire recover, so clients" +
				" may reach either group",
			Reason: string(message.TwoGroups), Fix: message.TwoGroups.Releases()})
	}
	for i := range g.Members {
		m := &g.Members[i]
		if text, fix := CopyTrouble(g, m); text != "" {
			all = append(all, Finding{Text: m.Address + " " + text, Fix: fix})
		}
		if m.Role != manage.RoleMaster && m.Condition != manage.MemberOtherData {
			all = append(all, takeoverFindings(m)...) // the master has its own findings
		}
	}
	return all
}

// CopyTrouble says what is wrong with a member's copy of the store, as a clause, or returns "".
func CopyTrouble(g *manage.Group, m *manage.Member) (text, fix string) {
	switch {
	case m.Condition == manage.MemberUnreachable:
		return silence(m), "start that member, or check the network to it; if it is gone for good, run" +
			" hopwire members remove " + advice.Argument(m.Address)
	case m.Condition == manage.MemberCopying && g.Problem == "no-majority":
		return "has no copy of the store, and can only get one from a master",
			"start a majority of the members that have a copy, or see hopwire members recover"
	case m.Condition == manage.MemberCopying:
		return "has no copy of the store yet",
			"wait until it has its copy; hopwire members shows its state"
	case m.Condition == manage.MemberFull:
		return "has a full disk, and keeps no further writes; free some space", ""
	case m.Condition == manage.MemberDamaged:
		return "has a damaged store; it rebuilds itself while the group has a master", ""
	case m.Superseded:
		return "has the store from before the recovery, which may have messages that this group lacks",
			"stop it, back it up, move its store's directory aside, and start it again"
	case m.Condition == manage.MemberOtherData && (g.OtherMaster != "" || g.Master == ""):
		return "belongs to another group", "keep its directory, which that group needs"
	case m.Condition == manage.MemberOtherData:
		return "has a store that is not this group's, and may be the only copy of some messages",
			"if it is to join this group, stop it, move its directory aside, and start it again"
	case m.SlowWriteMs > 0:
		return "has a slow disk: " + writeTime(m.SlowWriteMs),
			"find out what else uses that disk, or give the member a faster one"
	case g.Master != "" && m.BehindMs != nil && *m.BehindMs > maxBehindMs:
		return "is " + roughly(*m.BehindMs) + " behind; check its disk and its network", ""
	case m.Lag > maxLag:
		return "lags by " + plural.Of(m.Lag, "write") + "; check its disk and its network", ""
	}
	return "", ""
}

func silence(m *manage.Member) string {
	text := "cannot be reached"
	if m.SilentMs > 0 {
		text = fmt.Sprint("has not been heard for ",
			(time.Duration(m.SilentMs) * time.Millisecond).Round(time.Second))
	}
	return joinClauses(text, ": ", m.Error)
}

// takeoverFindings says what would go wrong if a slave or a learner became the master.
func takeoverFindings(m *manage.Member) (all []Finding) {
	add := func(text, fix string) {
		all = append(all, Finding{Text: m.Address + " " + text, Fix: fix,
			Reason: string(message.MemberNotReady)})
	}
	const renew = "give it a new certificate, which it reloads; " + renewFix
	switch left := m.CertificateExpiresInMs; {
	case left == nil || *left > expiringMs:
	case *left < 0:
		add("has an expired certificate, so it could not serve clients", renew)
	case *left < dayMs:
		add("has a certificate that expires within a day", renew)
	default:
		add("has a certificate that expires in "+plural.Of((*left+dayMs/2)/dayMs, "day"), renew)
	}
	if m.InvalidFile {
		add("has a configuration file that does not load, so its next start will fail",
			"correct the file; hopwire check on that member says where")
	}
	if m.ClosedPort {
		add("cannot open a transport connector, so it could not serve all clients",
			"free the port or correct the connector; that member's log says which")
	}
	if m.Differs != "" {
		settings := strings.ReplaceAll(m.Differs, ",", " and ")
		add("has other "+settings+" than the master, so a failover would change them",
			"give all members the same files, as hopwire deploy does, and restart those that do"+
				" not reload them")
	}
	return all
}
