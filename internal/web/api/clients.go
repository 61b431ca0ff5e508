package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Page is one page of a list.
type Page[T any] struct {
	Total int            `json:"total"` // on all pages
	Items manage.List[T] `json:"items"`
}

// pageOf returns a page of the items in whose texts the search finds a match. An item whose texts
// are nil is left out.
func pageOf[T any](items []T, p Paging, texts func(*T) []string) *Page[T] {
	search, page := strings.ToLower(p.Search), &Page[T]{}
	for i := range items {
		if !slices.ContainsFunc(texts(&items[i]), func(text string) bool {
			return search == "" || strings.Contains(strings.ToLower(text), search)
		}) {
			continue
		}
		if page.Total++; page.Total > p.Offset && (p.Limit == 0 || len(page.Items) < p.Limit) {
			page.Items = append(page.Items, items[i])
		}
	}
	return page
}

// ClientsQuery selects consumers or producers. It is exported so that huma sees its fields.
type ClientsQuery struct {
	Paging
	Destination string `query:"destination" doc:"Also matches wildcards and lists that cover it."`
	ClientID    string `query:"clientId"`
}

type consumersQuery struct {
	ClientsQuery
	Backlogs bool `query:"backlogs" doc:"Only those that are not durable, the furthest behind first."`
}

// texts returns the searchable texts of a consumer or producer, or nil if q does not select it.
func (q *ClientsQuery) texts(c operate.Client, destination string, more ...string) []string {
	if q.ClientID != "" && q.ClientID != c.ClientID || !covers(destination, q.Destination) {
		return nil
	}
	return append(more, destination, c.ClientID, c.User, c.Address)
}

// covers reports whether a client's destination, which may be a wildcard or a list, includes the
// wanted one. Every destination covers "".
func covers(destination, wanted string) bool {
	if wanted == "" || destination == "" {
		return wanted == ""
	}
	has, _ := message.ParseDestination(destination, message.Queue)
	want, _ := message.ParseDestination(wanted, message.Queue)
	return slices.ContainsFunc(has.Split(), func(d message.Destination) bool {
		return d == want || policy.Matches(d, want)
	})
}

type destinationQuery struct {
	Paging
	Destination string `query:"destination"`
}

type connectionsQuery struct {
	Paging
	Descending bool `query:"descending"`

	Sort string `query:"sort" enum:"name,protocol,sinceMs,consumers,producers,unacknowledged,sent,delivered,inPerSecond,outPerSecond" doc:"The default is the order of the logins."` //nolint:lll // a tag cannot be wrapped
}

type durablesQuery struct {
	Paging
	Destination string `query:"destination"`
	Descending  bool   `query:"descending"`

	Sort string `query:"sort" enum:"name,sinceMs,size,oldestMs,storedBytes,inPerSecond,outPerSecond" doc:"The default is the order of creation."` //nolint:lll // a tag cannot be wrapped
}

// DurableKey identifies a durable subscription.
type DurableKey struct {
	ClientID string `json:"clientId" maxLength:"65535"`
	Name     string `json:"name" maxLength:"65535"`
}

type durableQuery struct {
	ClientID string `query:"clientId" required:"true" maxLength:"65535"`
	Name     string `query:"name" required:"true" maxLength:"65535"`
}

// Decision is the outcome of a prepared transaction.
type Decision struct {
	Identified
	Commit bool `json:"commit"`
}

func (s *service) addClients() {
	query(s, route{"/connections", "listConnections", "The connections"}, listConnections)
	query(s, route{"/consumers", "listConsumers", "The consumers, browsers and watchers"},
		listConsumers)
	query(s, route{"/producers", "listProducers", "The producers"}, listProducers)
	query(s, route{"/durables", "listDurables", "The durable subscriptions"}, listDurables)
	query(s, route{"/jobs", "listJobs", "The first 10,000 scheduled messages"}, listJobs)
	change(s, route{"/connections/close", "closeConnection", "Close a client's connection"},
		func(ctx context.Context, ops operations, c Identified) (Done, error) {
			return Done{}, ops.CloseConnection(ctx, c.ID)
		})
	change(s, route{"/durables/delete", "deleteDurable", "Delete an offline durable subscription"},
		func(ctx context.Context, ops operations, k DurableKey) (*manage.Removed, error) {
			return ops.RemoveDurable(ctx, k.ClientID, k.Name)
		})
	change(s, route{"/jobs/delete", "deleteJob", "Delete a scheduled message"},
		func(ctx context.Context, ops operations, j Identified) (Done, error) {
			return Done{}, ops.RemoveJob(ctx, j.ID)
		})
	change(s, route{"/transactions/decide", "decide", "Commit or roll back a prepared transaction"},
		func(ctx context.Context, ops operations, d Decision) (Done, error) {
			return Done{}, ops.Decide(ctx, d.ID, d.Commit)
		})
}

func listConnections(ctx context.Context, ops operations, q *connectionsQuery,
) (*Page[operate.Connection], error) {
	all, err := ops.Clients(ctx)
	if err == nil {
		err = operate.SortConnections(all.Connections, operate.SortKey(q.Sort), q.Descending)
	}
	if err != nil {
		return nil, err
	}
	return pageOf(all.Connections, q.Paging, func(c *operate.Connection) []string {
		return []string{c.ID, c.ClientID, c.User, c.Address, c.Connector, c.Peer, c.Protocol}
	}), nil
}

func listConsumers(ctx context.Context, ops operations, q *consumersQuery,
) (*Page[operate.Consumer], error) {
	all, err := ops.Clients(ctx)
	if err != nil {
		return nil, err
	}
	if q.Backlogs {
		all.Consumers = slices.DeleteFunc(all.Consumers,
			func(c operate.Consumer) bool { return c.Subscription != "" })
		slices.SortStableFunc(all.Consumers, func(x, y operate.Consumer) int {
			return cmp.Compare(y.Pending+y.Unacknowledged, x.Pending+x.Unacknowledged)
		})
	} else {
		all.Consumers = append(all.Consumers, all.Watchers...)
	}
	return pageOf(all.Consumers, q.Paging, func(c *operate.Consumer) []string {
		return q.texts(c.Client, c.Destination, c.ID, c.Selector, c.Subscription)
	}), nil
}

func listProducers(ctx context.Context, ops operations, q *ClientsQuery,
) (*Page[operate.Producer], error) {
	all, err := ops.Clients(ctx)
	if err != nil {
		return nil, err
	}
	return pageOf(all.Producers, q.Paging, func(p *operate.Producer) []string {
		return q.texts(p.Client, p.Destination, p.ID)
	}), nil
}

func listDurables(ctx context.Context, ops operations, q *durablesQuery,
) (*Page[manage.Subscription], error) {
	all, err := ops.Durables(ctx)
	if err == nil {
		err = operate.SortDurables(all, operate.SortKey(q.Sort), q.Descending)
	}
	return pageOf(all, q.Paging, func(d *manage.Subscription) []string {
		if !covers(d.Destination, q.Destination) {
			return nil
		}
		return []string{d.ClientID, d.Name, d.Destination, d.Selector}
	}), err
}

func listJobs(ctx context.Context, ops operations, q *destinationQuery,
) (*Page[operate.Job], error) {
	all, err := ops.Jobs(ctx, q.Destination)
	return pageOf(all, q.Paging, func(j *operate.Job) []string {
		return []string{j.ID, j.MessageID, j.Destination}
	}), err
}
