package network

import (
	"reflect"
	"testing"
)

// comesBack checks that what parse accepts is the same after it is encoded and parsed again.
func comesBack[T interface{ Encode() string }](t *testing.T, text string,
	parse func(string) (T, bool),
) {
	t.Helper()
	first, ok := parse(text)
	if again, okAgain := parse(first.Encode()); ok && (!okAgain || !reflect.DeepEqual(again, first)) {
		t.Fatalf("%+v came back as %+v, %t", first, again, okAgain)
	}
}

func FuzzCapacityAndSkipCommands(f *testing.F) {
	f.Add(CapacityQuery{ID: 7, Hops: 1, Broker: "b \"c", Queue: "a\né"}.Encode())
	f.Add(CapacityReport{ID: 7, Room: -3, PerHour: 360000}.Encode())
	f.Add(SkipQuery{ID: 7, Topics: []string{"a.b", "é\n"}}.Encode())
	f.Add(SkipAnswer{ID: 7, Verdict: SkipLater}.Encode())
	f.Fuzz(func(t *testing.T, text string) {
		comesBack(t, text, ParseCapacityQuery)
		comesBack(t, text, ParseCapacityReport)
		comesBack(t, text, ParseSkipQuery)
		comesBack(t, text, ParseSkipAnswer)
	})
}
