package allbrokers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// named is the request of a change to one destination.
type named struct {
	Name   string `json:"name"`
	Cutoff string `json:"cutoff,omitempty"`
}

// Counted is the request of a change to a destination whose messages an operator may have counted.
type Counted struct {
	Name string `json:"name" minLength:"1" maxLength:"65535"`
	// Cutoffs, from a query, leaves out the other brokers, and the messages that have arrived since.
	Cutoffs PerBroker `json:"cutoffs,omitempty"`
}

// openForChange is openQueue for an operator whose role on this broker must allow changes. Each
// broker then checks the role and the permissions for itself.
func (n *Network) openForChange(ctx context.Context, name string) (*queue, error) {
	if err := manage.MayAct(ctx); err != nil {
		return nil, err
	}
	return n.openQueue(ctx, name, false)
}

// Changed is the result of a change that has nothing to report but its brokers.
type Changed struct {
	Coverage
	Brokers manage.List[From] `json:"brokers"`
}

// Pause stops or resumes the deliveries of a queue. To pause it, it creates the queue on the
// brokers that lack it, because they would otherwise deliver the messages that reach them later.
func (n *Network) Pause(ctx context.Context, name string, paused bool) (*Changed, error) {
	q, err := n.openForChange(ctx, name)
	if err != nil {
		return nil, err
	}
	holders := q.holders()
	brokers, path := holders, "/destinations/resume"
	if paused {
		path = "/destinations/pause"
	}
	if paused && len(holders) > 0 && q.before[0].value.Kind == operate.Queue {
		brokers = q.brokers
	}
	answers := askAll(ctx, q.round, brokers, func(ctx context.Context, b *broker) (*From, error) {
		if !slices.Contains(holders, b) {
			if _, err := Post[struct{}](ctx, b, "/destinations/create", named{Name: name}); err != nil {
				return nil, err
			}
		}
		changed, err := Post[From](ctx, b, path, named{Name: name})
		if paused && message.KindOf(err) == message.NotFound {
			err = message.Errorf(message.Unavailable, "the queue was deleted meanwhile; try again")
		}
		return changed, err
	})
	if len(answers) == 0 && q.refusal != nil {
		return nil, q.refusal
	}
	return &Changed{Coverage: q.coverage(), Brokers: partsOf(answers)}, nil
}

// RemoveJob deletes a scheduled message on whichever broker has it.
func (n *Network) RemoveJob(ctx context.Context, id string) (*Changed, error) {
	return n.changeOwner(ctx, "/jobs/delete", id, "a scheduled message with the job id "+id,
		func(ctx context.Context, b *broker) error {
			// A broker without a scheduler would refuse the deletion, although it merely lacks the job.
			self, err := b.identify(ctx, pingTimeout)
			if err == nil && self.Counts.Scheduled == 0 {
				return message.Errorf(message.NotFound, "it has no scheduled messages")
			}
			return err
		})
}

// CloseConnection closes a client's connection on whichever broker has it.
func (n *Network) CloseConnection(ctx context.Context, id string) (*Changed, error) {
	return n.changeOwner(ctx, "/connections/close", id, "a connection "+id,
		func(context.Context, *broker) error { return nil })
}

// changeOwner sends a change with an id to each broker for which check returns nil.
func (n *Network) changeOwner(ctx context.Context, path, id, object string,
	check func(context.Context, *broker) error,
) (*Changed, error) {
	if err := manage.MayAct(ctx); err != nil {
		return nil, err
	}
	r, err := n.find(ctx, false, "")
	if err != nil {
		return nil, err
	}
	answers := askAll(ctx, r, r.brokers, func(ctx context.Context, b *broker) (*From, error) {
		if err := check(ctx, b); err != nil {
			return nil, err
		}
		return Post[From](ctx, b, path, map[string]string{"id": id})
	})
	if err := r.errNone(object); err != nil && len(answers) == 0 {
		return nil, err
	}
	return &Changed{Coverage: r.coverage(), Brokers: partsOf(answers)}, nil
}

// Purged is the result of purging a queue on all brokers.
type Purged struct {
	Coverage
	manage.Purged
	Brokers manage.List[PurgedPart] `json:"brokers"`
}

