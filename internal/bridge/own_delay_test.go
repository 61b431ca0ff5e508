package bridge

import (
	"testing"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/network"
)

func TestADeadlineThatPassesWhileTheLoopIsHeldUpBeginsAgain(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = options.NeverTimeout })
	w.local.inDoubt = inDoubtEntries(1)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.env.Now += 2 * queryTimeout
	w.env.advance(0)
	w.state(Resolving)
	w.env.advance(queryTimeout)
	w.state(Backoff)
}
