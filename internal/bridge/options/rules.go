package options

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Rules decide which destinations a bridge may carry. The lists contain no composite destinations.
type Rules struct {
	Dynamic, Static, Excluded policy.List
	temps                     bool
}

// NewRules returns the rules of a connector.
func NewRules(o *Options) Rules {
	return Rules{
		Dynamic:  splitAll(o.DynamicallyIncluded),
		Static:   splitAll(o.StaticallyIncluded),
		Excluded: splitAll(o.Excluded),
		temps:    o.BridgeTempDestinations,
	}
}

func splitAll(list []message.Destination) policy.List {
	var out policy.List
	for _, d := range list {
		out = append(out, d.Split()...)
	}
	return out
}

// Permit returns the destinations to subscribe to for demand on d, which must not be composite: d
// itself, or its intersection with the dynamic list. If there are none, it returns the reason.
func (r *Rules) Permit(d message.Destination) ([]message.Destination, message.Reason) {
	if d.IsTemp() {
		if !r.temps {
			return nil, message.NotIncluded
		}
		return []message.Destination{d}, ""
	}
	if r.Excluded.Covers(d) {
		return nil, message.Excluded
	}
	if len(r.Dynamic) == 0 || r.Static.Covers(d) || r.Dynamic.Covers(d) {
		return []message.Destination{d}, ""
	}
	var out policy.List
	for _, include := range r.Dynamic {
		x, ok := policy.Intersect(include, d)
		if !ok || r.Excluded.Covers(x) || out.Covers(x) {
			continue
		}
		out = slices.DeleteFunc(out, func(o message.Destination) bool { return policy.Covers(x, o) })
		out = append(out, x)
	}
	if len(out) == 0 {
		return nil, message.NotIncluded
	}
	return out, ""
}

// ExcludedFrom returns the names of the excluded destinations that overlap d.
func (r *Rules) ExcludedFrom(d message.Destination) (names []string) {
	for _, x := range r.Excluded {
		if policy.Overlap(x, d) {
			names = append(names, x.Name)
		}
	}
	return names
}

// Refuses returns why a message to d may not cross, or "" if it may. It is needed for pattern
// subscriptions, which may be wider than the lists.
func (r *Rules) Refuses(d message.Destination) message.Reason {
	if d.IsTemp() || d.IsAdvisory() {
		return ""
	}
	if r.Excluded.Matches(d) {
		return message.Excluded
	}
	if len(r.Dynamic) > 0 && !r.Static.Matches(d) && !r.Dynamic.Matches(d) {
		return message.NotIncluded
	}
	return ""
}
