package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hopwire/internal/domain/message"
)

// statuses are the HTTP statuses of the model's errors. Any other kind is a 500.
var statuses = map[message.ErrorKind]int{
	message.NotFound:           http.StatusNotFound,
	message.NoTempDestination:  http.StatusNotFound,
	message.Denied:             http.StatusForbidden,
	message.Limit:              http.StatusConflict,
	message.Duplicate:          http.StatusConflict,
	message.IllegalState:       http.StatusConflict,
	message.InvalidClientID:    http.StatusUnprocessableEntity,
	message.InvalidDestination: http.StatusUnprocessableEntity,
	message.InvalidSelector:    http.StatusUnprocessableEntity,
	message.Unavailable:        http.StatusServiceUnavailable,
}

func problemOf(err error) huma.StatusError {
	status, known := statuses[message.KindOf(err)]
	switch {
	case known:
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		status = http.StatusServiceUnavailable
	default:
		status = http.StatusInternalServerError
	}
	return huma.NewError(status, err.Error())
}

// WriteProblem answers with a problem document. detail is the line to show to a user.
func WriteProblem(w http.ResponseWriter, status int, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(huma.NewError(status, detail)) // fails if the client has gone
}

// maxDetails limits the mistakes that are reported for one request.
const maxDetails = 5

// tooLarge matches the error of Go's decoder for a number that the schema has let through.
var tooLarge = regexp.MustCompile(`^json: cannot unmarshal number .* field \w*\.(\S+) of type`)

// mergeDetails puts the mistakes of an invalid request into its problem's detail. It drops the
// values, which would repeat the whole request with any password in it.
func mergeDetails(_ huma.Context, _ string, v any) (any, error) {
	p, is := v.(*huma.ErrorModel)
	if !is || len(p.Errors) == 0 {
		return v, nil
	}
	p.Errors = p.Errors[:min(len(p.Errors), maxDetails)]
	var lines []string
	for _, e := range p.Errors {
		e.Value = nil
		if match := tooLarge.FindStringSubmatch(e.Message); match != nil {
			e.Location = "body." + match[1]
			e.Message = "the number is too large"
		}
		lines = append(lines, fmt.Sprintf("%.100s: %.300s", e.Location, e.Message))
	}
	p.Detail = strings.Join(lines, "; ")
	return p, nil
}

// withProblems answers unknown paths and methods with problem documents.
func withProblems(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := mux.Handler(r); pattern != "" {
			mux.ServeHTTP(w, r)
			return
		}
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if _, pattern := mux.Handler(&http.Request{Method: method, URL: r.URL}); pattern != "" {
				w.Header().Set("Allow", method)
				WriteProblem(w, http.StatusMethodNotAllowed, "use "+method+" for this path")
				return
			}
		}
		WriteProblem(w, http.StatusNotFound, "no such path; "+Prefix+"/openapi.json lists them")
	})
}
