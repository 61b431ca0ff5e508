package logging

import (
	"fmt"
	"testing"
	"time"

	"hopwire/test/kit/wait"
)

func TestOnATerminalTheLogFollowsTheStartSummary(t *testing.T) {
	var out wait.Output
	h := delayLog(&out)
	fmt.Fprintln(h, "starting")
	fmt.Fprintln(&out, "broker b")
	h.release()
	fmt.Fprintln(h, "running")
	h.release()
	if got := out.String(); got != "broker b\nstarting\nrunning\n" {
		t.Errorf("the terminal shows %q", got)
	}
	var late wait.Output
	fmt.Fprintln(delayLog(&late), "opening")
	wait.For(t, maxLogDelay+10*time.Second, "the log of a slow start", func() (string, bool) {
		return late.String(), late.String() == "opening\n"
	})
}
