package manage

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// Counters from outside the core are merged with the core's, largest first. The core's own counters
// are not modified.
func TestOtherReasonsAreMergedWithTheCores(t *testing.T) {
	reasons := map[message.Reason]int64{message.Expired: 3, message.Unsubscribed: 0,
		message.Poisoned: 1}
	var s Status
	s.FromBroker(inspect.Status{Counts: core.Counts{Reasons: reasons}},
		map[message.Reason]int64{message.FrameMemory: 2, message.FrameSlow: 0})
	want := List[ReasonCount]{{"EXPIRED", 3}, {"FRAME_MEMORY", 2}, {"POISONED", 1}}
	if !reflect.DeepEqual(s.Reasons, want) || len(reasons) != 3 {
		t.Errorf("the reasons are %v, want %v; the core's are %v", s.Reasons, want, reasons)
	}
}

func TestAnAnonymousClientMustLogInBeforeItGetsAPermission(t *testing.T) {
	for user, of := range map[string]map[string]string{
		"":    {"bridge to hub": "set userName on the networkConnector", "client c": "connect with the"},
		"net": {"bridge to hub": "grant the permission", "client c": "grant the permission"},
	} {
		for who, want := range of {
			of := []access.Refusal{{User: user, Who: who, IsBridge: who == "bridge to hub"}}
			x := FromExplanation("b", &inspect.Explanation{Refused: of})
			if got := x.Refused[0].Releases; !strings.HasPrefix(got, want) {
				t.Errorf("user %q, %s: the fix is %q, want %q", user, who, got, want)
			}
		}
	}
}

func TestARefusalListsTheUsersGroupsAndThePermittedOnes(t *testing.T) {
	const perm = "grant the permission in this broker's authorizationMap; "
	for _, c := range []struct {
		r    access.Refusal
		want string
	}{
		{access.Refusal{User: "u"}, perm + "the user is in no group; no group has the permission"},
		{access.Refusal{User: "u", Groups: []string{"users", "shops"}, Given: []string{"admins"}},
			perm + "the user is in users, shops; groups with the permission: admins"},
		{access.Refusal{Given: []string{"*", "admins"}}, "connect with the name and password of a" +
			" user that has the permission; groups with the permission: * (any), admins"},
		{access.Refusal{User: "u", NoAuthenticator: true, Given: []string{"*"}},
			"add a simpleAuthenticationPlugin; without authentication no client has any permission"},
	} {
		x := FromExplanation("b", &inspect.Explanation{Refused: []access.Refusal{c.r}}).Refused[0]
		if x.Releases != c.want || !reflect.DeepEqual([]string(x.Groups), c.r.Groups) {
			t.Errorf("%+v: the fix is %q, want %q", c.r, x.Releases, c.want)
		}
	}
}

// wantLists checks that every list of a value appears in its JSON.
func wantLists(t *testing.T, v any) {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		t.Fatal(err)
	}
	lists, of := 0, reflect.TypeOf(v)
	for f := range of.Fields() {
		if f.Type.Kind() != reflect.Slice {
			continue
		}
		lists++
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if list, ok := fields[name].([]any); !ok || len(list) != 0 {
			t.Errorf("%s of a %s without any is %v", name, of.Name(), fields[name])
		}
	}
	if lists == 0 || strings.Contains(string(text), "null") {
		t.Errorf("%d lists in %s", lists, text)
	}
}

func TestAListWithoutElementsIsAnEmptyOne(t *testing.T) {
	var s Status
	s.FromBroker(inspect.Status{}, nil)
	for _, v := range []any{Status{}, s, Bridge{}, FromBridge(bridge.Status{}, time.Second),
		*FromExplanation("b", &inspect.Explanation{}), Destination{}, Subscription{}} {
		wantLists(t, v)
	}
}

func TestAListIsReadAsItWasWritten(t *testing.T) {
	want := Status{Bridges: []Bridge{{Name: "a", Demands: []Demand{{Destination: "Q"}}}}}
	text, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got Status
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Bridges) != 1 || got.Bridges[0].Demands[0].Destination != "Q" {
		t.Errorf("%s is read as %+v", text, got)
	}
}
