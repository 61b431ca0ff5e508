package storetest

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

var producers = []message.ProducerID{{}, {Connection: "a", Session: -1, Value: 1},
	{Connection: "a", Session: 1, Value: 1}, {Connection: "a", Session: 1, Value: 2},
	{Connection: "ab", Session: 1, Value: 1}}

// with returns the window after a number is added. Numbers that fall below the window are
// forgotten.
func (n modelWindow) with(number, depth int64) modelWindow {
	used := append(slices.Clone(n.used), number)
	high := slices.Max(used)
	if high-number > message.MaxSequenceDrop {
		return modelWindow{depth: depth, used: []int64{number}}
	}
	return modelWindow{depth: depth, used: slices.DeleteFunc(used, func(x int64) bool {
		return high-x >= depth
	})}
}

// producerSeqs adds n sequence numbers of one producer: mostly consecutive, sometimes out of order,
// and rarely far away.
func (k *generator) producerSeqs(b *store.Batch, id store.DestID, n int) {
	p := producers[k.r.IntN(len(producers))]
	depth := int64(64)
	if k.r.IntN(5) == 0 {
		depth = 128
	}
	for range n {
		high := int64(-1)
		if used := k.m.dests[id].windows[p].used; len(used) > 0 {
			high = slices.Max(used)
		}
		next := high + 1
		if k.r.IntN(3) == 0 {
			next = max(0, high+k.r.Int64N(150)-75)
		}
		if k.r.IntN(50) == 0 {
			next = k.r.Int64N(2) << 62
		}
		k.add(b, store.Op{Kind: store.PutProducerSeq, Dest: id, Count: int32(depth),
			ID: &message.MessageID{Producer: p, Sequence: next}})
	}
}

func (k *generator) dropWindow(b *store.Batch, id store.DestID) {
	k.add(b, store.Op{Kind: store.DropProducerWindow, Dest: id,
		ID: &message.MessageID{Producer: producers[k.r.IntN(len(producers))]}})
}

func (m *model) verifyWindows(got []store.ProducerWindow, id store.DestID) error {
	all := m.dests[id].windows
	want := slices.SortedFunc(maps.Keys(all), message.ProducerID.Compare)
	if !slices.EqualFunc(got, want, func(g store.ProducerWindow, p message.ProducerID) bool {
		return g.Producer == p
	}) {
		return fmt.Errorf("Dedup(%d) are of producers %v, want %v", id, got, want)
	}
	for _, g := range got {
		want := all[g.Producer]
		high := slices.Max(want.used)
		if int64(g.Window.Depth()) != want.depth {
			return fmt.Errorf("of %v %d numbers are kept, want %d", g.Producer, g.Window.Depth(),
				want.depth)
		}
		for n := max(0, high-200); n <= high+1; n++ {
			if has := slices.Contains(want.used, n); g.Window.Has(n) != has {
				return fmt.Errorf("destination %d, producer %v, number %d of %d: %v, want %v", id,
					g.Producer, n, high, !has, has)
			}
		}
	}
	return nil
}

// windowsSurviveReopen changes a producer's window, and reopens the store after each change.
func windowsSurviveReopen(t *testing.T, w World) {
	p := message.ProducerID{Connection: "c", Session: 1, Value: 1}
	op := func(kind store.OpKind, n int64) store.Op {
		return store.Op{Kind: kind, Dest: 1, Count: 64, ID: &message.MessageID{Producer: p, Sequence: n}}
	}
	for i, c := range []struct {
		ops  []store.Op
		want []int64
	}{
		{[]store.Op{op(store.PutProducerSeq, 1), op(store.PutProducerSeq, 2)}, []int64{1, 2}},
		{[]store.Op{op(store.PutProducerSeq, 9)}, []int64{1, 2, 9}},
		{[]store.Op{op(store.PutProducerSeq, 5)}, []int64{1, 2, 5, 9}},
		{[]store.Op{op(store.PutProducerSeq, 66)}, []int64{5, 9, 66}},
		{[]store.Op{op(store.PutProducerSeq, 1<<62)}, nil},
		{[]store.Op{op(store.PutProducerSeq, 3)}, []int64{3}},
		{[]store.Op{op(store.DropProducerWindow, 0), op(store.PutProducerSeq, 7)}, []int64{7}},
		{[]store.Op{op(store.PutProducerSeq, 8), op(store.DropProducerWindow, 0)}, nil},
		{[]store.Op{op(store.PutProducerSeq, 70)}, []int64{70}},
		{[]store.Op{{Kind: store.DropDestination, Dest: 1}}, nil},
	} {
		s := open(t, w)
		apply(t, s, queue(), &store.Batch{Ops: c.ops})
		closeStore(t, s)
		s = open(t, w)
		dedup, err := s.Dedup(1)
		got := dedup.Producers
		closeStore(t, s)
		if last := c.ops[len(c.ops)-1].Kind; err != nil ||
			(len(got) == 1) != (last == store.PutProducerSeq) {
			t.Fatalf("%d: %v, %v", i, got, err)
		}
		for n := range int64(200) {
			if has := slices.Contains(c.want, n); len(got) > 0 && got[0].Window.Has(n) != has {
				t.Errorf("%d: number %d: %v, want %v", i, n, !has, has)
			}
		}
	}
}
