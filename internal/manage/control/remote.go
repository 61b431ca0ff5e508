package control

import (
	"net/http"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Prefix is the path at which a broker's HTTP port serves the protocol of the control socket.
const Prefix = "/api/control"

// Remote serves the protocol of the control socket below Prefix. A read-only operator may use GET
// only.
func Remote(subject operate.Subject) http.Handler {
	next := http.StripPrefix(Prefix, handler(subject))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := manage.MayChange(r.Context()); err != nil && r.Method != http.MethodGet {
			reply(w, nil, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
