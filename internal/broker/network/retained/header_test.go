package retained

import (
	"reflect"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/record"
)

// storedHeader is a value as stores have it. It must stay readable.
const storedHeader = "\x01\x02\x00\x03\xe8\x07\x09\x04ID:a\x04ID:a\x04ID:b"

func TestAStoredHeaderKeepsItsMeaning(t *testing.T) {
	want := header{version: version{1000, "ID:a"}, wall: 9, live: storedCopies, reach: 3,
		path: []message.BrokerID{"ID:a", "ID:b"}}
	if got, ok := decodeHeader([]byte(storedHeader)); !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %t", got, ok)
	}
	if got := want.encode(); string(got) != storedHeader {
		t.Errorf("it is written as %q", got)
	}
}

func FuzzAnAcceptedEntryHasAUsableTopicAndHeader(f *testing.F) {
	for _, m := range []*message.Message{nil, {Body: message.BytesBody}} {
		b, _ := record.AppendKeyed(appendText([]byte{byte(asked)}, "a.b"), nil, []byte(storedHeader), m)
		f.Add(b)
		f.Add(b[:len(b)-1])
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		a, ok := decodeEntry(entryFrame, payload)
		if !ok {
			return
		}
		again, ok := decodeHeader(a.encode())
		if !ok || !reflect.DeepEqual(again, a.header) || a.topic.Name == "" || a.topic.IsComposite() {
			t.Errorf("accepted %+v, whose header reads back as %+v", a, again)
		}
	})
}
