package sessions

import (
	"encoding/json"
	"reflect"
	"testing"
)

// The literal is what released brokers have in their stores. Add to it, but do not change it.
func TestAStoredWillKeepsItsBytes(t *testing.T) {
	const stored = `{"format":1,"clientId":"meter","login":"ann","groups":["devices"],` +
		`"names":["ann"],"stamp":111411200065736711,"local":true,"delayMs":5000,` +
		`"heardAt":1700000001003,"closedAt":1700000002003}`
	want := willRecord{Format: willFormat, ClientID: "meter", Login: "ann",
		Groups: []string{"devices"}, Names: []string{"ann"}, ConnectTime: 111411200065736711, Local: true,
		DelayMs: 5000, HeardAt: 1700000001003, ClosedAt: 1700000002003}
	var got willRecord
	if err := json.Unmarshal([]byte(stored), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read as %+v, %v", got, err)
	}
	if again, err := json.Marshal(want); err != nil || string(again) != stored {
		t.Errorf("written as %s, %v", again, err)
	}
}
