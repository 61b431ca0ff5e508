package interop

import (
	"testing"

	"hopwire/test/interop/broker"
)

func TestTheBinaryGreetsStopsAndComesBack(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "h", Persistent: true})
	b.Stop()
	b.Restart()
	b.Kill9()
	b.Restart()
}
