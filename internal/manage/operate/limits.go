package operate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

// This file judges the table of limits, and puts its rows into words.

const (
	// warnPercent is the use of a limit from which it is a warning. fillPercent is that of disk space.
	warnPercent = 90
	fillPercent = 85
	// slackPercent is how far the use must fall below a threshold to end its finding.
	slackPercent = 5
	// stillFull is how long a limit that was reached stays critical within that slack. At a limit,
	// each message or client that leaves makes room for a moment.
	stillFull = time.Minute
	// ampleBytes is the free space with which a disk that other files fill is no concern yet.
	ampleBytes = 5 << 30
)

// Reading is a row of the table with what only the broker's owner knows.
type Reading struct {
	inspect.Limit
	// OtherBytes is the part of a disk's use that is not the broker's.
	OtherBytes int64
	// Refused counts the connections that the limit has refused, the last one at LastRefused.
	Refused     int64
	LastRefused time.Time
}

// LimitWatch remembers what a judgement of limits needs of the past. Its zero value is ready for
// use by any goroutine.
type LimitWatch struct {
	mu       sync.Mutex
	verdicts map[limitKey]limitVerdict
	samples  map[limitKey][]sample
	holdings map[holdingKey]growth
}

type limitKey struct {
	kind    *inspect.LimitKind
	subject string
}

func (r *Reading) key() limitKey { return limitKey{r.Kind, r.Subject} }

// limitVerdict is the latest judgement of a row.
type limitVerdict struct {
	isNear    bool
	isFilling bool
	lastFull  time.Time
}

// Judge returns the rows of a Status.
func (w *LimitWatch) Judge(readings []Reading, now time.Time) []manage.Limit {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.verdicts
	w.verdicts = make(map[limitKey]limitVerdict, len(readings))
	rows := make([]manage.Limit, len(readings))
	for i := range readings {
		r := &readings[i]
		rows[i] = r.row()
		t := w.trendOf(r, now)
		rows[i].FullInMs = t.left.Milliseconds()
		w.verdicts[r.key()] = r.judge(&rows[i], t, before[r.key()], now)
	}
	return rows
}

func (r *Reading) row() manage.Limit {
	row := manage.Limit{Name: r.Kind.Name, Title: r.Kind.Title, Subject: r.Subject,
		Setting: r.Kind.Setting, Unit: manage.InCount, Used: r.Used, Limit: r.Limit.Limit,
		User: r.Largest.Name, UserUsed: r.Largest.Used}
	if r.Kind.Noun == "" {
		row.Unit = manage.InBytes
	}
	if r.isFilledByOthers() {
		row.User = otherFiles
		row.UserUsed = r.OtherBytes
	}
	return row
}

const otherFiles = "other files"

func (r *Reading) isFilledByOthers() bool { return r.OtherBytes > r.ownBytes() }

// ownBytes returns the use without a disk's other files and its reserve.
func (r *Reading) ownBytes() int64 { return max(0, r.Used-r.OtherBytes-r.ReserveBytes) }

func (r *Reading) room() int64 { return max(0, r.Limit.Limit-r.Used) }

// isNear reports whether the use has reached the threshold of a warning, less a slack in percent.
func (r *Reading) isNear(slack float64) bool {
	threshold := warnPercent - slack
	if r.Kind.Fills {
		threshold = fillPercent - slack
	}
	if r.Percent() < threshold {
		return false
	}
	if !r.Kind.IsDisk {
		return true
	}
	// The last tenth of a large disk may be far more than the broker needs.
	own, room := float64(r.ownBytes()), float64(r.room())
	return room < ampleBytes*(1+slack/100) || 100*own >= threshold*(own+room)
}

// judge sets the severity and the advice of a row.
func (r *Reading) judge(row *manage.Limit, t trend, was limitVerdict, now time.Time,
) (v limitVerdict) {
	if r.Flowing {
		return v
	}
	v.lastFull = was.lastFull
	if r.Full || r.Used >= r.Limit.Limit {
		v.lastFull = now
	} else if r.LastRefused.After(v.lastFull) {
		v.lastFull = r.LastRefused
	}
	v.isNear = r.isNear(0) || (was.isNear && r.isNear(slackPercent))
	left := t.left
	v.isFilling = left > 0 && (left <= trendHorizon || (was.isFilling && left <= 2*trendHorizon))
	staysFull := now.Sub(v.lastFull) < stillFull && r.Percent() >= 100-slackPercent &&
		(!r.Kind.IsDisk || r.room() < r.ReserveBytes)
	sinceRefusalMs := now.Sub(r.LastRefused).Milliseconds()

	holder := joinClauses(r.Kind.Holder, " ", r.Subject)
	var text string
	switch {
	case v.lastFull.Equal(now), staysFull:
		row.Severity = manage.Critical
		text = holder + " " + r.Kind.Effect + " (" + r.figures() + ")"
	case v.isNear:
		row.Severity = manage.Warning
		text = holder + " is near its limit (" + r.figures() + ")"
		if v.isFilling {
			text += ", and at this rate full in " + inspect.Roughly(left)
		}
	case v.isFilling:
		row.Severity = manage.Warning
		text = "at this rate " + holder + " is full in " + inspect.Roughly(left) + r.because(t) +
			" (" + r.figures() + ")"
	case r.Refused > 0 && sinceRefusalMs <= recentMs:
		// Clients that come in bursts reach the limit between two looks at it.
		row.Severity = manage.Notice
		if r.Refused >= repeatedEvents && sinceRefusalMs <= ongoingMs {
			row.Severity = manage.Warning
		}
		text = holder + " has been at its limit (now " + r.figures() + ")"
	default:
		return v
	}
	text = joinClauses(text, "; ", r.users())
	if r.Refused > 0 && sinceRefusalMs <= recentMs {
		text += "; it has refused " + plural.Of(r.Refused, "connection") + ", the last " +
			roughly(sinceRefusalMs) + " ago"
	}
	row.Advice = &manage.Advice{Text: text, Fix: r.fix()}
	if r.canRelease() {
		row.Commands = manage.NewCommandLines(r.Commands)
	}
	// A store also needs space for its log and its indexes.
	if !r.LargestDest.IsZero() && !r.isFilledByOthers() && r.Backlog >= r.ownBytes()/4 {
		row.FilledBy = r.LargestDest.String()
	}
	return v
}

