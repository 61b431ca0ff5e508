// Package api serves the management model as JSON below /api/v1, with an OpenAPI document and
// server-sent events. The bodies are the types of packages manage and operate. Errors are problem
// documents (RFC 9457). Logins are the job of package web.
package api

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/klauspost/compress/gzhttp"

	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// Prefix is the path below which the API is served.
const Prefix = allbrokers.Prefix

// MaxBodyBytes limits the body of a request.
const MaxBodyBytes = 8 << 20

// An empty list of the model is [], never null.
func init() { huma.DefaultArrayNullable = false }

// operations shortens the signatures of the handlers.
type operations = operate.Operations

// service holds the state of one broker's API.
type service struct {
	subject operate.Subject
	api     huma.API
	sampler *sampler
}

// New returns the API of a broker.
func New(subject operate.Subject) http.Handler {
	mux := http.NewServeMux()
	s := &service{subject: subject, api: humago.NewWithPrefix(mux, Prefix, config())}
	s.sampler = s.newSampler(context.Background())
	s.addStatus()
	s.addDestinations()
	s.addMessages()
	s.addClients()
	s.addNetwork()
	s.addMembers()
	s.addHistory()
	s.addAccess()
	s.addStream()
	s.addAll()
	s.addPart()
	mux.HandleFunc("GET "+Prefix+"/openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/openapi+json")
		_ = json.NewEncoder(w).Encode(s.api.OpenAPI()) // a failure means that the client has gone
	})
	routes := compressingBridges(withProblems(mux))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !s.checkAddressee(w, r):
		case strings.HasPrefix(r.URL.Path, AtPrefix+"/"):
			forward(w, r)
		default:
			routes.ServeHTTP(w, r)
		}
	})
}

// compressingBridges compresses the responses that list every bridge, which on a hub are large and
// repetitive. The others are left alone: they can have message bodies beside text from the request,
// and the size of a compressed response would say how alike the two are.
func compressingBridges(plain http.Handler) http.Handler {
	compressed := gzhttp.GzipHandler(plain)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case Prefix + "/overview", Prefix + "/network", Prefix + "/stream":
			compressed.ServeHTTP(w, r)
		default:
			plain.ServeHTTP(w, r)
		}
	})
}

func config() huma.Config {
	format := huma.Format{Marshal: marshal, Unmarshal: json.Unmarshal}
	return huma.Config{
		OpenAPI: &huma.OpenAPI{
			Info: &huma.Info{Title: "Hopwire management API", Version: "1",
				Description: "A destination is written NAME, queue://NAME or topic://NAME. A POST needs" +
					" the admin role, or for one destination the role hopwire-operator and a permission." +
					" The routes below /all are about all brokers of the network, and" +
					" /at/BROKER/ROUTE is any other route on one of them."},
			Components: &huma.Components{
				Schemas: huma.NewMapRegistry("#/components/schemas/", schemaName),
				SecuritySchemes: map[string]*huma.SecurityScheme{
					"basic":  {Type: "http", Scheme: "basic"},
					"bearer": {Type: "http", Scheme: "bearer", BearerFormat: "JWT"}},
			},
			Security: []map[string][]string{{"basic": {}}, {"bearer": {}}, {}},
			Servers:  []*huma.Server{{URL: Prefix}},
		},
		Formats:      map[string]huma.Format{"application/json": format, "json": format},
		Transformers: []huma.Transformer{mergeDetails},
	}
}

// schemaName keeps the types apart that have the same name in different packages.
func schemaName(t reflect.Type, hint string) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == reflect.TypeFor[operate.Destination]() {
		return "DestinationDetail"
	}
	if t.PkgPath() == reflect.TypeFor[allbrokers.Coverage]().PkgPath() {
		return "All" + huma.DefaultSchemaNamer(t, hint)
	}
	return huma.DefaultSchemaNamer(t, hint)
}

// body is a request or response that has nothing but a body.
type body[T any] struct{ Body T }

// Done is the result of a change that has nothing to report.
type Done struct{}

// route names an operation: its path below Prefix, its operationId and its summary.
type route struct{ path, id, summary string }

func (r route) operation(method string) huma.Operation {
	return huma.Operation{Method: method, Path: r.path, OperationID: r.id, Summary: r.summary,
		MaxBodyBytes: MaxBodyBytes, BodyReadTimeout: -1} // the server has its own timeout
}

// register adds an operation whose result is the body of the response.
func register[I, O any](s *service, method string, r route,
	f func(context.Context, *I) (O, error)) {
	huma.Register(s.api, r.operation(method), func(ctx context.Context, in *I) (*body[O], error) {
		out, err := f(ctx, in)
		if err != nil {
			return nil, problemOf(err)
		}
		return &body[O]{out}, nil
	})
}

// query adds a GET that needs a broker that has started. I has the query parameters.
func query[I, O any](s *service, r route, f func(context.Context, operations, *I) (O, error)) {
	register(s, http.MethodGet, r, func(ctx context.Context, in *I) (out O, err error) {
		ops, err := s.subject.Operations()
		if err != nil {
			return out, err
		}
		return f(ctx, ops, in)
	})
}

// change adds a POST that needs a broker that has started. I is the request's body.
func change[I, O any](s *service, r route, f func(context.Context, operations, I) (O, error)) {
	register(s, http.MethodPost, r, func(ctx context.Context, in *body[I]) (out O, err error) {
		ops, err := s.subject.Operations()
		if err != nil {
			return out, err
		}
		return f(ctx, ops, in.Body)
	})
}
