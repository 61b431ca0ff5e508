package allbrokers

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Page is one page of a list of all brokers.
type Page[T any] struct {
	Coverage
	Total   int64              `json:"total"` // on all pages
	Items   manage.List[T]     `json:"items"`
	Brokers manage.List[Share] `json:"brokers"`
}

// The items of the lists, each with its broker.
type (
	// Connection is a connection to one of the brokers.
	Connection struct {
		From
		operate.Connection
	}
	// Consumer is a consumer on one of the brokers.
	Consumer struct {
		From
		operate.Consumer
	}
	// Producer is a producer on one of the brokers.
	Producer struct {
		From
		operate.Producer
	}
	// Durable is a durable subscription on one of the brokers.
	Durable struct {
		From
		manage.Subscription
	}
	// Job is a scheduled message on one of the brokers.
	Job struct {
		From
		operate.Job
	}
)

// ListQuery selects one page of a list.
type ListQuery struct {
	// Parameters are those of one broker's list. Offset and Limit replace two of them.
	Parameters    url.Values
	Offset, Limit int
	Sort          operate.SortKey // "" lists broker after broker
	Descending    bool
}

// Connections lists the connections.
func (n *Network) Connections(ctx context.Context, q ListQuery) (*Page[Connection], error) {
	order := operate.ConnectionOrder(q.Sort)
	return list(ctx, n, "/connections", q,
		func(x, y *Connection) int { return order(&x.Connection, &y.Connection) })
}

// Consumers lists the consumers. With byBacklog, those that are furthest behind come first.
func (n *Network) Consumers(ctx context.Context, q ListQuery, byBacklog bool,
) (*Page[Consumer], error) {
	if byBacklog {
		q.Sort = operate.ByBacklog
	}
	return list(ctx, n, "/consumers", q, func(x, y *Consumer) int {
		return cmp.Compare(y.Pending+y.Unacknowledged, x.Pending+x.Unacknowledged)
	})
}

// Producers lists the producers. They cannot be sorted.
func (n *Network) Producers(ctx context.Context, q ListQuery) (*Page[Producer], error) {
	return list[Producer](ctx, n, "/producers", q, nil)
}

// Durables lists the durable subscriptions.
func (n *Network) Durables(ctx context.Context, q ListQuery) (*Page[Durable], error) {
	order := operate.DurableOrder(q.Sort)
	return list(ctx, n, "/durables", q,
		func(x, y *Durable) int { return order(&x.Subscription, &y.Subscription) })
}

// Jobs lists the first operate.MaxJobs scheduled messages of each broker. They cannot be sorted.
func (n *Network) Jobs(ctx context.Context, q ListQuery) (*Page[Job], error) {
	page, err := list[Job](ctx, n, "/jobs", q, nil)
	if err != nil {
		return nil, err
	}
	for _, b := range page.Brokers {
		if b.Total == operate.MaxJobs {
			page.Join(&Coverage{Unanswered: []operate.Unanswered{{Broker: b.Broker,
				Why: "it lists only its first 10,000 scheduled messages; select a destination"}}})
		}
	}
	return page, nil
}

// maxListLimit is the largest limit that a list of the API accepts.
const maxListLimit = 1_000_000_000

// list merges the brokers' lists. Each broker sorts its own, so an item of the requested page is
// among the first Offset+Limit items of its broker.
func list[T any, P part[T]](ctx context.Context, n *Network, path string, q ListQuery,
	compare func(x, y *T) int,
) (*Page[T], error) {
	r, err := n.find(ctx, false, "")
	if err != nil {
		return nil, err
	}
	query := url.Values{}
	maps.Copy(query, q.Parameters)
	query.Set("offset", "0")
	wanted := 0
	if q.Limit > 0 {
		wanted = min(q.Offset+q.Limit, maxListLimit)
	}
	query.Set("limit", strconv.Itoa(wanted))
	answers := askAll(ctx, r, r.brokers, func(ctx context.Context, b *broker) (*Page[T], error) {
		return getPage[T](ctx, b, path, query, wanted)
	})
	if len(answers) == 0 && r.refusal != nil {
		return nil, r.refusal
	}
	page := &Page[T]{Coverage: r.coverage()}
	var items []*T
	for _, a := range answers {
		page.Total += a.value.Total
		page.Brokers = append(page.Brokers, Share{From{a.broker.name}, a.value.Total})
		for i := range a.value.Items {
			item := &a.value.Items[i]
			P(item).setBroker(a.broker.name)
			items = append(items, item)
		}
	}
	switch {
	case q.Sort == "":
	case q.Descending:
		slices.SortStableFunc(items, func(x, y *T) int { return compare(y, x) })
	default:
		slices.SortStableFunc(items, compare)
	}
	items = items[min(q.Offset, len(items)):]
	if q.Limit > 0 {
		items = items[:min(q.Limit, len(items))]
	}
	for _, item := range items {
		page.Items = append(page.Items, *item)
	}
	return page, nil
}
