package operate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/progress"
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
		fix := "bring the missing members back, or add one; hopwire members lists them"
		if len(g.Links) > 0 {
			fix = "repair the links and the members that hopwire members names"
		}
		add(Finding{Text: "if one more voter fails, the group has no majority and confirms nothing",
			Fix: fix, WaitsFor: Wait{For: ForMember}})
	}
	return all
}

// MemberFindings says what is wrong with the members. Each Text begins with an address, and Fix is
// "" if the Text has the fix.
func MemberFindings(g *manage.Group) (all []Finding) {
	if g.OtherMaster != "" && g.Master != "" {
		all = append(all, Finding{
			Text: g.OtherMaster + " is the master of another group, as after a recovery, so clients" +
				" may reach either group",
			Reason: string(message.TwoGroups), Fix: message.TwoGroups.Releases()})
	}
	for i := range g.Members {
		m := &g.Members[i]
		if text, fix := CopyTrouble(g, m); text != "" {
			all = append(all, Finding{Text: m.Address + " " + text, Fix: fix, Member: m.Address})
		}
		if m.Role != manage.RoleMaster && m.Condition != manage.MemberOtherData {
			all = append(all, takeoverFindings(m)...) // the master has its own findings
		}
		if m.UnreachedPeers != "" {
			all = append(all, routeFinding(m))
		}
	}
	return slices.Concat(all, memberDeploymentFindings(g), linkFindings(g.Links))
}

// CopyTrouble says what is wrong with a member's copy of the store, as a clause, or returns "".
func CopyTrouble(g *manage.Group, m *manage.Member) (text, fix string) {
	switch {
	case m.Condition == manage.MemberUnreachable && m.Stuck != "":
		text, _ = stuckDisk(m)
		return silence(m) + "; its last report says that it " + text,
			"check that member's disk, and start the member again; with an empty directory, it gets a" +
				" new copy from the master"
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
	case m.Stuck != "":
		return stuckDisk(m)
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

// stuckDisk describes Member.Stuck, which must not be "".
func stuckDisk(m *manage.Member) (text, fix string) {
	switch isWriting := m.Stuck == string(progress.Writing); {
	case isWriting && m.StuckError != "":
		return "cannot write to its disk: " + m.StuckError, "check that disk"
	case isWriting:
		return "has a disk that does not respond", "check that disk, and what else uses it"
	}
	return "cannot read its disk: " + cmp.Or(m.StuckError, "a read does not end"),
		"check that disk; if the other members are sound, start this one on an empty directory," +
			" and it gets a new copy"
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
			"correct the file; hopwire check FILE on that member says where")
	}
	if m.ClosedPort {
		add("cannot open a transport connector, so it could not serve all clients",
			"free the port or correct the connector; that member's log says which")
	}
	if m.Differs != "" {
		settings := strings.ReplaceAll(m.Differs, ",", " and ")
		add("has other "+settings+" than the master, so a failover would change them",
			"give all members the same files, as hopwire deploy DIR does, and restart those that do"+
				" not reload them")
	}
	return all
}

func routeFinding(m *manage.Member) Finding {
	text := m.Address + " cannot reach the bridge's peer at " +
		strings.ReplaceAll(m.UnreachedPeers, " ", " and at ")
	if m.Role == manage.RoleMaster {
		text += ", although a slave can"
	} else {
		text += ", so a failover to it would stop that bridge"
	}
	return Finding{Text: text, Reason: string(message.MemberNotReady),
		Fix: "let that member's machine connect to the peer; check the firewalls, routes and DNS"}
}

// linkFindings has one finding for all links that share a member and have the same fault, because
// that member's machine is the likely cause. Each other link has its own.
func linkFindings(links []manage.MemberLink) (all []Finding) {
	for rest := slices.Clone(links); len(rest) > 0; {
		first := rest[0]
		sameFault := slices.DeleteFunc(slices.Clone(links),
			func(l manage.MemberLink) bool { return l.Fault != first.Fault })
		if shared := sharedMember(sameFault); shared != "" {
			all = append(all, linkFinding(shared, sameFault))
			rest = slices.DeleteFunc(rest, func(l manage.MemberLink) bool { return l.Fault == first.Fault })
			continue
		}
		all = append(all, linkFinding(first.Member, rest[:1]))
		rest = rest[1:]
	}
	return all
}

// sharedMember returns the member that is an end of all the links, or "".
func sharedMember(links []manage.MemberLink) string {
	for _, address := range []string{links[0].Member, links[0].Other} {
		isApart := func(l manage.MemberLink) bool { return l.Member != address && l.Other != address }
		if !slices.ContainsFunc(links, isApart) {
			return address
		}
	}
	return ""
}

// linkFinding describes links that have the same fault, and one end at an address.
func linkFinding(address string, links []manage.MemberLink) Finding {
	var others []string
	lossPercent, breaks := 0, 0
	for _, l := range links {
		other := l.Other
		if other == address {
			other = l.Member
		}
		others = append(others, other)
		lossPercent = max(lossPercent, l.LossPercent)
		breaks = max(breaks, l.Breaks)
	}
	subject, place := address+" has a faulty link to "+others[0], "between these two machines"
	if len(others) > 1 {
		subject = address + " has faulty links to " + strings.Join(others, " and ")
		place = "of the machine of " + address
	}
	f := Finding{Text: subject, Fix: "check the network " + place, Member: address}
	switch links[0].Fault {
	case manage.LinkNoLargePackets:
		f.Text += ": large packets are dropped"
		f.Fix = "check the MTU of the network " + place + ", and whether a firewall drops ICMP"
	case manage.LinkCut:
		f.Text += ": they cannot reach each other"
		f.Fix += ", including the firewalls"
	case manage.LinkLossy:
		f.Text += fmt.Sprintf(": %d %% of the packets are lost", lossPercent)
	case manage.LinkFlapping:
		f.Text += fmt.Sprintf(": contact was lost %d times in the last minutes", breaks)
		f.Fix += ", and whether a machine pauses"
	}
	return f
}
