package operate

import (
	"iter"
	"slices"
	"strings"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
)

// Keys has just enough of a broker's destinations to sort and filter those of several brokers. Each
// list has one element for each destination, which in JSON is much shorter than a list of objects.
type Keys struct {
	Names      manage.List[string] `json:"names"`
	Values     manage.List[int64]  `json:"values"` // of the column that is sorted by
	Backlogs   manage.List[int64]  `json:"backlogs"`
	Subscribed manage.List[bool]   `json:"subscribed"` // by a consumer or a bridge
}

// IsValid reports whether the lists have the same length.
func (k *Keys) IsValid() bool {
	n := len(k.Names)
	return len(k.Values) == n && len(k.Backlogs) == n && len(k.Subscribed) == n
}

// Keys returns the keys of the destinations that have the query's kinds and search text. It runs on
// the loop. The query's filter is left to MergeKeys, because it applies to the sums.
func (s *Selection) Keys(all iter.Seq[inspect.Gauges], _ int) *Keys {
	keys, search := &Keys{}, strings.ToLower(s.query.Search)
	for g := range all {
		if !s.omits(g.Name(), search) {
			keys.Names = append(keys.Names, g.Name().String())
			keys.Values = append(keys.Values, s.value(g))
			keys.Backlogs = append(keys.Backlogs, g.Waiting().Messages)
			keys.Subscribed = append(keys.Subscribed, g.Subscribed())
		}
	}
	return keys
}

// MergedKeys is the result of a DestinationQuery to several brokers.
type MergedKeys struct {
	Page  []string // the names on the page
	Total int      // on all pages
	// Shares has each broker's part of all pages.
	Shares []struct{ Destinations, Messages int64 }
}

// keySum is one destination on all brokers.
type keySum struct {
	row
	backlog    int64
	subscribed bool
	selected   bool
}

func (k *keySum) passes(f Filter) bool {
	switch f {
	case Empty:
		return k.backlog == 0
	case NonEmpty:
		return k.backlog > 0
	case NoConsumer:
		return !k.subscribed
	case Unconsumed:
		return k.backlog > 0 && !k.subscribed
	}
	return true
}

// MergeKeys applies a query to the sums of several brokers' keys. pattern selects destinations by a
// name, a wildcard or a list; "" selects all.
func MergeKeys(q DestinationQuery, pattern string, all []*Keys) (*MergedKeys, error) {
	s, err := NewSelection(q)
	if err != nil {
		return nil, err
	}
	sums := map[string]*keySum{}
	sumsOf := make([][]*keySum, len(all)) // by broker, in the order of its keys
	for b, keys := range all {
		sumsOf[b] = make([]*keySum, len(keys.Names))
		for i, name := range keys.Names {
			sum := sums[name]
			if sum == nil {
				sum = &keySum{name: ParseListed(name)}
				sums[name] = sum
			}
			sumsOf[b][i] = sum
			if q.Sort == ByOldest {
				sum.value = max(sum.value, keys.Values[i])
			} else {
				sum.value += keys.Values[i]
			}
			sum.backlog += keys.Backlogs[i]
			sum.subscribed = sum.subscribed || keys.Subscribed[i]
		}
	}
	wanted, _ := message.ParseDestination(pattern, message.Queue)
	patterns := wanted.Split()
	for _, sum := range sums {
		matches := pattern == "" || slices.ContainsFunc(patterns,
			func(p message.Destination) bool { return p == sum.name || policy.Matches(p, sum.name) })
		if sum.selected = matches && sum.passes(q.Filter); sum.selected {
			s.rows = append(s.rows, sum.row)
		}
	}
	merged := &MergedKeys{Shares: make([]struct{ Destinations, Messages int64 }, len(all))}
	for b, keys := range all {
		for i, sum := range sumsOf[b] {
			if sum.selected {
				merged.Shares[b].Destinations++
				merged.Shares[b].Messages += keys.Backlogs[i]
			}
		}
	}
	page, total := s.Page()
	merged.Total = total
	for _, name := range page {
		merged.Page = append(merged.Page, name.String())
	}
	return merged, nil
}

// ParseListed reverses Destination.String. Unlike message.ParseDestination it takes the name as it
// is, because a client can create a destination whose name has spaces or a question mark.
func ParseListed(text string) message.Destination {
	kind, name, _ := strings.Cut(text, "://")
	return message.Destination{Kind: kinds[Kind(kind)], Name: name}
}