// PurgedPart is one broker's part of Purged.
type PurgedPart struct {
	From
	manage.Purged
}

// Purge deletes the waiting messages of a queue.
func (n *Network) Purge(ctx context.Context, r Counted) (*Purged, error) {
	q, err := n.openForChange(ctx, r.Name)
	if err != nil {
		return nil, err
	}
	parts, err := changeHolders[PurgedPart](ctx, q, r.Cutoffs, "/destinations/purge")
	if err != nil {
		return nil, err
	}
	result := &Purged{Coverage: q.finish(ctx), Brokers: parts}
	for _, p := range parts {
		result.Dropped += p.Dropped
		result.InFlight += p.InFlight
		result.Transacted += p.Transacted
		result.InDoubt += p.InDoubt
		result.Parked += p.Parked
		result.Scheduled += p.Scheduled
	}
	return result, nil
}

// Removed is the result of deleting a destination on all brokers.
type Removed struct {
	Coverage
	manage.Removed
	Brokers manage.List[RemovedPart] `json:"brokers"`
}

// RemovedPart is one broker's part of Removed.
type RemovedPart struct {
	From
	manage.Removed
}

// Remove deletes a destination on the brokers where it is not in use.
func (n *Network) Remove(ctx context.Context, r Counted) (*Removed, error) {
	q, err := n.openForChange(ctx, r.Name)
	if err != nil {
		return nil, err
	}
	parts, err := changeHolders[RemovedPart](ctx, q, r.Cutoffs, "/destinations/delete")
	if err != nil {
		return nil, err
	}
	result := &Removed{Coverage: q.coverage(), Brokers: parts}
	var remarks []string
	for _, p := range parts {
		result.Dropped += p.Dropped
		result.InDoubt += p.InDoubt
		if p.Remark != "" {
			remarks = append(remarks, "on "+p.Broker+", "+p.Remark)
		}
	}
	result.Remark = strings.Join(remarks, "; ")
	return result, nil
}

func changeHolders[T any, P part[T]](ctx context.Context, q *queue, cutoffs PerBroker, path string,
) (manage.List[T], error) {
	selected, err := parseSelection(false, nil, cutoffs, nil)
	if err != nil {
		return nil, err
	}
	holders := selected.among(q.holders())
	answers := askAll(ctx, q.round, holders, func(ctx context.Context, b *broker) (*T, error) {
		return Post[T](ctx, b, path, named{q.name, selected.cutoffs.one(b)})
	})
	if len(answers) == 0 && q.refusal != nil {
		return nil, q.refusal
	}
	return partsOf[T, P](answers), nil
}

// MessageRequest is an action on the messages of a queue on all brokers. Its Limit and its Rate
// are for all brokers together, which then act in the order of their names.
type MessageRequest struct {
	operate.MessageRequest
	// MaxSequences, from a SearchResult, leaves out the messages that have arrived since that search.
	MaxSequences PerBroker `json:"maxSequences,omitempty"`
	// Cutoffs is as in Counted. The Entries name their brokers in the same way.
	Cutoffs PerBroker `json:"cutoffs,omitempty"`
	// Positions, from an earlier result, asks for the next step of an action that has begun.
	Positions PerBroker `json:"positions,omitempty"`
}

// Applied is the result of a MessageRequest.
type Applied struct {
	Coverage
	operate.Applied
	Brokers manage.List[AppliedPart] `json:"brokers"`
	// Positions has those of the brokers that have further steps. Interrupted has those of the brokers
	// that have failed, to continue with later.
	Positions   PerBroker `json:"positions,omitempty"`
	Interrupted PerBroker `json:"interrupted,omitempty"`
	// Received counts the queue's messages that the brokers had received over bridges before the
	// request. If it differs between two steps, messages have crossed in between.
	Received int64 `json:"received,omitempty"`
}

// AppliedPart is one broker's part of Applied. If that broker has failed, it has done at least
// this.
type AppliedPart struct {
	From
	operate.Applied
}

