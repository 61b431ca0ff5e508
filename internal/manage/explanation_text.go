package manage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
)

// String returns a line about the destination, and one for each reason and hint, for a log or a
// failing test. Its wording may change. hopwire explain prints more.
func (x Explanation) String() string {
	d := &x.Destination
	lines := []string{fmt.Sprintf("%s on broker %s: %s, %d in flight, %s", d.Name, x.Broker,
		plural.Of(d.Size, "message"), d.InFlight, plural.Of(d.Consumers+d.Networks, "consumer"))}
	add := func(parts ...string) { lines = append(lines, "  "+joinGiven(parts)) }
	for i := range x.Rows {
		r := &x.Rows[i]
		count := plural.Of(r.Count, "message")
		if r.FlowControl {
			count = plural.Of(r.Count, "blocked send")
		}
		fix := cmp.Or(r.Fix, r.Releases)
		if strings.Contains(r.Remark, fix) {
			fix = ""
		}
		add(count+": "+describeReason(r.Reason), r.Who, r.Remark, labelled("to fix", fix))
	}
	if unexamined := x.StoredOnly + x.Spooled; unexamined > 0 {
		add(plural.Of(unexamined, "message") + ": on disk only, and not examined")
	}
	for i := range x.Ways {
		w := &x.Ways[i]
		add("bridge "+w.Bridge+": "+describeReason(w.Reason), w.Text, w.Error)
	}
	for i := range x.Refused {
		r := &x.Refused[i]
		add("denied to user "+r.User+": "+r.What, labelled("to fix", r.Releases))
	}
	if x.Remark != "" {
		add(x.Remark)
	}
	for _, hint := range x.Hints {
		add(hint)
	}
	return strings.Join(lines, "\n")
}

func describeReason(code string) string { return message.Reason(code).Words() + " (" + code + ")" }

// labelled returns "label: text", or "" without a text.
func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return label + ": " + text
}

// joinGiven joins the parts that are not empty.
func joinGiven(parts []string) string {
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "; ")
}
