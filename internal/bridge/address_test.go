package bridge

import (
	"testing"

	"hopwire/internal/message"
)

func TestAVerdictForANeighbourAllocatesNothing(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: 1})
	for i, dest := range []string{"queue://Q", "topic://T"} {
		w.consume(int64(i), dest)
		s, c := w.home.sub(t, dest), &candidate{m: text(dest, 1)}
		n := testing.AllocsPerRun(1000, func() {
			if s.Filter.Verdict(c).Outcome != message.Deliver ||
				s.Addresser != nil && s.Addresser.Targets(c.m, 0) != nil {
				t.Fatalf("%s does not cross plainly", dest)
			}
		})
		if n > 0 {
			t.Errorf("%s: %v allocations", dest, n)
		}
	}
}
