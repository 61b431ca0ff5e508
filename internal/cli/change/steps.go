package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// lastStepTime is how long Ctrl-C waits for the running step, which would otherwise be repeated.
const lastStepTime = 3 * time.Second

// askFunc sends a request with Begin or with Positions to the brokers of a command. A result that
// comes with an error has the positions with which to continue.
type askFunc func(ctx context.Context, r allbrokers.MessageRequest, progress func(*operate.Applied),
) (*allbrokers.Applied, error)

// steps is a move, a copy or a retry whose steps the command requests one by one.
type steps struct {
	continuation
	request     operate.MessageRequest
	ask         askFunc
	bar         command.Progress
	isContinued bool

	// sum has the results of all answered requests. Its Positions are those of the next steps.
	sum allbrokers.Applied
	// received is the latest allbrokers.Applied.Received, or -1 before the first answer.
	received int64
	total    int64 // the messages that are to be handled, or 0 if that is not known yet
}

// applyInSteps runs a move, a copy or a retry so that it can be continued.
func applyInSteps(ctx context.Context, s *command.Streams, which target.NetworkFlags,
	r operate.MessageRequest, from continuation,
) error {
	if err := from.bind(r); err != nil {
		return err
	}
	if r.DryRun {
		return applyToMessages(ctx, s, which, unasked.ForceFlag, r)
	}
	x := &steps{continuation: from, request: r, isContinued: from.positions != nil, received: -1,
		bar: command.Progress{Out: s.Err, On: command.IsTerminal(s.Err)}}
	x.sum.Complete = !from.hasGaps
	x.sum.Positions = from.positions
	brokers, err := x.connect(ctx, which)
	if err != nil {
		return err
	}
	if !x.isContinued {
		err = x.begin(ctx)
	}
	if errors.Is(err, operate.ErrUnknownOption) { // during an upgrade
		return applyToMessages(ctx, s, which, unasked.ForceFlag, r)
	}
	if err == nil {
		err = x.run(ctx)
	}
	if err == nil {
		err = x.report(s, which.AllBrokers)
	}
	if !which.AllBrokers {
		noteElsewhere(ctx, s, brokers, r)
	}
	return err
}

// connect sets ask. It returns the selected brokers, or nil for a whole network.
func (x *steps) connect(ctx context.Context, which target.NetworkFlags) ([]*target.Broker, error) {
	if which.AllBrokers {
		entry, err := which.Entry(ctx)
		x.ask = func(ctx context.Context, r allbrokers.MessageRequest, progress func(*operate.Applied),
		) (*allbrokers.Applied, error) {
			return askNetwork(ctx, entry, r, progress)
		}
		return nil, err
	}
	brokers, err := which.BrokersWithDestination(ctx, x.request.Queue)
	x.ask = selected(brokers).ask
	return brokers, err
}

func (x *steps) begin(ctx context.Context) error {
	r := allbrokers.MessageRequest{MessageRequest: x.request}
	r.Begin = true
	counted, err := x.ask(ctx, r,
		func(p *operate.Applied) { x.bar.ShowBar(p.Examined, p.Total, 0) })
	x.bar.Clear()
	switch {
	case err != nil && ctx.Err() != nil:
		return command.InterruptedError("nothing was changed")
	case err != nil:
		return err
	}
	if len(counted.Positions) > 0 { // the first step counts these again
		counted.Crossed = 0
		counted.Complete = len(counted.Unanswered) == 0
	}
	x.add(counted)
	x.hasGaps = len(counted.Unanswered) > 0
	x.total = counted.Remaining
	return nil
}

// run requests steps until no broker that answers has another.
func (x *steps) run(ctx context.Context) error {
	defer x.bar.Clear()
	stepCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastStepTime, cancel) })()
	for len(x.sum.Positions) > 0 {
		if ctx.Err() != nil {
			return command.InterruptedError(x.describe() + "; " + x.howToContinue())
		}
		r := allbrokers.MessageRequest{MessageRequest: x.request, Positions: x.sum.Positions}
		result, err := x.ask(stepCtx, r, func(p *operate.Applied) { x.show(p.Done) })
		if result != nil {
			x.add(result)
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return command.InterruptedError("at least " + x.describe() + "; " + x.howToContinue())
		case err != nil:
			return fmt.Errorf("%w; at least %s; %s", err, x.describe(), x.howToContinue())
		}
		x.total = max(x.total, x.sum.Done+result.Remaining)
		x.show(0)
		if rate := x.request.Rate; rate > 0 && result.Done > 0 && len(x.sum.Positions) > 0 {
			_ = rungroup.Sleep(ctx, time.Duration(float64(time.Second)/rate)) // the loop checks ctx
		}
	}
	return nil
}

