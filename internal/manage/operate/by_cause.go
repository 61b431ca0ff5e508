package operate

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file merges the findings of a network, so that an operator sees each cause once.

// ByCause is an Attention whose findings with a common cause are merged.
type ByCause struct {
	// Critical, Warnings and Notices include the findings that are not listed, and so not merged.
	Critical int                        `json:"critical"`
	Warnings int                        `json:"warnings"`
	Notices  int                        `json:"notices"`
	Findings manage.List[MergedFinding] `json:"findings"` // worst first
}

// MergedFinding stands for the findings that have one cause.
type MergedFinding struct {
	Finding
	// Brokers are those that have the fault. For an absent broker, that is the absent one alone.
	Brokers manage.List[string] `json:"brokers"`
}

// causeKey is equal for the findings that have one cause.
type causeKey struct {
	absent                              string
	link                                [2]string
	part, subject, reason, subscription string
	text                                string
	nth                                 int // tells the findings of one broker apart
}

// MergeByCause merges the findings of a. If mustSelect is set, every advised command gets the flag
// that selects its brokers. Otherwise only a command for several brokers does.
func MergeByCause(a *NetworkAttention, mustSelect bool) *ByCause {
	counts := Attention{Critical: a.Critical, Warnings: a.Warnings, Notices: a.Notices}
	out := &ByCause{}
	for _, group := range groupByCause(a) {
		m := mergeGroup(group, a.Brokers)
		if mustSelect || len(m.Brokers) > 1 {
			m.Fix = SelectBrokers(m.Fix, m.Brokers)
		}
		out.Findings = append(out.Findings, m)
		counts.count(Class{Severity: m.Severity}, 1)
		listedNotices, covered := 0, 0
		for i := range group {
			covered += group[i].Covers
			if group[i].Severity == manage.Notice {
				listedNotices++
			} else {
				counts.count(Class{Severity: group[i].Severity}, -1)
			}
		}
		counts.Notices -= max(listedNotices, covered)
	}
	out.Critical = max(0, counts.Critical)
	out.Warnings = max(0, counts.Warnings)
	out.Notices = max(0, counts.Notices)
	return out
}

// groupByCause keeps the order of the findings, so the worst of each group is its first.
func groupByCause(a *NetworkAttention) (groups [][]Finding) {
	index := map[causeKey]int{}
	for _, f := range a.Findings {
		key, isShared := keyOf(&f, a)
		isOfSameBroker := func(other Finding) bool { return other.Broker == f.Broker }
		i, exists := index[key]
		for exists && !isShared && slices.ContainsFunc(groups[i], isOfSameBroker) {
			key.nth++
			i, exists = index[key]
		}
		if !exists {
			i = len(groups)
			index[key] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], f)
	}
	return groups
}

// keyOf also reports whether several findings of one broker can share the cause.
func keyOf(f *Finding, a *NetworkAttention) (key causeKey, isShared bool) {
	key = causeKey{part: f.Part, subject: f.Subject, reason: f.Reason, subscription: f.Subscription}
	isAbandoned := func(x Finding) bool {
		return x.Covers > 0 && x.Subject == f.Subject && x.Subscription == f.Subscription
	}
	switch reason := message.Reason(f.Reason); {
	case f.Absent != "" && !slices.Contains(a.Brokers, f.Absent):
		return causeKey{absent: f.Absent}, true
	case f.Absent != "" && f.Part == "bridge" && reason == message.BridgeDown:
		// Both ends run, and each reports their link.
		return causeKey{link: [2]string{min(f.Broker, f.Absent), max(f.Broker, f.Absent)}}, false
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

func mergeGroup(group []Finding, answered []string) MergedFinding {
	first := &group[0]
	m := MergedFinding{Finding: *first, Brokers: []string{first.Broker}}
	if len(group) == 1 {
		return m
	}
	m.Count = 0
	isSameText := true
	for i := range group {
		f := &group[i]
		m.Count += f.Count
		m.AwayMs = max(m.AwayMs, f.AwayMs)
		m.Brokers = append(m.Brokers, f.Broker)
		isSameText = isSameText && f.Text == first.Text
	}
	m.Brokers = slices.Compact(slices.Sorted(slices.Values(m.Brokers)))
	switch {
	case first.Absent != "" && !slices.Contains(answered, first.Absent):
		m.blameAbsent(group)
	case first.Absent != "" && first.Part == "bridge":
		m.Brokers = []string{first.Broker}
	case len(m.Brokers) == 1:
	case first.Why != "":
		c := Cause{Count: m.Count, Reason: first.Reason, Text: first.Why}
		m.Text = c.Sentence(" on " + plural.Of(len(m.Brokers), "broker"))
	case !isSameText:
		m.Text = "on " + first.Broker + ", for example, " + first.Text
	}
	return m
}

// blameAbsent turns the reports of an absent broker's peers into a finding about that broker.
func (m *MergedFinding) blameAbsent(reports []Finding) {
	waiting := map[string]int64{} // The findings of one broker count the same messages.
	for i := range reports {
		waiting[reports[i].Broker] = max(waiting[reports[i].Broker], reports[i].Count)
	}
	m.Count = 0
	for _, n := range waiting {
		m.Count += n
	}
	text := m.Absent + " does not answer"
	if m.AwayMs >= 1000 {
		text = m.Absent + " has not answered for " +
			inspect.Roughly(time.Duration(m.AwayMs)*time.Millisecond)
	}
	if m.Count > 0 {
		text += ", and " + plural.Of(m.Count, "message") + plural.Form(m.Count, " waits", " wait") +
			" for it"
	}
	if m.Broker != m.Absent {
		text += "; " + m.Broker + " reports that " + m.Text
	}
	m.Finding = Finding{Severity: m.Severity, Broker: m.Absent, Part: "broker", Reason: m.Reason,
		Count: m.Count, Text: text, Absent: m.Absent, AwayMs: m.AwayMs,
		Fix: "start " + m.Absent + ", or check its machine and the network to it; if it is gone for" +
			" good, run hopwire retire " + advice.Argument(m.Absent)}
	m.Brokers = []string{m.Absent}
}

// These match the advised commands that refuse to choose among several brokers. The first have the
// flag --all-brokers.
var (
	networkCommand = regexp.MustCompile(
		`hopwire (retry|purge|resume|pause|move|delete|dead-letters)\b`)
	brokerCommand = regexp.MustCompile(
		`hopwire (remove-durable|adopt-durable|connector (start|stop|add|remove))\b`)
)

// SelectBrokers adds the flags for some brokers to the commands of a fix, unless it names any.
func SelectBrokers(fix string, brokers []string) string {
	if strings.Contains(fix, "--all-brokers") || strings.Contains(fix, "--broker") {
		return fix
	}
	var each strings.Builder
	for _, name := range brokers {
		each.WriteString(" --broker " + advice.Argument(name))
	}
	all := each.String()
	if len(brokers) > 1 {
		all = " --all-brokers"
	}
	return addFlags(addFlags(fix, networkCommand, all), brokerCommand, each.String())
}

func addFlags(fix string, commands *regexp.Regexp, flags string) string {
	return commands.ReplaceAllStringFunc(fix, func(command string) string { return command + flags })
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
