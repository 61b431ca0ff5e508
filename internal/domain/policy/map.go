package policy

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// Map selects the one entry that applies to a destination. Entries are never merged. The zero value
// is empty. Entries and Default must not change after the first Find of a running broker.
type Map struct {
	Entries []*Entry
	Default *Entry // nil selects the built-in entry

	atStart *Map // see Replacing
	// byPrefix has the positions in Entries by the literalPrefix of their names. It is nil unless the
	// map comes from Indexed.
	byPrefix map[string][]int
}

// unconfigured is the built-in entry, for destinations that no entry matches.
var unconfigured = newUnconfigured()

// newUnconfigured returns ActiveMQ's destination defaults, which are not those of an empty entry:
// audits are smaller, browsers see everything and consumers keep the prefetch they ask for.
func newUnconfigured() *Entry {
	e := NewEntry()
	e.Configured = false
	e.MaxAuditDepth = 2048
	e.MaxQueueAuditDepth = 2048
	e.MaxBrowsePageSize = 0
	return e
}

// Unconfigured returns the built-in entry. Callers must not modify it.
func Unconfigured() *Entry { return unconfigured }

// Find returns the entry for d, never nil. An exact name beats a pattern, and a narrower pattern
// beats one that covers it. Otherwise the name that sorts first wins, and among equal names the
// first entry. Without a match Find returns Default or the built-in entry.
func (m *Map) Find(d message.Destination) *Entry {
	var best *Entry
	var bestKey message.Destination
	for _, e := range m.candidates(d.Name) {
		for _, key := range e.Destination.Split() {
			if Matches(key, d) && (best == nil || moreSpecific(key, bestKey)) {
				best, bestKey = e, key
			}
		}
	}
	best = cmp.Or(best, m.Default, unconfigured)
	if m.atStart != nil {
		return best.Keeping(AfterRestart, m.atStart.Find(d))
	}
	return best
}

// Indexed returns a copy of the map whose Find does not try every entry. Its Entries must not
// change.
func (m *Map) Indexed() *Map {
	indexed := *m
	indexed.byPrefix = map[string][]int{}
	for i, e := range m.Entries {
		for _, key := range e.Destination.Split() {
			prefix := literalPrefix(key.Name)
			indexed.byPrefix[prefix] = append(indexed.byPrefix[prefix], i)
		}
	}
	return &indexed
}

// literalPrefix returns the elements of a name before its first wildcard, or the whole name.
func literalPrefix(name string) string {
	end := 0
	for element := range strings.SplitSeq(name, ".") {
		if element == "*" || element == ">" {
			break
		}
		end += len(element) + len(".")
	}
	return name[:max(0, end-len("."))]
}

// candidates returns at least the entries that match a name, in their order.
func (m *Map) candidates(name string) []*Entry {
	const fewEntries = 8 // so many are tried faster than they are looked up
	if m.byPrefix == nil || len(m.Entries) <= fewEntries {
		return m.Entries
	}
	positions := slices.Concat(m.byPrefix[""], m.byPrefix[name])
	for i := range len(name) {
		if name[i] == '.' {
			positions = append(positions, m.byPrefix[name[:i]]...)
		}
	}
	slices.Sort(positions)
	found := make([]*Entry, 0, len(positions))
	for _, i := range slices.Compact(positions) {
		found = append(found, m.Entries[i])
	}
	return found
}

// All returns a new list of the entries, including the default entry.
func (m *Map) All() []*Entry {
	all := slices.Clone(m.Entries)
	if m.Default != nil {
		all = append(all, m.Default)
	}
	return all
}

// HasDuplicateWindow reports whether any entry has a duplicateWindow.
func (m *Map) HasDuplicateWindow() bool {
	return slices.ContainsFunc(m.All(), func(e *Entry) bool { return e.DuplicateWindow > 0 })
}

// IDProperties returns the different DuplicateIDProperty of the entries with a DuplicateWindow.
func (m *Map) IDProperties() (names []string) {
	for _, e := range m.All() {
		if e.DuplicateWindow > 0 && !slices.Contains(names, e.DuplicateIDProperty) {
			names = append(names, e.DuplicateIDProperty)
		}
	}
	return names
}

// moreSpecific reports whether a takes precedence over b, given that both match a name.
func moreSpecific(a, b message.Destination) bool {
	if a.IsPattern() != b.IsPattern() {
		return b.IsPattern()
	}
	below, above := Covers(b, a), Covers(a, b)
	if below != above {
		return below
	}
	return a.Name < b.Name
}
