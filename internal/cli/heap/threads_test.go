package heap

import (
	"runtime"
	"testing"
)

func TestOnlyAMachineWithTwoProcessorsGetsASpareThread(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	ofTwo := 2
	if runtime.NumCPU() == 2 {
		ofTwo = 3
	}
	for _, c := range []struct {
		variable     string
		before, want int
	}{{"", 2, ofTwo}, {"2", 2, 2}, {"", 1, 1}, {"", 4, 4}} {
		t.Setenv("GOMAXPROCS", c.variable)
		runtime.GOMAXPROCS(c.before)
		SpareThread()
		if got := runtime.GOMAXPROCS(0); got != c.want {
			t.Errorf("%+v: GOMAXPROCS is %d", c, got)
		}
	}
}
