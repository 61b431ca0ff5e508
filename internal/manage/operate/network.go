package operate

import (
	"context"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
)

// Network has the queries about all brokers. Hopwire peers answer over their bridges.
type Network interface {
	// BrokerID returns this broker's id, without involving its loop.
	BrokerID() string
	// Identity returns the broker's name and id, without the figures that a Roster must count.
	Identity() RosterEntry
	// Roster lists the brokers, or with onlyLocal this one alone.
	Roster(ctx context.Context, onlyLocal bool) (*Roster, error)
	// Map returns the brokers and bridges.
	Map(ctx context.Context) (*Map, error)
	// Attention lists what needs attention, worst first.
	Attention(ctx context.Context, q AttentionQuery) (*NetworkAttention, error)
	// Locate says which brokers have messages or consumers of a destination, and why messages wait.
	// A JMSMessageID in id selects one message.
	Locate(ctx context.Context, destination, id string) (*Location, error)
	// Count is Locate without the consumers and the reasons for waiting, and so reads no message.
	Count(ctx context.Context, destination string) (*Location, error)
	// Trace returns the steps that the brokers have recorded for a message.
	Trace(ctx context.Context, q TraceQuery) (*Trace, error)
	// KnownPeers lists the Hopwire brokers that have had a link with this one, by name.
	KnownPeers(ctx context.Context) (manage.List[manage.KnownPeer], error)
	// RetirePeer retires a peer, given by its name or id, on all brokers. The error is of kind
	// IllegalState if the peer is linked.
	RetirePeer(ctx context.Context, name string) (*manage.RetiredPeer, error)
	// SetTracing makes this broker record one message in oneIn, or none if it is 0.
	SetTracing(ctx context.Context, oneIn int) error
}

// Location is the state of one destination throughout a network.
type Location struct {
	Destination string                   `json:"destination"`
	Brokers     manage.List[Whereabouts] `json:"brokers"`
	Unanswered  manage.List[Unanswered]  `json:"unanswered"`
	// Cause is the main reason why messages wait anywhere, or why consumers get none. It may be nil.
	Cause *Cause `json:"cause,omitempty"`
	// Differences are the settings in which the brokers treat the destination differently.
	Differences []Difference `json:"differences,omitempty"`
	// Backlog is the main reason apart from blocked sends, and Withheld is that of DiagnoseTopic.
	// Only the asking broker needs them. They may be nil.
	Backlog, Withheld *Cause `json:"-"`
}

// Cause says in plain words why messages wait, and what to do about it.
type Cause struct {
	Broker string `json:"broker"` // where they wait
	Count  int64  `json:"count"`
	Reason string `json:"reason"` // the reason code
	Text   string `json:"text"`   // a clause, without a full stop
	Fix    string `json:"fix"`    // likewise; "" if nothing needs to be done
	// Summary is the beginning of Text, and Details the rest, without the punctuation between them.
	Summary string `json:"summary"`
	Details string `json:"details,omitempty"`
	// Unseen means that Broker has not answered, so it is unknown whether messages wait there. Count
	// is then 0.
	Unseen bool `json:"unseen,omitempty"`
	// Withheld means that a topic's messages do not wait, but never reach a subscriber. Count is 0.
	Withheld bool `json:"withheld,omitempty"`
	// Plain is Text without socket errors and ids, or "" if Text has none.
	Plain string `json:"plain,omitempty"`
	// Commands and WaitsFor are those of a Finding.
	Commands []string `json:"commands,omitempty"`
	WaitsFor Wait     `json:"waitsFor,omitzero"`
}

// Whereabouts is the state of a destination on one broker.
type Whereabouts struct {
	Broker    string                `json:"broker"`
	Size      int64                 `json:"size"`
	Producers int                   `json:"producers"`
	Consumers manage.List[Consumer] `json:"consumers"` // of clients; may be cut short
	// ConsumerCount is the number of its clients' consumers. For an ActiveMQ broker it comes from
	// its advisories, and Size is unknown.
	ConsumerCount int                 `json:"consumerCount"`
	SizeUnknown   bool                `json:"sizeUnknown,omitempty"`
	Explanation   *manage.Explanation `json:"explanation,omitempty"`
	// NoAdvisories means that the broker has advisorySupport="false".
	NoAdvisories bool `json:"noAdvisories,omitempty"`
	// Topic is nil for a queue.
	Topic *inspect.TopicUse `json:"topic,omitempty"`
}

