package verify

import (
	"slices"
	"time"

	"hopwire/internal/cli/verify/ledger"
)

// Verdict sums up a run.
type Verdict string

// The verdicts.
const (
	Passed Verdict = "passed"
	Failed Verdict = "failed" // a promise was broken
	// Incomplete means that no promise is known to be broken, but not all messages are accounted for.
	Incomplete Verdict = "incomplete"
)

// Report is the result of a run. Its JSON keys stay in later releases.
type Report struct {
	Verdict       Verdict   `json:"verdict"`
	WhyIncomplete string    `json:"whyIncomplete,omitempty"`
	Prefix        string    `json:"prefix"`
	Began         time.Time `json:"began"`
	DurationMs    int64     `json:"durationMs"` // of the sending
	Brokers       []string  `json:"brokers"`
	Unreachable   []string  `json:"unreachable"` // the brokers that were away at the end
	Unanswered    int       `json:"unanswered"`  // the sends and commits that still waited then
	Applications  []Row     `json:"applications"`
	Total         Counts    `json:"total"`
	Findings      []Finding `json:"findings"`
	Events        []Event   `json:"events"`
	LeftBehind    []string  `json:"leftBehind"`
}

// Row is the result of one application.
type Row struct {
	Name    string `json:"name"`
	Skipped string `json:"skipped,omitempty"` // why it did not run
	Counts
}

// Counts has the number of anomalies of each kind. A message counts once for each of its queues.
type Counts struct {
	Confirmed       int   `json:"confirmed"`
	Lost            int   `json:"lost"`
	Stuck           int   `json:"stuck"`
	DoubledMarked   int   `json:"doubledMarked"`
	DoubledUnmarked int   `json:"doubledUnmarked"`
	OutOfOrder      int   `json:"outOfOrder"`
	Torn            int   `json:"torn"`
	MissingReply    int   `json:"missingReply"`
	Unexpected      int   `json:"unexpected"`
	LongestWaitMs   int64 `json:"longestWaitMs"`
}

func (c *Counts) of(kind ledger.Kind) *int {
	switch kind {
	case ledger.Lost:
		return &c.Lost
	case ledger.Stuck:
		return &c.Stuck
	case ledger.DoubledMarked:
		return &c.DoubledMarked
	case ledger.DoubledUnmarked:
		return &c.DoubledUnmarked
	case ledger.OutOfOrder:
		return &c.OutOfOrder
	case ledger.Torn:
		return &c.Torn
	case ledger.MissingReply:
		return &c.MissingReply
	}
	return &c.Unexpected
}

// Finding is the anomalies of one kind that have one cause, the earliest first.
type Finding struct {
	Kind ledger.Kind `json:"kind"`
	Cause
	Anomalies []Anomaly `json:"anomalies"`
}

// Anomaly is one message of a Finding.
type Anomaly struct {
	Time         time.Time `json:"time"` // of the arrival, or of the send if there was none
	Sent         time.Time `json:"sent"` // of a missing reply, the time of its request
	Application  string    `json:"application"`
	MessageID    string    `json:"messageId"`
	SentTo       string    `json:"sentTo,omitempty"`
	ReceivedFrom string    `json:"receivedFrom,omitempty"`
}

// judge fills in the rows, the findings and the verdict.
func (r *Report) judge(applications []*application, c circumstances) {
	r.Findings = []Finding{}
	for _, a := range applications {
		r.addRow(a, c)
	}
	var broken, allowed []Finding
	for _, f := range r.Findings {
		slices.SortStableFunc(f.Anomalies, func(a, b Anomaly) int { return a.Time.Compare(b.Time) })
		if f.Promise != "" {
			broken = append(broken, f)
		} else {
			allowed = append(allowed, f)
		}
	}
	copy(r.Findings, slices.Concat(broken, allowed))
	r.WhyIncomplete = r.whyIncomplete(applications)
	switch {
	case len(broken) > 0:
		r.Verdict = Failed
	case r.WhyIncomplete != "":
		r.Verdict = Incomplete
	default:
		r.Verdict = Passed
	}
}

func (r *Report) whyIncomplete(applications []*application) string {
	for _, f := range r.Findings {
		if f.Code == brokerAway.Code {
			return "messages may wait on a broker that was away at the end"
		}
	}
	if r.Unanswered > 0 {
		return "sends or commits still waited for a broker at the end"
	}
	if len(r.Unreachable) == len(r.Brokers) {
		return "no broker could be reached at the end"
	}
	for _, a := range applications {
		switch confirmed := a.progress().Confirmed; {
		case a.doubt != "" && confirmed == a.confirmedAtDoubt:
			return "the application " + a.name + " " + a.doubt
		case a.skipped == "" && confirmed == 0:
			return "no message of the application " + a.name + " was confirmed"
		}
	}
	return ""
}

func (r *Report) addRow(a *application, c circumstances) {
	row := Row{Name: a.name, Skipped: a.skipped,
		Confirmed:     a.progress().Confirmed,
		LongestWaitMs: a.longestWait().Milliseconds()}
	var anomalies []ledger.Anomaly
	for _, l := range a.ledgers {
		anomalies = append(anomalies, l.Anomalies()...)
	}
	if a.transactions != nil {
		anomalies = append(anomalies, a.transactions.Torn()...)
	}
	c.application = a.name
	c.subscriberMoved = a.name == Durable && len(a.sources[0].brokers) > 1
	if a.outbox != nil {
		c.wasSentToSeveral = a.outbox.wasSentToSeveral
	}
	for _, anomaly := range anomalies {
		r.addAnomaly(&row, anomaly, c.causeOf(anomaly))
	}
	if a.replies != nil {
		a.replies.eachMissing(func(anomaly ledger.Anomaly, c *Cause) { r.addAnomaly(&row, anomaly, c) })
	}
	r.Applications = append(r.Applications, row)
	r.Total.Confirmed += row.Confirmed
	r.Total.LongestWaitMs = max(r.Total.LongestWaitMs, row.LongestWaitMs)
}

func (r *Report) addAnomaly(row *Row, a ledger.Anomaly, cause *Cause) {
	if cause == commitUndone {
		a.Kind = ledger.Torn
	}
	*row.of(a.Kind)++
	*r.Total.of(a.Kind)++
	i := slices.IndexFunc(r.Findings, func(f Finding) bool {
		return f.Kind == a.Kind && f.Code == cause.Code
	})
	if i < 0 {
		i = len(r.Findings)
		r.Findings = append(r.Findings, Finding{Kind: a.Kind, Cause: *cause})
	}
	r.Findings[i].Anomalies = append(r.Findings[i].Anomalies, Anomaly{Time: a.Time, Sent: a.Sent,
		Application: row.Name, MessageID: a.ID, SentTo: a.SentTo, ReceivedFrom: a.ReceivedFrom})
}
