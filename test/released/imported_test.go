package released

import (
	"fmt"
	"testing"

	"hopwire/client"
)

func TestAStoreThatWasImportedBesideKahaDBOpensWhole(t *testing.T) {
	t.Parallel()
	b := start(t, unpack(t, "format9-imported"), "hub", "", "NC_shop_inbound_hub")
	var bodies []any
	for i := range 50 {
		bodies = append(bodies, fmt.Sprint("test message: ", i))
	}
	b.expect(client.Topic("prices"), bodies, client.WithDurable("NC-DS_hub_prices"))
}

func TestAStoreThatTheReleaseImportedOpensWhole(t *testing.T) {
	t.Parallel()
	b := start(t, unpack(t, "format9-0.3.0"), "a", "", "app")
	b.expectQueue("Q", "q1", "q2", "yes")
	b.expect(client.Topic("T"), []any{"t1", "t2"}, client.WithDurable("all"))
}
