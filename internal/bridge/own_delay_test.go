package bridge

import (
	"testing"
)

func TestADeadlineThatPassesWhileTheLoopIsHeldUpBeginsAgain(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.InDoubtTimeout = NeverTimeout })
	w.local.inDoubt = inDoubtEntries(1)
	w.connect(Hello{HopwireLevel: 1})
	w.env.now += 2 * queryTimeout
	w.env.advance(0)
	w.state(Resolving)
	w.env.advance(queryTimeout)
	w.state(Backoff)
}
