package survey

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// gate is the topic that a link's user must be allowed to read for any survey. Its advisories
// already reveal which brokers have bridges to each other.
var gate = message.Destination{Kind: message.Topic, Name: "ActiveMQ.Advisory.NetworkBridge"}

// everything has the wildcards that a user must be allowed to read to get reports unchanged.
var everything = []message.Destination{{Kind: message.Queue, Name: ">"},
	{Kind: message.Topic, Name: ">"}, {Kind: message.TempQueue, Name: ">"}}

// whyNotAsk returns why a question is not passed on over a channel, or "". A question names a
// destination, so it is withheld from a user who may not read that. It runs on the loop.
func (s *Surveyor) whyNotAsk(c *network.Channel, q *Question) string {
	reads := s.host.Reader(c.As)
	switch {
	case q.Hops >= maxHops:
		return fmt.Sprintf("it is more than %d bridges away", maxHops)
	case !c.Dialled && !reads(gate):
		return s.mayNotRead(gate.String())
	case q.Kind == Locate && !reads(q.destination()):
		return s.mayNotRead("the destination")
	}
	return ""
}

func (s *Surveyor) mayNotRead(what string) string {
	return "the bridge's user may not read " + what + " on " + s.self.Name
}

// scope limits the destinations that reports may name to the peer of one channel.
type scope struct {
	host Host
	// permits is nil if the peer may learn everything. It is called on the loop.
	permits func(message.Destination) bool
	// consoleOf is the one broker whose console's address the peer may learn despite permits, or "".
	consoleOf message.BrokerID
}

// scopeOf returns the scope of a peer that asks, or the refusal that it gets. It runs on the loop.
func (s *Surveyor) scopeOf(c *network.Channel, q *Question) (_ scope, refusal *Report) {
	refuse := func(why string) *Report { return &Report{Broker: s.self, Refused: why} }
	reads := s.host.Reader(c.As)
	carries := func(d message.Destination) bool { return c.Carries == nil || c.Carries(d) }
	switch {
	case s.private:
		return scope{}, refuse("it was started with --no-sharing")
	case !reads(gate):
		return scope{}, refuse(s.mayNotRead(gate.String()))
	case q.Kind != Map && q.Kind != Locate && q.Kind != Trace && q.Kind != Roster:
		return scope{}, refuse(unknownQuestion)
	case q.Kind == Locate && !reads(q.destination()):
		return scope{}, refuse(s.mayNotRead("the destination"))
	case q.Kind == Locate && !carries(q.destination()):
		refusal = refuse("its network connector does not carry the destination; run hopwire explain on " +
			s.self.Name)
		refusal.Unlisted = true
		return scope{}, refusal
	}
	permits := func(d message.Destination) bool { return carries(d) && reads(d) }
	switch {
	case !coversEverything(reads):
		return scope{host: s.host, permits: permits}, nil
	case !coversEverything(carries):
		// Most spokes have such lists, and their hub's map needs the link.
		return scope{host: s.host, permits: permits, consoleOf: s.self.ID}, nil
	}
	return scope{}, nil
}

func coversEverything(permits func(message.Destination) bool) bool {
	return !slices.ContainsFunc(everything, func(d message.Destination) bool { return !permits(d) })
}

// restrict returns encoded reports without the parts that the peer may not see.
func (s scope) restrict(ctx context.Context, texts []string) (out []string) {
	if s.permits == nil {
		return texts
	}
	for _, text := range texts {
		r := decode(text)
		if r == nil {
			continue
		}
		permitted := map[string]bool{}
		for _, name := range namesIn(r) {
			permitted[name] = false
		}
		if len(permitted) > maxNames || len(permitted) > 0 && s.host.Call(ctx, func() {
			for name := range permitted {
				d, _ := message.ParseDestination(name, message.Queue)
				permitted[name] = len(name) <= maxNameBytes && s.permits(d)
			}
		}) != nil {
			continue
		}
		redact(r, permitted)
		if s.consoleOf == "" || r.ID != s.consoleOf {
			withholdConsole(r)
		}
		out = append(out, encode(r))
	}
	return out
}

func withholdConsole(r *Report) {
	if r.View != nil && r.View.Report != nil {
		r.View.Report.Console = ""
		r.View.Report.Machines = nil // they name hosts too
	}
	if r.Self != nil {
		r.Self.Console = ""
	}
}

// maxNames limits the destinations in one report whose permissions are checked.
const maxNames = 1000

// namesIn returns the destinations that a report lists without having been asked about them.
func namesIn(r *Report) (names []string) {
	if r.View != nil && r.View.Report != nil {
		for _, q := range r.View.Report.Busiest {
			names = append(names, q.Name)
		}
		if paused := r.View.Report.Paused; paused != nil {
			names = append(names, paused.Names...)
		}
		for _, topic := range r.View.Report.Topics {
			names = append(names, topic.Name)
		}
		names = append(names, r.View.Report.VirtualTopics...)
		if a := r.View.Report.Attention; a != nil {
			for i := range a.Findings {
				f := &a.Findings[i]
				if f.Part == operate.DestinationPart {
					names = append(names, f.Subject)
				}
				if waitsForDestination(f) {
					names = append(names, f.WaitsFor.Subject)
				}
			}
		}
	}
	if l := r.Location; l != nil && l.Treatment != nil && l.Treatment.Unfed != "" {
		names = append(names, l.Treatment.Unfed)
	}
	if r.Steps != nil {
		for i := range r.Steps.Steps {
			names = append(names, r.Steps.Steps[i].Destination)
		}
	}
	return names
}

