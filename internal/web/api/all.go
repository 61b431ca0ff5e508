package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
)

// AllPrefix is the path of the routes that are about all brokers of the network.
const AllPrefix = Prefix + "/all"

// network shortens the signatures of the handlers.
type network = *allbrokers.Network

type networkKey struct{}

// WithNetwork records how a request below AllPrefix or AtPrefix reaches the other brokers.
func WithNetwork(ctx context.Context, n *allbrokers.Network) context.Context {
	return context.WithValue(ctx, networkKey{}, n)
}

func networkOf(ctx context.Context) network {
	n, _ := ctx.Value(networkKey{}).(network)
	return n
}

// queryAll adds a GET about all brokers. It also works on a slave.
func queryAll[I, O any](s *service, r route, f func(context.Context, network, *I) (O, error)) {
	register(s, http.MethodGet, r,
		func(ctx context.Context, in *I) (O, error) { return f(ctx, networkOf(ctx), in) })
}

// changeAll is queryAll for a POST.
func changeAll[I, O any](s *service, r route, f func(context.Context, network, I) (O, error)) {
	register(s, http.MethodPost, r,
		func(ctx context.Context, in *body[I]) (O, error) { return f(ctx, networkOf(ctx), in.Body) })
}

type allDestinationsQuery struct {
	DestinationsQuery
	Match string `query:"match" maxLength:"1000" doc:"A name, a wildcard or a list."`
}

func (s *service) addAll() {
	queryAll(s, route{"/all/brokers", "listAllBrokers", "The brokers that this login can manage"},
		func(ctx context.Context, n network, _ *struct{}) (*allbrokers.Brokers, error) {
			return n.Brokers(ctx)
		})
	queryAll(s, route{"/all/destinations", "listAllDestinations",
		"One page of the queues and topics of all brokers, with one item for each name"},
		func(ctx context.Context, n network, q *allDestinationsQuery,
		) (*allbrokers.DestinationPage, error) {
			return n.Destinations(ctx, q.model(), q.Match)
		})
	queryAll(s, route{"/all/destination", "getAllDestination", "One queue or topic on all brokers"},
		func(ctx context.Context, n network, q *nameQuery) (*allbrokers.OneDestination, error) {
			return n.Destination(ctx, q.Name)
		})
	s.addAllLists()
	s.addAllChanges()
	s.addAllMessages()
}

// listQuery adds the paging and the order to the parameters that only one list has.
func (p *Paging) listQuery(parameters url.Values, sort string, descending bool,
) allbrokers.ListQuery {
	parameters.Set("search", p.Search)
	if sort != "" {
		parameters.Set("sort", sort)
	}
	if descending {
		parameters.Set("descending", "true")
	}
	return allbrokers.ListQuery{Parameters: parameters, Offset: p.Offset, Limit: p.Limit,
		Sort: operate.SortKey(sort), Descending: descending}
}

func (q *ClientsQuery) parameters() url.Values {
	return url.Values{"destination": {q.Destination}, "clientId": {q.ClientID}}
}

func (s *service) addAllLists() {
	queryAll(s, route{"/all/connections", "listAllConnections", "The connections of all brokers"},
		func(ctx context.Context, n network, q *connectionsQuery,
		) (*allbrokers.Page[allbrokers.Connection], error) {
			return n.Connections(ctx, q.listQuery(url.Values{}, q.Sort, q.Descending))
		})
	queryAll(s, route{"/all/consumers", "listAllConsumers", "The consumers of all brokers"},
		func(ctx context.Context, n network, q *consumersQuery,
		) (*allbrokers.Page[allbrokers.Consumer], error) {
			parameters := q.parameters()
			if q.Backlogs {
				parameters.Set("backlogs", "true")
			}
			return n.Consumers(ctx, q.listQuery(parameters, "", false), q.Backlogs)
		})
	queryAll(s, route{"/all/producers", "listAllProducers", "The producers of all brokers"},
		func(ctx context.Context, n network, q *ClientsQuery,
		) (*allbrokers.Page[allbrokers.Producer], error) {
			return n.Producers(ctx, q.listQuery(q.parameters(), "", false))
		})
	queryAll(s, route{"/all/durables", "listAllDurables", "The durable subscriptions of all brokers"},
		func(ctx context.Context, n network, q *durablesQuery,
		) (*allbrokers.Page[allbrokers.Durable], error) {
			parameters := url.Values{"destination": {q.Destination}}
			return n.Durables(ctx, q.listQuery(parameters, q.Sort, q.Descending))
		})
	queryAll(s, route{"/all/namesakes", "listAllNamesakes",
		"The durable subscriptions that exist on several brokers; this reads their messages"},
		func(ctx context.Context, n network, q *ClientsQuery) (*allbrokers.NamesakePage, error) {
			parameters := url.Values{"destination": {q.Destination}}
			return n.Namesakes(ctx, q.ClientID, q.listQuery(parameters, "", false))
		})
	queryAll(s, route{"/all/jobs", "listAllJobs",
		"The first 10,000 scheduled messages of each broker"},
		func(ctx context.Context, n network, q *destinationQuery,
		) (*allbrokers.Page[allbrokers.Job], error) {
			return n.Jobs(ctx, q.listQuery(url.Values{"destination": {q.Destination}}, "", false))
		})
}

