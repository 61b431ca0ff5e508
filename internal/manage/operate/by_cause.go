package operate

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file merges the findings of a network, so that an operator sees each cause once. The ends of
// the chains (chain.go) are the causes, and the other findings are what those hold up.

// ByCause is an Attention whose findings with a common cause are merged.
type ByCause struct {
	// Critical, Warnings and Notices include the findings that are not listed, and so not merged.
	Critical int                        `json:"critical"`
	Warnings int                        `json:"warnings"`
	Notices  int                        `json:"notices"`
	Findings manage.List[MergedFinding] `json:"findings"` // worst first
}

// MergedFinding stands for the findings that have one cause. It has the worst of their severities.
type MergedFinding struct {
	Finding
	// Brokers are those that have the fault. For an absent broker, that is the absent one alone.
	Brokers manage.List[string] `json:"brokers"`
	// Details has the figures of a limit that the cause has filled, or is "".
	Details string `json:"details,omitempty"`
}

// causeKey is equal for the ends of chains that are one cause, as seen by several brokers.
type causeKey struct {
	absent                              string
	link                                [2]string
	login                               string // the broker whose password differs
	expiry                              string // the Date of a broker's ExpiredCertificate
	part, subject, reason, subscription string
	text                                string
	nth                                 int // tells the findings of one broker apart
}

// causeGroup has the findings of one cause, each list with the worst first.
type causeGroup struct {
	key    causeKey
	ends   []Finding
	heldUp []Finding
	listed []Finding // all of them but the backlogs behind blocked sends, which nobody has counted
}

// MergeByCause merges the findings of a. If mustSelect is set, every advised command gets the flag
// that selects its brokers. Otherwise only a command for several brokers does.
func MergeByCause(a *NetworkAttention, mustSelect bool) *ByCause {
	counts := Attention{Critical: a.Critical, Warnings: a.Warnings, Notices: a.Notices}
	out := &ByCause{}
	for _, g := range groupByCause(a) {
		m := g.merge()
		if mustSelect || len(m.Brokers) > 1 {
			m.Fix, m.Commands = SelectBrokers(m.Fix, m.Commands, m.Brokers)
		}
		out.Findings = append(out.Findings, m)
		counts.count(Class{Severity: m.Severity}, 1)
		notices, covered := 0, 0
		for i := range g.listed {
			f := &g.listed[i]
			covered += f.Covers
			if f.Severity == manage.Notice {
				notices += 1 + f.Omitted
			} else {
				counts.count(Class{Severity: f.Severity}, -1-f.Omitted)
			}
		}
		counts.Notices -= max(notices, covered)
	}
	out.Critical = max(0, counts.Critical)
	out.Warnings = max(0, counts.Warnings)
	out.Notices = max(0, counts.Notices)
	return out
}

// groupByCause returns the groups in the order of their worst findings.
func groupByCause(a *NetworkAttention) (groups []*causeGroup) {
	c := newChains(a.Findings)
	byKey, byEnd := map[causeKey]*causeGroup{}, map[int]*causeGroup{}
	for i := range c.findings {
		end := c.end(i)
		g := byEnd[end]
		if g == nil && i >= c.listed {
			continue // Nothing waits for this backlog.
		}
		if g == nil {
			f := &c.findings[end]
			key, isShared := keyOf(f, a)
			isOfSameBroker := func(other Finding) bool { return other.Broker == f.Broker }
			for byKey[key] != nil && !isShared && slices.ContainsFunc(byKey[key].ends, isOfSameBroker) {
				key.nth++
			}
			if byKey[key] == nil {
				byKey[key] = &causeGroup{key: key}
				groups = append(groups, byKey[key])
			}
			g = byKey[key]
			byEnd[end] = g
			g.ends = append(g.ends, *f)
		}
		if i != end {
			g.heldUp = append(g.heldUp, c.findings[i])
		}
		if i < c.listed {
			g.listed = append(g.listed, c.findings[i])
		}
	}
	return groups
}

