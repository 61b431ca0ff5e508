package configcheck

import (
	"hopwire/internal/base/plural"
	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
)

// storeLimits reports each limit of an mKahaDB, because an upgrade makes it take effect.
func storeLimits(b *config.Broker) (out []Finding) {
	filters := settings.StoreFilters(b)
	for i, f := range filters {
		if f.LimitBytes <= 0 {
			continue
		}
		subject := f.Destination.String()
		switch {
		case f.Destination.IsZero() && len(filters) == 1:
			subject = "all destinations"
		case f.Destination.IsZero():
			subject = "all other destinations"
		}
		size := plural.Bytes(f.LimitBytes) + " for " + subject + " together"
		if f.PerDestination {
			size = plural.Bytes(f.LimitBytes) + " for each of " + subject
		}
		out = append(out, Finding{Level: Differs, Rule: StoreLimit, Pos: b.Persistence.Filters[i].Pos,
			Text: "the limit of <filteredKahaDB> is applied (" + size + ")",
			Consequence: "persistent sends block or fail when the messages reach that size; ActiveMQ" +
				" counts its journal files instead, and Hopwire before 0.5.0 ignored the limit",
			Fix: "make sure that the limit is above your largest backlog, or remove its <usage>"})
	}
	return out
}
