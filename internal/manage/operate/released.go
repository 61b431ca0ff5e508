package operate

import (
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Earlier releases report some causes only as sentences. This file recovers the values
// from the wording of those releases, which cannot change. Nothing else may match on our sentences.

// WaitsForMaster reports whether a broker is a slave that would take over from its master.
func WaitsForMaster(s *manage.Status) bool {
	if s.WaitKind == "" {
		return strings.Contains(s.Waits, "waiting as slave")
	}
	return s.WaitKind == manage.WaitsForMaster
}

// releasedCommand matches the beginning of a command that needs a broker, and has none.
var releasedCommand = regexp.MustCompile(`hopwire (retry|purge|resume|pause|move|delete|` +
	`dead-letters|remove-durable|adopt-durable|connector (start|stop|add|remove))\b`)

// commandsOfReleased stands in for the Commands that Hopwire 0.8.0 and earlier do not report.
func commandsOfReleased(fix string) []string {
	if strings.Contains(fix, "--all-brokers") || strings.Contains(fix, "--broker") {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(releasedCommand.FindAllString(fix, -1))))
}

// withValues returns a copy of an explanation that has the fields which a released broker omits.
func withValues(original *manage.Explanation) *manage.Explanation {
	x := *original
	x.Rows, x.Ways, x.Refused = slices.Clone(x.Rows), slices.Clone(x.Ways), slices.Clone(x.Refused)
	for i := range x.Rows {
		r := &x.Rows[i]
		r.FlowControl = r.FlowControl || r.Who == "sends blocked by flow control"
		if r.Commands == nil {
			r.Commands = manage.NewCommandLines(commandsOfReleased(r.Releases))
		}
		if r.Fix == "" {
			_, r.Fix, _ = strings.Cut(r.Remark, "to let messages return to it, ")
		}
	}
	for i := range x.Ways {
		switch w := &x.Ways[i]; message.Reason(w.Reason) {
		case message.Excluded, message.NotIncluded, message.TTLConsumer:
			if at := strings.LastIndex(w.Text, "; "); at >= 0 && w.Advice == nil {
				w.Advice = &manage.Advice{Text: w.Text[:at], Fix: w.Text[at+len("; "):]}
			}
		}
	}
	for i := range x.Refused {
		if r := &x.Refused[i]; r.Right == "" && strings.HasPrefix(r.What, "read from ") {
			r.Right, r.IsBridge = manage.ReadPermission, strings.HasPrefix(r.Who, "bridge ")
		}
	}
	if len(x.Advice) == 0 {
		for _, hint := range x.Hints {
			text, fix, _ := strings.Cut(hint, "; ")
			x.Advice = append(x.Advice, manage.Advice{Text: text, Fix: fix})
		}
	}
	return &x
}
