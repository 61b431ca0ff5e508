package sessions

import (
	"testing"

	"hopwire/test/kit/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestSessionMessagesKeepTheirBytes(t *testing.T) {
	golden.JSON[sessionMessage](t, `{"clientId":"D", "login":"u",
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

func TestSessionMessagesAboutOutagesKeepTheirBytes(t *testing.T) {
	golden.JSON[sessionMessage](t, `{"clientId":"D",
		"offer":{"stamp":2, "subscriptions":[{"filter":"a", "qos":1, "topic":"a", "stamp":1}],
			"ended":{"b":2}, "generation":1, "asks":true},
		"pull":{"stamp":3, "to":{}, "ended":{"a":3}},
		"fragment":{"offset":3, "text":"e30=", "last":true},
		"holds":{"topic":"a.*", "group":"$share/g/a/+", "stamp":4, "left":true, "gone":true},
		"list":{"begins":true, "ends":true, "relays":true}}`)
}

func TestTheRecordsAboutOutagesKeepTheirBytes(t *testing.T) {
	golden.JSON[header](t, `{"clientId":"D", "expiry":60, "unsettled":true, "generation":1,
		"created":2}`)
	golden.JSON[directoryRecord](t, `{"version":1, "peer":"ID:b", "entry":{"relays":true, "lost":3},
		"listing":{"clientId":"D", "login":"u", "topic":"a.*", "stamp":4, "left":true, "after":5}}`)
	d := directory{t: &table{records: mqttRecords}}
	keys := [...]string{historyRecordKey("a/+", 7), endedKey, d.key("ID:b", "D", "a.*")}
	if keys != [...]string{"/c/7/a/+", "/u/", "mqtt-peer/2fcf58dd796d1b41012ef3a0977246cc"} {
		t.Errorf("the keys are %q", keys)
	}
}

func TestSessionsThatOutliveTheirBrokersKeepTheirBytes(t *testing.T) {
	golden.JSON[header](t, `{"clientId":"D", "expiry":60, "adopted":true, "partial":true}`)
	golden.JSON[Subscription](t, `{"filter":"a", "qos":1, "topic":"a", "made":1, "presumed":2}`)
	golden.JSON[sessionMessage](t, `{"clientId":"D",
		"yield":{"stamp":2, "owners":{"a":"{}"}, "offline":3, "partial":true},
		"holds":{"topic":"a", "device":{"filter":"a", "qos":1, "retainAsPublished":true,
			"identifier":4, "made":5, "expiry":60, "born":1}},
		"list":{"synced":5}, "synced":6}`)
}

func TestTheSessionsOfSubscribersKeepTheirBytes(t *testing.T) {
	golden.JSON[header](t, `{"clientId":"\"ledger\"\"prices\"", "expiry":4294967295, "keepUntil":7}`)
	golden.JSON[sessionMessage](t, `{"clientId":"\"ledger\"\"prices\"",
		"offer":{"stamp":2, "subscriptions":[{"filter":"jms", "qos":1, "noLocal":true,
			"selector":"n = 1", "topic":"T", "durable":"prices"}], "user":"u"},
		"pull":{"stamp":3, "to":{"jms":{"id":4, "key":5, "definition":"d"}}}}`)
	key := parseSessionID(`"a\"b""c"`)
	if key.ClientID != `a"b` || key.Name != "c" || sessionID(key) != `"a\"b""c"` {
		t.Errorf("the key is %+v, and its session %s", key, sessionID(key))
	}
	if want := (records{"jms1/", "jms1-peer/"}); jmsRecords != want {
		t.Errorf("the prefixes are %q, want %q", jmsRecords, want)
	}
}

func TestPreviewsAndDividedSessionsKeepTheirBytes(t *testing.T) {
	golden.JSON[header](t, `{"clientId":"D", "expiry":60, "follows":2, "divided":true}`)
	golden.JSON[copyProgress](t, `{"broker":"ID:b", "began":1, "until":2, "from":3, "into":4,
		"position":[5,0,0,0,0,0,0,0,0,0,0]}`)
	golden.JSON[sessionMessage](t, `{"clientId":"D",
		"offer":{"stamp":2, "preview":true, "moved":true}, "away":true}`)
}

func TestMarkedSessionsKeepTheirBytes(t *testing.T) {
	golden.JSON[header](t, `{"clientId":"D", "expiry":60, "doubted":1,
		"apartUntil":9223372036854775807, "sharedUntil":2}`)
	golden.JSON[Subscription](t, `{"filter":"a", "qos":1, "topic":"a", "copies":{"began":1,
		"sent":[{"broker":"ID:b", "began":1, "until":2, "from":3, "into":4,
			"position":[5,0,0,0,0,0,0,0,0,0,0]}]}}`)
	golden.JSON[sessionMessage](t, `{"clientId":"D",
		"namesake":{"doubted":1, "used":2, "offers":{"a":3}},
		"copies":{"a":{"began":3, "to":{"id":4, "key":5}, "peers":["ID:b"]}}}`)
}