// keyOf also reports whether several findings of one broker can share the cause.
func keyOf(f *Finding, a *NetworkAttention) (key causeKey, isShared bool) {
	key = causeKey{part: f.Part, subject: f.Subject, reason: f.Reason, subscription: f.Subscription}
	isAbandoned := func(x Finding) bool {
		return x.Covers > 0 && x.Subject == f.Subject && x.Subscription == f.Subscription
	}
	if date := expiryBehind(f, a.Findings); date != "" {
		return causeKey{expiry: date}, true
	}
	isOfLink := f.WaitsFor.For == ForPeer || (f.WaitsFor.For == ForBridge && f.Part == DestinationPart)
	switch reason := message.Reason(f.Reason); {
	case f.loginPeer() != "":
		return loginKey(f, a.Findings), true
	case f.Stopped != "":
		return linkKey(f.Broker, f.Subject, a.Findings), true
	case f.Absent != "" && !slices.Contains(a.Brokers, f.Absent):
		return causeKey{absent: f.Absent}, true
	case f.Absent != "" && f.Part == "bridge": // Both ends run, and each may report their link.
		return linkKey(f.Broker, f.Absent, a.Findings), true
	case isOfLink && reason == message.BridgeDown && a.isAbsent(f.WaitsFor.Subject):
		// The peer may have left this link in order, and only another of its neighbours misses it.
		return causeKey{absent: f.WaitsFor.Subject}, true
	case isOfLink && (reason == message.BridgeDown || reason == message.RemoteSilent):
		return linkKey(cmp.Or(f.WaitsFor.Broker, f.Broker), f.WaitsFor.Subject, a.Findings), true
	case f.Part == "bridge" && (reason == message.DemandUnseen || reason == message.RemoteDenied),
		f.Part == "broker" && f.Subject != "":
		return key, true // The fault is the peer's.
	case isOfLink && reason == message.DemandUnseen:
		return causeKey{part: "bridge", subject: f.WaitsFor.Subject, reason: f.Reason}, true
	case f.isDenial() && (f.Part == "bridge" || f.WaitsFor.For == ForBridge):
		// The bridges of this broker lack a permission here, as its peers' bridges may.
		return causeKey{part: "bridge", subject: cmp.Or(f.WaitsFor.Broker, f.Broker),
			reason: string(message.RemoteDenied)}, true
	case reason == message.LoginUnavailable:
		return key, true // Each host of a client has its own finding.
	case f.Subscription != "" && slices.ContainsFunc(a.Findings, isAbandoned):
		return key, reason == message.NoConsumer
	case f.Subscription != "" && f.Absent == "":
		key.text = f.Fix // It names the client, whose namesakes have their own causes.
	case f.Part != DestinationPart || f.Subject == "" || f.Limit != "":
		key.text = f.Text // Two full disks are two causes.
	}
	return key, false
}

// isAbsent reports whether a finding misses a broker, and that broker has not answered.
func (a *NetworkAttention) isAbsent(broker string) bool {
	misses := func(f Finding) bool { return f.Absent == broker }
	return broker != "" && !slices.Contains(a.Brokers, broker) &&
		slices.ContainsFunc(a.Findings, misses)
}

// loginPeer returns the other broker of a finding about a bridge's refused login, or "".
func (f *Finding) loginPeer() string {
	switch {
	case f.Part == "bridge" && f.LoginRefused:
		return f.Subject
	case f.Part == "login" && f.Reason == string(message.LoginRefused) && f.WaitsFor.For == ForBridge:
		return f.WaitsFor.Subject
	}
	return ""
}

// loginKey blames the end of a refused login that disagrees with more brokers than the other end,
// as a broker does on which alone the password has been changed. Otherwise it blames their link.
func loginKey(f *Finding, all []Finding) causeKey {
	disagreeing := func(broker string) int {
		others := map[string]bool{}
		for i := range all {
			switch g, peer := &all[i], all[i].loginPeer(); {
			case peer != "" && g.Broker == broker:
				others[peer] = true
			case peer == broker:
				others[g.Broker] = true
			}
		}
		return len(others)
	}
	switch peer := f.loginPeer(); cmp.Compare(disagreeing(f.Broker), disagreeing(peer)) {
	case 1:
		return causeKey{login: f.Broker}
	case -1:
		return causeKey{login: peer}
	default:
		return linkKey(f.Broker, peer, all)
	}
}

