package allbrokers

import (
	"cmp"
	"context"
	"slices"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// maxParallel limits the brokers that one request asks at a time.
const maxParallel = 32

// round is the state of one request to all brokers.
type round struct {
	brokers    []*broker // by name; one that fails is removed
	unanswered []operate.Unanswered
	linked     []string // see Coverage.Linked
	// refusal is the first error that is about the request, and not about reaching a broker.
	refusal error
}

func (r *round) fail(b *broker, err error) {
	kind := message.KindOf(err)
	// Another broker's denial may be about the login, and then only makes the result incomplete.
	isDenied := kind == message.Denied && b.isLocal
	isInvalid := kind == message.IllegalState || kind == message.InvalidSelector
	if r.refusal == nil && (isInvalid || isDenied) {
		r.refusal = err
	}
	r.brokers = slices.DeleteFunc(slices.Clone(r.brokers), func(x *broker) bool { return x == b })
	r.unanswered = append(r.unanswered, operate.Unanswered{Broker: b.name, Why: err.Error()})
}

func (r *round) coverage() Coverage {
	slices.SortStableFunc(r.unanswered,
		func(x, y operate.Unanswered) int { return cmp.Compare(x.Broker, y.Broker) })
	return Coverage{Complete: len(r.unanswered) == 0, Unanswered: r.unanswered, Linked: r.linked}
}

// errNone returns the error of a request that has succeeded on no broker. It returns nil if an
// incomplete result says more, because the missing brokers may have the object.
func (r *round) errNone(object string) error {
	if r.refusal != nil || len(r.unanswered) > 0 {
		return r.refusal
	}
	if len(r.linked) > 0 {
		return message.Errorf(message.NotFound, "no broker of this cluster has %.300s; the linked %s"+
			" must be asked separately", object, operate.SomeNames(r.linked))
	}
	return message.Errorf(message.NotFound, "no broker of the network has %.300s", object)
}

// answer is the answer of one broker.
type answer[T any] struct {
	broker *broker
	value  *T
}

// askAll asks some brokers in parallel, and returns their answers in the same order. It leaves out
// the brokers that lack the object of the request, and records those that fail.
func askAll[T any](ctx context.Context, r *round, brokers []*broker,
	ask func(context.Context, *broker) (*T, error),
) (answers []answer[T]) {
	values, errs := make([]*T, len(brokers)), make([]error, len(brokers))
	inParallel(ctx, len(brokers), func(ctx context.Context, i int) {
		values[i], errs[i] = ask(ctx, brokers[i])
	})
	for i, b := range brokers {
		if values[i] != nil { // an action that has failed may still have done a part
			answers = append(answers, answer[T]{b, values[i]})
		}
		if errs[i] != nil && message.KindOf(errs[i]) != message.NotFound {
			r.fail(b, errs[i])
		}
	}
	return answers
}

// partsOf returns the values of answers, each with the name of its broker.
func partsOf[T any, P part[T]](answers []answer[T]) (parts manage.List[T]) {
	for _, a := range answers {
		P(a.value).setBroker(a.broker.name)
		parts = append(parts, *a.value)
	}
	return parts
}

// inParallel calls f with 0 to n-1, and waits for all calls.
func inParallel(ctx context.Context, n int, f func(ctx context.Context, i int)) {
	next := make(chan int, n)
	for i := range n {
		next <- i
	}
	close(next)
	// The group has a context of its own, so that it also runs the calls after ctx has ended.
	workers := rungroup.New(context.Background())
	defer workers.Stop()
	for range min(n, maxParallel) {
		workers.Go("request to a broker", func(context.Context) error {
			for i := range next {
				f(ctx, i)
			}
			return nil
		})
	}
	_ = workers.Wait() // the workers return no error
}

// Brokers lists the brokers that an operator can manage.
type Brokers struct {
	Coverage
	Brokers manage.List[Reached] `json:"brokers"`
}

// Reached is a broker that answers, and accepts the operator's login.
type Reached struct {
	From
	Local bool `json:"local"` // it is the one that has asked the others
}

// Brokers asks each broker whether it answers.
func (n *Network) Brokers(ctx context.Context) (*Brokers, error) {
	r, err := n.find(ctx, false, "")
	if err != nil {
		return nil, err
	}
	answers := askAll(ctx, r, r.brokers, func(ctx context.Context, b *broker) (*Reached, error) {
		if err := b.ping(ctx); err != nil {
			return nil, err
		}
		return &Reached{Local: b.isLocal}, nil
	})
	return &Brokers{Coverage: r.coverage(), Brokers: partsOf(answers)}, nil
}
