package released

import (
	"fmt"
	"os"
	"reflect"
	"testing"

	"hopwire/client"
	"hopwire/internal/manage/export"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

func TestAnExportOfVersion1IsSentWhole(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/export1.jsonl")
	must.OK(t, err)
	messages, err := export.Parse("export1.jsonl", file)
	must.OK(t, err)
	b := start(t, t.TempDir(), "a", "", "reader")
	producer, err := b.session.Producer(b.ctx, client.Queue("orders"))
	must.OK(t, err)
	for _, m := range messages {
		must.OK(t, producer.Send(b.ctx, m.Message, m.Options...))
	}
	got := b.expectQueue("orders", "café", []byte{0, 1}, []byte{0xac, 0xed},
		primitive.Map{{Key: "k", Value: int32(1)}}, primitive.List{true}, nil)

	m := got[0]
	headers := fmt.Sprintln(m.CorrelationID, m.Type, client.FormatDestination(m.ReplyTo), m.GroupID,
		m.GroupSequence, m.Priority, m.Persistent, m.Expiration.Sub(m.Timestamp))
	if want := "c-1 order topic://replies g 2 7 true 24h0m0s\n"; headers != want {
		t.Errorf("the first message has %q, want %q", headers, want)
	}
	for _, want := range (primitive.Map{
		{Key: "boolean", Value: true},
		{Key: "byte", Value: int8(-1)},
		{Key: "short", Value: int16(2)},
		{Key: "int", Value: int32(3)},
		{Key: "long", Value: int64(1<<53 + 1)},
		{Key: "float", Value: float32(1.5)},
		{Key: "double", Value: 2.5},
		{Key: "string", Value: "x"},
	}) {
		if value, _ := m.Property(want.Key); value != want.Value {
			t.Errorf("the property %s is the %T %[2]v", want.Key, value)
		}
	}
	if raw, _ := got[1].Property("raw"); !reflect.DeepEqual(raw, []byte{1, 2}) {
		t.Errorf("the encoded property is %#v", raw)
	}
	if kind := got[2].Kind(); kind != "ActiveMQObjectMessage" {
		t.Errorf("the object has become an %s", kind)
	}
	if got[5].Persistent {
		t.Error("the last message has become persistent")
	}
}
