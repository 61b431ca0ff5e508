package cli

import (
	"io"
	"strconv"
	"strings"

	"hopwire/internal/manage"
	"hopwire/internal/message"
	"hopwire/internal/terminal"
)

// printRows prints what holds messages. Of more than most that are in the same state only the first
// are shown, which have most messages, and those that something else is known of.
func printRows(out io.Writer, rows []manage.ExplanationRow, most int) {
	type state struct{ reason, releases string }
	alike := map[state]int{}
	of := func(r *manage.ExplanationRow) state { return state{r.Reason, r.Releases} }
	for i := range rows {
		alike[of(&rows[i])]++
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
		terminal.Fprintf(out, "  %6d  %s%s\n", r.Count, r.Reason, whose(r))
		if shown[s]++; shown[s] == 1 || alike[s] <= most {
			printAdvice(out, r.Reason, r.Releases)
		}
		if r.Remark != "" {
			terminal.Fprintf(out, "          %s\n", r.Remark)
		}
		printOldest(out, r.Count,
			manage.Oldest{SinceMs: r.SinceMs, Example: r.Example, Unknown: r.Unknown})
	}
	for _, s := range order {
		if left[s] > 0 {
			terminal.Fprintf(out, "  and %d more of %d with %s; see hopwire explain --all\n", left[s],
				alike[s], s.reason)
		}
	}
}

// printAdvice prints what a reason code means and how to fix it. A newer broker may report a code
// that has no meaning here.
func printAdvice(out io.Writer, reason, fix string) {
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

// selectorMost is how many characters of a selector a row shows.
const selectorMost = 200

// whose is who a row is about: the subscription, where its client is, and what it selects.
func whose(r *manage.ExplanationRow) string {
	if r.Who == "" {
		return ""
	}
	text := "  (" + r.Who + mark(r.Address != "", " at "+r.Address)
	if r.Selector != "" {
		shown, more := []rune(r.Selector), ""
		if len(shown) > selectorMost {
			shown, more = shown[:selectorMost], "..."
		}
		text += ", selector " + strconv.Quote(string(shown)) + more
	}
	return text + ")"
}

// printOldest tells how long the oldest of some messages has been here, as far as that is known.
func printOldest(out io.Writer, n int64, o manage.Oldest) {
	switch {
	case n == 1 && o.Example != "" && !o.Unknown:
		terminal.Fprintf(out, "          arrived %s ago: %s\n", age(o.SinceMs), o.Example)
	case o.Example != "" && o.Unknown:
		terminal.Fprintf(out, "          the oldest readable arrived %s ago: %s\n", age(o.SinceMs),
			o.Example)
	case o.Unknown:
		terminal.Fprintf(out, "          their age could not be read from the store\n")
	case o.Example != "":
		terminal.Fprintf(out, "          the oldest arrived %s ago: %s\n", age(o.SinceMs), o.Example)
	case o.SinceMs > 0:
		terminal.Fprintf(out, "          arrived more than %s ago\n", age(o.SinceMs))
	}
}
