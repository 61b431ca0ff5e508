package api

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// AtPrefix is the path below which the API of each other broker is served, as AtPrefix/NAME/ROUTE.
const AtPrefix = Prefix + "/at"

// forwardedTypes are the only contents that are passed back. A page or a script of another broker
// would run with this broker's origin.
var forwardedTypes = []string{"application/json", "application/problem+json",
	"application/openapi+json", jsonLines, eventStream}

// isForwardable reports whether a route, without its first slash, may be passed on. No route has
// other characters, so none can leave the API or reach a third broker.
func isForwardable(route string) bool {
	first, _, _ := strings.Cut(route, "/")
	isPlain := strings.Trim(route, "abcdefghijklmnopqrstuvwxyz0123456789-/") == ""
	return isPlain && first != "" && first != "at" && first != "all"
}

// forward answers a request below AtPrefix with the response of the broker that it names.
func forward(w http.ResponseWriter, r *http.Request) {
	escapedName, route, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), AtPrefix+"/"), "/")
	name, err := url.PathUnescape(escapedName)
	if err != nil || !isForwardable(route) {
		WriteProblem(w, http.StatusNotFound,
			"write "+AtPrefix+"/BROKER/ROUTE, with a route of one broker")
		return
	}
	var body []byte // nil makes it a GET
	switch r.Method {
	case http.MethodGet:
	case http.MethodPost:
		if body, err = io.ReadAll(r.Body); err != nil {
			WriteProblem(w, http.StatusBadRequest, "the body cannot be read: "+err.Error())
			return
		}
	default:
		WriteProblem(w, http.StatusMethodNotAllowed, "use GET or POST")
		return
	}
	response, err := networkOf(r.Context()).Forward(r.Context(), name,
		"/"+route+"?"+r.URL.Query().Encode(), body, r.Header.Get("Accept"))
	if err != nil {
		WriteProblem(w, problemOf(err).GetStatus(), err.Error())
		return
	}
	defer response.Body.Close()
	contentType, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type")) // or else ""
	if !slices.Contains(forwardedTypes, contentType) {
		WriteProblem(w, http.StatusBadGateway, "broker "+name+" has not answered with JSON")
		return
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Accel-Buffering", "no")
	if contentType == jsonLines {
		w.Header().Set("Content-Disposition", "attachment")
	}
	w.WriteHeader(response.StatusCode)
	copyAsItComes(w, response.Body)
}

func copyAsItComes(w http.ResponseWriter, from io.Reader) {
	for buffer := make([]byte, 32<<10); ; {
		_ = http.NewResponseController(w).Flush() // a failure ends the request's context
		n, err := from.Read(buffer)
		_, _ = w.Write(buffer[:n])
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			panic(http.ErrAbortHandler) // the client must not take a part for the whole
		}
	}
}