func (x *steps) show(doneInStep int64) {
	done := x.sum.Done + doneInStep
	x.bar.ShowBar(done+x.sum.Gone, x.total, done)
}

// add adds the result of one request.
func (x *steps) add(result *allbrokers.Applied) {
	sum := &x.sum
	sum.Join(&result.Coverage)
	// A broker that has failed changes the total too, but the result is then incomplete anyway.
	if x.received >= 0 && result.Received != x.received && len(sum.Unanswered) == 0 {
		sum.Join(&allbrokers.Coverage{Crossed: max(1, result.Received-x.received)})
	}
	x.received = result.Received
	sum.Positions = result.Positions
	sum.Interrupted = append(sum.Interrupted, result.Interrupted...)
	for _, part := range result.Brokers {
		sum.Add(&part.Applied)
		isSame := func(p allbrokers.AppliedPart) bool { return p.Broker == part.Broker }
		if i := slices.IndexFunc(sum.Brokers, isSame); i >= 0 {
			sum.Brokers[i].Add(&part.Applied)
		} else {
			sum.Brokers = append(sum.Brokers, part)
		}
	}
}

func (x *steps) describe() string { return describeApplied(x.request, &x.sum.Applied) }

func (x *steps) howToContinue() string {
	token := x.token(slices.Concat(x.sum.Positions, x.sum.Interrupted))
	return "to continue, repeat the command with --continue " + advice.Argument(token)
}

// report prints the result, and returns an error if the action is not complete.
func (x *steps) report(s *command.Streams, isOfNetwork bool) error {
	r, sum := x.request, &x.sum
	for _, b := range sum.Brokers {
		printPart(s.Out, b.Broker, r.Queue+": "+describeApplied(r, &b.Applied))
	}
	missed := x.errMissed()
	sum.Complete = sum.Complete && missed == nil
	var gaps, rest error
	if isOfNetwork {
		gaps = printTotal(s.Out, &sum.Coverage, r.Queue+": "+x.describe())
	}
	if len(sum.Interrupted) > 0 {
		rest = errors.New(x.howToContinue())
	}
	return cmp.Or(errors.Join(gaps, missed, rest), checkFound(r, sum.Done+sum.Rejected))
}

// errMissed returns an error if the action has missed messages that it was meant for. The consumers
// of a queue may take its messages at any time, so that alone is no error.
func (x *steps) errMissed() error {
	sum := &x.sum
	var missed int64
	switch {
	case x.isContinued && x.hasGaps:
		return message.Errorf(message.Unavailable, "incomplete: a broker did not answer when the first"+
			" command began, so its messages are left out")
	case x.isContinued:
		missed = sum.Gone + sum.InFlight + sum.Transacted + sum.InDoubt
	case x.request.Consumed:
		missed = sum.Gone
	}
	if missed == 0 {
		return nil
	}
	return message.Errorf(message.IllegalState, "incomplete: this command has not %s %d of the"+
		" messages that were counted at the beginning", pastTense[x.request.Action], missed)
}

// selected are brokers that a command asks itself, one after the other.
type selected []*target.Broker

// ask is an askFunc.
func (all selected) ask(ctx context.Context, r allbrokers.MessageRequest,
	progress func(*operate.Applied),
) (*allbrokers.Applied, error) {
	result := &allbrokers.Applied{Complete: true}
	askOne := func(a *target.Broker, own operate.MessageRequest) error {
		part, err := a.Apply(ctx, own, func(p operate.Applied) { progress(&p) })
		if err != nil && (part == nil || part.Position == "") { // its counts may not be durable
			result.Positions = result.Positions.With(own.Position, a.Among(all))
			return err
		}
		result.Add(part)
		result.Brokers = append(result.Brokers, allbrokers.AppliedPart{Broker: a.Among(all),
			Applied: *part})
		if part.Position != "" {
			result.Positions = result.Positions.With(part.Position, a.Among(all))
		}
		return err
	}
	if r.Begin {
		for _, a := range all {
			if err := askOne(a, r.MessageRequest); err != nil {
				return nil, err
			}
		}
		return result, nil
	}
	own := r.MessageRequest
	var name string
	own.Position, name, _ = strings.Cut(r.Positions[0], ":")
	i := slices.IndexFunc(all, func(a *target.Broker) bool { return a.Among(all) == name })
	if i < 0 {
		return nil, message.Errorf(message.NotFound, "the next messages are on broker %s, which is not"+
			" among the selected brokers that have %s", name, r.Queue)
	}
	err := askOne(all[i], own)
	result.Positions = append(result.Positions, r.Positions[1:]...)
	return result, err
}
