package api

import (
	"context"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// backlogPeerTimeout leaves a second for the rest of the request, because KEDA gives up after 3 s
// (the default of KEDA_HTTP_DEFAULT_TIMEOUT).
const backlogPeerTimeout = 2 * time.Second

type backlogQuery struct {
	Queue string `query:"queue" required:"true" doc:"The name of one queue."`
}

// Backlog is the size of a queue in a whole network, for a scaler.
type Backlog struct {
	Queue    string `json:"queue"`
	Messages int64  `json:"messages" doc:"Includes those that are delivered and not acknowledged."`
	// Unanswered has the brokers whose messages are not counted.
	Unanswered manage.List[operate.Unanswered] `json:"unanswered"`
}

func getBacklog(ctx context.Context, ops operations, q *backlogQuery) (*Backlog, error) {
	name, _ := message.ParseDestination(q.Queue, message.Queue) // Count refuses options
	if name.Kind != message.Queue || name.IsPattern() {
		// The answer would always be 0, and no worker would ever start.
		return nil, message.Errorf(message.IllegalState, "%.200q is not the name of one queue", q.Queue)
	}
	b := &Backlog{Queue: name.String()}
	l, err := ops.Count(operate.WithPeerTimeout(ctx, backlogPeerTimeout), q.Queue)
	switch {
	case err == nil:
	case message.KindOf(err) == message.NotFound:
		return b, nil // the first send creates the queue, and a scaler takes an error for a fault
	default:
		return nil, err
	}
	b.Unanswered = l.Unanswered
	for _, at := range l.Brokers {
		b.Messages += at.Size
		if at.SizeUnknown {
			b.Unanswered = append(b.Unanswered,
				operate.Unanswered{Broker: at.Broker, Why: "it does not report the sizes of its queues"})
		}
	}
	return b, nil
}
