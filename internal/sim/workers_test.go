package sim_test

import (
	"testing"

	"hopwire/internal/sim/generate"
)

func TestFreeWorkersGetWorkSoonAndWithoutDetours(t *testing.T) {
	s := generate.Search{Workers: true}
	s.First, s.Seeds = share(t, 20)
	r := s.Run(t.Context())
	t.Logf("%d seeds, %d messages, %v simulated", r.Played, r.Messages, r.Time)
	for _, f := range r.Findings {
		t.Errorf("%s with the seeds %v; seed %d, shrunk:\n%s----\n%s", f.Kind, f.Seeds, f.Seed,
			f.Script, f.Printed)
	}
	if r.Mistake != nil {
		t.Error(r.Mistake)
	}
}
