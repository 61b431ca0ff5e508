package control

import (
	"context"
	"net/url"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

func serveDestinations(ctx context.Context, ops operations, q url.Values) (any, error) {
	limit, err := strconv.Atoi(q.Get("limit"))
	if err != nil {
		return nil, message.Errorf(message.IllegalState, "limit must be a whole number")
	}
	query := operate.DestinationQuery{Sort: operate.SortKey(q.Get("sort")),
		Descending: q.Get("descending") == "true", Limit: limit}
	for _, kind := range q["kind"] {
		query.Kinds = append(query.Kinds, operate.Kind(kind))
	}
	return ops.Destinations(ctx, query)
}

// Destinations returns the first page of a query. It uses only the kinds, the order and the limit.
func (c *Client) Destinations(ctx context.Context, query operate.DestinationQuery,
) (*operate.DestinationPage, error) {
	q := url.Values{"sort": {string(query.Sort)}, "limit": {strconv.Itoa(query.Limit)},
		"descending": {strconv.FormatBool(query.Descending)}}
	for _, kind := range query.Kinds {
		q.Add("kind", string(kind))
	}
	return get[operate.DestinationPage](ctx, c, queryTimeout, "/destinations?"+q.Encode(), tooBusy)
}

// Durables implements operate.Queries.
func (c *Client) Durables(ctx context.Context) (manage.List[manage.Subscription], error) {
	all, err := get[manage.List[manage.Subscription]](ctx, c, queryTimeout, "/durables", tooBusy)
	if err != nil {
		return nil, err
	}
	return *all, nil
}
