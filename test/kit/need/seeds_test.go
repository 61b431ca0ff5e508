package need

import "testing"

func TestTheVariableReplacesTheUsualSeedsByAShareOfItsOwn(t *testing.T) {
	for _, c := range []struct {
		variable        string
		oneIn, from, to uint64
	}{
		{"", 10, 3, 7},
		{"1000", 0, 1, 1000},
		{"52-52", 0, 52, 52},
		{"1000", 10, 1, 100},
		{"1001-2000", 10, 101, 200},
		{"5", 10, 1, 1},
	} {
		t.Setenv("HOPWIRE_SEEDS", c.variable)
		if from, to := (Seeds{From: 3, To: 7, OneIn: c.oneIn}).Range(t); from != c.from || to != c.to {
			t.Errorf("%+v: got the seeds %d to %d", c, from, to)
		}
	}
}