// linkKey blames the link between two brokers. The links of one stopped connector share a key.
func linkKey(x, y string, all []Finding) causeKey {
	for i := range all {
		f := &all[i]
		isOfLink := (f.Broker == x && f.Subject == y) || (f.Broker == y && f.Subject == x)
		if isOfLink && f.Stopped != "" {
			return causeKey{link: [2]string{f.Broker, f.Broker}, subject: f.Stopped}
		}
	}
	return causeKey{link: [2]string{min(x, y), max(x, y)}}
}

func (g *causeGroup) merge() MergedFinding {
	// Only the broker that has stopped a connector knows why its links are down.
	isStop := func(f Finding) bool { return f.Stopped != "" }
	missesAbsent := func(f Finding) bool { return f.Absent != "" && f.Absent == g.key.absent }
	first := &g.ends[max(0, slices.IndexFunc(g.ends, isStop), slices.IndexFunc(g.ends, missesAbsent))]
	m := MergedFinding{Finding: *first, Brokers: []string{first.Broker}}
	m.Severity = g.listed[0].Severity
	if len(g.ends)+len(g.heldUp) == 1 && (g.key.absent == "" || first.Farewell == nil) {
		return m
	}
	m.Count = 0
	isSameText := true
	for i := range g.ends {
		f := &g.ends[i]
		m.Count += f.Count
		m.AwayMs = max(m.AwayMs, f.AwayMs)
		m.Brokers = append(m.Brokers, f.Broker)
		isSameText = isSameText && f.Text == first.Text
	}
	m.Brokers = slices.Compact(slices.Sorted(slices.Values(m.Brokers)))
	switch {
	case g.key.absent != "":
		m.blameAbsent(g)
		m.heedFarewell(g.ends)
		return m
	case g.key.expiry != "":
		m.blameCertificate(g)
	case g.key.login != "":
		m.Brokers = []string{g.key.login}
		m.Summary = "the logins of the bridges between " + g.key.login +
			" and several brokers are refused"
		m.Text = m.Summary + "; on " + first.Broker + ", for example, " + first.Text
		m.Fix = "give the bridges' user on " + g.key.login + ", and its network connectors, the" +
			" password that the other brokers use"
	case g.key.link[1] != "":
		m.Brokers = []string{first.Broker}
	case len(m.Brokers) == 1:
	case first.Why != "":
		c := Cause{Count: m.Count, Reason: first.Reason, Text: first.Why}
		m.Text = c.Sentence(" on " + plural.Of(len(m.Brokers), "broker"))
		m.Summary = ""
	case !isSameText:
		m.Text = "on " + first.Broker + ", for example, " + first.Text
	}
	if !m.blameFilling(g) {
		m.addClause(g.otherFaults())
	}
	m.addClause(g.waiting())
	return m
}

// blameFilling words the finding for a destination whose backlog has filled a limit. It reports
// whether the cause is such a destination.
func (m *MergedFinding) blameFilling(g *causeGroup) bool {
	at := slices.IndexFunc(g.heldUp, func(f Finding) bool {
		return f.Limit != "" && f.Broker == m.Broker && m.isBacklogOf(f.WaitsFor.Subject)
	})
	if at < 0 {
		return false
	}
	limit, kind := &g.heldUp[at], kindOfLimit(g.heldUp[at].Limit)
	state := " is filling with "
	if limit.Severity == manage.Critical {
		state = " is full of "
	}
	text := cmp.Or(kind.Holder, "a limit") + " of " + m.Broker + state + m.Subject
	if kind.PerDestination {
		text = "a destination's limit on " + m.Broker + state + m.Subject
	}
	m.Details = limit.Text
	if m.Reason == string(message.NoConsumer) && m.Subscription == "" {
		m.Text = text + ", which has no consumer"
	} else {
		m.Details += "; " + m.Text
		m.Text = text + ", where " + cmp.Or(m.Summary, m.Text)
	}
	m.Finding = Finding{Severity: m.Severity, Broker: m.Broker, Part: limit.Part, Limit: limit.Limit,
		Reason: limit.Reason, Count: m.Count, Text: m.Text, Commands: m.Commands,
		WaitsFor: limit.WaitsFor, Fix: joinClauses(m.Fix, "; or ", raising(kind))}
	return true
}

