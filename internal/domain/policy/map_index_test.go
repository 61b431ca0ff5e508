package policy

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
)

func TestAnIndexedMapFindsWhatTryingEveryEntryFinds(t *testing.T) {
	const name = `(a|b|ab|\*|>|)(\.(a|b|ab|\*|>|)){0,3}`
	queueOf := func(t *rapid.T, pattern string) message.Destination {
		return message.Destination{Kind: message.Queue, Name: rapid.StringMatching(pattern).Draw(t, "")}
	}
	rapid.Check(t, func(t *rapid.T) {
		m := &Map{}
		for range rapid.IntRange(9, 30).Draw(t, "entries") {
			m.Entries = append(m.Entries, &Entry{Destination: queueOf(t, name+`(,`+name+`)?`)})
		}
		indexed := m.Indexed()
		for range 30 {
			if d := queueOf(t, name); indexed.Find(d) != m.Find(d) {
				t.Fatalf("%q: got %q, want %q", d.Name, indexed.Find(d).Destination.Name,
					m.Find(d).Destination.Name)
			}
		}
	})
}

func TestFindingAPolicyTriesOnlyTheEntriesAlongItsName(t *testing.T) {
	m := &Map{}
	for n := range 2000 {
		m.Entries = append(m.Entries, &Entry{Destination: message.Destination{Kind: message.Queue,
			Name: fmt.Sprintf("tenant%d.>", n)}})
	}
	if tried := m.Indexed().candidates("tenant7.orders"); len(tried) != 1 {
		t.Errorf("%d entries are tried", len(tried))
	}
}
