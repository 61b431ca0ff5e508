package allbrokers

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"hopwire/internal/manage"
)

// LimitsHeader has the manage.OperatorLimits of the operator for whom a broker or a slave makes a
// request, as JSON that is escaped as in a query. The response has the header too, because 0.10.0
// takes a broker without it for one that ignores the limits.
const LimitsHeader = "Hopwire-Limits"

// SendLimits adds the limits of a context's operator to a request.
func SendLimits(ctx context.Context, request http.Header) {
	text, _ := json.Marshal(manage.LimitsOf(ctx)) // it has only strings and booleans
	request.Set(LimitsHeader, url.QueryEscape(string(text)))
}

// ReceiveLimits reads what SendLimits has added, and promises in the response to obey it. limits is
// nil for an administrator, and if the request has no such header.
func ReceiveLimits(w http.ResponseWriter, r *http.Request) (limits *manage.OperatorLimits) {
	escaped := r.Header.Get(LimitsHeader)
	if escaped == "" {
		return nil
	}
	w.Header().Set(LimitsHeader, "obeyed")
	text, err := url.QueryUnescape(escaped)
	if err != nil || json.Unmarshal([]byte(text), &limits) != nil {
		return &manage.OperatorLimits{Blind: true}
	}
	return limits
}
