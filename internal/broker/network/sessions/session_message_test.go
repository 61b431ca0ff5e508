package sessions

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestTheRecordsOfAMovingSessionKeepTheirForm(t *testing.T) {
	for sample, want := range map[string]any{
		`{"clientId":"d","expiry":60}`: &header{ClientID: "d", Expiry: 60},
		`{"clientId":"d","expiry":60,"login":"u","stamp":5,"born":1,"native":true,"pinned":true,` +
			`"apartUntil":9,"merged":4,"sources":[{"broker":"a","stamp":4},{"broker":"b"}],` +
			`"follows":6,"taken":true}`: &header{ClientID: "d", Expiry: 60, Login: "u",
			ConnectTime: 5, Born: 1, Native: true, Pinned: true, ApartUntil: 9, Merged: 4,
			Sources: []source{{Broker: "a", ConnectTime: 4}, {Broker: "b", ConnectTime: 0}},
			Follows: 6, Taken: true},
		`{"filter":"f","qos":1,"topic":"f","durable":"n",` +
			`"parts":[{"name":"p","stamp":4}]}`: &Subscription{
			Filter: "f", QoS: 1, Topic: "f", Durable: "n", Parts: []part{{Name: "p", ConnectTime: 4}}},
	} {
		if got, err := json.Marshal(want); err != nil || string(got) != sample {
			t.Errorf("stored as %s (%v), want %s", got, err, sample)
		}
		got := reflect.New(reflect.TypeOf(want).Elem()).Interface()
		if err := json.Unmarshal([]byte(sample), got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s is read as %+v (%v)", sample, got, err)
		}
	}
}

func TestASessionStateHasOnlyWhatItsClientCouldHaveMade(t *testing.T) {
	const queue = `{"filter":"t","topic":"VirtualTopic.t","queue":`
	for text, want := range map[string]bool{
		`{"stamp":1,"expiry":1,"sources":[{"broker":"a"}]}`: true,
		`{"stamp":1,"expiry":1}`:                            false,
		`{"stamp":-1}`:                                      false,
		`{"stamp":1,"born":2}`:                              false,
		`{"flights":[null]}`:                                false,
		`{"flights":[{"id":0,"qos":1}]}`:                    false,
		`{"subscriptions":[null]}`:                          false,

		`{"subscriptions":[{"filter":"t","topic":"t","qos":3}]}`:                      false,
		`{"subscriptions":[{"filter":"t","topic":"t","shared":true,"durable":"t"}]}`:  false,
		`{"subscriptions":[` + queue + `"orders"}]}`:                                  false,
		`{"subscriptions":[` + queue + `"Consumer.e:AT_LEAST_ONCE.VirtualTopic.t"}]}`: false,
		`{"subscriptions":[` + queue + `"Consumer.d:AT_LEAST_ONCE.VirtualTopic.t"}]}`: true,
	} {
		var st sessionState
		if err := json.Unmarshal([]byte(text), &st); err != nil || st.valid("d") != want {
			t.Errorf("%s: valid is %v (%v)", text, !want, err)
		}
	}
}
