package survey

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// Result holds the reports of a survey.
type Result struct {
	reports []*Report // the asking broker's first
	index   map[message.BrokerID]int
	cut     bool          // reports were dropped at the limits of a survey
	timeout time.Duration // how long the reports were awaited
}

func newResult(own *Report, timeout time.Duration) *Result {
	return &Result{reports: []*Report{own}, index: map[message.BrokerID]int{own.ID: 0},
		timeout: timeout}
}

// add adds a report, which may be nil. A broker's first report counts, unless it is a refusal.
func (r *Result) add(x *Report) {
	if x == nil {
		return
	}
	if i, known := r.index[x.ID]; !known {
		r.index[x.ID], r.reports = len(r.reports), append(r.reports, x)
	} else if r.reports[i].Refused != "" {
		r.reports[i] = x
	}
}

// answers returns the reports that are not refusals: the asking broker's, and the others by name.
func (r *Result) answers() []*Report {
	out := slices.DeleteFunc(slices.Clone(r.reports), func(x *Report) bool { return x.Refused != "" })
	slices.SortStableFunc(out[1:], func(x, y *Report) int { return cmp.Compare(x.Name, y.Name) })
	return out
}

// whyMissing says why a broker that was asked has no report.
func (r *Result) whyMissing() string {
	if r.cut {
		return "the network has more reports than one query may collect"
	}
	return "no answer within " + r.timeout.String()
}

// unanswered returns the brokers that have refused, and the peers that have sent no report.
func (r *Result) unanswered() (out []operate.Unanswered) {
	missing := r.whyMissing()
	answered, why := map[string]bool{}, map[string]string{}
	for _, x := range r.reports {
		if x.Refused != "" {
			why[x.Name] = x.Refused
		} else {
			answered[x.Name] = true
		}
	}
	for _, x := range r.reports {
		for _, p := range x.Peers {
			if _, reported := r.index[p.ID]; !reported && !answered[p.Name] && why[p.Name] == "" {
				why[p.Name] = cmp.Or(p.NotAsked, missing)
			}
		}
	}
	for name, text := range why {
		out = append(out, operate.Unanswered{Broker: name, Why: text})
	}
	slices.SortFunc(out, func(x, y operate.Unanswered) int { return cmp.Compare(x.Broker, y.Broker) })
	return out
}

// Map joins the reports for a question of kind Map.
func (r *Result) Map() *operate.Map {
	var views []operate.View
	for _, x := range r.answers() {
		if x.View != nil {
			v := *x.View
			v.ID, v.Name = string(x.ID), x.Name
			views = append(views, v)
		}
	}
	m := operate.JoinViews(views)
	m.Unanswered = r.unanswered()
	missing := r.whyMissing()
	m.Silent = slices.DeleteFunc(slices.Clone(m.Unanswered),
		func(u operate.Unanswered) bool { return u.Why != missing })
	m.Judge()
	return &m
}

// Location joins the reports for a question of kind Locate.
func (r *Result) Location(destination string) *operate.Location {
	l := &operate.Location{Destination: destination, Unanswered: r.unanswered()}
	var absent []operate.Whereabouts
	var treated []operate.Treated
	answers, listed := r.answers(), map[message.BrokerID]bool{}
	for _, x := range answers {
		if x.Location == nil {
			continue
		}
		w := x.Location.Whereabouts
		w.Broker, listed[x.ID] = x.Name, true
		if w.Explanation != nil {
			w.Explanation = new(*w.Explanation)
			w.Explanation.Broker = x.Name
		}
		if t := x.Location.Treatment; t != nil {
			treated = append(treated, operate.Treated{Whereabouts: &w, Treatment: t})
		}
		if x.Location.Absent {
			absent = append(absent, w)
		} else {
			l.Brokers = append(l.Brokers, w)
		}
	}
	for _, x := range answers {
		if x.Location == nil {
			continue
		}
		for _, other := range x.Location.Others {
			if !listed[other.ID] {
				listed[other.ID], other.Explanation, other.SizeUnknown = true, nil, true
				l.Brokers = append(l.Brokers, other.Whereabouts)
			}
		}
	}
	all := slices.Concat(l.Brokers, absent)
	if l.Backlog = operate.DiagnoseBacklog(all); l.Backlog != nil {
		l.Backlog = operate.DiagnoseRules(treated, l.Backlog)
	}
	l.Withheld = operate.DiagnoseTopic(all)
	l.Differences = operate.Compare(treated)
	l.Cause = operate.DiagnoseRules(treated, cmp.Or(operate.Diagnose(all), l.Withheld))
	if l.Cause == nil {
		l.Cause = operate.DiagnoseSilence(l.Brokers, r.cutOff())
	}
	return l
}

// cutOff returns the brokers that have not answered, and cannot forward the destination either.
func (r *Result) cutOff() (out []operate.CutOff) {
	listed := map[string]bool{}
	for _, x := range r.reports {
		listed[x.Name] = true
		if x.Refused != "" && x.Unlisted {
			out = append(out, operate.CutOff{Broker: x.Name, Reason: message.NotIncluded})
		}
	}
	for _, x := range r.reports {
		for _, p := range x.Peers {
			if _, reported := r.index[p.ID]; p.FeedDown && !reported && !listed[p.Name] {
				listed[p.Name] = true
				out = append(out, operate.CutOff{Broker: p.Name, Reason: message.BridgeDown, From: x.Name})
			}
		}
	}
	return out
}

// Trace joins the reports for a question of kind Trace. Each broker's steps keep their order.
func (r *Result) Trace() *operate.Trace {
	t := &operate.Trace{Unanswered: r.unanswered()}
	type sortable struct {
		Step
		timeMs int64 // with Hops, never less than that of the broker's previous step
	}
	var steps []sortable
	for _, x := range r.answers() {
		if x.Steps == nil {
			continue
		}
		t.Brokers = append(t.Brokers, operate.Tracing{Broker: x.Name, OneIn: x.Steps.OneIn})
		t.More = t.More || x.Steps.More
		var last sortable
		for _, s := range x.Steps.Steps {
			s.Broker = x.Name
			if s.TimeMs <= last.timeMs {
				s.Hops = max(s.Hops, last.Hops)
			}
			last = sortable{s, max(s.TimeMs, last.timeMs)}
			steps = append(steps, last)
		}
	}
	slices.SortStableFunc(steps, func(x, y sortable) int {
		return cmp.Or(cmp.Compare(x.timeMs, y.timeMs), cmp.Compare(x.Hops, y.Hops))
	})
	for i := range steps {
		t.Steps = append(t.Steps, steps[i].TraceStep)
	}
	return t
}