// redact removes the destinations that are not permitted, and all free text that could name one, a
// file or an address of the configuration. Reason codes and totals stay.
func redact(r *Report, permitted map[string]bool) {
	if v := r.View; v != nil {
		redactView(v, permitted)
	}
	if l := r.Location; l != nil && l.Explanation != nil {
		redactExplanation(l.Explanation)
	}
	if l := r.Location; l != nil && l.Treatment != nil {
		l.Treatment.WithholdNames()
		if !permitted[l.Treatment.Unfed] {
			l.Treatment.Unfed = ""
		}
	}
	if t := r.Steps; t != nil {
		t.Steps = slices.DeleteFunc(t.Steps, func(s Step) bool { return !permitted[s.Destination] })
		for i := range t.Steps {
			t.Steps[i].Detail = ""
		}
		t.More = t.More && len(t.Steps) > 0
	}
}

func redactView(v *operate.View, permitted map[string]bool) {
	if m := v.Report; m != nil {
		m.Busiest = slices.DeleteFunc(m.Busiest,
			func(q operate.MapQueue) bool { return !permitted[q.Name] })
		if p := m.Paused; p != nil {
			p.Names = slices.DeleteFunc(p.Names, func(name string) bool { return !permitted[name] })
			p.More = true // it must not reveal whether there are others
		}
		for i := range m.Problems {
			m.Problems[i].Text = "hopwire health on that broker has the details"
		}
		m.Topics = slices.DeleteFunc(m.Topics,
			func(u inspect.TopicUse) bool { return !permitted[u.Name] })
		m.VirtualTopics = slices.DeleteFunc(m.VirtualTopics,
			func(name string) bool { return !permitted[name] })
		if m.Attention != nil {
			redactFindings(m.Attention, permitted, v.Ends)
		}
		if m.Deployment != nil {
			m.Deployment.Author = ""
		}
		for _, machine := range m.Machines {
			if machine.Deployment != nil {
				machine.Deployment.Author = ""
			}
		}
	}
	for i := range v.Ends {
		e := &v.Ends[i]
		e.Error, e.Out.BlockedText = "", ""
		if e.Kind == operate.NeverReached {
			e.Peer = "(peer of " + v.Name + ")"
		}
	}
}

func waitsForDestination(f *operate.Finding) bool {
	return f.WaitsFor.For == operate.ForDestination || f.WaitsFor.For == operate.ForLimit
}

// redactFindings keeps the names of the peers, which the ends reveal anyway.
func redactFindings(a *operate.Attention, permitted map[string]bool, ends []operate.End) {
	isPeer := func(name string) bool {
		return slices.ContainsFunc(ends,
			func(e operate.End) bool { return e.Peer == name && e.Kind != operate.NeverReached })
	}
	keep := func(name string, isDestination bool) string {
		if (isDestination && permitted[name]) || (!isDestination && isPeer(name)) {
			return name
		}
		return ""
	}
	for i := range a.Findings {
		f := &a.Findings[i]
		f.Subject = keep(f.Subject, f.Part == operate.DestinationPart)
		f.WaitsFor.Subject = keep(f.WaitsFor.Subject, waitsForDestination(f))
		*f = operate.Finding{Severity: f.Severity, Broker: f.Broker, Part: f.Part, Subject: f.Subject,
			Reason: f.Reason, Limit: f.Limit, Count: f.Count, Unconsumed: f.Unconsumed && f.Subject != "",
			WaitsFor: f.WaitsFor, Omitted: f.Omitted, OmittedCount: f.OmittedCount,
			Absent: keep(f.Absent, false), AwayMs: f.AwayMs, LoginRefused: f.LoginRefused,
			DeniesConsumer: f.DeniesConsumer && f.Subject != ""}
		f.Text = cmp.Or(message.Reason(f.Reason).Words(), "this broker may not learn the cause")
		f.Fix = "hopwire explain on that broker has the details"
	}
}

func redactExplanation(x *manage.Explanation) {
	// That row is about another destination.
	x.Rows = slices.DeleteFunc(x.Rows,
		func(r manage.ExplanationRow) bool { return r.Reason == string(message.SimilarName) })
	x.Remark, x.Hints, x.Advice, x.Refused, x.Policy = "", nil, nil, nil, ""
	for i := range x.Rows {
		x.Rows[i].Member = "" // an address of the configuration
		if row := &x.Rows[i]; row.Reason != string(message.SelectorNoMatch) &&
			row.Reason != string(message.ReplayOff) && row.Rates == nil {
			row.Remark, row.Fix = "", ""
		}
		switch row := &x.Rows[i]; message.Reason(row.Reason) {
		case message.StoreFull, message.DestinationFull: // its fix names what fills the store
			row.Releases = message.Reason(row.Reason).Releases()
			row.Commands = manage.NewCommandLines(message.Reason(row.Reason).Commands())
		case message.SelectorNoMatch: // its remark may quote a property
			if row.Address != "" {
				row.Remark = ""
			}
		}
	}
	for i := range x.Departures {
		if d := &x.Departures[i]; d.How != string(traffic.Forwarded) && d.To != "" {
			d.To = "another destination"
		}
	}
	for i := range x.Ways {
		w := &x.Ways[i]
		w.Bridge, w.Error, w.Apply = "to "+w.Peer, "", ""
		w.Connector = ""
		if w.Peer == "" {
			w.Bridge = "that has never been connected"
		}
		if w.Reason != string(message.TTLConsumer) {
			w.Text, w.Advice = "", nil
		}
	}
}
