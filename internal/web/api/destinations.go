package api

import (
	"context"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Paging selects one page of a list.
type Paging struct {
	Search string `query:"search" maxLength:"1000" doc:"A part of a name, in any case."`
	Offset int    `query:"offset" minimum:"0" maximum:"1000000000"`
	Limit  int    `query:"limit" minimum:"0" maximum:"1000000000" default:"100" doc:"0 is all."`
}

// DestinationsQuery selects destinations. It is exported so that huma sees its fields.
type DestinationsQuery struct {
	Paging
	Kinds      []string `query:"kind" enum:"queue,topic,temp-queue,temp-topic"`
	Filter     string   `query:"filter" enum:"empty,nonEmpty,noConsumer,unconsumed"`
	Advisories bool     `query:"advisories" doc:"Include the advisory topics."`
	Own        bool     `query:"own" doc:"Only those that this login may read or write."`
	Descending bool     `query:"descending"`

	Sort string `query:"sort" enum:"name,size,inFlight,consumers,producers,enqueued,dequeued,forwarded,memoryBytes,backlog,oldestMs,storedBytes,inPerSecond,outPerSecond"` //nolint:lll // a tag cannot be wrapped
}

func (q *DestinationsQuery) model() operate.DestinationQuery {
	out := operate.DestinationQuery{Search: q.Search, Filter: operate.Filter(q.Filter),
		Advisories: q.Advisories, Sort: operate.SortKey(q.Sort), Descending: q.Descending,
		Offset: q.Offset, Limit: q.Limit, Own: q.Own}
	for _, kind := range q.Kinds {
		out.Kinds = append(out.Kinds, operate.Kind(kind))
	}
	return out
}

type nameQuery struct {
	Name string `query:"name" required:"true"`
}

type explainQuery struct {
	Destination string `query:"destination" required:"true"`
	Message     string `query:"message" doc:"A JMSMessageID, to explain only that message."`
}

// Named names a destination or a network connector.
type Named struct {
	Name string `json:"name" minLength:"1" maxLength:"65535"`
}

// NamedWithCutoff names a destination whose messages an operator may have counted.
type NamedWithCutoff struct {
	Named
	Cutoff string `json:"cutoff,omitempty" doc:"From a query: spares the messages that arrive later."`
}

func (s *service) addDestinations() {
	query(s, route{"/destinations", "listDestinations", "One page of the queues and topics"},
		func(ctx context.Context, ops operations, q *DestinationsQuery,
		) (*operate.DestinationPage, error) {
			return ops.Destinations(ctx, q.model())
		})
	query(s, route{"/destination", "getDestination", "One queue or topic"},
		func(ctx context.Context, ops operations, q *nameQuery) (*operate.Destination, error) {
			return ops.Destination(ctx, q.Name)
		})
	query(s, route{"/explain", "explain", "Why the messages of a destination wait"},
		func(ctx context.Context, ops operations, q *explainQuery) (*manage.Explanation, error) {
			return ops.Explain(ctx, q.Destination, q.Message)
		})
	change(s, route{"/destinations/create", "createDestination", "Create a queue or topic"},
		func(ctx context.Context, ops operations, d Named) (Done, error) {
			return Done{}, ops.Create(ctx, d.Name)
		})
	change(s, route{"/destinations/delete", "deleteDestination", "Delete an unused destination"},
		func(ctx context.Context, ops operations, d NamedWithCutoff) (*manage.Removed, error) {
			return ops.Remove(ctx, d.Name, d.Cutoff)
		})
	change(s, route{"/destinations/purge", "purgeQueue", "Delete the waiting messages of a queue"},
		func(ctx context.Context, ops operations, d NamedWithCutoff) (*manage.Purged, error) {
			return ops.Purge(ctx, d.Name, d.Cutoff)
		})
	change(s, route{"/destinations/pause", "pauseQueue", "Stop the deliveries of a queue"},
		func(ctx context.Context, ops operations, d Named) (Done, error) {
			return Done{}, ops.Pause(ctx, d.Name, true)
		})
	change(s, route{"/destinations/resume", "resumeQueue", "Resume the deliveries of a queue"},
		func(ctx context.Context, ops operations, d Named) (Done, error) {
			return Done{}, ops.Pause(ctx, d.Name, false)
		})
}
