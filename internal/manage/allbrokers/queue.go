package allbrokers

import (
	"context"
	"net/url"
	"slices"

	"hopwire/internal/manage/operate"
)

// queue is a round about one destination.
type queue struct {
	*round
	name string
	// before has the destination's state before the request, on each broker that has it.
	before       []answer[operate.Destination]
	isOfConsumed bool // see turnToConsumed
}

// openQueue finds the brokers that have a destination. It fails if there is certainly none.
func (n *Network) openQueue(ctx context.Context, name string, onlyLocal bool) (*queue, error) {
	r, err := n.find(ctx, onlyLocal, "")
	if err != nil {
		return nil, err
	}
	q := &queue{round: r, name: name}
	if q.before = q.states(ctx); len(q.before) == 0 {
		return q, r.errNone(name)
	}
	return q, nil
}

func (q *queue) states(ctx context.Context) []answer[operate.Destination] {
	return askAll(ctx, q.round, q.brokers,
		func(ctx context.Context, b *broker) (*operate.Destination, error) {
			return Get[operate.Destination](ctx, b, "/destination", url.Values{"name": {q.name}})
		})
}

// holders returns the brokers that have the destination, and have not failed.
func (q *queue) holders() (brokers []*broker) {
	for _, a := range q.before {
		if slices.Contains(q.brokers, a.broker) {
			brokers = append(brokers, a.broker)
		}
	}
	return brokers
}

// finish returns the coverage of a request that has read or changed the queue's messages.
//
// A broker handles the messages that it has when its part begins. So a message can only be missed,
// or be handled twice, if a broker has received it over a bridge since the states before were read.
// That broker need not have had the queue then.
func (q *queue) finish(ctx context.Context) Coverage {
	isAlone := len(q.brokers)+len(q.unanswered) == 1
	if isAlone || q.isOfConsumed { // a consumed message crosses no bridge
		return q.coverage()
	}
	received := map[*broker]int64{}
	for _, a := range q.before {
		received[a.broker] = a.value.Received
	}
	var crossed int64
	for _, a := range q.states(ctx) {
		if now := a.value.Received; now >= received[a.broker] {
			crossed += now - received[a.broker]
		} else {
			crossed += max(now, 1) // it has restarted, and its count is lost
		}
	}
	c := q.coverage()
	c.Crossed = crossed
	c.Complete = c.Complete && crossed == 0
	return c
}

// received returns the Applied.Received of the states before the request.
func (q *queue) received() (n int64) {
	if q.isOfConsumed {
		return 0
	}
	for _, a := range q.before {
		n += a.value.Received
	}
	return n
}

// cutoffs returns those of the states before the request.
func (q *queue) cutoffs() (all PerBroker) {
	for _, a := range q.before {
		all = all.With(a.value.Cutoff, a.broker.name)
	}
	return all
}
