package dest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/usage"
	"hopwire/internal/domain/message"
)

// supersededByFullScan returns the broker sequences of the messages that removeSuperseded must
// remove. It keeps no state between calls.
func supersededByFullScan(q *Backlog) (out []int64) {
	newest := map[any]*message.Message{}
	front := q.head.All()[:min(q.head.Len(), maxEvictionScan)]
	value := func(m *message.Message) any { return message.View{Message: m}.Field("k") }
	for _, it := range front {
		if it.Dest == nil || value(it.Message) == nil {
			continue
		}
		if m := newest[value(it.Message)]; m == nil || it.Message.Timestamp > m.Timestamp {
			newest[value(it.Message)] = it.Message
		}
	}
	for _, it := range front {
		if it.Dest != nil && len(newest) > 0 && newest[value(it.Message)] != it.Message {
			out = append(out, it.Message.BrokerSequence)
		}
	}
	return out
}

// Each incremental scan agrees with a full one, whichever items were added and removed in between.
func TestIncrementalScanFindsAllSupersededMessages(t *testing.T) {
	r := New(&core.Runtime{}, nil, Config{})
	topic := message.Destination{Kind: message.Topic, Name: "t"}
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		d := &Destination{Usage: usage.New(r.Memory, 0)}
		q, known, next := r.NewBacklog(nil), LastValues{}, int64(0)
		limit, step := 5+rnd.IntN(100), 10
		if seed%30 == 0 {
			limit, step = maxEvictionScan+500, 900
		}
		kinds := 1 + rnd.IntN(limit)*(1+rnd.IntN(20))
		for range 100 {
			for range rnd.IntN(step) {
				next++
				m := &message.Message{BrokerSequence: next, Timestamp: next - rnd.Int64N(300)}
				it := BacklogItem{d, topic, m}
				switch k := rnd.IntN(kinds + kinds/4 + 1); {
				case rnd.IntN(20) == 0:
					it.Dest = nil
				case k < kinds:
					if err := m.SetProperties(message.Property{Name: "k", Value: int32(k)}); err != nil {
						t.Fatal(err)
					}
				}
				q.Push(it)
			}
			for n := rnd.IntN(step); n > 0 && q.Len() > 0; n-- {
				q.Pop()
			}
			if rnd.IntN(10) == 0 {
				q.RemoveIf(func(*BacklogItem) bool { return rnd.IntN(3) == 0 })
			}
			if q.messages <= limit {
				continue
			}
			want, before := supersededByFullScan(&q), q.Len()
			var got []int64
			for _, it := range q.removeSuperseded(&known, "k") {
				got = append(got, it.Message.BrokerSequence)
			}
			slices.Sort(got)
			if !slices.Equal(got, want) || q.Len() != before-len(want) ||
				len(known.newest) > 3*maxEvictionScan {
				t.Fatalf("seed %d: removed %v of %d, want %v; %d values are remembered", seed, got, before,
					want, len(known.newest))
			}
		}
		q.Clear()
		if r.Memory.Used() != 0 || d.Usage.Used() != 0 {
			t.Fatalf("seed %d: %d bytes stay charged", seed, r.Memory.Used())
		}
	}
}
