package allbrokers

import (
	"context"
	"net/http"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Forward sends a request to the API of the broker with that name, and returns its response. path
// is below Prefix, and has the query. The request is a POST if it has a body.
func (n *Network) Forward(ctx context.Context, name, path string, body []byte, accept string,
) (*http.Response, error) {
	if body != nil {
		if err := manage.MayAct(ctx); err != nil {
			return nil, err
		}
	}
	r, err := n.find(ctx, false, name)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(r.brokers, func(b *broker) bool { return b.name == name }); i >= 0 {
		response, err := r.brokers[i].send(ctx, path, body, accept)
		if err != nil {
			return nil, message.Errorf(message.KindOf(err), "broker %s: %w", name, err)
		}
		return response, nil
	}
	i := slices.IndexFunc(r.unanswered, func(u operate.Unanswered) bool { return u.Broker == name })
	if i < 0 {
		return nil, message.Errorf(message.NotFound, "the network has no broker %.200q", name)
	}
	return nil, message.Errorf(message.Unavailable, "broker %s: %s", name, r.unanswered[i].Why)
}