// Apply deletes, moves, copies or retries messages. Each message stays on its broker. Meanwhile it
// calls progress with the sums so far.
func (n *Network) Apply(ctx context.Context, request MessageRequest,
	progress func(*operate.Applied),
) (*Applied, error) {
	selected, err := parseSelection(
		request.MaxSequence != 0 || request.Cutoff != "" || request.Position != "",
		request.MaxSequences, request.Cutoffs, request.Entries)
	if err != nil {
		return nil, err
	}
	q, err := n.openForChange(ctx, request.Queue)
	if err == nil && request.Consumed {
		err = q.turnToConsumed()
	}
	if err != nil {
		return nil, err
	}
	if (request.Rate > 0 || request.Consumed) && selected.cutoffs == nil && request.Positions == nil {
		// By its turn, a broker may have received or consumed messages from the other brokers' turns.
		selected.cutoffs, _ = q.cutoffs().parse("cutoffs") // they are well formed
	}
	sums := newTally((*operate.Applied).Add, progress)
	requestFor := func(b *broker) operate.MessageRequest {
		own := request.MessageRequest
		own.MaxSequence = selected.maxSequence(b)
		own.Shown = operate.Shown{Entries: selected.entries.all(b), Cutoff: selected.cutoffs.one(b)}
		return own
	}
	if request.Positions != nil {
		return q.step(ctx, &request, requestFor, sums)
	}
	isPaced := request.Rate > 0 && !request.Begin
	var rates map[*broker]float64
	if request.Consumed && isPaced && request.Limit == 0 && !request.DryRun {
		rates = q.shareRate(ctx, selected.among(q.holders()), requestFor)
	}
	applyOn := func(ctx context.Context, b *broker) (*AppliedPart, error) {
		own := requestFor(b)
		own.Rate = cmp.Or(rates[b], own.Rate)
		return applyOn(ctx, b, own, sums)
	}
	result := &Applied{Received: q.received()}
	holders := selected.among(q.holders())
	atOnce := max(len(holders), 1)
	hasLimit := request.Limit > 0
	if hasLimit || (isPaced && rates == nil) {
		atOnce = 1
	}
	for brokers := range slices.Chunk(holders, atOnce) {
		failures := len(q.unanswered)
		for _, p := range partsOf(askAll(ctx, q.round, brokers, applyOn)) {
			result.Brokers = append(result.Brokers, p)
			result.Add(&p.Applied)
			request.Limit -= min(p.Done+p.Remaining, request.Limit)
			if p.Position != "" {
				result.Positions = result.Positions.With(p.Position, p.Broker)
			}
		}
		// After a failure it is unknown how much of the limit is left.
		if hasLimit && (request.Limit == 0 || len(q.unanswered) > failures) {
			break
		}
	}
	// Begin has changed nothing, so the caller can still ask all brokers to act without steps.
	lacksSteps := request.Begin && errors.Is(q.refusal, operate.ErrUnknownOption)
	if lacksSteps || (len(result.Brokers) == 0 && q.refusal != nil) {
		return nil, q.refusal
	}
	result.Coverage = q.coverage()
	if !hasLimit || request.Limit > 0 { // a limit that is reached has missed nothing
		result.Coverage = q.finish(ctx)
	}
	return result, nil
}

func applyOn(ctx context.Context, b *broker, request operate.MessageRequest,
	sums *tally[operate.Applied],
) (*AppliedPart, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	var latest *AppliedPart
	done, err := Follow[AppliedPart](ctx, b, "/messages/apply", body, func(sofar *AppliedPart) {
		if sofar.Position != "" || (sofar.Examined > 0 && !request.Begin && request.Position == "") {
			latest = sofar
		}
		sums.update(b, &sofar.Applied)
	})
	if err != nil {
		return latest, err
	}
	sums.update(b, &done.Applied)
	return done, nil
}

// tally adds up the progress of several brokers.
type tally[T any] struct {
	add    func(sum, part *T)
	report func(sum *T)

	mu     sync.Mutex
	latest map[*broker]*T
}

func newTally[T any](add func(sum, part *T), report func(sum *T)) *tally[T] {
	return &tally[T]{add: add, report: report, latest: map[*broker]*T{}}
}

func (t *tally[T]) update(b *broker, sofar *T) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latest[b] = sofar
	sum := new(T)
	for _, part := range t.latest {
		t.add(sum, part)
	}
	t.report(sum)
}
