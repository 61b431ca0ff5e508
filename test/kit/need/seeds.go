package need

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// Seeds describes the seeds of a test with generated runs.
type Seeds struct {
	// From and To are the first and the last seed that the test usually plays.
	From, To uint64
	// OneIn makes a costly test play only that share of the seeds that HOPWIRE_SEEDS selects, and at
	// least one. Adjacent ranges get adjacent shares. 0 means all seeds.
	OneIn uint64
}

// Range returns the first and the last seed to play. HOPWIRE_SEEDS replaces the usual seeds by a
// count, such as 1000, or by a range, such as 5000-5999.
func (s Seeds) Range(t testing.TB) (from, to uint64) {
	t.Helper()
	text := os.Getenv("HOPWIRE_SEEDS")
	if text == "" {
		return s.From, s.To
	}
	if !strings.Contains(text, "-") {
		text = "1-" + text
	}
	if _, err := fmt.Sscanf(text, "%d-%d", &from, &to); err != nil || to < from {
		t.Fatal("HOPWIRE_SEEDS is a number, or a range such as 5000-5999")
	}
	oneIn := max(1, s.OneIn)
	from = (from + oneIn - 1) / oneIn
	return from, max(from, to/oneIn)
}
