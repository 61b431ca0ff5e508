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

// handleOperations serves operate.Operations.
func handleOperations(mux *http.ServeMux, subject operate.Subject) {
	handle := func(pattern string, f func(operate.Operations, http.ResponseWriter, *http.Request)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if ops, err := subject.Operations(); err != nil {
				reply(w, nil, err)
			} else {
				f(ops, w, r)
			}
		})
	}
	handle("GET /clients", func(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
		clients, err := ops.Clients(r.Context())
		reply(w, clients, err)
	})
	handle("GET /jobs", func(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
		jobs, err := ops.Jobs(r.Context(), r.URL.Query().Get("destination"))
		reply(w, jobs, err)
	})
	handle("POST /close", func(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
		reply(w, struct{}{}, ops.CloseConnection(r.Context(), r.URL.Query().Get("id")))
	})
	handle("POST /pause", func(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		reply(w, struct{}{}, ops.Pause(r.Context(), q.Get("queue"), q.Get("paused") == "true"))
	})
	handle("POST /remove-job", func(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
		reply(w, struct{}{}, ops.RemoveJob(r.Context(), r.URL.Query().Get("id")))
	})
	handle("POST /messages", serveApply)
	handle("POST /backup", serveBackup)
}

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
		err = json.Unmarshal(body, &request)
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
	_, err := call[struct{}](ctx, c, http.MethodPost, "/close?"+url.Values{"id": {id}}.Encode())
	return err
}

// RemoveJob implements operate.Changes.
func (c *Client) RemoveJob(ctx context.Context, id string) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/remove-job?"+url.Values{"id": {id}}.Encode())
	return err
}

// Pause implements operate.Operations.
func (c *Client) Pause(ctx context.Context, queue string, paused bool) error {
	q := url.Values{"queue": {queue}, "paused": {strconv.FormatBool(paused)}}
	_, err := call[struct{}](ctx, c, http.MethodPost, "/pause?"+q.Encode())
	return err
}

// Apply implements operate.Operations. It has no timeout of its own.
func (c *Client) Apply(ctx context.Context, r operate.MessageRequest,
	progress func(operate.Applied)) (*operate.Applied, error) {
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	body, err := c.send(ctx, http.MethodPost, "/messages", bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var last operate.Applied
	for lines := json.NewDecoder(body); ; {
		var line applyLine
		switch err := lines.Decode(&line); {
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
