package cluster

import (
	"strings"
	"testing"
)

func TestOnlyAMeshHasThePolicyForSeveralBrokers(t *testing.T) {
	for _, kind := range []Kind{Mesh, Replicated} {
		var c Cluster
		c.Kind = kind
		for _, setting := range []string{`preferLocalConsumers="true"`, "networkGroupStopWait=",
			`leaveOnDiskStall="true"`} {
			if has := strings.Contains(c.brokerXML(), setting); has != (kind == Mesh) {
				t.Errorf("%v: has %s: %v", kind, setting, has)
			}
		}
	}
}
