package api

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

type browseQuery struct {
	Queue     string `query:"queue" required:"true"`
	Consumed  bool   `query:"consumed" doc:"The consumed messages that the queue keeps."`
	Selector  string `query:"selector"`
	ID        string `query:"id" doc:"A JMSMessageID."`
	Entry     string `query:"entry" doc:"The entry of a message."`
	Offset    int64  `query:"offset" minimum:"0"`
	Limit     int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	BodyBytes int    `query:"bodyBytes" minimum:"0" maximum:"33554432" default:"1024"`
}

// Identified is the id of a message, a connection or a scheduled job.
type Identified struct {
	ID string `json:"id" minLength:"1" maxLength:"65535"`
}

// Sent is the result of sending a file.
type Sent struct {
	Count int `json:"count"`
}

type applyRequest struct {
	Accept string `header:"Accept"`
	Body   operate.MessageRequest
}

func (s *service) addMessages() {
	query(s, route{"/messages", "browse", "One page of a queue's messages"},
		func(ctx context.Context, ops operations, q *browseQuery) (*operate.MessagePage, error) {
			return ops.Browse(ctx, operate.BrowseRequest{Queue: q.Queue, Selector: q.Selector, ID: q.ID,
				Entry: q.Entry, Offset: q.Offset, Limit: q.Limit, BodyBytes: q.BodyBytes,
				Consumed: q.Consumed})
		})
	change(s, route{"/messages/send", "send", "Send a text message"},
		func(ctx context.Context, ops operations, r operate.SendRequest) (Identified, error) {
			id, err := ops.Send(ctx, r)
			return Identified{id}, err
		})
	change(s, route{"/messages/send-file", "sendFile", "Send the messages of an export"},
		func(ctx context.Context, ops operations, r operate.SendFileRequest) (Sent, error) {
			n, err := ops.SendFile(ctx, r)
			return Sent{n}, err
		})
	op := route{"/messages/apply", "apply", "Delete, move, copy or retry messages"}.
		operation(http.MethodPost)
	op.Description = "The action is delete, move, copy or retry. Closing the connection stops it."
	op.Responses = s.eventResponses("`progress` and then `done`, each an Applied, or `error`, an" +
		" ErrorModel.")
	op.Responses["200"].Content["application/json"] = &huma.MediaType{
		Schema: s.schema(reflect.TypeFor[operate.Applied]())}
	huma.Register(s.api, op, s.apply)
	s.addSearch()
	s.addContents()
}

func (s *service) apply(ctx context.Context, r *applyRequest) (*huma.StreamResponse, error) {
	ops, err := s.subject.Operations()
	if err == nil {
		err = manage.MayAct(ctx) // a stream could no longer report it by its status
	}
	if err != nil {
		return nil, problemOf(err)
	}
	if !strings.Contains(r.Accept, eventStream) {
		result, err := ops.Apply(ctx, r.Body, nil)
		if err != nil {
			return nil, problemOf(err)
		}
		return s.jsonResponse(result), nil
	}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		send := openStream(c)
		result, err := ops.Apply(ctx, r.Body, func(p operate.Applied) { send(frame("progress", p)) })
		if err == nil {
			send(frame("done", result))
			return
		}
		if result != nil {
			send(frame("progress", result))
		}
		send(frame("error", problemOf(err)))
	}}, nil
}

// jsonResponse is the plain response of an operation that can also send events.
func (s *service) jsonResponse(result any) *huma.StreamResponse {
	return &huma.StreamResponse{Body: func(c huma.Context) {
		c.SetHeader("Content-Type", "application/json")
		_ = s.api.Marshal(c.BodyWriter(), "application/json", result) // the client may have gone
	}}
}
