package network

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
)

// movingConsumer draws a backlog from a to c, and then consumes it slowly on another broker. The
// backlog is still on c when the advisories of the longer path arrive there.
const movingConsumer = `broker a
broker b %s
broker c
link b=a prefetch=1 %s
link c=a prefetch=1 %s
link c=b prefetch=1 %s
run 10s
sub c Q as W ack=manual
run 2s
send a Q n=20
run 2s
close W
run 1m
sub %s Q as X work=100ms
run 1m
count X
`

// In a triangle, the origin reaches both other brokers with any TTL, so every message must arrive.
func TestABacklogFollowsItsConsumerInATriangleWithAnyTTLs(t *testing.T) {
	t.Parallel()
	ttls := []string{"", "ttl=1", "ttl=2", "ttl=3"}
	for _, ba := range ttls {
		for _, ca := range ttls {
			for _, cb := range ttls {
				for _, broker := range []string{"a", "b"} {
					expectWholeBacklog(t, fmt.Sprintf(movingConsumer, "", ba, ca, cb, broker))
				}
			}
		}
	}
}

// The backlog has come over the direct link, so b's ban on replay does not concern its way back.
func TestABacklogReturnsDirectlyIfTheThirdBrokerForbidsReplay(t *testing.T) {
	t.Parallel()
	for _, ca := range []string{"", "ttl=1", "ttl=2", "ttl=3"} {
		expectWholeBacklog(t, fmt.Sprintf(movingConsumer, "replay=false", "", ca, "", "a"))
		expectWholeBacklog(t, fmt.Sprintf(movingConsumer, "", "balanceQueues=false", ca, "", "a"))
		expectWholeBacklog(t, fmt.Sprintf(movingConsumer, "", "", ca, "balanceQueues=false", "a"))
	}
}

func expectWholeBacklog(t *testing.T, text string) {
	t.Helper()
	out, err := script.New(script.Options{}).Play(text)
	if err != nil || strings.TrimSpace(out) != "X got 20, 20 different" {
		t.Errorf("%s (%v) in this script:\n%s", out, err, text)
	}
}