func (s *service) addAllChanges() {
	type changed = allbrokers.Changed
	changeAll(s, route{"/all/destinations/purge", "purgeAllQueue", "Purge a queue on all brokers"},
		func(ctx context.Context, n network, d allbrokers.Counted) (*allbrokers.Purged, error) {
			return n.Purge(ctx, d)
		})
	changeAll(s, route{"/all/destinations/delete", "deleteAllDestination",
		"Delete an unused destination on all brokers"},
		func(ctx context.Context, n network, d allbrokers.Counted) (*allbrokers.Removed, error) {
			return n.Remove(ctx, d)
		})
	changeAll(s, route{"/all/destinations/pause", "pauseAllQueue",
		"Pause a queue on all brokers, and create it where it is missing"},
		func(ctx context.Context, n network, d Named) (*changed, error) {
			return n.Pause(ctx, d.Name, true)
		})
	changeAll(s, route{"/all/destinations/resume", "resumeAllQueue", "Resume a queue on all brokers"},
		func(ctx context.Context, n network, d Named) (*changed, error) {
			return n.Pause(ctx, d.Name, false)
		})
	changeAll(s, route{"/all/durables/delete", "deleteAllDurable",
		"Delete a durable subscription on some brokers, if its namesakes have consumed its messages"},
		func(ctx context.Context, n network, r allbrokers.NamesakeRemoval,
		) (*allbrokers.RemovedNamesakes, error) {
			return n.RemoveNamesakes(ctx, r)
		})
	changeAll(s, route{"/all/jobs/delete", "deleteAllJob",
		"Delete a scheduled message on whichever broker has it"},
		func(ctx context.Context, n network, j Identified) (*changed, error) {
			return n.RemoveJob(ctx, j.ID)
		})
	changeAll(s, route{"/all/connections/close", "closeAllConnection",
		"Close a client's connection on whichever broker has it"},
		func(ctx context.Context, n network, c Identified) (*changed, error) {
			return n.CloseConnection(ctx, c.ID)
		})
}

type allBrowseQuery struct {
	Queue     string `query:"queue" required:"true"`
	Consumed  bool   `query:"consumed" doc:"The consumed messages that the queue keeps."`
	Selector  string `query:"selector"`
	ID        string `query:"id" doc:"A JMSMessageID."`
	Offset    int64  `query:"offset" minimum:"0" doc:"With a selector, at most 1,000 less the limit."`
	Limit     int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	BodyBytes int    `query:"bodyBytes" minimum:"0" maximum:"65536" default:"1024"`
}

// AllMessageQuery selects messages on all brokers. It is exported so that huma sees its fields.
type AllMessageQuery struct {
	MessageQuery
	MaxSequences []string `query:"maxSequences,explode" doc:"From the result of a search. Repeatable."`
	Cutoffs      []string `query:"cutoffs,explode" doc:"From a query of all brokers. Repeatable."`
	Local        bool     `query:"local" doc:"Leave out the other brokers."`
	Anywhere     bool     `query:"anywhere" doc:"Waiting, dead and consumed messages of the queue."`
}

func (q *AllMessageQuery) ofAll(limit int) allbrokers.SearchRequest {
	r := allbrokers.SearchRequest{SearchRequest: q.request(limit), OnlyLocal: q.Local,
		Anywhere: q.Anywhere}
	if len(q.MaxSequences) > 0 {
		r.MaxSequences = q.MaxSequences
	}
	if len(q.Cutoffs) > 0 {
		r.Cutoffs = q.Cutoffs
	}
	return r
}

type allSearchQuery struct {
	Accept string `header:"Accept"`
	AllMessageQuery
	Limit int `query:"limit" minimum:"0" maximum:"1000" default:"100"`
}

type allExportQuery struct {
	AllMessageQuery
	Parts bool `query:"parts" doc:"Add lines with hopwireBroker, and a last one with hopwireResult."`
	// StopAfter is for hopwire browse --limit only; see allbrokers.ReadExport.
	StopAfter uint64 `query:"stopAfter" hidden:"true"`
}

