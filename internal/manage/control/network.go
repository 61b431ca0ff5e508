package control

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// handleNetwork serves operate.Network.
func handleNetwork(mux *http.ServeMux, subject operate.Subject) {
	handle := func(pattern string, f func(context.Context, operate.Network, url.Values) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			var answer any
			ops, err := subject.Operations()
			if err == nil {
				answer, err = f(r.Context(), ops, r.URL.Query())
			}
			reply(w, answer, err)
		})
	}
	handle("GET /network", func(ctx context.Context, n operate.Network, _ url.Values) (any, error) {
		return n.Map(ctx)
	})
	handle("GET /locate", func(ctx context.Context, n operate.Network, q url.Values) (any, error) {
		return n.LocateMessage(ctx, q.Get("destination"), q.Get("message"))
	})
	handle("GET /trace", func(ctx context.Context, n operate.Network, q url.Values) (any, error) {
		return n.Trace(ctx, operate.TraceQuery{MessageID: q.Get("messageId"),
			CorrelationID: q.Get("correlationId")})
	})
	handle("POST /tracing", func(ctx context.Context, n operate.Network, q url.Values) (any, error) {
		oneIn, err := strconv.Atoi(q.Get("oneIn"))
		if err != nil {
			return nil, message.Errorf(message.IllegalState, "oneIn must be a whole number")
		}
		return struct{}{}, n.SetTracing(ctx, oneIn)
	})
}

// Map implements operate.Network.
func (c *Client) Map(ctx context.Context) (*operate.Map, error) {
	return get[operate.Map](ctx, c, queryTimeout, "/network", tooBusy)
}

// LocateMessage implements operate.Network.
func (c *Client) LocateMessage(ctx context.Context, destination, id string) (*operate.Location,
	error) {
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
	_, err := call[struct{}](ctx, c, http.MethodPost, "/tracing?oneIn="+strconv.Itoa(oneIn))
	return err
}
