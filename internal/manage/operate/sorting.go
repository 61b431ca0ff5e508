package operate

import (
	"cmp"
	"slices"

	"hopwire/internal/manage"
)

// order compares two items of a list by one column.
type order[T any] func(x, y *T) int

func by[T any, V cmp.Ordered](value func(*T) V) order[T] {
	return func(x, y *T) int { return cmp.Compare(value(x), value(y)) }
}

var connectionOrders = map[SortKey]order[Connection]{
	ByName:           by(func(c *Connection) string { return c.ClientID }),
	ByProtocol:       by(func(c *Connection) string { return c.Protocol }),
	BySince:          by(func(c *Connection) int64 { return c.SinceMs }),
	ByConsumers:      by(func(c *Connection) int { return c.Consumers }),
	ByProducers:      by(func(c *Connection) int { return c.Producers }),
	ByUnacknowledged: by(func(c *Connection) int64 { return c.Unacknowledged }),
	BySent:           by(func(c *Connection) int64 { return c.Sent }),
	ByDelivered:      by(func(c *Connection) int64 { return c.Delivered }),
	ByRateIn:         by(func(c *Connection) float64 { return c.InPerSecond }),
	ByRateOut:        by(func(c *Connection) float64 { return c.OutPerSecond }),
}

var durableOrders = map[SortKey]order[manage.Subscription]{
	ByName: func(x, y *manage.Subscription) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.ClientID, y.ClientID))
	},
	BySince:   by(func(s *manage.Subscription) int64 { return s.SinceMs }),
	BySize:    by(func(s *manage.Subscription) int64 { return s.Size }),
	ByOldest:  by(func(s *manage.Subscription) int64 { return s.OldestMs }),
	ByStored:  by(func(s *manage.Subscription) int64 { return s.StoredBytes }),
	ByRateIn:  by(func(s *manage.Subscription) float64 { return s.InPerSecond }),
	ByRateOut: by(func(s *manage.Subscription) float64 { return s.OutPerSecond }),
}

// ConnectionOrder returns the comparison of SortConnections, or nil if the key has none.
func ConnectionOrder(key SortKey) func(x, y *Connection) int { return connectionOrders[key] }

// DurableOrder is ConnectionOrder for durable subscriptions.
func DurableOrder(key SortKey) func(x, y *manage.Subscription) int { return durableOrders[key] }

// SortConnections sorts connections in place. Equal ones keep their order, and so do all if the key
// is "".
func SortConnections(all []Connection, key SortKey, descending bool) error {
	return sortList("connections", all, connectionOrders, key, descending)
}

// SortDurables is SortConnections for durable subscriptions.
func SortDurables(all []manage.Subscription, key SortKey, descending bool) error {
	return sortList("durable subscriptions", all, durableOrders, key, descending)
}

func sortList[T any](what string, all []T, orders map[SortKey]order[T], key SortKey,
	descending bool) error {
	if key == "" {
		return nil
	}
	compare := orders[key]
	if compare == nil {
		return invalid("%s cannot be sorted by %.40q", what, key)
	}
	// The items are large, so their positions are sorted, and each item is moved once.
	unsorted := slices.Clone(all)
	positions := make([]int, len(all))
	for i := range positions {
		positions[i] = i
	}
	slices.SortFunc(positions, func(i, j int) int {
		c := compare(&unsorted[i], &unsorted[j])
		if descending {
			c = -c
		}
		return cmp.Or(c, i-j)
	})
	for to, from := range positions {
		all[to] = unsorted[from]
	}
	return nil
}