type allApplyRequest struct {
	Accept string `header:"Accept"`
	Body   allbrokers.MessageRequest
}

func (s *service) addAllMessages() {
	queryAll(s, route{"/all/messages", "browseAll", "One page of a queue, broker after broker"},
		func(ctx context.Context, n network, q *allBrowseQuery) (*allbrokers.MessagePage, error) {
			return n.Browse(ctx, operate.BrowseRequest{Queue: q.Queue, Selector: q.Selector, ID: q.ID,
				Offset: q.Offset, Limit: q.Limit, BodyBytes: q.BodyBytes, Consumed: q.Consumed})
		})

	op := route{"/all/messages/search", "searchAll", "Search a queue on all brokers"}.
		operation(http.MethodGet)
	op.Responses = s.eventResponses("`progress` and then `done`, each an AllSearchResult, or" +
		" `error`, an ErrorModel.")
	op.Responses["200"].Content["application/json"] = &huma.MediaType{
		Schema: s.schema(reflect.TypeFor[allbrokers.SearchResult]())}
	huma.Register(s.api, op, func(ctx context.Context, q *allSearchQuery,
	) (*huma.StreamResponse, error) {
		return withProgress(s, q.Accept,
			func(progress func(*allbrokers.SearchResult)) (*allbrokers.SearchResult, error) {
				return networkOf(ctx).Search(ctx, q.ofAll(q.Limit), progress)
			})
	})

	op = route{"/all/messages/apply", "applyAll", "Delete, move, copy or retry on all brokers"}.
		operation(http.MethodPost)
	op.Responses = s.eventResponses("`progress`, an Applied, and then `done`, an AllApplied, or" +
		" `error`, an ErrorModel.")
	op.Responses["200"].Content["application/json"] = &huma.MediaType{
		Schema: s.schema(reflect.TypeFor[allbrokers.Applied]())}
	huma.Register(s.api, op, func(ctx context.Context, r *allApplyRequest,
	) (*huma.StreamResponse, error) {
		return withProgress(s, r.Accept,
			func(progress func(*operate.Applied)) (*allbrokers.Applied, error) {
				return networkOf(ctx).Apply(ctx, r.Body, progress)
			})
	})

	op = route{"/all/messages/export", "exportAll", "Download messages of all brokers"}.
		operation(http.MethodGet)
	op.Responses = map[string]*huma.Response{"200": {
		Description: "One line for each message. If some may be missing, the last line has an error.",
		Content:     map[string]*huma.MediaType{jsonLines: {Schema: &huma.Schema{Type: "string"}}}}}
	huma.Register(s.api, op, func(ctx context.Context, q *allExportQuery,
	) (*huma.StreamResponse, error) {
		return &huma.StreamResponse{Body: func(c huma.Context) {
			_, w := humago.Unwrap(c)
			exportAll(ctx, q, w)
		}}, nil
	})
}

// withProgress answers with the result of run, or with events if the client accepts those.
func withProgress[T, P any](s *service, accept string, run func(progress func(*P)) (*T, error),
) (*huma.StreamResponse, error) {
	if !strings.Contains(accept, eventStream) {
		result, err := run(func(*P) {})
		if err != nil {
			return nil, problemOf(err)
		}
		return s.jsonResponse(result), nil
	}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		send := openStream(c)
		result, err := run(func(sofar *P) { send(frame("progress", sofar)) })
		if err != nil {
			send(frame("error", problemOf(err)))
			return
		}
		send(frame("done", result))
	}}, nil
}

var errStopped = errors.New("the export has ended at the requested number of messages")

func exportAll(ctx context.Context, q *allExportQuery, w http.ResponseWriter) {
	w.Header().Set("Content-Type", jsonLines)
	w.Header().Set("Content-Disposition", "attachment")
	out := &watchedWriter{Writer: w}
	current, written := "", uint64(0)
	result, err := networkOf(ctx).Export(ctx, q.ofAll(0), func(broker string, line []byte) error {
		if q.Parts && broker != current {
			current = broker
			_ = json.NewEncoder(out).Encode(allbrokers.Mark{Broker: broker}) // the next write fails too
		}
		_, err := out.Write(line)
		written++
		if err == nil && written == q.StopAfter {
			return errStopped
		}
		return err
	})
	// The writes below fail only if the client has gone.
	switch {
	case err != nil && !out.written:
		w.Header().Del("Content-Disposition")
		WriteProblem(w, problemOf(err).GetStatus(), err.Error())
	case err != nil:
		_ = export.WriteFailure(w, err)
	case q.Parts:
		_ = json.NewEncoder(w).Encode(allbrokers.Mark{Result: result})
	case !result.Complete:
		_ = export.WriteFailure(w, result.Err())
	}
}
