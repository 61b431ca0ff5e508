package mqttsession

import (
	"testing"

	"hopwire/test/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/reference/bridge-protocol.md.

func TestNotesKeepTheirBytes(t *testing.T) {
	golden.JSON[note](t, `{"clientId":"D", "login":"u",
		"offer":{"stamp":2, "born":1, "taken":true, "rounds":3, "expiry":60,
			"subscriptions":[{"filter":"a/+", "qos":1, "noLocal":true, "retainAsPublished":true,
				"identifier":4, "topic":"a.*", "durable":"d", "shared":true, "queue":"q"}],
			"sources":[{"broker":"a", "stamp":5}],
			"flights":[{"id":6, "qos":2, "order":7, "released":true, "filter":"a/+",
				"message":{"Producer":{"Connection":"ID:p", "Session":1, "Value":2}, "Sequence":3,
					"Text":""},
				"expiration":8}],
			"received":[9], "consumed":{"a/+":[null, "5ox4Y5e6JBQAAAAAAAAAAg=="]}},
		"pull":{"stamp":10, "to":{"a/+":{"id":11, "key":12}}, "only":{"broker":"a"}, "number":13,
			"all":true},
		"progress":{"number":13, "done":true},
		"apart":true}`)
}
