package network

import "testing"

func TestCapacityCommandsSurviveEncoding(t *testing.T) {
	q := CapacityQuery{ID: 7, Hops: 2, Broker: "ID:c 1", Queue: "a \"b\"\n\xffü"}
	if got, ok := ParseCapacityQuery(q.Encode()); !ok || got != q {
		t.Errorf("%s became %+v", q.Encode(), got)
	}
	r := CapacityReport{ID: 7, Room: -3, PerHour: 360_000}
	if got, ok := ParseCapacityReport("hopwire/3 capacity 7 -3 360000"); !ok || got != r {
		t.Errorf("got %+v, want %+v", got, r)
	}
}

func TestInvalidCapacityCommandsAreRefusedAndLargeNumbersCut(t *testing.T) {
	for _, text := range []string{"", "capacity", "capacity 1 2", "capacity 1 2 -3", "capacity x 2 3",
		"capacity 1 99999999999999999999 3", `capacity? 1 -1 "b" "q"`, `capacity? 1 0 "b" "q`} {
		_, query := ParseCapacityQuery(capacityPrefix + text)
		if _, report := ParseCapacityReport(capacityPrefix + text); query || report {
			t.Errorf("%q is accepted", text)
		}
	}
	r, _ := ParseCapacityReport(CapacityReport{Room: -1 << 30, PerHour: 1 << 62}.Encode())
	if r.Room != -MaxRoom || r.PerHour != MaxPerHour {
		t.Errorf("got %+v", r)
	}
}
