// Package explanation has the parts of hopwire explain that need no broker: the text of causes,
// rows and departures, and the spellings of a name in other protocols.
package explanation

import (
	"cmp"
	"io"
	"strconv"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// PrintCause prints the main cause and its fix, and an empty line.
func PrintCause(out io.Writer, c *operate.Cause) {
	terminal.Fprintf(out, "Cause: %s (%s).\n", c.Sentence(" on "+c.Broker), c.Reason)
	if c.Fix != "" {
		terminal.Fprintf(out, "To fix: %s.\n", c.Fix)
	}
	terminal.Fprintln(out, "")
}

// PrintDepartures prints where the messages of a destination have gone.
func PrintDepartures(out io.Writer, all []manage.Departure) {
	if len(all) > 0 {
		terminal.Fprintln(out, "  Gone since the broker started:")
	}
	for _, d := range all {
		when := command.Age(d.LastAgoMs) + " ago"
		if d.FirstAgoMs-d.LastAgoMs >= 1000 {
			when = "the first " + command.Age(d.FirstAgoMs) + " ago, the last " + when
		}
		terminal.Fprintf(out, "  %6d  %s, %s\n", d.Count, describeDeparture(d), when)
	}
}

func describeDeparture(d manage.Departure) string {
	switch traffic.How(d.How) {
	case traffic.Expired:
		if d.To == "" {
			return "expired and discarded"
		}
		return "expired and moved to " + d.To
	case traffic.DeadLettered:
		return "dead-lettered" + command.TextIf(d.To != "", " to "+d.To)
	case traffic.Duplicate:
		return "dropped as " + plural.Form(d.Count, "a duplicate", "duplicates")
	case traffic.Purged:
		return "purged or deleted by an operator"
	case traffic.Moved:
		return "moved by an operator" + command.TextIf(d.To != "", " to "+d.To)
	case traffic.Dropped:
		return "dropped: " + cmp.Or(message.Reason(d.Reason).Words(), "see the log") + " (" + d.Reason +
			")"
	}
	return d.How + command.TextIf(d.To != "", " to broker "+d.To)
}

// PrintRows prints the rows of an explanation, which are sorted by size. Among rows with the same
// reason it prints only the first most, and those with a remark or an unknown age.
func PrintRows(out io.Writer, rows []manage.ExplanationRow, most int) {
	type state struct{ reason, releases string }
	total := map[state]int{}
	of := func(r *manage.ExplanationRow) state { return state{r.Reason, r.Releases} }
	for i := range rows {
		total[of(&rows[i])]++
	}
	shown := map[state]int{}
	left := map[state]int{}
	var order []state
	for i := range rows {
		r := &rows[i]
		s := of(r)
		if shown[s] >= most && r.Remark == "" && !r.Unknown {
			if left[s] == 0 {
				order = append(order, s)
			}
			left[s]++
			continue
		}
		terminal.Fprintf(out, "  %6d  %s%s\n", r.Count, r.Reason, describeSubscriber(r))
		if shown[s]++; shown[s] == 1 || total[s] <= most {
			PrintAdvice(out, r.Reason, r.Releases)
		}
		if r.Remark != "" {
			terminal.Fprintf(out, "          %s\n", r.Remark)
		}
		PrintOldest(out, r.Count,
			manage.Oldest{SinceMs: r.SinceMs, Example: r.Example, Unknown: r.Unknown})
	}
	for _, s := range order {
		terminal.Fprintf(out, "  and %d more of %d with %s; see hopwire explain --all\n", left[s],
			total[s], s.reason)
	}
}

// PrintAdvice prints what a reason code means and how to fix it. A newer broker may report a code
// that has no meaning here.
func PrintAdvice(out io.Writer, reason, fix string) {
	var sentences []string
	if meaning := message.Reason(reason).Words(); meaning != "" {
		sentences = append(sentences, sentence(meaning))
	}
	if fix != "" {
		sentences = append(sentences, "To fix: "+fix+".")
	}
	if len(sentences) > 0 {
		terminal.Fprintf(out, "          %s\n", strings.Join(sentences, " "))
	}
}

// sentence turns a non-empty clause into a sentence.
func sentence(clause string) string { return strings.ToUpper(clause[:1]) + clause[1:] + "." }

// maxSelectorChars is how much of a selector a row shows.
const maxSelectorChars = 200

// describeSubscriber formats the subscription of a row, with its client's address and its selector.
func describeSubscriber(r *manage.ExplanationRow) string {
	if r.Who == "" {
		return ""
	}
	return "  (" + r.Who + DescribeConsumer(r.Place(), r.Selector) + ")"
}

// DescribeConsumer returns the text that follows a consumer's name.
func DescribeConsumer(address, selector string) string {
	text := command.TextIf(address != "", " at "+address)
	if selector != "" {
		shown, more := []rune(selector), ""
		if len(shown) > maxSelectorChars {
			shown, more = shown[:maxSelectorChars], "..."
		}
		text += ", selector " + strconv.Quote(string(shown)) + more
	}
	return text
}

// PrintOldest prints the age of the oldest of n messages, as far as it is known.
func PrintOldest(out io.Writer, n int64, o manage.Oldest) {
	switch {
	case n == 1 && o.Example != "" && !o.Unknown:
		terminal.Fprintf(out, "          arrived %s ago: %s\n", command.Age(o.SinceMs), o.Example)
	case o.Example != "" && o.Unknown:
		terminal.Fprintf(out, "          the oldest readable arrived %s ago: %s\n",
			command.Age(o.SinceMs), o.Example)
	case o.Unknown:
		terminal.Fprintf(out, "          their age could not be read from the store\n")
	case o.Example != "":
		terminal.Fprintf(out, "          the oldest arrived %s ago: %s\n", command.Age(o.SinceMs),
			o.Example)
	case o.SinceMs > 0:
		terminal.Fprintf(out, "          arrived more than %s ago\n", command.Age(o.SinceMs))
	}
}
