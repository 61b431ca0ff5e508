package retained

import (
	"encoding/base64"
	"reflect"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/record"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestAnEntryKeepsItsBytes(t *testing.T) {
	const frame = "RbEBAwZjb25maWcBIAEAAQD4m7bBwcSCA+vXlf+8MQZJRDpodWIGSUQ6aHViAcKHoAM0BBgGSUQ6UC0x" +
		"Aua/hJjk1IHZ1wECBklEOlAtMQICAgZjb25maWfWr6v++WLWr6v++WIAAkkCAAAAAwARQWN0aXZlTVEuTVFUVC5Rb1MF" +
		"AAAAAQAUQWN0aXZlTVEuTVFUVC5SZXRhaW4BAQARQWN0aXZlTVEuUmV0YWluZWQBAW9u"
	raw, err := base64.StdEncoding.DecodeString(frame)
	if err != nil {
		t.Fatal(err)
	}
	a, ok := decodeEntry(entryFrame, raw[3:]) // after the kind and two bytes of length
	want := header{version: version{1700000001003000, "ID:hub"}, wall: 1700000001003, routes: true,
		path: []message.BrokerID{"ID:hub"}}
	if !ok || !reflect.DeepEqual(a.header, want) || a.topic.Name != "config" || a.why != asked ||
		string(a.message.Content) != "on" {
		t.Fatalf("read as %+v, %v", a, ok)
	}
	// The message has the store's encoding, so a new format of the store must not change this one.
	head, _ := record.AppendKeyed(appendText([]byte{byte(asked)}, "config"), nil, a.encode(),
		a.message)
	again := appendFrame(nil, entryFrame, head, a.message.Properties, a.message.Content)
	if got := base64.StdEncoding.EncodeToString(again); got != frame {
		t.Errorf("written as %s", got)
	}
}

func TestTheRoleOfAPairKeepsItsBytes(t *testing.T) {
	if got := appendFrame(appendFrame(nil, pairFrame), hubFrame); string(got) != "P\x00H\x00" {
		t.Errorf("written as %q", got)
	}
}
