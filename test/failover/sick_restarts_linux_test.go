package failover

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/test/kit/need"
)

// The restarts are far enough apart that three crashes at these times would be a finding.
func TestCleanRestartsAreNoFinding(t *testing.T) {
	need.Soak(t)
	if !isolated(t) {
		return
	}
	for name, isMesh := range map[string]bool{"group": false, "mesh": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, isMesh)
			pace := time.Tick(4 * time.Second)
			for range 6 {
				h := c.awaitHealth()
				<-pace
				h.process.Stop(t)
				h.start()
			}
			c.awaitHealth()
			findings, _ := c.explain()
			for _, f := range findings {
				if f.Reason == string(message.Unstable) {
					t.Errorf("a finding: %+v", f)
				}
			}
		})
	}
}
