package replicated

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"hopwire/internal/store/replicated/member"
)

func TestOnlyAProblemThatLastsIsAWarning(t *testing.T) {
	var out strings.Builder
	var problems problemLog
	log, now := slog.New(slog.NewTextHandler(&out, nil)), time.Now()
	for _, step := range []struct {
		text, fix, want string
		lasts           time.Duration
	}{
		{"alone", "start the others", "level=WARN", time.Minute}, // the first view counts too
		{"electing", "check the network", "", 2 * time.Second},
		{"empty", "recover", "", 2 * time.Second},
		{"copying", "", "level=INFO", time.Second},
	} {
		out.Reset()
		p := member.Problem{Kind: member.NoMajority,
			Text: step.text, Fix: step.fix}
		for end := now.Add(step.lasts); now.Before(end); now = now.Add(100 * time.Millisecond) {
			problems.note(log, p, now)
		}
		got := out.String()
		if !strings.Contains(got, step.want) || strings.Count(got, "\n") != min(1, len(step.want)) {
			t.Errorf("%s: the log has %q, want %q", step.text, got, step.want)
		}
	}
}
