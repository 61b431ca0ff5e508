package config

import (
	"fmt"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// A destination takes all its settings from the one policyEntry that matches it best. This file
// finds the limits that a destination loses when someone adds a narrower entry for another setting.

// entryLimits are the attributes of a policyEntry that set a limit if they are above 0.
var entryLimits = []struct {
	name, unlimited, consequence string
	// needsStore means that the limit is of no use to temporary destinations and advisory topics.
	needsStore bool
}{
	{"storeLimit", "0", "can fill the whole store, which blocks all producers", true},
	{"memoryLimit", "0", "can use all of the broker's memoryUsage", false},
	{"maxDeliveryAttempts", "0", "can redeliver a message that crashes consumers for ever", false},
	{"maxDestinations", "-1", "can be created in any number", false},
}

// maxComparisons of patterns keeps a file with thousands of wildcards from slowing the start. The
// entries that remain after that many comparisons are not checked.
const maxComparisons = 1_000_000

// wideEntry is one pattern of a policyEntry.
type wideEntry struct {
	pattern message.Destination
	*bean
}

// warnLostLimits reports the entries that lack a limit of the entry which they replace. beans are
// those of the map's entries, and defaultEntry may be nil.
func (b *builder) warnLostLimits(m *policy.Map, beans []*bean, defaultEntry *bean) {
	var wide []wideEntry
	for i, e := range m.Entries {
		for _, d := range e.Destination.Split() {
			if d.IsPattern() {
				wide = append(wide, wideEntry{d, beans[i]})
			}
		}
	}
	comparisons := 0
	for i, e := range m.Entries {
		var compared []*bean
		for _, d := range e.Destination.Split() {
			comparisons += len(wide)
			if comparisons > maxComparisons {
				return
			}
			replaced := nextWider(wide, d, defaultEntry)
			if replaced != nil && !slices.Contains(compared, replaced) {
				compared = append(compared, replaced)
				b.compareLimits(d, beans[i], replaced)
			}
		}
	}
}

// nextWider returns the narrowest entry that covers more than d, or else defaultEntry.
func nextWider(wide []wideEntry, d message.Destination, defaultEntry *bean) *bean {
	isWider := func(x, y message.Destination) bool { return x != y && policy.Covers(x, y) }
	best := wideEntry{bean: defaultEntry}
	for _, e := range wide {
		if isWider(e.pattern, d) && (best.pattern.IsZero() || isWider(best.pattern, e.pattern)) {
			best = e
		}
	}
	return best.bean
}

func (b *builder) compareLimits(d message.Destination, entry, replaced *bean) {
	warn := func(limit, consequence, unlimited string) {
		b.Caution(entry.pos, "the policyEntry for %.200s lacks %s, which the wider entry in line %d"+
			" sets", d, limit, replaced.pos.Line).
			So("only one entry applies, so these destinations %s", consequence).
			Fix("repeat the limit here, or write %s for no limit", unlimited)
	}
	isStored := !d.IsTemp() && !d.IsAdvisory()
	for _, limit := range entryLimits {
		isLost := replaced.size(limit.name) > 0 && !entry.has(limit.name)
		if isLost && (isStored || !limit.needsStore) {
			warn(fmt.Sprintf("%s=%q", limit.name, replaced.raw(limit.name)), limit.consequence,
				fmt.Sprintf("%s=%q", limit.name, limit.unlimited))
		}
	}

	const keep = "keepConsumed"
	if replaced.millis(keep) > 0 && !entry.has(keep) && d.Kind == message.Queue {
		b.Caution(entry.pos, "the policyEntry for %.200s lacks %s, which the wider entry in line %d"+
			" sets", d, keep, replaced.pos.Line).
			So("only one entry applies, so these queues keep no consumed messages").
			Fix(`repeat it here, or write keepConsumed="0" if you mean that`)
	}

	const deadLetters = "deadLetterStrategy"
	if replaced.one(deadLetters) != nil && entry.one(deadLetters) == nil && isStored {
		b.Caution(entry.pos,
			"the policyEntry for %.200s lacks the <%s>, which the wider entry in line %d"+
				" sets", d, deadLetters, replaced.pos.Line).
			So("only one entry applies, so the persistent dead letters of these destinations go to" +
				" ActiveMQ.DLQ, and the others are dropped").
			Fix("repeat the strategy here, or write <sharedDeadLetterStrategy/> for that default")
	}

	const pending = "pendingMessageLimitStrategy"
	strategy := replaced.one(pending)
	if strategy == nil || entry.one(pending) != nil || !d.IsTopic() || d.IsAdvisory() {
		return
	}
	if strategy.el.Name != "constantPendingMessageLimitStrategy" || strategy.int("limit") > 0 {
		warn("the <"+pending+">", "keep every message for a slow subscriber",
			`<constantPendingMessageLimitStrategy limit="-1"/>`)
	}
}
