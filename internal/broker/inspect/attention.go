package inspect

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Attention has the destinations and durable subscriptions that need attention.
type Attention struct {
	// Counts has the findings about destinations, including those that Worst leaves out.
	Counts map[Class]int
	Worst  []Finding // worst first
	// Failing has the findings about failures, which Counts does not include.
	Failing []Failing
}

// Class is what findings are counted by.
type Class struct {
	Severity Severity
	Reason   message.Reason
}

// Finding is the main fault of one destination or durable subscription.
type Finding struct {
	Severity Severity
	Name     message.Destination
	Durable  network.DurableKey // zero for a queue or topic
	Peer     string             // the broker for which a network durable subscription keeps messages
	Row      ExplainRow
	Note     string // how long its messages are expected to wait; may be ""
	// Alike has the rows of the other consumers that hold messages like the one of Row.
	Alike   []ExplainRow
	Refused []access.Refusal
	// For blocked sends, Bottleneck is the destination that lacks the space, and Backlog says why
	// the messages of this destination stay. Backlog may be nil.
	Bottleneck message.Destination
	Backlog    *Finding
}

// IsUnconsumed reports whether the finding is a queue that should have a consumer, and has none.
func (f *Finding) IsUnconsumed() bool {
	byDesign := IsDeadLetterQueue(f.Name) || isSessionQueue(f.Name)
	return f.Row.Reason == message.NoConsumer && f.Row.Who == "" && !byDesign
}

// Attention judges all destinations in slices, and describes at most limit of them.
func (in *Inspector) Attention(limit int, done func(*Attention)) {
	s := &scan{judge: in.newJudge(), limit: limit, done: done, stalled: map[queue.Subscriber]bool{},
		explained: map[failureAt]bool{}, out: Attention{Counts: map[Class]int{}}}
	s.slice()
}

// scan is one call of Attention in progress.
type scan struct {
	*judge
	limit int
	done  func(*Attention)

	next      store.DestID
	out       Attention
	worst     []verdict
	stalled   map[queue.Subscriber]bool // topic consumers that have been counted
	explained map[failureAt]bool        // by the finding of their destination
	unheard   unheardTopics
	sharedIDs sharedIDs
}

type failureAt struct {
	reason message.Reason
	dest   message.Destination
}

func (s *scan) slice() {
	s.now = s.Runtime.Mono()
	isFirst, work := s.next == 0, 0
	for _, d := range s.Dests.From(s.next) {
		if work >= walkSlice {
			s.keepWorst()
			s.Runtime.Soon(s.slice)
			return
		}
		s.next = d.ID + 1
		work += 1 + len(d.Consumers) + len(d.Bridges)
		v := s.verdictOn(d)
		s.count(v)
		s.sharedIDs.add(s.judge, d, v)
		s.unheard.add(s.judge, d)
	}
	s.keepWorst()
	if isFirst {
		s.finish()
	} else { // on a large broker, describing the findings takes as long as a few slices
		s.Runtime.Soon(s.finish)
	}
}

func (s *scan) count(v verdict) {
	if v.severity == Fine {
		return
	}
	// A consumer of a wildcard would otherwise count once for each topic.
	if v.d.Queue == nil && v.by != nil {
		if s.stalled[v.by] {
			return
		}
		s.stalled[v.by] = true
	}
	switch v.reason {
	case message.Expired, message.ClockSkew:
		s.explained[failureAt{message.Expired, v.d.Name}] = true
	case message.RedeliveryLoop:
		s.explained[failureAt{message.Returned, v.d.Name}] = true
	case message.SimilarName:
		s.explained[failureAt{message.NoTarget, v.meant.Name}] = true
	}
	v.reason = s.classOf(v).Reason
	s.out.Counts[s.classOf(v)]++
	s.worst = append(s.worst, v)
}

func (s *scan) classOf(v verdict) Class {
	if v.reason == "" { // only the holder of the messages tells
		return Class{v.severity, s.findingOf(v).Row.Reason}
	}
	return Class{v.severity, v.reason}
}

func (s *scan) keepWorst() {
	slices.SortStableFunc(s.worst, func(x, y verdict) int {
		return cmp.Or(cmp.Compare(y.severity, x.severity), cmp.Compare(y.count, x.count))
	})
	s.worst = s.worst[:min(len(s.worst), s.limit)]
}

func (s *scan) finish() {
	s.now = s.Runtime.Mono()
	for _, earlier := range s.worst {
		// The destination may have changed since its slice.
		s.out.Counts[Class{earlier.severity, earlier.reason}]--
		if earlier.d.Gone {
			continue
		}
		if v := s.verdictOn(earlier.d); v.severity != Fine {
			s.out.Counts[s.classOf(v)]++
			s.out.Worst = append(s.out.Worst, s.findingOf(v))
		}
	}
	for _, name := range s.Journal.JobDestinations() {
		if s.Dests.Exists(name) || s.Journal.JobsOf(name).Delayed == "" {
			continue
		}
		s.out.Counts[Class{Warning, s.Journal.JobsOf(name).Delayed}]++
		if len(s.out.Worst) < s.limit {
			s.out.Worst = append(s.out.Worst, Finding{Severity: Warning, Name: name,
				Row: s.jobRow(name, message.Reason.Releases)})
		}
	}
	isExplained := func(x *failure.Series) bool { return s.explained[failureAt{x.Reason, x.Dest}] }
	s.out.Failing = slices.Concat(s.failings(isExplained), s.changedPasswords(),
		s.unheard.findings(s.now), s.Answers.differences(), s.sharedIDs.findings())
	s.done(&s.out)
}

// findingOf puts a verdict into the words that an explanation uses.
func (j *judge) findingOf(v verdict) Finding {
	x := &explainer{judge: j, named: v.d, d: v.d, rows: map[rowKey]*ExplainRow{}}
	row := v.describe(x, v)
	x.judgeConsumers()
	f := Finding{Severity: v.severity, Name: v.d.Name, Row: *row, Note: v.note}
	if v.reason == message.InFlight {
		for _, other := range x.rows {
			if other != row && other.Reason == row.Reason {
				f.Alike = append(f.Alike, *other)
			}
		}
		slices.SortFunc(f.Alike, compareRows)
	}
	if row.FlowControl {
		f.Bottleneck = j.Ingress.Bottleneck(v.d, row.Reason != message.MemoryFull).Name
		if backlog := j.verdictOnMessages(v.d); backlog.severity != Fine && j.usesMuchSpace(v) {
			f.Backlog = new(j.findingOf(backlog))
		}
	}
	if sub := v.d.Durable; sub != nil {
		f.Durable = sub.Key
		f.Peer = sub.Metadata.PeerName
	} else if v.reason == message.NoConsumer {
		f.Refused = j.Access.Refusals(v.d.Name)
	}
	return f
}

// usesMuchSpace reports whether a destination's own messages may be why its sends are blocked.
func (j *judge) usesMuchSpace(v verdict) bool {
	j.storeUsers()
	return v.reason != message.StoreFull || v.d == j.largestUser
}

// worstVerdictOn is verdictOn, except that a topic includes its durable subscriptions, and that
// failures which repeat there raise its severity.
func (j *judge) worstVerdictOn(d *dest.Destination) verdict {
	worst := j.verdictOn(d)
	for _, h := range d.Bindings {
		if v := j.verdictOn(h.Sub.Dest); v.severity > worst.severity {
			worst = v
		}
	}
	if len(j.repeatingAt(d.Name)) > 0 {
		worst.severity = max(worst.severity, Warning)
	}
	return worst
}
