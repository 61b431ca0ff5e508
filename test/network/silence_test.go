package network

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// Two batches of messages follow their consumers to c, through b and through d. The link between a
// and c then carries the queries of both, which once made the empty brokers ask without end.
func TestAMeshFallsSilentAfterManyQueriesAboutReach(t *testing.T) {
	s := script.New(script.Options{})
	play := func(format string, args ...any) string {
		return must.Get(s.Play(fmt.Sprintf(format, args...)))(t)
	}
	play("broker a replay\nbroker b replay\nbroker c replay\nbroker d replay")
	for _, pair := range []string{"ab", "ac", "ad", "bc", "bd", "cd"} {
		// The delay limits how often a loop repeats, and so what it costs to find one.
		play("link %c=%c name=%s ttl=1\ndelay %[1]c-%[2]c by=1s", pair[0], pair[1], pair)
	}
	play("guarantees\nrun 30s")
	for _, via := range []string{"b", "d"} {
		play("sub %s %[1]s.> as first%[1]s ack=manual prefetch=1000\nrun 10s", via)
		for i := range 350 {
			play("send a %s.%d.%s as P", via, i, strings.Repeat("x", 3500))
		}
		play("run 20s\nclose first%s\nrun 10s\nsub c %[1]s.> as second%[1]s\nrun 30s", via)
	}
	play("settle silent")
	for _, v := range s.Violations() {
		t.Errorf("%.200s", v)
	}
}
