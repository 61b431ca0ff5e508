package groups

import (
	"slices"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A census may take a faster path than the advisory of a new selector. A broker would then conclude
// from an outdated route that no consumer wants a message. So the asker and the owners of groups
// name their selectors, and a broker whose route lacks one of these draws no such conclusion.

// maxNamedSelectors limits the selectors in a query or report. Advisories keep their order, so a
// route that has the selectors of the newest consumers also has those of the older consumers.
const maxNamedSelectors = 16

// selectorHash stands for the text of a selector. It is 0 for a consumer without a selector.
type selectorHash = uint64

func hashOfSelector(text string) selectorHash { return addToHash(0, text) }

// ownSelectors returns the selectors of the newest local consumers.
func (o *order) ownSelectors() (hashes []selectorHash) {
	if !o.hasOwners {
		return nil
	}
	all := o.dest.Consumers
	for _, c := range all[max(0, len(all)-maxNamedSelectors):] {
		if hash := hashOfSelector(c.Info().Selector); !slices.Contains(hashes, hash) {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

// hasSelectors reports whether a broker has a route, and all consumers there have selectors.
func (o *order) hasSelectors(broker message.BrokerID) bool {
	cursors := o.routeTo(broker).cursors
	return len(cursors) > 0 && !slices.ContainsFunc(cursors, func(c *queue.Cursor) bool {
		return subscriptionOf(c).Selectors == "" && !o.isClosing(c)
	})
}

// isRouteOutdated reports whether the route to a broker lacks a selector which that broker has
// named.
func (o *order) isRouteOutdated(broker message.BrokerID, named []selectorHash) bool {
	if len(named) == 0 {
		return false
	}
	r := o.routeTo(broker)
	if len(r.cursors) == 0 { // Another link may be about to replace a route that has just ended.
		return r.movedAt != 0 && o.t.Runtime.Mono()-r.missingSince < relinkTime
	}
	if !o.hasSelectors(broker) {
		return false
	}
	missing := slices.Clone(named)
	found := func(text string) {
		hash := hashOfSelector(text)
		missing = slices.DeleteFunc(missing, func(h selectorHash) bool { return h == hash })
	}
	// A hub's summary route stands for the consumers without a selector.
	if o.summary != nil && len(o.summary.cursors) > 0 {
		found("")
	}
	for _, c := range r.cursors {
		texts, _ := subscriptionOf(c).Selectors.Split() // The bridge's own encoding is valid.
		for _, text := range texts {
			found(text)
		}
	}
	return len(missing) > 0
}

// isChanging reports whether a bridge may have lost consumers, although RouteChanged or
// Table.Detached has not been called yet.
func (o *order) isChanging(c *queue.Cursor) bool {
	sink, describes := subscriptionOf(c).Sink.(network.Describer)
	return o.isClosing(c) || (describes && sink.IsDescriptionDue())
}
