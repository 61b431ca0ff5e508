package roaming

import (
	"testing"

	"hopwire/test/kit/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestCommandsKeepTheirBytes(t *testing.T) {
	golden.JSON[command](t, `{"role":"hub", "release":"D", "resync":1, "echoed":2,
		"claim":{"clientId":"D", "login":"u", "state":"left", "stamp":3, "born":4, "age":5,
			"native":true, "will":6},
		"note":{}, "id":7, "echo":true, "to":["b"], "path":["a"], "hops":64, "reads":[["t.*"]]}`)
	golden.JSON[command](t, `{"echoed":2, "claim":{"clientId":"D", "state":"left",
		"ending":{"topics":["t.*"], "age":5}}, "doubt":true}`)
	golden.JSON[command](t, `{"notice":{"key":8, "request":{},
		"users":[{"user":"u", "groups":["g"], "names":["n"]}]}, "id":7, "echo":true}`)
	golden.JSON[command](t, `{"claim":{"clientId":"D", "state":"offline", "previews":true,
		"separate":true}, "auto":true}`)
	golden.JSON[missedRequest](t, `{"command":{"notice":{"key":8, "late":{}, "time":5, "clock":6},
		"echo":true, "path":["a"], "hops":64}, "peers":["c"]}`)
	if got := [...]role{listed, relay, hub, none}; got != [...]role{"listed", "relay", "hub", "none"} {
		t.Errorf("the roles are %q", got)
	}
	states := [...]State{Connecting, Connected, Offline, Left, Ended}
	if states != [...]State{"connecting", "connected", "offline", "left", "ended"} {
		t.Errorf("the states are %q", states)
	}
	if willSession != -2 {
		t.Errorf("a will has session %d", willSession)
	}
}
