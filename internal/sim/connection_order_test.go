package sim_test

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

const roamingPair = `broker a roamingClients=true
broker b roamingClients=true
link a=b
delay a-b by=5ms
run 2s
sub a Q as C
run 1s
`

// The pause decides which census covers a message, and so which group is ready first.
func TestGroupsKeepTheOrderOfAConnectionWithAProducerForEachMessage(t *testing.T) {
	for _, broker := range []string{"a", "b"} {
		for pause := range 20 {
			var sends strings.Builder
			for _, group := range "ghghgigh" {
				fmt.Fprintf(&sends, "send %s Q group=%c newProducer\nrun %dms\n", broker, group, pause)
			}
			got, err := script.New(script.Options{}).Play(roamingPair + sends.String() + "run 5s\ngot C")
			must.OK(t, err)
			if got != "C got 8: m0-m7\n" {
				t.Errorf("sent on %s every %d ms: %s", broker, pause, got)
			}
		}
	}
}

func TestAProducerKeepsItsOrderBehindAnotherProducersGroup(t *testing.T) {
	got, err := script.New(script.Options{}).Play(roamingPair +
		"send a Q group=g\nsend a Q n=2 newProducer\nrun 5s\ngot C")
	must.OK(t, err)
	if got != "C got 3: m0-m2\n" {
		t.Error(got)
	}
}
