package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// The sample is that of a crash. A client held the message of priority 0 of "orders", and a peer
// had confirmed all messages of "forwarded".
func TestAStoreWithPriorityBandsOpensWholeAndKeepsItsOrder(t *testing.T) {
	data := unpack(t, "format7-priorities")
	s, err := disk.Open(t.Context(), disk.Options{Dir: filepath.Join(data, "a")})
	must.OK(t, err)
	headers, err := s.Headers()
	must.OK(t, err)
	must.OK(t, s.Close())
	var got strings.Builder
	for _, h := range headers {
		for _, b := range h.Bands {
			fmt.Fprintf(&got, "%v band %d: %d to %d, delivered %d", h.Destination, b.Head.Band(),
				b.Head.Position(), b.Reserved.Position(), b.DeliveredBelow.Position())
			for _, mark := range b.ForwardedBelow {
				fmt.Fprintf(&got, ", forwarded %d of band %d", mark.Position(), mark.Band())
			}
			got.WriteString("\n")
		}
	}
	const want = `topic://alerts band 1: 8 to 9, delivered 0
topic://alerts band 6: 2 to 12, delivered 0
topic://alerts band 10: 5 to 6, delivered 0
queue://orders band 1: 1 to 2, delivered 0
queue://orders band 6: 1 to 3, delivered 0
queue://orders band 10: 1 to 2, delivered 2001
queue://forwarded band 1: 2 to 2, delivered 0, forwarded 1001 of band 1
queue://forwarded band 6: 3 to 3, delivered 0, forwarded 1001 of band 6
queue://forwarded band 10: 2 to 2, delivered 0, forwarded 1001 of band 10
`
	if got.String() != want {
		t.Errorf("the bands are\n%swant\n%s", &got, want)
	}

	b := start(t, data, "a", "", "reader")
	bodies := []any{"2: priority 9", "0: priority 4", "3: priority 4", "1: priority 0"}
	for i, m := range b.expectQueue("orders", bodies...) {
		if m.Redelivered() != (i == 3) {
			t.Errorf("%s: redelivered is %v", bodies[i], m.Redelivered())
		}
	}
	b.expect(client.Topic("alerts"), bodies, client.WithDurable("all"))
	b.expectQueue("forwarded")
}