func (r *Reading) amount(n int64) string {
	if r.Kind.Noun == "" {
		return plural.Bytes(n)
	}
	return strconv.FormatInt(n, 10)
}

func (r *Reading) figures() string {
	if r.Kind.IsDisk {
		return fmt.Sprintf("%s are free, and %s must stay free",
			plural.Bytes(max(0, r.Limit.Limit-r.Used+r.ReserveBytes)), plural.Bytes(r.ReserveBytes))
	}
	if r.Kind == inspect.OpenFilesLimit {
		return fmt.Sprintf("%d files are open, and from %d on the rest of its limit of open files is"+
			" kept for the store and bridges", r.Used, r.Limit.Limit)
	}
	return fmt.Sprintf("%s of the %s that %s allows", r.amount(r.Used),
		joinClauses(r.amount(r.Limit.Limit), " ", r.Kind.Noun), cmp.Or(r.Kind.Setting, "Hopwire"))
}

// because names the cause of a trend, after a comma, or returns "".
func (r *Reading) because(t trend) string {
	switch {
	case !t.byMessages:
		return ", because of " + otherFiles
	case r.Growing == "":
		return ""
	}
	return ", because of " + r.Growing
}

// users returns a clause about the largest users, or "".
func (r *Reading) users() string {
	switch {
	case r.isFilledByOthers():
		return otherFiles + " take " + plural.Bytes(r.OtherBytes) + ", and the broker's take " +
			plural.Bytes(r.ownBytes())
	case r.Users != "":
		return r.Users
	case r.Largest.Name == "" || r.Largest.Name == r.Subject:
		return ""
	}
	return "the largest user is " + r.Largest.Name + ", with " + r.amount(r.Largest.Used)
}

// raising says how to raise a limit, or returns "" for a fixed one.
func raising(kind *inspect.LimitKind) string {
	if kind.Raise == "" && kind.Setting != "" {
		return "raise " + kind.Setting
	}
	return kind.Raise
}

// canRelease reports whether it would help to consume or delete something. On a disk that other
// files fill, that takes messages of at least a hundredth of its size.
func (r *Reading) canRelease() bool {
	isTooLittle := r.isFilledByOthers() && r.Backlog < r.Limit.Limit/100
	return r.Release != "" && !isTooLittle
}

func (r *Reading) fix() string {
	switch raise := raising(r.Kind); {
	case !r.canRelease():
		return raise
	case r.isFilledByOthers():
		return raise + ", or " + r.Release
	default:
		return joinClauses(r.Release, ", or ", raise)
	}
}

// limitFindings returns the findings of the rows that need attention. Those of single destinations
// share one for each kind, because a destination whose sends are blocked has a finding of its own.
func limitFindings(rows []manage.Limit) (all []Finding) {
	rows = slices.DeleteFunc(slices.Clone(rows), func(l manage.Limit) bool { return l.Advice == nil })
	slices.SortStableFunc(rows, func(x, y manage.Limit) int {
		return severityRank(y.Severity) - severityRank(x.Severity)
	})
	for _, kind := range inspect.LimitKinds {
		first := len(all)
		for _, l := range rows {
			if l.Name != kind.Name {
				continue
			}
			f := Finding{Severity: l.Severity, Part: kind.Part, Limit: l.Name,
				Reason: string(kind.Reason), Text: l.Advice.Text, Fix: l.Advice.Fix,
				Commands: l.Commands.All()}
			if l.FilledBy != "" {
				f.WaitsFor = Wait{For: ForDestination, Subject: l.FilledBy}
			}
			all = append(all, f)
		}
		if others := len(all) - first - 1; kind.PerDestination && others > 0 {
			all = all[:first+1]
			all[first].Text += "; at least " + plural.Of(others, "other destination") +
				plural.Form(others, " is", " are") + " at or near such a limit"
		}
	}
	return all
}

func severityRank(severity string) int {
	return slices.Index([]string{manage.Notice, manage.Warning, manage.Critical}, severity)
}
