package trace

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
)

func numbered(n int) *message.Message {
	return &message.Message{CorrelationID: "c", ID: message.MessageID{Sequence: int64(n),
		Producer: message.ProducerID{Connection: "ID:host-1-1:1", Session: 1, Value: 1}}}
}

func recorder() *Recorder {
	now := int64(0)
	return New(func() int64 { now++; return now })
}

func TestTheSampleDependsOnlyOnTheJMSMessageID(t *testing.T) {
	tenth, hundredth, sampled := recorder(), recorder(), 0
	tenth.Sample(10)
	hundredth.Sample(100)
	for n := range 10_000 {
		m := numbered(n)
		moved := &message.Message{ID: message.MessageID{Sequence: 1, Text: m.ID.String()}}
		if tenth.Wants(m) != tenth.Wants(moved) || hundredth.Wants(m) && !tenth.Wants(m) {
			t.Fatalf("the brokers disagree about %s", m.ID)
		}
		if tenth.Wants(m) {
			sampled++
		}
	}
	if sampled < 900 || sampled > 1100 {
		t.Errorf("%d of 10,000 are sampled", sampled)
	}
	if allocs := testing.AllocsPerRun(10, func() { tenth.Wants(numbered(1)) }); allocs > 0 {
		t.Errorf("sampling allocates %v times", allocs)
	}
}

func TestTheRecordIsBounded(t *testing.T) {
	r := recorder()
	for n := range Capacity + 1 {
		r.Record(numbered(n), Step{Kind: Received})
	}
	if found, _ := r.Find(numbered(0).ID.String(), ""); len(found) > 0 {
		t.Errorf("the oldest step is kept: %v", found)
	}
	found, more := r.Find("", "c")
	latest := numbered(Capacity).ID.String()
	if !more || len(found) != MaxFound || found[MaxFound-1].MessageID != latest {
		t.Errorf("%d steps are found, more: %t", len(found), more)
	}
	m, long := numbered(-1), strings.Repeat("é", 10_000)
	m.CorrelationID = long
	r.Record(m, Step{Party: long, Detail: long, Dest: message.Destination{Name: long}})
	found, _ = r.Find("", long)
	if s := found[0]; len(s.CorrelationID+s.Party+s.Detail+s.Dest.Name) > 4*MaxTextBytes {
		t.Errorf("long texts are kept: %v", s)
	}
}

func TestRepeatedRefusalsAreFoundOnceAtTheirFirstTime(t *testing.T) {
	r, m := recorder(), numbered(1)
	for _, party := range []string{"x", "y", "x", "y", "", "x"} {
		r.Record(m, Step{Kind: map[bool]Kind{true: Returned, false: Refused}[party == ""], Party: party})
	}
	found, _ := r.Find("", "c")
	if len(found) != 4 || found[0].TimeMs != 1 || found[1].TimeMs != 2 || found[3].TimeMs != 6 {
		t.Errorf("found %+v", found)
	}
}

func BenchmarkStep(b *testing.B) {
	sampling := recorder()
	sampling.Sample(1000)
	for name, r := range map[string]*Recorder{"off": nil, "sampled": sampling, "on": recorder()} {
		b.Run(name, func(b *testing.B) {
			for m := numbered(0); b.Loop(); m.ID.Sequence++ {
				if r.Wants(m) {
					r.Record(m, Step{Kind: Received})
				}
			}
		})
	}
}
