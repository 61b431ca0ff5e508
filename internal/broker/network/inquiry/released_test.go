package inquiry

import (
	"encoding/hex"
	"testing"

	"hopwire/internal/broker/audit"
	"hopwire/test/kit/golden"
)

// The literals in this file are what released brokers send, store and read. Add to them, but do not
// change them; see docs/contributing/bridge-protocol.md.

func TestCommandsAndRecordsKeepTheirBytes(t *testing.T) {
	golden.JSON[idsCommand](t, `{"takes":true, "stored":true, "refused":true}`)
	golden.JSON[forwardsCommand](t, `{"id":1, "topic":"T", "selectors":["", "k = 'x'"]}`)
	golden.JSON[keptPart](t, `{"part":1, "destination":{"Kind":1, "Name":"Q"}, "ids":"AAAA",
		"last":true, "peer":"ID:c", "at":2}`)
	golden.JSON[lastSendsCommand](t, `{"neighbours":["ID:b"], "clients":[{"connection":"ID:c",
		"highest":[2,1], "open":[{"producer":[1,1], "sequence":7}]}]}`)
	golden.JSON[lastLink](t, `{"neverAsked":true, "user":{"user":"u", "groups":["g"], "names":["n"]}}`)
}

func TestACopiedIDKeepsItsBytes(t *testing.T) {
	table := audit.NewIDs(1)
	table.Add(audit.ID{High: 1, Low: 1 << 63}, audit.BodyFingerprint(7), 1000)
	const want = "0000000000000001" + "8000000000000005" + "0000000100000007"
	if got := hex.EncodeToString(table.Copy(0, table.End(), 1005)); got != want {
		t.Errorf("the copy is %s, want %s", got, want)
	}
}
