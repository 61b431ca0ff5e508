package web

import (
	"context"
	"net/http"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/api"
)

// A slave of a replicated store relays the JSON API and the commands to its master. The probes, the
// metrics, Jolokia and ActiveMQ's paths stay about the slave itself, because their readers ask each
// member and tell the master by the answer.

// The limits of a slave's concurrent requests to its master. Each takes a connection there.
const (
	maxRelayedStreams = 32 // see isStream
	maxRelayedLasting = 16 // see lasts
	maxRelayedOthers  = 8
)

const (
	overviewPath = api.Prefix + "/overview"
	streamPath   = api.Prefix + "/stream"
	commandsPath = control.Prefix + control.MasterPrefix + "/"
)

// relaying is the part of a slave's site that asks the master.
type relaying struct {
	relay                    *control.Relay
	origin                   control.Origin
	streams, lasting, others slots
}

// newRelaying returns nil for a subject that is no slave of a group.
func newRelaying(subject operate.Subject, o *Options) *relaying {
	slave, is := subject.(control.Relayer)
	if !is || slave.Relay() == nil {
		return nil
	}
	x := &relaying{relay: slave.Relay(), origin: control.FromLocal,
		streams: make(slots, maxRelayedStreams),
		lasting: make(slots, maxRelayedLasting), others: make(slots, maxRelayedOthers)}
	if o.Login != nil {
		x.origin = control.FromLogin
	}
	return x
}

// isForMaster reports whether a slave relays a request.
func isForMaster(r *http.Request) bool {
	if r.Header.Get(allbrokers.IDHeader) != "" && strings.HasPrefix(r.URL.Path, api.Prefix+"/") {
		return !isAboutOthers(r.URL.Path) // another broker means the group, and no single member
	}
	switch path := r.URL.Path; path {
	case overviewPath, streamPath: // programs tell a slave by its own overview
		return r.URL.Query().Get("master") == "true"
	case api.Prefix + "/session", api.Prefix + "/reasons", api.Prefix + "/openapi.json",
		api.Prefix + "/events/slave":
		return false
	default:
		// The master never gets the operator's login, so the slave asks the other brokers itself.
		isAPI := strings.HasPrefix(path, api.Prefix+"/") && !isAboutOthers(path)
		return isAPI || strings.HasPrefix(path, commandsPath)
	}
}

// isStream reports whether a request lasts for as long as a console is open.
func isStream(r *http.Request) bool {
	return r.URL.Path == streamPath || r.URL.Path == api.Prefix+"/messages/watch"
}

// lasts reports whether a request may take long, so that it must not keep the others out.
func lasts(r *http.Request) bool {
	switch r.URL.Path {
	case api.Prefix + "/messages/search", api.Prefix + "/messages/export",
		commandsPath + "dead-letters", commandsPath + "backup":
		return true
	}
	return false
}

// serve relays a request. It reports false if the slave is to answer it instead.
func (x *relaying) serve(w http.ResponseWriter, r *http.Request) (answered bool) {
	if x == nil || !isForMaster(r) {
		return false
	}
	// The master refuses this too, but it may be out of reach. Some POSTs of the API change nothing.
	isCommand := strings.HasPrefix(r.URL.Path, commandsPath)
	if err := manage.MayAct(r.Context()); err != nil && isCommand && r.Method != http.MethodGet {
		Refuse(w, r, err)
		return true
	}
	limit := x.others
	if isStream(r) {
		limit = x.streams
	} else if lasts(r) {
		limit = x.lasting
	}
	release := takeSlot(r.Context(), limit, nil)
	if release == nil {
		writeBusy(w)
		return true
	}
	defer release()
	answered = true
	x.relay.Forward(w, r, x.origin, func(err error) {
		if r.URL.Path == overviewPath {
			answered = false // the slave's own overview says what it waits for
			return
		}
		Refuse(w, r, err)
	})
	return answered
}

// Refuse answers a relayed request with an error of kind Denied or Unavailable, in the format of
// its path.
func Refuse(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case !strings.HasPrefix(r.URL.Path, api.Prefix):
		control.WriteFailure(w, err)
	case message.KindOf(err) == message.Denied:
		api.WriteProblem(w, http.StatusForbidden, err.Error())
	default:
		api.WriteProblem(w, http.StatusServiceUnavailable, err.Error())
	}
}

// ForSlaves returns a master's handler for the requests that its slaves have accepted on their HTTP
// ports. It needs no port of its own, and uses only the Log of the options.
func ForSlaves(ctx context.Context, subject operate.Subject, o Options) http.Handler {
	s := newSite(ctx, subject, &o)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isForMaster(r) {
			api.WriteProblem(w, http.StatusNotFound, "no such path")
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, api.MaxBodyBytes)
		s.serve(w, r)
	})
}
