package eventlog

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"hopwire/internal/manage/operate"
)

func TestTheLastEventsAreRememberedInOrder(t *testing.T) {
	var r Recent
	log := r.Tee(slog.New(slog.NewTextHandler(new(strings.Builder),
		&slog.HandlerOptions{Level: slog.LevelDebug}))).With("bridge", "b")
	const n = operate.MaxEvents + 10
	for i := range n {
		log.Debug("not remembered")
		log.Warn("line", "number", i+1)
	}
	for after, first := range map[int64]int{0: 11, 500: 501, n - 1: n, n + 5: 11} {
		events := r.After(after)
		if len(events) != n-first+1 {
			t.Fatalf("after %d: %d events", after, len(events))
		}
		for i, e := range events {
			want := fmt.Sprintf("%d WARN [{bridge b} {number %[1]d}]", first+i)
			if got := fmt.Sprint(e.Sequence, " ", e.Level, " ", e.Fields); got != want {
				t.Fatalf("after %d: %s, want %s", after, got, want)
			}
		}
	}
	log.Info("long", "what", strings.Repeat("é", 1<<20))
	if got := r.After(n)[0].Fields[1].Value; len(got) > maxFieldBytes+3 {
		t.Errorf("a value of %d bytes is remembered", len(got))
	}
}
