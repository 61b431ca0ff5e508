package need

import (
	"os"
	"path"
	"sync"
	"testing"
	"time"
)

// Soaks reports whether this is a soak run of either length: HOPWIRE_SOAK is set, as `make soak`
// and `make soak-short` do.
func Soaks() bool { return os.Getenv("HOPWIRE_SOAK") != "" }

// ShortSoak reports whether this is `make soak-short`, which also sets HOPWIRE_SOAK_SHORT.
func ShortSoak() bool { return Soaks() && os.Getenv("HOPWIRE_SOAK_SHORT") != "" }

// FullSoak reports whether this is a soak run at full length. Unlike Soaks, it does not make
// `make soak-short` select the test, so it suits a test that a soak run only makes longer.
func FullSoak() bool { return Soaks() && !ShortSoak() }

// Shorten returns short in `make soak-short`, and otherwise full.
func Shorten[T any](full, short T) T {
	if ShortSoak() {
		return short
	}
	return full
}

// Sample returns every nth case of a table in `make soak-short`, starting with the first, and
// otherwise all cases.
func Sample[T any](cases []T, n int) []T {
	var sample []T
	for i := 0; i < len(cases); i += Shorten(1, n) {
		sample = append(sample, cases[i])
	}
	return sample
}

// SoakTime returns how long an open-ended test should run: 0, or in a soak run HOPWIRE_SOAK_TIME,
// as set by `make soak TIME=8h`.
func SoakTime(t testing.TB) time.Duration {
	t.Helper()
	text := os.Getenv("HOPWIRE_SOAK_TIME")
	if text == "" {
		return 0
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("HOPWIRE_SOAK_TIME: %v", err)
	}
	return d
}

// Soak skips the test, even in CI, unless this is a soak run.
func Soak(t testing.TB) {
	t.Helper()
	markOutsideCI(t)
	if !Soaks() {
		t.Skipf("need.Soak: a long test; to run it: make soak-short, or make soak")
	}
}

// Reference marks the run of a scenario on ActiveMQ alone. It checks the expected result, and no
// code of Hopwire. `make test-system` skips it; `make interop` and the soak runs include it.
func Reference(t testing.TB) {
	t.Helper()
	markOutsideCI(t)
	if os.Getenv("HOPWIRE_BUSY") != "" && !Soaks() {
		t.Skipf("need.Reference: it runs ActiveMQ alone; to run it: make interop")
	}
}

// NoRepeat keeps `make soak-short` from repeating the cases of a table that CI runs. There it skips
// the test, unless the test or a parent has called Soak or Reference.
func NoRepeat(t testing.TB) {
	t.Helper()
	if outsideCI.covers(t) {
		return
	}
	leftToCI.add(t)
	if ShortSoak() {
		t.Skipf("need.NoRepeat: CI runs this case; to run it: make test-all")
	}
}

var (
	outsideCI testSet // the tests that have called Soak or Reference
	leftToCI  testSet // the tests that NoRepeat skips in a short soak run
)

// markOutsideCI records that CI skips a test, and fails it if `make soak-short` would skip it too.
func markOutsideCI(t testing.TB) {
	t.Helper()
	if leftToCI.covers(t) {
		t.Fatalf("make soak-short never gets here: call need.NoRepeat after this mark, not before")
	}
	outsideCI.add(t)
}

// testSet is a set of running tests.
type testSet struct{ names sync.Map }

func (s *testSet) add(t testing.TB) {
	s.names.Store(t.Name(), true)
	t.Cleanup(func() { s.names.Delete(t.Name()) })
}

// covers reports whether the set contains a test or one of its parents.
func (s *testSet) covers(t testing.TB) bool {
	for name := t.Name(); name != "."; name = path.Dir(name) {
		if _, found := s.names.Load(name); found {
			return true
		}
	}
	return false
}
