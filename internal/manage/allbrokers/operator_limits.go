package allbrokers

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// LimitsHeader has the manage.OperatorLimits of the operator for whom a broker or a slave makes a
// request, as JSON that is escaped as in a query. A broker that obeys them has the header in its
// response. Release 0.9.0 does not: it shows all messages to every user.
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

// figureRoutes are the routes of the JSON API and of the control protocol that have only names and
// figures in any release.
var figureRoutes = []string{RosterPath, KeysPath, DescribePath, "/destinations", "/destination",
	"/destination/settings", "/backlog", "/overview", "/connections", "/consumers", "/producers",
	"/durables", "/peers", "/session", "/reasons", "/ping", "/status", "/clients"}

// CheckObeyed returns an error of kind Denied if the response to a route, which may have a query,
// can have a message that is hidden from the context's operator.
func CheckObeyed(ctx context.Context, route string, response *http.Response) error {
	route, _, _ = strings.Cut(route, "?")
	isObeyed := response.Header.Get(LimitsHeader) != ""
	if isObeyed || !manage.LimitsOf(ctx).Hides() || slices.Contains(figureRoutes, route) {
		return nil
	}
	return errIgnoresLimits
}

var errIgnoresLimits = message.Errorf(message.Denied, "it runs a release that ignores the"+
	" permissions of operators, so only an administrator may ask it for this; upgrade it")
