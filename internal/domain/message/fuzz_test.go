package message

import (
	"slices"
	"strings"
	"testing"
)

func FuzzSequenceWindow(f *testing.F) {
	w := NewSequenceWindow(128)
	for n := range int64(100) {
		w.Add(n * n % 300)
		f.Add(w.Append(nil), n)
	}
	f.Fuzz(func(t *testing.T, rec []byte, next int64) {
		w, err := ParseSequenceWindow(rec)
		if err != nil {
			return
		}
		w.Add(max(next, 0))
		again, err := ParseSequenceWindow(w.Append(nil))
		if err != nil || !slices.Equal(slices.Collect(again.Used()), slices.Collect(w.Used())) {
			t.Fatalf("%+v came back as %+v, %v", w, again, err)
		}
	})
}

func FuzzNamesAndIDs(f *testing.F) {
	for _, seed := range []string{"queue://a.>,topic://b?x=1", "temp-topic://ID:h-1:1", "ID:h:1:2:3"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, options := ParseDestination(text, Queue); !strings.Contains(text, options) {
			t.Errorf("the options are %q", options)
		}
		if id := ParseMessageID(text); id.Text == "" && text != "" && ParseMessageID(id.String()) != id {
			t.Errorf("%#v came back as %#v", id, ParseMessageID(id.String()))
		}
	})
}
