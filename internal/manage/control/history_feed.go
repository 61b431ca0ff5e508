package control

import (
	"context"
	"io"
	"net/http"
)

// HistoryFeedPath is where a slave of a replicated group copies its master's history. Only the
// connections between members serve it.
const HistoryFeedPath = "/history-feed"

// HistoryFeed returns the input of history.Copy. The client must come from OnConnection.
func (c *Client) HistoryFeed(ctx context.Context) (io.ReadCloser, error) {
	return c.send(ctx, http.MethodGet, HistoryFeedPath, nil)
}
