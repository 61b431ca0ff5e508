package routing

import (
	"fmt"
	"testing"

	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// In these fleets, a device abandons a CONNECT that still waits on its broker, or a connection
// whose keep-alive ends just after a partition.
func TestAnAbandonedConnectionNeverReportsItsDeviceAsOffline(t *testing.T) {
	for seed, hasFaults := range map[uint64]bool{22: false, 63: true, 94: true, 150: true} {
		s := shapes[seed%uint64(len(shapes))]
		t.Run(fmt.Sprint(s.name, seed), func(t *testing.T) {
			m := newMesh(t, seed, s, 3+int(seed%7)%4, policy.NewEntry())
			f := m.newFleet(2)
			if hasFaults {
				m.injectFaults([]*sim.Node{f.home}, f.wander)
			} else {
				for range 12 {
					f.wander()
				}
			}
			f.rest()
			f.check(f.lost, f.connectedTwice, f.staleWill)
		})
	}
}