// otherFaults returns a clause about the held-up findings that are not about messages, or "".
func (g *causeGroup) otherFaults() string {
	var clauses []string
	for i := range g.heldUp {
		switch f := &g.heldUp[i]; {
		case f.WaitsFor.For == ForMember:
			clauses = append(clauses, f.Text)
		case f.isFullLimit():
			clauses = append(clauses, "as a result, "+f.Broker+" has run out of space")
		}
	}
	return strings.Join(firstOf(slices.Compact(clauses), 3), "; ")
}

// messagesByBroker counts the messages that wait according to some findings. The bridges and the
// destinations of one broker count the same messages.
func messagesByBroker(findings []Finding) (byBroker map[string]int64, total int64) {
	byBroker, ofBridges := map[string]int64{}, map[string]int64{}
	for i := range findings {
		switch f := &findings[i]; {
		case f.Count == 0 || f.isBlocked():
		case f.Part == DestinationPart:
			byBroker[f.Broker] += f.Count + f.OmittedCount
		default:
			ofBridges[f.Broker] = max(ofBridges[f.Broker], f.Count+f.OmittedCount)
		}
	}
	for broker, n := range ofBridges {
		byBroker[broker] = max(byBroker[broker], n)
	}
	for _, n := range byBroker {
		total += n
	}
	return byBroker, total
}

// waiting returns a clause about the messages and the sends that are held up, or "".
func (g *causeGroup) waiting() string {
	// The text of a bridge counts the messages of its own broker. A misspelled name has no messages.
	heldUp := slices.DeleteFunc(slices.Clone(g.heldUp), func(f Finding) bool {
		end := &g.ends[0]
		isCounted := end.Part == "bridge" && end.Count > 0 && f.Broker == end.Broker && !f.isBlocked()
		return isCounted || f.Reason == string(message.SimilarName)
	})
	waiting, blocked := map[string]bool{}, map[string]bool{}
	atLeast, noun := "", "queue"
	for i := range heldUp {
		f := &heldUp[i]
		if f.Omitted > 0 {
			atLeast = "at least "
		}
		if f.isBlocked() {
			blocked[f.Subject] = true
		} else if f.Part == DestinationPart && f.Count > 0 {
			waiting[f.Subject] = true
			if !ParseListed(f.Subject).IsQueue() {
				noun = "destination"
			}
		}
	}
	var clauses []string
	if byBroker, count := messagesByBroker(heldUp); len(waiting) > 0 {
		clauses = append(clauses, atLeast+plural.Of(count, "message")+" of "+
			plural.Of(len(waiting), noun)+plural.Form(count, " waits on ", " wait on ")+
			SomeNames(slices.Sorted(maps.Keys(byBroker))))
	}
	if len(blocked) > 0 {
		clauses = append(clauses,
			"sends to "+atLeast+plural.Of(len(blocked), "destination")+" are blocked")
	}
	return strings.Join(clauses, ", and ")
}

