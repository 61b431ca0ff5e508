package operate

import (
	"cmp"
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Limits of the findings that an Attention lists.
const (
	MaxFindings       = 100
	MaxSharedFindings = 10 // of one broker, for its peers
)

// Attention lists what needs attention on one broker, or in a network.
type Attention struct {
	// Critical, Warnings and Notices count the findings, including those that Findings leaves out.
	Critical int `json:"critical"`
	Warnings int `json:"warnings"`
	Notices  int `json:"notices"`
	// Findings has the worst, worst first.
	Findings manage.List[Finding] `json:"findings"`
	// ByClass divides the counts. It is complete only for one broker, in that broker's process.
	ByClass map[Class]int `json:"-"`
}

// Class has the fields of a Finding by which alerts tell findings apart.
type Class struct{ Severity, Part, Reason string }

// NetworkAttention is the Attention of the brokers that have answered.
type NetworkAttention struct {
	Attention
	Brokers    manage.List[string]     `json:"brokers"` // the one that was asked first
	Unanswered manage.List[Unanswered] `json:"unanswered"`
	// ByCause has the same findings, merged.
	ByCause *ByCause `json:"byCause,omitempty"`
}

// MergeCauses sets ByCause. isLocal means that the other brokers were not asked.
func (a *NetworkAttention) MergeCauses(isLocal bool) {
	apart := *a
	apart.Findings = slices.Clone(a.Findings)
	for i := range apart.Findings {
		// One broker can only guess why a queue has no consumer, so such a queue keeps its own line.
		if f := &apart.Findings[i]; isLocal && f.Unconsumed {
			f.WaitsFor = Wait{}
		}
	}
	a.ByCause = MergeByCause(&apart, len(a.Brokers) > 1)
}

// Finding is one thing that needs attention.
type Finding struct {
	// Severity is "critical" if producers cannot send or a part of the broker is down, "warning" if
	// messages are stuck or go astray, and "notice" if that may be intended or is past.
	Severity string `json:"severity"`
	Broker   string `json:"broker"`
	// Part is "destination", or a Part of a Problem.
	Part string `json:"part"`
	// Subject is the destination, the peer of the bridge, or the peer that has a new store.
	Subject string `json:"subject,omitempty"`
	Reason  string `json:"reason,omitempty"` // the reason code, if there is one
	Limit   string `json:"limit,omitempty"`  // the Name of the manage.Limit that it is about
	Count   int64  `json:"count"`            // of the messages concerned
	Text    string `json:"text"`             // the cause, without a full stop
	Fix     string `json:"fix"`              // likewise; "" if Text has it, or none is known
	// Unconsumed means that this broker knows no consumer, so the cause may lie on another.
	Unconsumed bool `json:"unconsumed,omitempty"`

	// Why is the clause of Text that says why the messages wait, if Text has one.
	Why string `json:"why,omitempty"`
	// Absent names the broker whose absence may be the cause. AwayMs is how long that broker has been
	// away at least, or 0 if that is unknown.
	Absent string `json:"absent,omitempty"`
	AwayMs int64  `json:"awayMs,omitempty"`
	// Farewell is the reason that the absent broker has given, if any.
	Farewell *Farewell `json:"farewell,omitempty"`
	// Subscription is the name of the durable subscriptions that it is about. If they are abandoned,
	// Covers counts the notices about single subscriptions for which this finding stands.
	Subscription string `json:"subscription,omitempty"`
	Covers       int    `json:"covers,omitempty"`

	// Summary is Text without socket errors and ids, or "" if Text has none.
	Summary string `json:"summary,omitempty"`
	// Commands are the command lines in Fix that must be given a broker in a network.
	Commands []string `json:"commands,omitempty"`
	// WaitsFor leads to the finding that causes this one, if there is such a finding.
	WaitsFor Wait `json:"waitsFor,omitzero"`
	// Backlog says why the messages stay in a destination whose sends are blocked.
	Backlog *Cause `json:"backlog,omitempty"`
	// Omitted counts the findings that wait for the same thing, and that a long list leaves out.
	// OmittedCount is the sum of their counts.
	Omitted      int   `json:"omitted,omitempty"`
	OmittedCount int64 `json:"omittedCount,omitempty"`
	// Member is the address of the replicated group's member that has the fault.
	Member string `json:"member,omitempty"`
	// Stopped names the network connector whose stop is the cause.
	Stopped string `json:"stopped,omitempty"`
	// LoginRefused means that the peer refuses the login of the bridge.
	LoginRefused bool `json:"loginRefused,omitempty"`
	// Expired is set if an expired certificate is the cause.
	Expired *ExpiredCertificate `json:"expiredCertificate,omitempty"`
	// DeniesConsumer means that a client may not consume from the destination.
	DeniesConsumer bool `json:"deniesConsumer,omitempty"`
	// Abridged means that Text lacks the users and hosts, which a broker does not tell its peers.
	Abridged bool `json:"abridged,omitempty"`
	// Withheld means that the messages of the topic do not reach a connected subscriber.
	Withheld bool `json:"withheld,omitempty"`

	// Details is the part of Text that names a failure's client and repeats its error. Only the
	// findings of this broker have it.
	Details string `json:"-"`

	note string // ends Text, whatever the cause
	// These are the lines that a check of the status adds to the Health, if any.
	healthProblem, healthWarning string
}

// DestinationPart is the Part of a Finding about a destination or a durable subscription.
const DestinationPart = "destination"

// AttentionQuery says whom to ask.
type AttentionQuery struct {
	Local bool // only this broker
	// OnlyCounts leaves out the findings about destinations, which cost most. It needs Local.
	OnlyCounts bool
	// Fresh asks anew, instead of sharing a recent answer. It is for one who asks once, often right
	// after a change.
	Fresh bool
}

// Total returns the number of findings.
func (a *Attention) Total() int { return a.Critical + a.Warnings + a.Notices }

// Add counts and appends findings. Call Cut afterwards.
func (a *Attention) Add(findings ...Finding) {
	for i := range findings {
		f := &findings[i]
		a.count(Class{Severity: f.Severity, Part: f.Part, Reason: f.Reason}, 1+f.Omitted)
	}
	a.Findings = append(a.Findings, findings...)
}

func (a *Attention) count(c Class, n int) {
	switch c.Severity {
	case manage.Critical:
		a.Critical += n
	case manage.Warning:
		a.Warnings += n
	default:
		a.Notices += n
	}
	if a.ByClass == nil {
		a.ByClass = map[Class]int{}
	}
	a.ByClass[c] += n
}

// Merge adds the counts and findings of another broker. Call Cut afterwards.
func (a *Attention) Merge(other *Attention) {
	a.Critical += other.Critical
	a.Warnings += other.Warnings
	a.Notices += other.Notices
	a.Findings = append(a.Findings, other.Findings...)
}

// plausible returns a peer's findings within their limits, so that they cannot hide all others.
func (a *Attention) plausible() *Attention {
	const most = 1 << 20
	clamp := func(n int) int { return min(max(n, 0), most) }
	findings := slices.Clone(firstOf(a.Findings, MaxSharedFindings))
	for i := range findings {
		findings[i].Omitted = clamp(findings[i].Omitted)
	}
	return &Attention{Critical: clamp(a.Critical), Warnings: clamp(a.Warnings),
		Notices: clamp(a.Notices), Findings: findings}
}

// Cut sorts the findings, and keeps the worst. Among equals a broker's parts come before its
// destinations, because they tend to be the cause.
func (a *Attention) Cut(limit int) {
	rank := func(f *Finding) int {
		n := 2 * severityRank(f.Severity)
		if f.Part != DestinationPart {
			n++
		}
		return n
	}
	slices.SortStableFunc(a.Findings, func(x, y Finding) int {
		return cmp.Or(rank(&y)-rank(&x), cmp.Compare(y.Count, x.Count), cmp.Compare(x.Broker, y.Broker),
			cmp.Compare(x.Subject, y.Subject))
	})
	a.Findings = firstOf(foldConsequences(a.Findings, limit), limit)
}

// FromCounts returns an Attention with the core's counts, and no findings.
func FromCounts(a *inspect.Attention) Attention {
	var out Attention
	for c, n := range a.Counts {
		if n > 0 {
			out.count(Class{Severity: manage.SeverityName(c.Severity), Part: DestinationPart,
				Reason: string(c.Reason)}, n)
		}
	}
	return out
}

// FromFinding describes a destination's fault as its explanation would. ways are the bridges that
// may be the cause, and consumers are those of the destination.
func FromFinding(broker string, f *inspect.Finding, ways []manage.ExplanationOfWay,
	consumers []Consumer) Finding {
	out := Finding{Severity: manage.SeverityName(f.Severity), Broker: broker, Part: DestinationPart,
		Subject: f.Name.String(), Unconsumed: f.IsUnconsumed(), note: f.Note,
		Subscription: f.Durable.Name}
	out.SetCause(causeOf(broker, f, ways, consumers))
	if f.Row.Reason == message.BridgeDown {
		out.Absent = f.Peer
		out.WaitsFor = Wait{For: ForBridge, Subject: f.Peer}
	}
	if f.Row.FlowControl && f.Row.Reason.IsShortage() {
		out.WaitsFor = Wait{For: ForLimit, Subject: f.Bottleneck.String()}
	}
	if f.Backlog != nil {
		out.Backlog = causeOf(broker, f.Backlog, ways, consumers)
	}
	if f.Row.Reason == message.Expired {
		out.Text = plural.Of(out.Count, "message") + " have expired unread, " + f.Row.Remark
		out.Why = ""
		out.Summary = ""
	}
	if n := f.Row.Behind; n > 0 {
		more := "; the queue has " + plural.Of(n, "more message")
		out.Summary = cmp.Or(out.Summary, out.Text) + more
		out.Text += more
	}
	return out
}

func causeOf(broker string, f *inspect.Finding, ways []manage.ExplanationOfWay,
	consumers []Consumer) *Cause {
	rows := append([]inspect.ExplainRow{f.Row}, f.Alike...)
	x := manage.FromExplanation(broker, &inspect.Explanation{Rows: rows,
		Status: inspect.DestinationStatus{Name: f.Name}, Refused: f.Refused})
	x.Ways = ways
	at := &Whereabouts{Broker: broker, Explanation: x, Consumers: consumers}
	d := diagnosis{byName: map[string]*Whereabouts{broker: at}, at: at, row: &x.Rows[0]}
	return d.cause()
}

// SetCause replaces the description of a finding about a destination.
func (f *Finding) SetCause(c *Cause) {
	f.Reason = c.Reason
	f.Count = c.Count
	f.Text = joinClauses(c.Sentence(""), "; ", f.note)
	f.Why = c.Text
	f.Fix = c.Fix
	f.Commands = c.Commands
	f.WaitsFor = c.WaitsFor
	f.Summary = ""
	if c.Plain != "" {
		plain := *c
		plain.Text = c.Plain
		f.Summary = joinClauses(plain.Sentence(""), "; ", f.note)
	}
}

// AttentionOf joins the findings of the brokers on a map. own replaces those of its local broker.
func AttentionOf(m *Map, own *Attention) *NetworkAttention {
	out := &NetworkAttention{Unanswered: m.Unanswered}
	for _, b := range m.Brokers {
		if b.Report == nil {
			continue
		}
		from := len(out.Findings)
		if b.Local {
			out.Brokers = slices.Insert(out.Brokers, 0, b.Name)
			out.Merge(own)
		} else {
			out.Brokers = append(out.Brokers, b.Name)
			out.Merge(b.Report.Attention.plausible())
		}
		for i := from; i < len(out.Findings); i++ {
			out.Findings[i].Broker = b.Name // a peer may not speak for another
		}
	}
	out.Add(meshDeploymentFindings(m)...)
	for _, u := range m.Silent {
		out.Add(Finding{Severity: manage.Warning, Broker: u.Broker, Part: "broker", Absent: u.Broker,
			Text: "its state is unknown: " + u.Why,
			Fix:  "run hopwire explain on that broker, and check the network to it"})
	}
	out.Cut(MaxFindings)
	return out
}

// MergeAttention joins the answers of several brokers, which may be in one network. A broker's
// findings are taken from its own answer, or else from the first that has them.
func MergeAttention(all []*NetworkAttention) *NetworkAttention {
	out := &NetworkAttention{}
	source := map[string]*NetworkAttention{}
	for _, x := range all {
		for i, name := range x.Brokers {
			if isOwn := i == 0; isOwn || source[name] == nil {
				source[name] = x
			}
		}
	}
	for _, x := range all {
		for _, f := range x.Findings {
			if source[f.Broker] == nil { // it has not answered
				source[f.Broker] = x
			}
			// Two brokers that are not linked may have the same name.
			isTaken := source[f.Broker] == x || slices.Index(x.Brokers, f.Broker) == 0
			if f.Withheld { // A list may hide the subscriber from the publisher's broker.
				isTaken = !slices.ContainsFunc(out.Findings,
					func(g Finding) bool { return g.Withheld && g.Subject == f.Subject })
			}
			if isTaken {
				out.Add(f)
			}
		}
		out.Brokers = append(out.Brokers, x.Brokers...)
		out.Unanswered = append(out.Unanswered, x.Unanswered...)
	}
	for _, x := range all {
		if x.Total() > len(x.Findings) { // it counts more than it lists
			out.Critical = max(out.Critical, x.Critical)
			out.Warnings = max(out.Warnings, x.Warnings)
			out.Notices = max(out.Notices, x.Notices)
		}
	}
	out.Cut(MaxFindings)
	slices.Sort(out.Brokers)
	out.Brokers = slices.Compact(out.Brokers)
	out.Unanswered = slices.DeleteFunc(out.Unanswered,
		func(u Unanswered) bool { return slices.Contains(out.Brokers, u.Broker) })
	slices.SortStableFunc(out.Unanswered,
		func(x, y Unanswered) int { return cmp.Compare(x.Broker, y.Broker) })
	out.Unanswered = slices.CompactFunc(out.Unanswered,
		func(x, y Unanswered) bool { return x.Broker == y.Broker })
	return out
}

func firstOf[S ~[]E, E any](list S, n int) S { return list[:min(len(list), n)] }
