package guard

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/eventlog"
	"hopwire/internal/manage/operate"
)

// The texts of this file are made once for all operators, and some by other brokers. So they are
// judged afterwards. One that is withheld keeps its destination, its reason code and its counts.

// withheld takes the place of a text.
const withheld = "the details need the permission to read these messages"

// quotingReasons are those whose texts may have a part of a message, even without quotation marks:
// a consumer's exception, a property that is refused, or what a selector has matched.
var quotingReasons = []message.Reason{message.Poisoned, message.CommandRefused, message.WrongTime,
	message.IDReused, message.SelectorNoMatch}

// quotation matches a text that is written with %q, as each value from a message is. Advice such
// as roamingClients="true" does not match.
var quotation = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(^|[ (])"`) })

// hides reports whether texts about a destination must be withheld. Its name is "" if the texts are
// about several destinations or none.
func (o *operator) hides(destination, reason string, texts ...string) bool {
	mayQuote := slices.Contains(quotingReasons, message.Reason(reason)) ||
		(destination != "" && slices.ContainsFunc(texts, quotation().MatchString))
	return mayQuote && !o.seesAll(operate.ParseListed(destination))
}

// plainly returns the text and the fix that a reason code has for any destination.
func plainly(reason string) (text, fix string) {
	r := message.Reason(reason)
	return cmp.Or(r.Words(), "messages wait") + "; " + withheld, r.Releases()
}

// cause returns c or a replacement. c may be nil.
func (o *operator) cause(destination string, c *operate.Cause) *operate.Cause {
	if c == nil || !o.hides(destination, c.Reason, c.Text, c.Fix) {
		return c
	}
	text, fix := plainly(c.Reason)
	return &operate.Cause{Broker: c.Broker, Count: c.Count, Reason: c.Reason, Text: text, Fix: fix,
		Summary: text, Unseen: c.Unseen, Withheld: c.Withheld, WaitsFor: c.WaitsFor}
}

// findings returns a copy of a list, which other callers may share, without the hidden texts.
func (o *operator) findings(all []operate.Finding) []operate.Finding {
	all = slices.Clone(all)
	for i := range all {
		f, destination := &all[i], ""
		if f.Part == operate.DestinationPart {
			destination = f.Subject
		}
		if o.hides(destination, f.Reason, f.Text, f.Fix, f.Summary, f.Why) {
			f.Text, f.Fix = plainly(f.Reason)
			f.Summary, f.Why, f.Commands = "", "", nil
		}
		f.Backlog = o.cause(destination, f.Backlog)
	}
	return all
}

// Attention implements operate.Network.
func (g guard) Attention(ctx context.Context, q operate.AttentionQuery,
) (*operate.NetworkAttention, error) {
	a, err := g.Operations.Attention(ctx, q)
	return limited(ctx, g, a, err, func(o *operator) *operate.NetworkAttention {
		own := *a
		own.Findings = o.findings(a.Findings)
		own.MergeCauses(q.Local)
		return &own
	})
}

// Map implements operate.Network.
func (g guard) Map(ctx context.Context) (*operate.Map, error) {
	m, err := g.Operations.Map(ctx)
	return limited(ctx, g, m, err, func(o *operator) *operate.Map {
		own := *m
		own.Brokers = slices.Clone(m.Brokers)
		for i := range own.Brokers {
			if b := &own.Brokers[i]; b.Report != nil {
				b.Report = new(*b.Report)
				b.Report.Attention = new(*b.Report.Attention)
				b.Report.Attention.Findings = o.findings(b.Report.Attention.Findings)
			}
		}
		return &own
	})
}

// explanation removes the hidden texts of x, which may be nil.
func (o *operator) explanation(destination string, x *manage.Explanation) {
	if x == nil || o.seesAll(operate.ParseListed(destination)) {
		return
	}
	for i := range x.Rows {
		r := &x.Rows[i]
		r.Group = ""
		if o.hides(destination, r.Reason, r.Remark, r.Fix, r.Releases) {
			r.Remark, r.Releases = withheld, message.Reason(r.Reason).Releases()
			r.Fix, r.Selector, r.Example, r.Commands = "", "", "", nil
		}
	}
}

// mayFind returns an error if a query names a message that may be hidden from the operator.
func (g guard) mayFind(ctx context.Context, destination, id string) error {
	o, err := g.operatorOf(ctx)
	if o != nil && id != "" && !o.seesAll(parse(destination)) {
		return o.refuse(toRead, parse(destination))
	}
	return err
}

// Explain implements operate.Queries.
func (g guard) Explain(ctx context.Context, queue, id string) (*manage.Explanation, error) {
	if err := g.mayFind(ctx, queue, id); err != nil {
		return nil, err
	}
	x, err := g.Operations.Explain(ctx, queue, id)
	return limited(ctx, g, x, err, func(o *operator) *manage.Explanation {
		o.explanation(parse(queue).String(), x)
		return x
	})
}

// Locate implements operate.Network.
func (g guard) Locate(ctx context.Context, destination, id string) (*operate.Location, error) {
	if err := g.mayFind(ctx, destination, id); err != nil {
		return nil, err
	}
	l, err := g.Operations.Locate(ctx, destination, id)
	return limited(ctx, g, l, err, func(o *operator) *operate.Location {
		for _, at := range l.Brokers {
			o.explanation(l.Destination, at.Explanation)
		}
		l.Cause = o.cause(l.Destination, l.Cause)
		l.Backlog, l.Withheld = o.cause(l.Destination, l.Backlog), o.cause(l.Destination, l.Withheld)
		return l
	})
}

// Events implements operate.Queries.
func (g guard) Events(ctx context.Context, after int64) (manage.List[operate.Event], error) {
	all, err := g.Operations.Events(ctx, after)
	if len(all) == 0 {
		return all, err
	}
	return limited(ctx, g, all, err, func(o *operator) manage.List[operate.Event] {
		for i := range all {
			o.event(&all[i])
		}
		return all
	})
}

func (o *operator) event(e *operate.Event) {
	values := map[string]string{}
	for _, f := range e.Fields {
		values[f.Name] = f.Value
	}
	e.Fields = slices.Clone(e.Fields) // the log keeps the original
	for i, f := range e.Fields {
		reason := values["reason"]
		if eventlog.MayQuoteMessage(e, f.Name) {
			reason = string(message.Poisoned)
		}
		if f.Name == "what" && o.hides(values["destination"], reason, f.Value) {
			e.Fields[i].Value = withheld
		}
	}
}

// History implements operate.Queries.
func (g guard) History(ctx context.Context, q operate.HistoryQuery) (*operate.History, error) {
	h, err := g.Operations.History(ctx, q)
	return limited(ctx, g, h, err, func(o *operator) *operate.History {
		h.Incidents = slices.Clone(h.Incidents)
		for i := range h.Incidents {
			x := &h.Incidents[i]
			reason := x.Reason
			if x.Kind == operate.DeadLettered {
				reason = string(message.Poisoned)
			}
			if o.hides(x.Destination, reason, x.Text) {
				x.Text = withheld
			}
		}
		return h
	})
}
