package audit

import (
	"testing"

	"hopwire/internal/domain/message"
)

var (
	overB = message.PathHash([]message.BrokerID{"ID:a"}, "ID:b")
	overC = message.PathHash([]message.BrokerID{"ID:a"}, "ID:c")
	overD = message.PathHash([]message.BrokerID{"ID:a"}, "ID:d")
)

func TestAMultipathDuplicateIsDroppedOnlyIfTheFirstWasNeverForwarded(t *testing.T) {
	for _, x := range []struct {
		name         string
		ours, theirs uint32
		left         bool
		want         State
	}{
		{"a resend", overB, overB, true, Durable},
		{"a fork of what is here", overB, overC, false, Durable},
		{"a fork of what left", overB, overC, true, Unknown},
		{"of an asker that tells no way", overB, 0, true, Durable},
		{"stored without a way", 0, overC, true, Durable},
		{"stored with a way of one byte", 200, overC, true, Durable},
	} {
		r := NewRecords()
		r.Remember("b", WithPath(key(1), x.ours))
		if x.left {
			r.MarkForwarded(key(1))
		}
		if got := r.Covers(key(1), x.theirs); got != x.want {
			t.Errorf("%s: state %d, want %d", x.name, got, x.want)
		}
	}
}

func TestEachPathHasItsOwnRecord(t *testing.T) {
	r := NewRecords()
	r.AddPending("b", WithPath(key(1), overB))
	r.AddPending("c", WithPath(key(1), overC))
	r.MarkForwarded(key(1))
	want := func(when string, states ...State) {
		t.Helper()
		for i, pathHash := range []uint32{overB, overC, overD} {
			if got := r.Covers(key(1), pathHash); got != states[i] {
				t.Errorf("%s: way %d has state %d, want %d", when, i, got, states[i])
			}
		}
	}
	r.Confirm(WithPath(key(1), overB))
	want("one is durable", Durable, Pending, Unknown)
	r.prune(&r.of("b").stored, 2)
	want("that is pruned", Unknown, Pending, Unknown)
}

func TestARevocationSurvivesARestart(t *testing.T) {
	r := NewRecords()
	var stored []message.DedupKey
	claim := func(peer message.BrokerID, k message.DedupKey) {
		r.AddPending(peer, k)
		r.Confirm(k)
		stored = append(stored, k)
	}
	want := func(when string, s State) {
		t.Helper()
		started := NewRecords()
		for i, k := range stored {
			started.Restore("b", uint64(1+i), k)
		}
		if now, then := r.Covers(key(1), overB), started.Covers(key(1), overB); now != s || then != s {
			t.Errorf("%s: state %d, and %d after a start; want %d", when, now, then, s)
		}
	}
	for range 3 {
		claim("b", WithPath(key(1), overB))
		want("taken", Durable)
		r.Revoke(key(1), claim)
		want("revoked", Unknown)
		r.Revoke(key(1), claim)
		want("revoked again", Unknown)
	}
}

// Every operation walks the records of a key, and a peer can invent any number of paths.
func TestOneKeyKeepsOnlyItsLatestRecords(t *testing.T) {
	r := NewRecords()
	r.AssumeForwarded(true)
	const n = 2 * maxPathsPerKey
	for i := range uint32(n) {
		r.Restore("b", uint64(1+i), WithPath(key(1), hasPath|i))
	}
	r.Continue("b", 2*maxNumberGap) // moves each of them
	for i := range uint32(n) {
		if known := r.Covers(key(1), hasPath|i) != Unknown; known != (i >= n-maxPathsPerKey) {
			t.Errorf("way %d of %d: known=%t", i, n, known)
		}
	}
	r.prune(&r.of("b").memory, n)
	if r.Len() != 0 {
		t.Error("some outlive their pruning")
	}
}
