package control

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Map implements operate.Network.
func (c *Client) Map(ctx context.Context) (*operate.Map, error) {
	return get[operate.Map](ctx, c, queryTimeout, "/network", tooBusy)
}

// Roster lists the brokers of the network.
func (c *Client) Roster(ctx context.Context) (*operate.Roster, error) {
	query := encodeWithPeerTimeout(ctx, url.Values{})
	return get[operate.Roster](ctx, c, queryTimeout, "/roster?"+query, tooBusy)
}

// Attention implements operate.Network, except that it ignores OnlyCounts.
func (c *Client) Attention(ctx context.Context, q operate.AttentionQuery,
) (*operate.NetworkAttention, error) {
	query := encodeWithPeerTimeout(ctx, url.Values{"local": {strconv.FormatBool(q.Local)}})
	return get[operate.NetworkAttention](ctx, c, queryTimeout, "/attention?"+query, tooBusy)
}

// peerTimeoutKey carries operate.PeerTimeout in milliseconds.
const peerTimeoutKey = "peerTimeoutMs"

func encodeWithPeerTimeout(ctx context.Context, q url.Values) string {
	if timeout := operate.PeerTimeout(ctx); timeout > 0 {
		q.Set(peerTimeoutKey, strconv.FormatInt(timeout.Milliseconds(), 10))
	}
	return q.Encode()
}

// withPeerTimeout applies the timeout of a request. A missing or invalid one leaves the default.
func withPeerTimeout(ctx context.Context, q url.Values) context.Context {
	ms, err := strconv.ParseInt(q.Get(peerTimeoutKey), 10, 64)
	if err != nil || ms <= 0 || ms > queryTimeout.Milliseconds() {
		return ctx
	}
	return operate.WithPeerTimeout(ctx, time.Duration(ms)*time.Millisecond)
}

// Locate implements operate.Network.
func (c *Client) Locate(ctx context.Context, destination, id string) (*operate.Location, error) {
	query := encodeWithPeerTimeout(ctx, url.Values{"destination": {destination}, "message": {id}})
	return get[operate.Location](ctx, c, queryTimeout, "/locate?"+query, tooBusy)
}

// Count implements operate.Network.
func (c *Client) Count(ctx context.Context, destination string) (*operate.Location, error) {
	query := encodeWithPeerTimeout(ctx, url.Values{"destination": {destination}, "count": {"true"}})
	return get[operate.Location](ctx, c, queryTimeout, "/locate?"+query, tooBusy)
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
