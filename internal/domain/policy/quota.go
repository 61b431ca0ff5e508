package policy

import (
	"cmp"

	"hopwire/internal/domain/message"
)

// StoreFilter is a filteredKahaDB of an mKahaDB. Hopwire keeps all destinations in one store, and
// takes only the limit from it.
type StoreFilter struct {
	// Destination is a pattern, or zero for the destinations that no other filter matches.
	Destination message.Destination
	// LimitBytes is 0 for no limit. Such a filter still takes its destinations from wider ones.
	LimitBytes int64
	// PerDestination gives each destination the whole limit. Otherwise they share it.
	PerDestination bool
	// Source is the filter's position (file:line:col), for diagnostics.
	Source string
}

// FindStoreFilter returns the filter that applies to d, or nil. It chooses as Map.Find does.
func FindStoreFilter(filters []StoreFilter, d message.Destination) *StoreFilter {
	var best, catchAll *StoreFilter
	var bestKey message.Destination
	for i := range filters {
		f := &filters[i]
		if f.Destination.IsZero() {
			catchAll = cmp.Or(catchAll, f)
			continue
		}
		for _, key := range f.Destination.Split() {
			if Matches(key, d) && (best == nil || moreSpecific(key, bestKey)) {
				best = f
				bestKey = key
			}
		}
	}
	if best == nil {
		return catchAll
	}
	return best
}
