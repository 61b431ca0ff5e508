package operate

import (
	"context"
	"net"

	"hopwire/internal/manage"
)

// Queries are the requests that change nothing.
type Queries interface {
	// Overview returns the state of the broker without its long lists.
	Overview(ctx context.Context) (*Overview, error)
	// Destinations returns one page of the queues and topics.
	Destinations(ctx context.Context, q DestinationQuery) (*DestinationPage, error)
	// Destination returns one queue, or a topic given as topic://NAME.
	Destination(ctx context.Context, name string) (*Destination, error)
	// Durables lists the durable subscriptions.
	Durables(ctx context.Context) (manage.List[manage.Subscription], error)
	// Browse returns one page of a queue's messages, including those in flight. It waits for
	// memory, which the page holds until ctx ends.
	Browse(ctx context.Context, r BrowseRequest) (*MessagePage, error)
	// Events returns the remembered events whose sequence is above after, oldest first.
	Events(after int64) manage.List[Event]
}

// Changes are the requests that change a broker. Like those of manage.Subject, they are logged with
// manage.Operator, and fail with an error of kind Denied in a context of manage.ReadOnly.
type Changes interface {
	// Create adds a queue, or a topic given as topic://NAME, unless it exists.
	Create(ctx context.Context, destination string) error
	// Send sends a message, and returns its id when the broker has confirmed it.
	Send(ctx context.Context, r SendRequest) (string, error)
	// RemoveJob durably deletes the scheduled message with that scheduledJobId.
	RemoveJob(ctx context.Context, id string) error
	// RemoveJobs durably deletes the scheduled messages that are due from fromMs to toMs since 1970,
	// and counts them.
	RemoveJobs(ctx context.Context, fromMs, toMs int64) (int64, error)
	// Dial opens an OpenWire connection to the broker within the process.
	Dial(ctx context.Context) (net.Conn, error)
}