// blameAbsent turns the reports of an absent broker's peers into a finding about that broker.
func (m *MergedFinding) blameAbsent(g *causeGroup) {
	m.Absent = g.key.absent
	_, m.Count = messagesByBroker(slices.Concat(g.ends, g.heldUp))
	summary := m.Absent + " does not answer"
	if m.AwayMs >= 1000 {
		summary = m.Absent + " has not answered for " +
			inspect.Roughly(time.Duration(m.AwayMs)*time.Millisecond)
	}
	if m.Count > 0 {
		summary += ", and " + messagesWait(m.Count) + " for it"
	}
	summary = joinClauses(summary, "; ", g.otherFaults())
	text := summary
	if m.Broker != m.Absent {
		text += "; " + m.Broker + " reports that " + m.Text
	}
	m.Finding = Finding{Severity: m.Severity, Broker: m.Absent, Part: "broker", Reason: m.Reason,
		Count: m.Count, Text: text, Summary: summary, Absent: m.Absent, AwayMs: m.AwayMs,
		Fix: "start " + m.Absent + ", or check its machine and the network to it; " +
			retireFix(m.Absent)}
	m.Brokers = []string{m.Absent}
}

// networkVerbs are the commands that have the flag --all-brokers.
var networkVerbs = []string{"retry", "purge", "resume", "pause", "move", "delete", "dead-letters",
	"disconnect"}

// removesOneDurable takes the words of a command: hopwire, the verb and the arguments.
func removesOneDurable(words []string) bool {
	return len(words) == 3 && words[1] == "remove-durable" && !strings.HasPrefix(words[2], "--offline")
}

// SelectBrokers adds the flags for some brokers to the commands of a fix, and returns both.
func SelectBrokers(fix string, commands, brokers []string) (string, []string) {
	var selected, replacements []string
	for _, command := range commands {
		words := strings.SplitN(command, " ", 3) // hopwire, the verb and the arguments
		if len(words) < 2 {
			continue
		}
		if len(brokers) > 1 && slices.Contains(networkVerbs, words[1]) {
			words[1] += " --all-brokers"
		} else if len(brokers) > 1 && removesOneDurable(words) {
			words[1] += " --all-brokers --on " + advice.Argument(strings.Join(brokers, ","))
		} else {
			for _, name := range brokers {
				words[1] += " --broker " + advice.Argument(name)
			}
		}
		selected = append(selected, strings.Join(words, " "))
		replacements = append(replacements, command, selected[len(selected)-1])
	}
	return strings.NewReplacer(replacements...).Replace(fix), selected
}

// Judge sets the Attention of each broker from the reports.
func (m *Map) Judge() {
	index := map[string]int{}
	for i, b := range m.Brokers {
		index[b.Name] = i
	}
	blame := func(name string) (isAbsent bool) {
		i, isKnown := index[name]
		if !isKnown || m.Brokers[i].Asked {
			return false
		}
		m.Brokers[i].Absent = true
		m.Brokers[i].Attention = manage.Critical
		return true
	}
	for _, u := range m.Silent {
		blame(u.Broker)
	}
	// A peer that has said why it confirms nothing is not unresponsive.
	explainSilence := func(flow *Flow, peer string) {
		r := m.Brokers[index[peer]].Report
		if flow.Blocked != string(message.RemoteSilent) || r == nil {
			return
		}
		for i := range r.Attention.Findings {
			if f := &r.Attention.Findings[i]; f.isFullLimit() || (f.isOutage() && f.Reason != "") {
				flow.Blocked = f.Reason
				flow.BlockedText = "on " + peer + ", " + f.Text
				return
			}
		}
	}
	for i := range m.Bridges {
		b := &m.Bridges[i]
		explainSilence(&b.Out, b.To)
		explainSilence(&b.Back, b.From)
	}
	for i := range m.Brokers {
		b := &m.Brokers[i]
		if b.Report == nil {
			continue
		}
		own := b.Report.Attention.plausible()
		for _, f := range own.Findings {
			// A spoke that is closed for the night is no more than a notice.
			if f.Severity != manage.Notice && blame(f.Absent) {
				own.count(Class{Severity: f.Severity}, -1)
			}
		}
		switch {
		case own.Critical > 0:
			b.Attention = manage.Critical
		case own.Warnings > 0:
			b.Attention = manage.Warning
		}
	}
}
