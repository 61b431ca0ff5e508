package policy

import (
	"cmp"
	"slices"

	"hopwire/internal/domain/message"
)

// Map selects the one entry that applies to a destination. Entries are never merged. The zero value
// is empty. Entries and Default must not change after the first Find of a running broker.
type Map struct {
	Entries []*Entry
	Default *Entry // nil selects the built-in entry

	atStart *Map // see Replacing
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
	for _, e := range m.Entries {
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
