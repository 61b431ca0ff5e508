package audit

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestRecentKnowsTheLastAndNoOthers(t *testing.T) {
	numbered := func(n int64) *message.Message {
		return &message.Message{ID: message.MessageID{Sequence: n}}
	}
	var s Recent
	for n := range int64(3 * recentRuns) {
		s.Add(numbered(65 * n))
		if oldest := 65 * max(0, n-recentRuns); !s.Has(numbered(oldest)) || s.Has(numbered(oldest+1)) {
			t.Fatalf("after %d: it is wrong about number %d or the next", n, oldest)
		}
	}
	if s.Has(numbered(0)) {
		t.Error("nothing is forgotten")
	}
}
