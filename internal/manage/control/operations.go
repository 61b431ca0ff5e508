package control

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// maxRequestBytes limits the body of a request.
const maxRequestBytes = 4 << 20

// operations shortens the signatures of the routes.
type operations = operate.Operations

// routes are the operations that take their arguments from the query and answer with one value.
var routes = map[string]func(context.Context, operations, url.Values) (any, error){
	"GET /clients": func(ctx context.Context, ops operations, _ url.Values) (any, error) {
		return ops.Clients(ctx)
	},
	"GET /destinations": serveDestinations,
	"GET /durables": func(ctx context.Context, ops operations, _ url.Values) (any, error) {
		return ops.Durables(ctx)
	},
	"GET /jobs": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Jobs(ctx, q.Get("destination"))
	},
	"GET /explain": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Explain(ctx, q.Get("queue"), q.Get("message"))
	},
	"GET /dead-letters": serveDeadLetters,
	"GET /network": func(ctx context.Context, ops operations, _ url.Values) (any, error) {
		return ops.Map(ctx)
	},
	"GET /roster": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Roster(withPeerTimeout(ctx, q), false)
	},
	"GET /attention": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Attention(withPeerTimeout(ctx, q),
			operate.AttentionQuery{Local: q.Get("local") == "true", Fresh: true})
	},
	"GET /locate": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		if q.Get("count") == "true" {
			return ops.Count(withPeerTimeout(ctx, q), q.Get("destination"))
		}
		return ops.Locate(withPeerTimeout(ctx, q), q.Get("destination"), q.Get("message"))
	},
	"GET /trace": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Trace(ctx, operate.TraceQuery{MessageID: q.Get("messageId"),
			CorrelationID: q.Get("correlationId")})
	},
	"GET /peers": func(ctx context.Context, ops operations, _ url.Values) (any, error) {
		return ops.KnownPeers(ctx)
	},
	"POST /retire": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.RetirePeer(ctx, q.Get("name"))
	},
	"POST /tracing": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		oneIn, err := strconv.Atoi(q.Get("oneIn"))
		if err != nil {
			return nil, message.Errorf(message.IllegalState, "oneIn must be a whole number")
		}
		return struct{}{}, ops.SetTracing(ctx, oneIn)
	},
	"POST /decide": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return struct{}{}, ops.Decide(ctx, q.Get("xid"), q.Get("outcome") == outcomeCommit)
	},
	"POST /connector": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.ChangeConnector(ctx, q.Get("action"), q.Get("what"))
	},
	"POST /purge": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Purge(ctx, q.Get("queue"), q.Get("cutoff"))
	},
	"POST /remove": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Remove(ctx, q.Get("destination"), q.Get("cutoff"))
	},
	"POST /adopt-durable": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.AdoptDurable(ctx, q.Get("client"), q.Get("name"), q.Get("peer"))
	},
	"POST /remove-durable": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.RemoveDurable(ctx, q.Get("client"), q.Get("name"))
	},
	"POST /close": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return struct{}{}, ops.CloseConnection(ctx, q.Get("id"))
	},
	"POST /pause": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return struct{}{}, ops.Pause(ctx, q.Get("queue"), q.Get("paused") == "true")
	},
	"POST /members": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return struct{}{}, ops.ChangeMember(ctx, operate.MemberAction(q.Get("action")), q.Get("address"))
	},
	"POST /transfer": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return ops.Transfer(ctx, q.Get("address"))
	},
	"POST /remove-job": func(ctx context.Context, ops operations, q url.Values) (any, error) {
		return struct{}{}, ops.RemoveJob(ctx, q.Get("id"))
	},
}

// handleOperations serves operate.Operations.
func handleOperations(mux *http.ServeMux, subject operate.Subject) {
	handle := func(pattern string, f func(operations, http.ResponseWriter, *http.Request)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if ops, err := subject.Operations(); err != nil {
				reply(w, nil, err)
			} else {
				f(ops, w, r)
			}
		})
	}
	for pattern, route := range routes {
		handle(pattern, func(ops operations, w http.ResponseWriter, r *http.Request) {
			answer, err := route(r.Context(), ops, r.URL.Query())
			reply(w, answer, err)
		})
	}
	handle("POST /messages", serveApply)
	handle("POST "+strictPath, serveApply)
	handle("POST /backup", serveBackup)
	mux.HandleFunc("GET /history", func(w http.ResponseWriter, r *http.Request) {
		answer, err := askHistory(r.Context(), subject, r.URL.Query())
		reply(w, answer, err)
	})
}

