package verify

import (
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/verify/ledger"
)

// TimeFormat is that of events and anomalies.
const TimeFormat = "15:04:05.000"

// examples is how many anomalies of a finding Print shows, unless it is asked for all.
const examples = 3

var kindNames = map[ledger.Kind]string{
	ledger.Lost:            "lost",
	ledger.Stuck:           "stuck",
	ledger.DoubledMarked:   "duplicated with the redelivered flag",
	ledger.DoubledUnmarked: "duplicated without the redelivered flag",
	ledger.OutOfOrder:      "out of order",
	ledger.Torn:            "partly committed",
	ledger.MissingReply:    "without a reply",
	ledger.Unexpected:      "unexpected",
}

// Print writes the findings, and then the table and the verdict.
func (r *Report) Print(out io.Writer, all bool) {
	for _, f := range r.Findings {
		f.print(out, all)
	}
	const line = "%-13v %9v %5v %5v %10v %10v %6v %9v %7v %7v\n"
	terminal.Fprintf(out, "\n"+line, "", "", "", "", "duplicated", "duplicated", "out of", "partly",
		"missing", "longest")
	terminal.Fprintf(out, line, "application", "confirmed", "lost", "stuck", "with flag", "no flag",
		"order", "committed", "replies", "wait")
	for _, row := range append(slices.Clone(r.Applications), Row{Name: "total", Counts: r.Total}) {
		if row.Skipped != "" {
			terminal.Fprintf(out, "%-13s skipped: %s\n", row.Name, row.Skipped)
			continue
		}
		terminal.Fprintf(out, line, row.Name, row.Confirmed, row.Lost, row.Stuck, row.DoubledMarked,
			row.DoubledUnmarked, row.OutOfOrder, row.Torn, row.MissingReply,
			command.Age(row.LongestWaitMs))
	}
	terminal.Fprintln(out)
	for _, what := range r.LeftBehind {
		terminal.Fprintln(out, "Not deleted:", what)
	}
	terminal.Fprintln(out, r.summary())
}

func (f *Finding) print(out io.Writer, all bool) {
	status := "which the guarantees allow"
	switch {
	case f.Promise != "":
		status = `which BREAKS the promise "` + f.Promise + `"`
	case f.Code == brokerAway.Code:
		status = "unless a broker has the missing messages"
	}
	terminal.Fprintf(out, "\n%d %s, %s (%s)\n  %s\n", len(f.Anomalies), kindNames[f.Kind], status,
		f.Code, f.Text)
	if f.Fix != "" {
		terminal.Fprintf(out, "  fix: %s\n", f.Fix)
	}
	source := ", received from "
	if f.Kind == ledger.Stuck {
		source = ", found on "
	}
	for i, a := range f.Anomalies {
		if i == examples && !all {
			terminal.Fprintf(out, "    and %d more; --all and --json list each\n", len(f.Anomalies)-i)
			break
		}
		terminal.Fprintf(out, "    %s %s %s%s%s\n", a.Time.Format(TimeFormat), a.Application, a.MessageID,
			command.TextIf(a.SentTo != "", ", sent to "+a.SentTo),
			command.TextIf(a.ReceivedFrom != "", source+a.ReceivedFrom))
	}
}

func (r *Report) summary() string {
	var promises []string
	anomalies := 0
	for _, f := range r.Findings {
		anomalies += len(f.Anomalies)
		if f.Promise != "" && !slices.Contains(promises, f.Promise) {
			promises = append(promises, f.Promise)
		}
	}
	switch {
	case r.Verdict == Failed:
		return "FAILED. Broken " + plural.Form(len(promises), "promise", "promises") + ": " +
			strings.Join(promises, ", ") + "."
	case r.Verdict == Incomplete:
		return "INCOMPLETE: " + r.WhyIncomplete + "."
	case anomalies > 0:
		return "PASSED. No promise was broken: the guarantees allow the anomalies above."
	}
	return "PASSED. Each confirmed message arrived once."
}
