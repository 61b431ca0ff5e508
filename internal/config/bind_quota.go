package config

import (
	"slices"

	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
	"hopwire/internal/domain/message"
)

// StoreFilter is a filteredKahaDB.
type StoreFilter struct {
	Pos            Pos
	Destination    message.Destination // zero for the destinations that no other filter matches
	PerDestination bool
	Limit          Limit // zero for none
}

// storeFilters binds the filters of an mKahaDB if their limits apply. A mistake is a warning, and
// then no limit is applied: without the filter that has the mistake, its destinations would fall
// under the limit of another.
func (b *builder) storeFilters(adapter *bean) (filters []StoreFilter) {
	if adapter == nil || adapter.el.Name != "mKahaDB" {
		return nil
	}
	b.Notice(adapter.pos, Warning, Differs, "<mKahaDB> does not make several stores").
		So("all destinations share one store in its directory").
		Fix("make sure that this directory has space for all of them")
	if !b.hasUsage(adapter) {
		return nil
	}
	if !adapter.bool("applyUsage") {
		// A limit would block the producers of a file that has worked with an earlier release.
		b.Notice(adapter.pos, Warning, Differs, "the <usage> of a <filteredKahaDB> is not applied").
			So("its destinations may fill the whole store").
			Fix(`add applyUsage="true" to <mKahaDB>, once each limit is above your largest backlog`)
		return nil
	}
	before := len(b.Problems)
	for _, n := range b.bean(adapter.node, schema.StoreFilters).many("filteredPersistenceAdapters") {
		filters = append(filters, b.storeFilter(n))
	}
	mistakes := slices.Clone(b.Problems[before:])
	b.Problems = b.Problems[:before]
	for _, p := range mistakes { // not with Notice, because a problem may have muted its position
		b.Notices = append(b.Notices, Notice{Pos: p.Pos, Kind: Warning, Impact: Differs, Text: p.Text,
			Consequence: "no limit of a <filteredKahaDB> is applied", Fix: p.Fix})
	}
	if len(mistakes) > 0 {
		return nil
	}
	return filters
}

func (b *builder) hasUsage(adapter *bean) (found bool) {
	b.walk(adapter.node, map[*spring.Node]bool{}, func(n *spring.Node) {
		found = found || n.Name == "usage" || n.Get("name") == "usage" || n.Get("usage") != ""
	})
	return found
}

func (b *builder) storeFilter(n *bean) StoreFilter {
	f := StoreFilter{Pos: n.pos, PerDestination: n.bool("perDestination")}
	if n.has("queue") || n.has("topic") || n.one("destination") != nil {
		f.Destination = b.subject(n)
	}
	if usage := n.one("usage"); usage != nil {
		// The default of <storeUsage> is that of the whole store.
		if limit := b.limit(usage, "percentLimit"); !limit.Default {
			f.Limit = limit
		}
	}
	return f
}

// warnNoStoreToLimit reports the storeLimits of a broker without a store. policies may be nil.
func (b *builder) warnNoStoreToLimit(policies *bean) {
	if policies == nil {
		return
	}
	for _, property := range []string{"policyEntries", "entries", "defaultEntry"} {
		for _, e := range policies.many(property) {
			if e.size("storeLimit") > 0 {
				b.Risk(e.at("storeLimit"), "storeLimit is set on a broker without a store").
					So("it has no effect").Fix("use memoryLimit, which limits all messages here")
			}
		}
	}
}
