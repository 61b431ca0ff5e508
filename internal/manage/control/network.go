package control

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Map implements operate.Network.
func (c *Client) Map(ctx context.Context) (*operate.Map, error) {
	return get[operate.Map](ctx, c, queryTimeout, "/network", tooBusy)
}

// Attention implements operate.Network, except that it ignores OnlyCounts.
func (c *Client) Attention(ctx context.Context, q operate.AttentionQuery,
) (*operate.NetworkAttention, error) {
	path := "/attention?local=" + strconv.FormatBool(q.Local)
	return get[operate.NetworkAttention](ctx, c, queryTimeout, path, tooBusy)
}

// Locate implements operate.Network.
func (c *Client) Locate(ctx context.Context, destination, id string) (*operate.Location, error) {
	q := url.Values{"destination": {destination}, "message": {id}}
	return get[operate.Location](ctx, c, queryTimeout, "/locate?"+q.Encode(), tooBusy)
}

// Trace implements operate.Network.
func (c *Client) Trace(ctx context.Context, query operate.TraceQuery) (*operate.Trace, error) {
	q := url.Values{"messageId": {query.MessageID}, "correlationId": {query.CorrelationID}}
	return get[operate.Trace](ctx, c, queryTimeout, "/trace?"+q.Encode(), tooBusy)
}

// SetTracing implements operate.Network.
func (c *Client) SetTracing(ctx context.Context, oneIn int) error {
	return c.post(ctx, "/tracing?oneIn="+strconv.Itoa(oneIn))
}

// KnownPeers implements operate.Network.
func (c *Client) KnownPeers(ctx context.Context) (manage.List[manage.KnownPeer], error) {
	all, err := get[manage.List[manage.KnownPeer]](ctx, c, queryTimeout, "/peers", tooBusy)
	if err != nil {
		return nil, err
	}
	return *all, nil
}

// RetirePeer implements operate.Network.
func (c *Client) RetirePeer(ctx context.Context, name string) (*manage.RetiredPeer, error) {
	return call[manage.RetiredPeer](ctx, c, http.MethodPost, "/retire?name="+url.QueryEscape(name))
}
