package interop

import (
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
)

// `make test` runs the tests of this package whose names begin with TestMainJob. Keep them short.
func TestMainJobJMSMessagesCrossABridgeInBothDirections(t *testing.T) {
	eachPair(t, func(t *testing.T, p pair) {
		const n = 50
		a, b := linked(t, p, duplexA, broker.Options{Persistent: true}, "")
		version := jms.V5
		if p.newer() {
			version = jms.V6
		}
		d := jms.Start(t, version)
		onA, onB := d.Connect(a.URL()), d.Connect(b.URL())
		onA.Send("queue://TO.B", n, "{}")
		onB.Send("queue://TO.A", n, "{}")
		for _, c := range []*jms.Consumer{onB.Consumer("queue://TO.B"), onA.Consumer("queue://TO.A")} {
			c.Wait(n, maxWait)
			once(t, n, c)
		}
	})
}
