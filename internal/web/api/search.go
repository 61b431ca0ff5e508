package api

import (
	"context"
	"io"
	"net/http"
	"reflect"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
)

// MessageQuery selects messages of a queue. It is exported so that huma sees its fields.
type MessageQuery struct {
	Queue       string   `query:"queue" required:"true"`
	Consumed    bool     `query:"consumed" doc:"The consumed messages that the queue keeps."`
	Selector    string   `query:"selector"`
	IDs         []string `query:"id,explode" doc:"A JMSMessageID. Repeatable."`
	Grep        string   `query:"grep" doc:"A text that the body must contain."`
	IgnoreCase  bool     `query:"ignoreCase"`
	Group       string   `query:"group" doc:"The id of a group of dead letters."`
	Origin      string   `query:"origin" maxLength:"65535" doc:"Of a dead letter."`
	MaxSequence int64    `query:"maxSequence" minimum:"0" doc:"From the result of a search."`
	Entries     []string `query:"entry,explode" doc:"The entry of a message. Repeatable."`
	Cutoff      string   `query:"cutoff" doc:"From a query: leaves out later messages."`
}

func (q *MessageQuery) request(limit int) operate.SearchRequest {
	return operate.SearchRequest{Queue: q.Queue, Selector: q.Selector, IDs: q.IDs, Limit: limit,
		Consumed: q.Consumed, Entries: q.Entries, Cutoff: q.Cutoff,
		Grep: q.Grep, IgnoreCase: q.IgnoreCase, Group: q.Group,
		Origin: q.Origin, MaxSequence: q.MaxSequence}
}

type searchQuery struct {
	Accept string `header:"Accept"`
	MessageQuery
	Limit int `query:"limit" minimum:"0" maximum:"1000" default:"100"`
}

const jsonLines = "application/x-ndjson"

func (s *service) addSearch() {
	op := route{"/messages/search", "search", "Search a queue's bodies, and group its dead letters"}.
		operation(http.MethodGet)
	op.Description = "It reads the whole queue. Closing the connection stops it."
	op.Responses = s.eventResponses("`progress` and then `done`, each a SearchResult, or `error`, an" +
		" ErrorModel.")
	op.Responses["200"].Content["application/json"] = &huma.MediaType{
		Schema: s.schema(reflect.TypeFor[operate.SearchResult]())}
	huma.Register(s.api, op, s.search)

	op = route{"/messages/export", "export", "Download messages"}.operation(http.MethodGet)
	op.Responses = map[string]*huma.Response{"200": {
		Description: "One line for each message, as hopwire browse --json prints it.",
		Content:     map[string]*huma.MediaType{jsonLines: {Schema: &huma.Schema{Type: "string"}}}}}
	huma.Register(s.api, op, s.export)
}

func (s *service) search(ctx context.Context, q *searchQuery) (*huma.StreamResponse, error) {
	ops, err := s.subject.Operations()
	if err != nil {
		return nil, problemOf(err)
	}
	return withProgress(s, q.Accept,
		func(progress func(*operate.SearchResult)) (*operate.SearchResult, error) {
			return ops.Search(ctx, q.request(q.Limit), progress)
		})
}

func (s *service) export(ctx context.Context, q *MessageQuery) (*huma.StreamResponse, error) {
	ops, err := s.subject.Operations()
	if err != nil {
		return nil, problemOf(err)
	}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		_, w := humago.Unwrap(c)
		w.Header().Set("Content-Type", jsonLines)
		w.Header().Set("Content-Disposition", "attachment")
		out := &watchedWriter{Writer: w}
		switch err := ops.Export(ctx, q.request(0), out); {
		case err == nil:
		case out.written:
			_ = export.WriteFailure(w, err) // the client may have gone
		default:
			w.Header().Del("Content-Disposition")
			WriteProblem(w, problemOf(err).GetStatus(), err.Error())
		}
	}}, nil
}

// watchedWriter records whether a response has begun, after which its status cannot change.
type watchedWriter struct {
	io.Writer
	written bool
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	w.written = true
	return w.Writer.Write(p)
}
