package sharing

import (
	"testing"

	"hopwire/test/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/reference/bridge-protocol.md.

func TestRoutesKeepTheirBytes(t *testing.T) {
	golden.JSON[route](t, `{"path":["a","b"], "topics":["t.*"], "excluded":["t.x"], "hops":64,
		"limited":true, "members":1, "window":100}`)
}
