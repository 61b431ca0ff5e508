package api

import (
	"context"
	"net/http"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hopwire/internal/manage/operate"
)

// maxWatchTime ends a stream of messages, so that its reader has to pass the login again.
const maxWatchTime = 5 * time.Minute

// BodySize is how much of each body a response has. It is exported so that huma sees its field.
type BodySize struct {
	BodyBytes int `query:"bodyBytes" minimum:"0" maximum:"33554432" default:"1024"`
}

type durableMessagesQuery struct {
	ClientID string `query:"clientId" required:"true"`
	Name     string `query:"name" required:"true"`
	Selector string `query:"selector"`
	Offset   int64  `query:"offset" minimum:"0"`
	Limit    int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	BodySize
}

type retainedQuery struct {
	Topic string `query:"topic" required:"true" doc:"Written topic://NAME."`
	BodySize
}

type scheduledQuery struct {
	ID string `query:"id" required:"true" doc:"The id of a job."`
	BodySize
}

type watchQuery struct {
	Destination string `query:"destination" required:"true" doc:"A name, a wildcard or a list."`
	Selector    string `query:"selector"`
	BodyBytes   int    `query:"bodyBytes" minimum:"0" maximum:"65536" default:"1024"`
}

// addContents adds the messages that are in no queue.
func (s *service) addContents() {
	type page = operate.MessagePage
	query(s, route{"/messages/durable", "browseDurable", "One page of a durable subscription"},
		func(ctx context.Context, ops operations, q *durableMessagesQuery) (*page, error) {
			return ops.Browse(ctx, operate.BrowseRequest{ClientID: q.ClientID, Subscription: q.Name,
				Selector: q.Selector, Offset: q.Offset, Limit: q.Limit, BodyBytes: q.BodyBytes})
		})
	query(s, route{"/messages/retained", "retained", "A topic's retained message, if it has one"},
		func(ctx context.Context, ops operations, q *retainedQuery) (*page, error) {
			return ops.Browse(ctx, operate.BrowseRequest{RetainedOf: q.Topic, Limit: 1,
				BodyBytes: q.BodyBytes})
		})
	query(s, route{"/messages/scheduled", "scheduled", "The message of a job, if that exists"},
		func(ctx context.Context, ops operations, q *scheduledQuery) (*page, error) {
			return ops.Browse(ctx, operate.BrowseRequest{Job: q.ID, Limit: 1, BodyBytes: q.BodyBytes})
		})

	op := route{"/messages/watch", "watch", "New messages as they pass"}.operation(http.MethodGet)
	op.Description = "It consumes nothing, and shows at most 100 messages a second. It ends after" +
		" five minutes."
	op.Responses = s.eventResponses("`traffic`, a Traffic, at once and then when messages arrive;" +
		" last `done`, or `error`, an ErrorModel.")
	op.Responses["200"].Content[eventStream].Schema = s.schema(reflect.TypeFor[operate.Traffic]())
	huma.Register(s.api, op, s.watch)
}

func (s *service) watch(ctx context.Context, q *watchQuery) (*huma.StreamResponse, error) {
	ops, err := s.subject.Operations()
	if err != nil {
		return nil, problemOf(err)
	}
	request := operate.WatchRequest{Destination: q.Destination, Selector: q.Selector,
		BodyBytes: q.BodyBytes}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		limited, cancel := context.WithTimeout(ctx, maxWatchTime)
		defer cancel()
		send := openStream(c)
		err := ops.Watch(limited, request, func(t *operate.Traffic) { send(frame("traffic", t)) })
		switch {
		case ctx.Err() != nil: // the reader has gone, or the server closes
		case limited.Err() != nil:
			send(frame("done", Done{}))
		default:
			send(frame("error", problemOf(err)))
		}
	}}, nil
}
