package configcheck

import (
	"hopwire/internal/base/plural"
	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
	"hopwire/internal/setup/settings"
)

// storeLimits reports each limit of an mKahaDB, because an upgrade makes it take effect.
func storeLimits(b *config.Broker) (out []Finding) {
	filters := settings.StoreFilters(b)
	for i, f := range filters {
		if f.LimitBytes <= 0 {
			continue
		}
		size := plural.Bytes(f.LimitBytes) + " for " + sharersOf(f, len(filters) == 1)
		out = append(out, Finding{Level: Differs, Rule: StoreLimit, Pos: b.Persistence.Filters[i].Pos,
			Text: "the limit of <filteredKahaDB> is applied (" + size + ")",
			Consequence: "persistent sends block or fail when the messages reach that size; ActiveMQ" +
				" counts its journal files instead, and Hopwire before 0.5.0 ignored the limit",
			Fix: "make sure that the limit is above your largest backlog, or remove its <usage>"})
	}
	return out
}

// sharersOf says who has the limit of a filter. alone means that there is no other filter.
func sharersOf(f policy.StoreFilter, alone bool) string {
	other := "other "
	if alone {
		other = ""
	}
	switch {
	case f.Destination.IsZero() && f.PerDestination:
		return "each " + other + "destination"
	case f.Destination.IsZero():
		return "all " + other + "destinations together"
	case f.PerDestination:
		return "each of " + f.Destination.String()
	}
	return f.Destination.String() + " together"
}
