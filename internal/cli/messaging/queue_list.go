package messaging

import (
	"context"
	"errors"
	"slices"
	"time"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/openwire"
)

// Limits for listing the queues of a broker.
const (
	advisoriesTime = time.Second
	// maxQueues is the longest list. Beyond it the list counts as unknown.
	maxQueues = 30_000
)

// queueList is the list of a broker's queues.
type queueList struct {
	names []string
	known bool // names is complete
}

// listQueues lists a broker's queues without creating any, as browsing would. A new consumer of the
// queue advisories receives one for each existing queue. A new consumer of the connection
// advisories receives at least its own, which marks the end: with dispatchAsync off, both ActiveMQ
// and Hopwire send them in order.
func listQueues(ctx context.Context, conn *client.Conn) (queueList, error) {
	var none queueList
	session, err := conn.Session(ctx, client.DupsOKAck)
	if err != nil {
		return none, err
	}
	listen := func(a client.Advisory) (*client.Consumer, error) {
		topic := a.Topic()
		topic.PhysicalName += "?consumer.dispatchAsync=false"
		return session.Consumer(ctx, topic)
	}
	list, err := listen(client.AdvisoryQueue)
	var end *client.Consumer
	if err == nil {
		end, err = listen(client.AdvisoryConnection)
	}
	var refused *client.BrokerError
	switch {
	case errors.As(err, &refused): // its user may not read advisories
		return none, session.Close(ctx)
	case err != nil:
		return none, err
	}
	bound, cancel := context.WithTimeout(ctx, advisoriesTime)
	defer cancel()
	if _, err := end.Receive(bound); err != nil {
		if ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded) {
			return none, session.Close(ctx) // its advisorySupport is off
		}
		return none, err
	}
	out := queueList{known: true}
	for len(out.names) < maxQueues {
		m, err := list.ReceiveNoWait(ctx)
		if err != nil {
			return none, err
		}
		if m == nil {
			return out, session.Close(ctx)
		}
		if info, ok := m.Structure().(*openwire.DestinationInfo); ok && info.Destination != nil {
			out.names = append(out.names, info.Destination.PhysicalName)
		}
	}
	return none, session.Close(ctx)
}

// isMissing reports whether it is certain that no queue matches a name or pattern.
func (q queueList) isMissing(d *client.Destination) bool {
	if !q.known || d.Type != openwire.TypeQueue {
		return false
	}
	pattern, _ := message.ParseDestination(d.PhysicalName, message.Queue)
	return !slices.ContainsFunc(q.names, func(name string) bool {
		return name == d.PhysicalName ||
			policy.Matches(pattern, message.Destination{Kind: message.Queue, Name: name})
	})
}
