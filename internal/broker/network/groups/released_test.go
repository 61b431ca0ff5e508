package groups

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/test/kit/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestCommandsKeepTheirBytes(t *testing.T) {
	golden.JSON[command](t, `{"clock":1, "id":2, "queue":"Q", "question":{"asker":"a", "groups":[3],
		"held":[3], "exclusive":true, "changed":true, "all":true, "asked":["a"]}}`)
	golden.JSON[command](t, `{"clock":1, "id":2, "answer":{"reports":[{"broker":"b",
		"sightings":[{"group":3, "holds":true, "oldest":[0, 4], "next":"c", "unwanted":true,
			"paused":true}],
		"consumers":true, "leftovers":true, "busy":true}], "incomplete":true}}`)
	golden.JSON[command](t, `{"clock":1, "id":2, "queue":"Q", "question":{"asker":"a", "groups":[3],
		"asked":["a"], "sparing":true, "opens":[{"group":3, "stamp":4}]}}`)
	golden.JSON[command](t, `{"clock":1, "id":2, "answer":{"reports":[{"broker":"b",
		"owners":true}]}}`)
}

func TestGroupsKeepTheirKeys(t *testing.T) {
	m := &message.Message{GroupID: "group", BrokerPath: []message.BrokerID{"a"}}
	got := [...]key{(&order{hasOwners: true}).keyOf(m), (&order{}).keyOf(m),
		(&order{isOneGroup: true}).keyOf(m)}
	if want := [...]key{0xc557e42946f6e08c, 0xc5399f23958032b7, 1}; got != want {
		t.Errorf("the keys are %#x, want %#x", got, want)
	}
}
