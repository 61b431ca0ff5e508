package need

import (
	"slices"
	"strings"
	"testing"
)

// askIn is like ask, for a mark that needs the name of its test.
func askIn(t *testing.T, need func(testing.TB)) *recorder {
	return ask(func(r testing.TB) {
		r.(*recorder).TB = t
		need(r)
	})
}

func TestAShortSoakSkipsOnlyTheCasesThatCIRuns(t *testing.T) {
	t.Setenv("HOPWIRE_SOAK", "1")
	t.Setenv("HOPWIRE_SOAK_SHORT", "1")
	for name, mark := range map[string]func(testing.TB){"Soak": Soak, "Reference": Reference} {
		t.Run(name, func(t *testing.T) {
			askIn(t, mark)
			t.Run("subtest", func(t *testing.T) {
				if r := askIn(t, NoRepeat); r.skipped+r.failed != "" {
					t.Errorf("skipped %q, failed %q; want it to run", r.skipped, r.failed)
				}
			})
		})
	}
	if r := askIn(t, NoRepeat); r.skipped == "" {
		t.Error("a test without a mark runs, want a skip")
	}
}

func TestAMarkThatAShortSoakCannotReachFailsInAnOrdinaryRun(t *testing.T) {
	t.Setenv("HOPWIRE_SOAK", "")
	if r := askIn(t, NoRepeat); r.skipped != "" {
		t.Fatalf("skipped %q, want it to run", r.skipped)
	}
	t.Run("subtest", func(t *testing.T) {
		if r := askIn(t, Soak); !strings.Contains(r.failed, "need.NoRepeat") {
			t.Errorf("failed %q, want a failure that names need.NoRepeat", r.failed)
		}
	})
}

func TestOnlyAShortSoakSamplesATable(t *testing.T) {
	t.Setenv("HOPWIRE_SOAK", "1")
	all := []int{1, 2, 3, 4, 5}
	for short, want := range map[string][]int{"": all, "1": {1, 4}} {
		t.Setenv("HOPWIRE_SOAK_SHORT", short)
		if got := Sample(all, 3); !slices.Equal(got, want) {
			t.Errorf("with HOPWIRE_SOAK_SHORT=%s, Sample = %v, want %v", short, got, want)
		}
	}
}
