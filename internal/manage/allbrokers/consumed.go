package allbrokers

import (
	"context"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// openFor is openQueue for the messages that a request names.
func (n *Network) openFor(ctx context.Context, r *SearchRequest) (*queue, error) {
	q, err := n.openQueue(ctx, r.Queue, r.OnlyLocal)
	if err == nil && r.Consumed {
		err = q.turnToConsumed()
	}
	return q, err
}

// turnToConsumed makes the round one about the queue's consumed messages.
func (q *queue) turnToConsumed() error {
	notKept := message.Errorf(message.IllegalState, "%.300s keeps no consumed messages; that needs"+
		" keepConsumed in its policyEntry", q.name)
	q.isOfConsumed = true
	var keeping []answer[operate.Destination]
	var lacking []*broker // their clients may have consumed what is being looked for
	for _, a := range q.before {
		switch d := a.value; {
		case d.Kept == nil:
		case d.Kept.PeriodMs > 0:
			a.value = &operate.Destination{Cutoff: d.Kept.Cutoff, GetsDeadLetters: d.GetsDeadLetters}
			a.value.Size = d.Kept.Messages
			keeping = append(keeping, a)
		case d.Dequeued > d.Forwarded:
			lacking = append(lacking, a.broker)
		}
	}
	q.before = keeping
	if len(keeping)+len(q.unanswered) == 0 {
		return notKept
	}
	for _, b := range lacking {
		q.fail(b, notKept)
	}
	return nil
}

// shareRate divides the rate of a replay among the brokers, by how much each has to replay. They
// can then all begin at once. A broker that waited for its turn would meanwhile delete the messages
// whose time is over. It returns nil if there is nothing to divide.
func (q *queue) shareRate(ctx context.Context, brokers []*broker,
	requestFor func(*broker) operate.MessageRequest,
) map[*broker]float64 {
	if len(brokers) < 2 {
		return nil
	}
	counts := askAll(ctx, q.round, brokers, func(ctx context.Context, b *broker) (*operate.Applied,
		error,
	) {
		count := requestFor(b)
		count.DryRun = true
		return Post[operate.Applied](ctx, b, "/messages/apply", count)
	})
	var total int64
	for _, a := range counts {
		total += a.value.Done
	}
	rates := map[*broker]float64{}
	for _, a := range counts {
		share := float64(a.value.Done) / float64(max(total, 1))
		rates[a.broker] = max(share*requestFor(a.broker).Rate, operate.MinRate)
	}
	return rates
}

// places returns the requests that together find a message of a queue wherever it is. They follow
// its way: it waits, is a dead letter, or has been consumed. So a message that moves on meanwhile
// may be found twice, but is not missed.
func (n *Network) places(ctx context.Context, r SearchRequest) ([]SearchRequest, error) {
	if r.Consumed || r.Origin != "" || r.MaxSequences != nil || r.Cutoffs != nil || r.Entries != nil {
		return nil, message.Errorf(message.IllegalState, "a search anywhere cannot be combined with"+
			" consumed, origin, entries, cutoffs or maxSequences")
	}
	q, err := n.openQueue(ctx, r.Queue, r.OnlyLocal)
	if err != nil {
		return nil, err
	}
	r.Anywhere = false
	all, mayKeep := []SearchRequest{r}, false
	for _, a := range q.before {
		mayKeep = mayKeep || a.value.Kept == nil || a.value.Kept.PeriodMs > 0
		for _, name := range a.value.Policy.DeadLetterQueues {
			if !slices.ContainsFunc(all, func(x SearchRequest) bool { return x.Queue == name }) {
				dead := r
				dead.Queue = name
				dead.Origin = a.value.Name
				all = append(all, dead)
			}
		}
	}
	if mayKeep {
		r.Consumed = true
		all = append(all, r)
	}
	return all, nil
}

// eachPlace calls ask with each request of places, and returns the coverage of all. A dead letter
// queue need not exist.
func (n *Network) eachPlace(ctx context.Context, r SearchRequest,
	ask func(SearchRequest) (*Coverage, error),
) (all Coverage, err error) {
	places, err := n.places(ctx, r)
	if err != nil {
		return all, err
	}
	all.Complete = true
	for _, place := range places {
		switch coverage, err := ask(place); {
		case err == nil:
			all.Join(coverage)
		case place.Origin == "" || message.KindOf(err) != message.NotFound:
			return all, err
		}
	}
	return all, nil
}

// searchAnywhere is Search for a request with Anywhere. The result has no cutoffs and no groups.
func (n *Network) searchAnywhere(ctx context.Context, r SearchRequest,
	progress func(*SearchResult),
) (_ *SearchResult, err error) {
	result := &SearchResult{Anywhere: true}
	result.Coverage, err = n.eachPlace(ctx, r, func(place SearchRequest) (*Coverage, error) {
		place.Limit -= len(result.Items)
		found, err := n.Search(ctx, place, func(sofar *SearchResult) {
			sofar.addCounts(result)
			progress(sofar)
		})
		if err != nil {
			return nil, err
		}
		result.addCounts(found)
		for _, m := range found.Items {
			if place.Origin != "" {
				m.DeadLetterQueue = place.Queue
			}
			result.Items = append(result.Items, m)
		}
		return &found.Coverage, nil
	})
	return result, err
}

// exportAnywhere is Export for a request with Anywhere.
func (n *Network) exportAnywhere(ctx context.Context, r SearchRequest,
	write func(broker string, line []byte) error,
) (_ *Exported, err error) {
	result := &Exported{Anywhere: true}
	result.Coverage, err = n.eachPlace(ctx, r, func(place SearchRequest) (*Coverage, error) {
		part, err := n.Export(ctx, place, write)
		if err != nil {
			return nil, err
		}
		result.Total += part.Total
		result.Repeated += part.Repeated
		for _, share := range part.Brokers {
			i := slices.IndexFunc(result.Brokers, func(x Share) bool { return x.From == share.From })
			if i < 0 {
				result.Brokers = append(result.Brokers, share)
			} else {
				result.Brokers[i].Total += share.Total
			}
		}
		return &part.Coverage, nil
	})
	return result, err
}

// Scope repeats the parameters of a request in its answer. 0.10.0 refuses an answer without them.
type Scope struct {
	Consumed bool `json:"consumed,omitempty"`
	Anywhere bool `json:"anywhere,omitempty"`
}
