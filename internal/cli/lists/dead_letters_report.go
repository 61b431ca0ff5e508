package lists

import (
	"cmp"
	"encoding/json"
	"io"
	"text/tabwriter"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// DeadLetterReport has the groups of one broker's dead letter queue.
type DeadLetterReport struct {
	Broker    string                               `json:"broker"`
	Queue     string                               `json:"queue"`
	Total     int64                                `json:"total"`
	Groups    manage.List[operate.DeadLetterGroup] `json:"groups"`
	Ungrouped int64                                `json:"ungrouped"`
}

// newDeadLetterReport converts the result of a search of the whole queue.
func newDeadLetterReport(broker, queue string, r *operate.SearchResult) DeadLetterReport {
	return DeadLetterReport{Broker: broker, Queue: queue, Total: r.Matched, Groups: r.Groups,
		Ungrouped: r.Ungrouped}
}

// printDeadLetters prints the reports as tables, or as one JSON array.
func printDeadLetters(out io.Writer, reports []DeadLetterReport, asJSON bool) error {
	if asJSON {
		text, err := json.MarshalIndent(reports, "", "  ")
		if err == nil {
			_, err = terminal.Fprintln(out, terminal.JSON(text))
		}
		return err
	}
	for _, r := range reports {
		if err := r.print(out, "broker "+r.Broker); err != nil {
			return err
		}
	}
	return nil
}

// print begins with whose queue it is.
func (r DeadLetterReport) print(out io.Writer, whose string) error {
	terminal.Fprintf(out, "%s: %s: %s in %s\n", whose, r.Queue,
		plural.Of(r.Total, "message"), plural.Of(len(r.Groups), "group"))
	if len(r.Groups) == 0 {
		return nil
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	terminal.Fprintf(table, "  group\tmessages\tlatest arrival\torigin\tcause\n")
	others := r.Total - r.Ungrouped
	for _, g := range r.Groups {
		others -= g.Count
		terminal.Fprintf(table, "  %s\t%d\t%s\t%s\t%s\n", g.ID, g.Count,
			time.UnixMilli(g.NewestMs).Format(time.DateTime), cmp.Or(g.Origin, "-"), cmp.Or(g.Cause, "-"))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if r.Ungrouped > 0 {
		terminal.Fprintf(out, "  and %s beyond the limit of %d groups\n",
			plural.Of(r.Ungrouped, "message"), operate.MaxGroups)
	}
	if others > 0 {
		terminal.Fprintf(out, "  and %s without an origin or a cause\n", plural.Of(others, "message"))
	}
	_, err := terminal.Fprintf(out, "hopwire retry, move, purge and browse take one with --group ID\n")
	return err
}
