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

func TestTheLoadOfAReportComesBeforeItsEndings(t *testing.T) {
	const text = "hopwire/3 capacity 7 -3 9000 load 12 hidden trial"
	want := CapacityReport{ID: 7, Room: -3, PerHour: 9000, Load: 12, HasLoad: true, SlowStart: true,
		HidesLoad: true}
	if got, ok := ParseCapacityReport(text); !ok || got != want || want.Encode() != text {
		t.Errorf("got %+v, %v and %q", got, ok, want.Encode())
	}
}

func TestIdleReportsSurviveEncoding(t *testing.T) {
	q := CapacityQuery{ID: 7, Broker: "b", Queue: "q offer", AsksIdle: true}
	for _, q.AsksIdle = range []bool{true, false} {
		if got, ok := ParseCapacityQuery(q.Encode()); !ok || got != q {
			t.Errorf("%s became %+v", q.Encode(), got)
		}
	}
	r := CapacityReport{ID: 7, Room: 2, Idle: IdleReport{Rule: ReturnAllowed, Count: 1, Room: -2,
		Selectors: JoinSelectors([]string{"a = 'x y'", "b"})}}
	if got, ok := ParseCapacityReport(r.Encode()); !ok || got != r {
		t.Errorf("%s became %+v", r.Encode(), got)
	}
}

func TestInvalidCapacityCommandsAreRefusedAndLargeNumbersCut(t *testing.T) {
	for _, text := range []string{"", "capacity", "capacity 1 2", "capacity 1 2 -3", "capacity x 2 3",
		"capacity 1 99999999999999999999 3", `capacity? 1 -1 "b" "q"`, `capacity? 1 0 "b" "q`,
		`capacity 1 2 3 offer 4 1 1 ""`, "capacity 1 2 3 offer 3 1"} {
		_, query := ParseCapacityQuery(level3Prefix + text)
		if _, report := ParseCapacityReport(level3Prefix + text); query || report {
			t.Errorf("%q is accepted", text)
		}
	}
	r, _ := ParseCapacityReport(CapacityReport{Room: -1 << 30, PerHour: 1 << 62}.Encode())
	if r.Room != -MaxRoom || r.PerHour != MaxPerHour {
		t.Errorf("got %+v", r)
	}
}

func TestSkipCommandsSurviveEncoding(t *testing.T) {
	q := SkipQuery{ID: 7, Topics: []string{"a\nb", "ü"}}
	if got, ok := ParseSkipQuery(q.Encode()); !ok || got.Encode() != q.Encode() {
		t.Errorf("%s became %+v", q.Encode(), got)
	}
	if got, ok := ParseSkipAnswer("hopwire/3 skip 7 later"); !ok || got != (SkipAnswer{7, SkipLater}) {
		t.Errorf("got %+v", got)
	}
	for _, text := range []string{"skip 7", "skip 7 maybe", "skip? 7", "skip? 7\nbare"} {
		_, query := ParseSkipQuery(level3Prefix + text)
		if _, answer := ParseSkipAnswer(level3Prefix + text); query || answer {
			t.Errorf("%q is accepted", text)
		}
	}
}
