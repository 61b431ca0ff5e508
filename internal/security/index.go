package security

import (
	"iter"
	"strings"

	"hopwire/internal/domain/message"
)

// index finds the entries for a destination in a large map without visiting all of them.
type index struct {
	byName   map[string][]int // entries for one destination, by its name in lower case
	patterns []int            // all others
}

// Index makes the checks of a map with thousands of entries fast. Call it before the first use.
func (m *Map) Index() {
	m.index = &index{byName: make(map[string][]int, len(m.Entries))}
	for i := range m.Entries {
		e := &m.Entries[i]
		if !e.Literal && strings.ContainsAny(e.Destination.Name, "*>,{") {
			m.index.patterns = append(m.index.patterns, i)
			continue
		}
		name := strings.ToLower(e.Destination.Name)
		m.index.byName[name] = append(m.index.byName[name], i)
	}
}

// candidates yields at least the entries that apply to d.
func (m *Map) candidates(d message.Destination) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		if m.index == nil || strings.Contains(d.Name, "*") {
			for i := range m.Entries {
				if !yield(&m.Entries[i]) {
					return
				}
			}
			return
		}
		for _, list := range [][]int{m.index.byName[strings.ToLower(d.Name)], m.index.patterns} {
			for _, i := range list {
				if !yield(&m.Entries[i]) {
					return
				}
			}
		}
	}
}