// strictPath takes the requests with options that 0.9.0 lacks. At /messages, a broker of that
// release would ignore them, and so would really purge a queue in a dry run.
const strictPath = "/messages/strict"

// applyLine is one line of the response to POST /messages. The last line has End set.
type applyLine struct {
	operate.Applied
	End     bool     `json:"end,omitempty"`
	Failure *failure `json:"failure,omitempty"`
}

func serveApply(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
	var request operate.MessageRequest
	// Only after the whole body has been read does the server notice that its client has gone.
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	if err == nil {
		fields := json.NewDecoder(bytes.NewReader(body))
		fields.DisallowUnknownFields() // an option of a later release may restrict the action
		err = fields.Decode(&request)
	}
	if err != nil {
		reply(w, nil, message.Errorf(message.IllegalState, "invalid request: %w", err))
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	write := func(line applyLine) {
		// A client that has gone cancels the request's context.
		_ = json.NewEncoder(w).Encode(line)
		_ = http.NewResponseController(w).Flush()
	}
	result, err := ops.Apply(r.Context(), request,
		func(p operate.Applied) { write(applyLine{Applied: p}) })
	last := applyLine{End: true}
	if result != nil {
		last.Applied = *result
	}
	if err != nil {
		_, f := failureOf(err)
		last.Failure = &f
	}
	write(last)
}

// Clients implements operate.Operations.
func (c *Client) Clients(ctx context.Context) (*operate.Clients, error) {
	return get[operate.Clients](ctx, c, queryTimeout, "/clients", tooBusy)
}

// Jobs implements operate.Operations.
func (c *Client) Jobs(ctx context.Context, destination string) (manage.List[operate.Job], error) {
	path := "/jobs?" + url.Values{"destination": {destination}}.Encode()
	jobs, err := get[manage.List[operate.Job]](ctx, c, queryTimeout, path, tooBusy)
	if err != nil {
		return nil, err
	}
	return *jobs, nil
}

// CloseConnection implements operate.Operations.
func (c *Client) CloseConnection(ctx context.Context, id string) error {
	return c.post(ctx, "/close?"+url.Values{"id": {id}}.Encode())
}

// RemoveJob implements operate.Changes.
func (c *Client) RemoveJob(ctx context.Context, id string) error {
	return c.post(ctx, "/remove-job?"+url.Values{"id": {id}}.Encode())
}

// ChangeMember implements operate.Membership.
func (c *Client) ChangeMember(ctx context.Context, action operate.MemberAction, address string,
) error {
	q := url.Values{"action": {string(action)}, "address": {address}}
	return c.post(ctx, "/members?"+q.Encode())
}

// Transfer implements operate.Membership.
func (c *Client) Transfer(ctx context.Context, address string) (*operate.Successor, error) {
	q := url.Values{"address": {address}}
	return call[operate.Successor](ctx, c, http.MethodPost, "/transfer?"+q.Encode())
}

// Recover implements operate.Recoverer.
func (c *Client) Recover(ctx context.Context, founder string) error {
	return c.post(ctx, "/recover?"+url.Values{"founder": {founder}}.Encode())
}

// Pause implements operate.Operations.
func (c *Client) Pause(ctx context.Context, queue string, paused bool) error {
	q := url.Values{"queue": {queue}, "paused": {strconv.FormatBool(paused)}}
	return c.post(ctx, "/pause?"+q.Encode())
}

// Apply implements operate.Operations. It has no timeout of its own.
func (c *Client) Apply(ctx context.Context, r operate.MessageRequest,
	progress func(operate.Applied)) (*operate.Applied, error) {
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	path := "/messages"
	if r.DryRun || r.Consumed || r.Rate != 0 || r.Begin || r.Position != "" {
		path = strictPath
	}
	body, err := c.send(ctx, http.MethodPost, path, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var last operate.Applied
	for lines := json.NewDecoder(body); ; {
		var line applyLine
		switch err := lines.Decode(&line); {
		case err != nil && r.Position != "": // the count of one step would mislead
			return nil, message.Errorf(message.Unavailable, "broker %s stopped answering: %w", c.Name, err)
		case err != nil:
			return &last, message.Errorf(message.Unavailable, "broker %s stopped answering after at"+
				" least %d messages: %w", c.Name, last.Done, err)
		case line.Failure != nil:
			return &line.Applied, c.errorOf(*line.Failure)
		case line.End:
			return &line.Applied, nil
		}
		last = line.Applied
		if progress != nil {
			progress(last)
		}
	}
}
