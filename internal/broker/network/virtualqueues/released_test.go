package virtualqueues

import (
	"encoding/json"
	"testing"

	"hopwire/test/kit/golden"
)

// These bytes are in users' stores and on their links. Add to them, but do not change them.
func TestTheStateOfAVirtualTopicsQueueKeepsItsBytes(t *testing.T) {
	const fields = `"name":"Consumer.A.VirtualTopic.T","time":7,"deleted":true,"inactive":true}`
	want := virtualQueue{Name: "Consumer.A.VirtualTopic.T", Time: 7, Deleted: true, Inactive: true}
	got, readable := decodeVirtualQueue([]byte(`{"version":1,` + fields))
	if !readable || got != want {
		t.Errorf("record = %+v, %t, want %+v", got, readable, want)
	}
	if _, readable := decodeVirtualQueue([]byte(`{"version":2,` + fields)); readable {
		t.Error("a record of a later version is taken for version 1")
	}
	if got, _ := json.Marshal(want); string(got) != "{"+fields {
		t.Errorf("command = %s, want {%s", got, fields)
	}
}

func TestTheRecordOfAQueuesHomesKeepsItsKeys(t *testing.T) {
	golden.JSON[sharedQueue](t, `{"version":1, "homes":[{"broker":"ID:a", "time":5,
		"deleted":true, "inactive":true, "spans":[{"maxHops":3, "distance":1, "routed":true}],
		"via":"ID:b"}], "own":true}`)
}
