package audit

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestADigestKnowsTheLastAndNoOthers(t *testing.T) {
	numbered := func(n int64) *message.MessageID { return &message.MessageID{Sequence: n} }
	var s Digest
	for n := range int64(3 * recentRuns) {
		s.Add(numbered(65*n), "T", recentRuns)
		oldest := 65 * max(0, n-recentRuns)
		if !s.HasID(numbered(oldest), "T") || s.HasID(numbered(oldest+1), "T") {
			t.Fatalf("after %d: it is wrong about number %d or the next", n, oldest)
		}
	}
	if s.HasID(numbered(0), "T") {
		t.Error("nothing is forgotten")
	}
}