// Unanswered is a broker whose answer is missing.
type Unanswered struct {
	Broker string `json:"broker"`
	Why    string `json:"why"`
}

// TraceQuery selects messages by JMSMessageID or by JMSCorrelationID.
type TraceQuery struct {
	MessageID     string `json:"messageId,omitempty"`
	CorrelationID string `json:"correlationId,omitempty"`
}

// Trace has the recorded steps of the messages of a TraceQuery, oldest first.
type Trace struct {
	Steps      manage.List[TraceStep]  `json:"steps"`
	Brokers    manage.List[Tracing]    `json:"brokers"`
	Unanswered manage.List[Unanswered] `json:"unanswered"`
	More       bool                    `json:"more,omitempty"` // earlier steps are left out
}

// MergeTraces joins the answers of several brokers to one query. A broker's steps are taken from
// the longest answer that has it, or from its own, which lists it first, if that has more of them.
// Only within one answer is the order of steps in the same millisecond known.
func MergeTraces(all []*Trace) *Trace {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(x, y *Trace) int { return len(y.Steps) - len(x.Steps) })
	source := map[string]*Trace{}
	for _, t := range all {
		for i, b := range t.Brokers {
			old := source[b.Broker]
			if old == nil || i == 0 && t.stepsOf(b.Broker) > old.stepsOf(b.Broker) {
				source[b.Broker] = t
			}
		}
	}
	out := &Trace{}
	for _, t := range all {
		for _, b := range t.Brokers {
			if source[b.Broker] == t {
				out.Brokers = append(out.Brokers, b)
			}
		}
		out.Steps = mergeSteps(out.Steps, slices.DeleteFunc(slices.Clone(t.Steps),
			func(s TraceStep) bool { return source[s.Broker] != t }))
		out.More = out.More || t.More
	}
	for _, t := range all {
		for _, u := range t.Unanswered {
			if source[u.Broker] == nil {
				source[u.Broker], out.Unanswered = t, append(out.Unanswered, u)
			}
		}
	}
	return out
}

func (t *Trace) stepsOf(broker string) (n int) {
	for i := range t.Steps {
		if t.Steps[i].Broker == broker {
			n++
		}
	}
	return n
}

// mergeSteps merges two lists by time, and keeps the order of each.
func mergeSteps(a, b []TraceStep) (out []TraceStep) {
	for len(a) > 0 && len(b) > 0 {
		if b[0].TimeMs < a[0].TimeMs {
			out, b = append(out, b[0]), b[1:]
		} else {
			out, a = append(out, a[0]), a[1:]
		}
	}
	return slices.Concat(out, a, b)
}

// Tracing says whether a broker records messages.
type Tracing struct {
	Broker string `json:"broker"`
	OneIn  int    `json:"oneIn"` // 0 if tracing is off
}

// TraceStep is one thing that has happened to a message on one broker.
type TraceStep struct {
	TimeMs    int64  `json:"timeMs"` // since 1970, by that broker's clock
	Broker    string `json:"broker"`
	MessageID string `json:"messageId"`
	// Step is "received", "forwarded", "refused", "delivered", "acknowledged", "deadLettered" or
	// another word of docs/operating/troubleshooting.md.
	Step        string `json:"step"`
	Destination string `json:"destination"`
	Party       string `json:"party,omitempty"` // the client or the peer
	Reason      string `json:"reason,omitempty"`
	Detail      string `json:"detail,omitempty"`
}

// Flow is the traffic of a bridge in one direction.
type Flow struct {
	PerSecond float64 `json:"perSecond"` // messages, over the last few seconds
	Backlog   int64   `json:"backlog"`   // messages that wait for the bridge, or for a confirmation
	LagMs     int64   `json:"lagMs"`     // the age of the oldest of them
	// Blocked is the reason code if messages should flow and cannot, and BlockedText the details.
	Blocked     string `json:"blocked,omitempty"`
	BlockedText string `json:"blockedText,omitempty"`
}
