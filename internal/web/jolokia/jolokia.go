// Package jolokia serves ActiveMQ's MBeans over Jolokia's HTTP protocol, so that monitoring tools
// and scripts that were written for ActiveMQ work unchanged. docs/reference/jolokia.md lists the
// differences.
//
// There is no registry of MBeans. Each HTTP request has a view, which finds the families of MBeans
// that a name can match and builds their members from the management model. A class is a table of
// attributes and operations over such a snapshot.
//
// The package checks no login: the model refuses changes in a context of manage.ReadOnly.
package jolokia

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/internal/manage/operate"
)

// Prefix is the path of the handler.
const Prefix = "/api/jolokia"

// The limits of one HTTP request.
const (
	MaxBodyBytes = 4 << 20
	MaxBulk      = 5000      // Jolokia requests
	MaxValues    = 1_000_000 // MBeans that are examined and values that are read, together

	maxAttributes = 200 // named in one Jolokia request
)

// Options configure the handler.
type Options struct {
	// Log gets the changes that the model does not log itself. nil discards them.
	Log *slog.Logger
}

type handler struct {
	subject  operate.Subject
	log      *slog.Logger
	process  *process
	identity atomic.Pointer[identity]
}

// New returns the handler for Prefix and the paths below it.
func New(subject operate.Subject, o Options) http.Handler {
	return &handler{subject: subject, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)),
		process: &process{}}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if r.URL.Query().Get("mimeType") == "text/plain" {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	requests, bulk, err := parse(w, r)
	if err != nil {
		w.WriteHeader(failureOf(err).status)
		_ = json.NewEncoder(w).Encode(response(nil, nil, err)) // the client may have gone
		return
	}
	v := &view{handler: h, nowMs: time.Now().UnixMilli()}
	v.ops, _ = h.subject.Operations() // a slave has none, and only a Broker MBean
	out := operate.NewJSONWriter(w)
	if bulk {
		out.Raw("[")
	}
	// Each response is written before the next request runs, so only one is in memory.
	for i, request := range requests {
		if i > 0 {
			out.Raw(",")
		}
		ctx, written := context.WithCancel(r.Context()) // browsed messages count until it ends
		v.ctx = ctx
		value, err := v.run(request)
		if !bulk && err != nil && failureOf(err).status == http.StatusBadRequest {
			w.WriteHeader(http.StatusBadRequest)
		}
		writeValue(out, response(request, value, err))
		out.Raw("\n")
		err = out.Flush()
		written()
		if err != nil {
			return
		}
	}
	if bulk {
		out.Raw("]")
		_ = out.Flush() // the client may have gone
	}
}

// parse reads the Jolokia requests of an HTTP request. A POST may have any path: Telegraf posts to
// /read.
func parse(w http.ResponseWriter, r *http.Request) (requests []*request, bulk bool, err error) {
	query := r.URL.Query()
	switch {
	case query.Has("callback"):
		return nil, false, badRequest("JSONP is not served; leave out the parameter callback")
	case r.Method == http.MethodGet:
		one, err := parseGet(cmp.Or(query.Get("p"), strings.TrimPrefix(r.URL.Path, Prefix)), query)
		return []*request{one}, false, err
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", "GET, POST")
		return nil, false, withStatus(http.StatusMethodNotAllowed, badRequest("use GET or POST"))
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBodyBytes))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, false, withStatus(http.StatusRequestEntityTooLarge,
			badRequest("the body may have at most %d bytes", tooLarge.Limit))
	}
	if err != nil {
		return nil, false, badRequest("the body cannot be read: %v", err)
	}
	return parsePost(body, query)
}

// response builds Jolokia's envelope. r is nil if the request could not be parsed.
func response(r *request, value any, err error) object {
	out := object{"value": value, "status": http.StatusOK, "timestamp": time.Now().Unix()}
	if err != nil {
		f := failureOf(err)
		out = f.fields()
		out["status"] = f.status
	}
	if r != nil && r.options.includeRequest {
		out["request"] = r
	}
	return out
}
