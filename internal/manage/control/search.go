package control

import (
	"context"
	"net/http"
	"net/url"

	"hopwire/internal/manage/operate"
)

func serveDeadLetters(ctx context.Context, ops operations, q url.Values) (any, error) {
	return ops.Search(ctx, operate.SearchRequest{Queue: q.Get("queue")}, nil)
}

// DeadLetters groups the messages of a queue. It has no timeout of its own.
func (c *Client) DeadLetters(ctx context.Context, queue string) (*operate.SearchResult, error) {
	q := url.Values{"queue": {queue}}
	return call[operate.SearchResult](ctx, c, http.MethodGet, "/dead-letters?"+q.Encode())
}
