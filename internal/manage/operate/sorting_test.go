package operate

import (
	"testing"

	"hopwire/internal/manage"
)

func TestConnectionsWithEqualValuesStayInTheOrderOfTheirLogins(t *testing.T) {
	for _, c := range []struct {
		key        SortKey
		descending bool
		want       string
	}{{"", true, "abc"}, {ByRateIn, false, "acb"}, {ByRateIn, true, "bac"},
		{ByProtocol, false, "cab"}} {
		all := []Connection{{ID: "a", Protocol: "MQTT"}, {ID: "b", Protocol: "STOMP", InPerSecond: 0.1},
			{ID: "c", Protocol: "AMQP"}}
		err := SortConnections(all, c.key, c.descending)
		if got := all[0].ID + all[1].ID + all[2].ID; err != nil || got != c.want {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}

func TestDurableSubscriptionsAreSortedOnlyByTheirOwnColumns(t *testing.T) {
	all := []manage.Subscription{{Name: "small", StoredBytes: 1}, {Name: "large", StoredBytes: 2}}
	if err := SortDurables(all, ByStored, true); err != nil || all[0].Name != "large" {
		t.Errorf("%+v, %v", all, err)
	}
	if SortDurables(all, ByProtocol, false) == nil {
		t.Error("they were sorted by a column of connections")
	}
}
