package guard

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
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
// a consumer's exception, a property that is refused, what a selector has matched, or a peer's
// error with the id that an application has given its message.
var quotingReasons = []message.Reason{message.Poisoned, message.CommandRefused, message.WrongTime,
	message.IDReused, message.SelectorNoMatch, message.FrameTooBig, message.NotEncodable,
	message.RemoteDenied}

// plainFailures are the reasons of the failures whose details never have a part of a message. The
// details of any other failure repeat an error, which may have a piece of a client's frame.
var plainFailures = []message.Reason{message.LoginRefused, message.LoginUnavailable,
	message.LoginThrottled, message.PasswordChanged, message.AddressDenied, message.LinkStolen,
	message.SessionNotKept, message.ConnectionLimit, message.UserConnectionLimit,
	message.ConnectionQuota, message.NotReloaded, message.SameName, message.DiscoveryFailed,
	message.DiscoveryRefused, message.Returned, message.TempGone, message.ClientsUnknown}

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
		isPlain := f.Details == "" || slices.Contains(plainFailures, message.Reason(f.Reason))
		hidesDetails := !isPlain && !o.seesAll(operate.ParseListed(destination))
		if before, after, found := strings.Cut(f.Text, f.Details); hidesDetails && found {
			f.Text = before + withheld + after
			hidesDetails = false
		}
		if hidesDetails || o.hides(destination, f.Reason, f.Text, f.Fix, f.Summary, f.Why) {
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
		r.Group, r.Example = "", "" // An AMQP client chooses the ids of its messages.
		if o.hides(destination, r.Reason, r.Remark, r.Fix, r.Releases) {
			r.Remark, r.Releases = withheld, message.Reason(r.Reason).Releases()
			r.Fix, r.Selector, r.Commands = "", "", nil
		}
	}
	if x.StoredOldest != nil {
		x.StoredOldest.Example = ""
	}
	for i := range x.Ways {
		if way := &x.Ways[i]; o.hides(destination, way.Reason, way.Text) {
			way.Text, way.Advice = withheld, nil
		}
	}
}

// bridges returns a copy of a list without the errors that peers have given for hidden messages.
func (o *operator) bridges(all manage.List[manage.Bridge]) manage.List[manage.Bridge] {
	all = slices.Clone(all)
	for i := range all {
		b := &all[i]
		b.Parked = slices.Clone(b.Parked)
		for k := range b.Parked {
			if p := &b.Parked[k]; !o.seesAll(operate.ParseListed(p.Destination)) {
				p.Text = withheld
			}
		}
	}
	return all
}

// Overview implements operate.Queries.
func (g guard) Overview(ctx context.Context) (*operate.Overview, error) {
	v, err := g.Operations.Overview(ctx)
	return limited(ctx, g, v, err, func(o *operator) *operate.Overview {
		own := *v
		own.Status.Bridges = o.bridges(v.Status.Bridges)
		return &own
	})
}

// PartialStatus implements operate.Queries.
func (g guard) PartialStatus(ctx context.Context, q operate.StatusQuery) (*manage.Status, error) {
	s, err := g.Operations.PartialStatus(ctx, q)
	if err != nil {
		return nil, err
	}
	return LimitStatus(ctx, g.broker, s)
}

// LimitStatus returns a broker's status as the operator of a request may see it. The whole status
// is no part of operate.Operations, because a slave has one too.
func LimitStatus(ctx context.Context, b Broker, s *manage.Status) (*manage.Status, error) {
	return limited(ctx, guard{broker: b}, s, nil, func(o *operator) *manage.Status {
		own := *s
		own.Bridges = o.bridges(s.Bridges)
		return &own
	})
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
	if o.seesAll(operate.ParseListed(values["destination"])) {
		return
	}
	mayQuote := eventlog.MayQuoteMessage(e)
	e.Fields = slices.Clone(e.Fields) // the log keeps the original
	for i, f := range e.Fields {
		isQuotation := f.Name == "what" && o.hides(values["destination"], values["reason"], f.Value)
		if (mayQuote && !eventlog.IsPlainField(f)) || isQuotation {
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
			isAboutMessages := x.Destination != "" || x.Kind == operate.SendRefused ||
				x.Kind == operate.ProducersBlocked
			isHidden := isAboutMessages && x.Text != "" && !o.seesAll(operate.ParseListed(x.Destination))
			if isHidden || o.hides(x.Destination, x.Reason, x.Text) {
				x.Text = withheld
			}
		}
		return h
	})
}
