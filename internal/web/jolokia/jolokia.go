// Package jolokia serves package mbean over Jolokia's HTTP protocol, so that monitoring tools
// and scripts that were written for ActiveMQ work unchanged. docs/reference/jolokia.md lists the
// differences.
package jolokia

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"hopwire/internal/manage/operate"
	"hopwire/internal/web/mbean"
)

// Prefix is the path of the handler.
const Prefix = "/api/jolokia"

// The limits of one HTTP request, beside mbean.MaxValues.
const (
	MaxBodyBytes = 4 << 20
	MaxBulk      = 5000 // Jolokia requests

	maxAttributes = 200 // named in one Jolokia request
)

type handler struct {
	beans  *mbean.Server
	policy Policy
}

// New returns the handler for Prefix and the paths below it.
func New(beans *mbean.Server, policy Policy) http.Handler { return &handler{beans, policy} }

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if r.URL.Query().Get("mimeType") == "text/plain" {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	if err := h.policy.clients.check(r, net.DefaultResolver.LookupNetIP); err != nil {
		refuse(w, err)
		return
	}
	requests, bulk, err := parse(w, r)
	if err != nil {
		refuse(w, err)
		return
	}
	v := view{h.beans.View(r.Context()), &h.policy}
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
		v.Begin(ctx)
		value, err := v.run(request)
		if !bulk && err != nil && mbean.FailureOf(err).Status == http.StatusBadRequest {
			w.WriteHeader(http.StatusBadRequest)
		}
		mbean.WriteJSON(out, response(request, value, err))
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

// refuse answers an HTTP request of which no Jolokia request runs.
func refuse(w http.ResponseWriter, err error) {
	w.WriteHeader(mbean.FailureOf(err).Status)
	_ = json.NewEncoder(w).Encode(response(nil, nil, err)) // the client may have gone
}

// parse reads the Jolokia requests of an HTTP request. A POST may have any path: Telegraf posts to
// /read.
func parse(w http.ResponseWriter, r *http.Request) (requests []*request, bulk bool, err error) {
	query := r.URL.Query()
	switch {
	case query.Has("callback"):
		return nil, false, mbean.BadRequest("JSONP is not served; leave out the parameter callback")
	case r.Method == http.MethodGet:
		one, err := parseGet(cmp.Or(query.Get("p"), strings.TrimPrefix(r.URL.Path, Prefix)), query)
		return []*request{one}, false, err
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", "GET, POST")
		return nil, false, withStatus(http.StatusMethodNotAllowed, mbean.BadRequest("use GET or POST"))
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBodyBytes))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, false, withStatus(http.StatusRequestEntityTooLarge,
			mbean.BadRequest("the body may have at most %d bytes", tooLarge.Limit))
	}
	if err != nil {
		return nil, false, mbean.BadRequest("the body cannot be read: %v", err)
	}
	return parsePost(body, query)
}

// response builds Jolokia's envelope. r is nil if the request could not be parsed.
func response(r *request, value any, err error) object {
	out := object{"value": value, "status": http.StatusOK, "timestamp": time.Now().Unix()}
	if err != nil {
		out = fieldsOf(err)
		out["status"] = mbean.FailureOf(err).Status
	}
	if r != nil && r.options.includeRequest {
		out["request"] = r
	}
	return out
}

// fieldsOf returns the keys that describe a failure in a response.
func fieldsOf(err error) object {
	f := mbean.FailureOf(err)
	return object{".error": true, "error_type": f.Class, "error": f.Text}
}

// withStatus returns err with another status.
func withStatus(status int, err error) error {
	f := *mbean.FailureOf(err)
	f.Status = status
	return &f
}
