package target

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
)

func TestAnotherUsersBrokerWithTheNameIsReported(t *testing.T) {
	t.Parallel()
	others := []control.Other{{UID: 7, Name: "shop", PID: 70}, {UID: 8},
		{UID: 9, Name: "hub", PID: 90}}
	for name, want := range map[string]string{
		"shop": "; another user runs a broker with that name (pid 70 of user 7): run the command as" +
			" that user",
		"none": "; the brokers of user 8 are not visible: run the command as that user",
	} {
		if got := otherUserHint(name, others); got != want {
			t.Errorf("of %s it says %q, want %q", name, got, want)
		}
	}
	if got := otherUserHint("none", nil); got != "" {
		t.Errorf("without others it says %q", got)
	}
	if got, want := OtherUsersHint(others), "; other users have brokers (hub, pid 90 of user 9;"+
		" shop, pid 70"+
		" of user 7; user 8, not visible): run the command as that user"; got != want {
		t.Errorf("it says %q, want %q", got, want)
	}
	if got := OtherUsersHint(nil); got != "" {
		t.Errorf("without others it says %q", got)
	}
	got := SameNames([]*manage.Status{{Broker: "a", PID: 1}, {Broker: "shop", PID: 2},
		{Broker: "a", PID: 3}, {Broker: "b", PID: 3}, {Broker: "b", PID: 4, Waits: "a folder"},
		{Broker: "a", PID: 5, Waits: "a folder"}}, others)
	want := []string{"2 running brokers have the name a: pid 1; pid 3",
		"2 running brokers have the name shop: pid 2; pid 70 of user 7"}
	if !slices.Equal(got, want) {
		t.Errorf("status says %q, want %q", got, want)
	}
	if got := StillRunning("shop", others); len(got) != 1 ||
		!strings.Contains(got[0], "(pid 70 of user 7) is still running") {
		t.Errorf("stop says %q", got)
	}
}
