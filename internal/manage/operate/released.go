package operate

import (
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Hopwire 0.2.0 and earlier report some causes only as sentences. This file recovers the values
// from the wording of those releases, which cannot change. Nothing else may match on our sentences.

// WaitsForMaster reports whether a broker is a slave that would take over from its master.
func WaitsForMaster(s *manage.Status) bool {
	if s.WaitKind == "" {
		return strings.Contains(s.Waits, "waiting as slave")
	}
	return s.WaitKind == manage.WaitsForMaster
}

// withValues returns a copy of an explanation that has the fields which a released broker omits.
func withValues(original *manage.Explanation) *manage.Explanation {
	x := *original
	x.Rows, x.Ways, x.Refused = slices.Clone(x.Rows), slices.Clone(x.Ways), slices.Clone(x.Refused)
	for i := range x.Rows {
		r := &x.Rows[i]
		r.FlowControl = r.FlowControl || r.Who == "sends blocked by flow control"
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
			r.Right, r.IsBridge = manage.ReadRight, strings.HasPrefix(r.Who, "bridge ")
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
