package allbrokers

import (
	"context"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// step runs the next step of an action on the brokers of the request's Positions. Its coverage is
// only about the brokers whose turn it is.
//
// With a rate that is one broker, so that the rate holds for all together. The brokers of a replay
// then take turns, because a broker that waits long deletes the messages whose time is over.
func (q *queue) step(ctx context.Context, request *MessageRequest,
	requestFor func(*broker) operate.MessageRequest, sums *tally[operate.Applied],
) (*Applied, error) {
	due, waiting := request.Positions, PerBroker(nil)
	if request.Rate > 0 && len(due) > 1 {
		due, waiting = due[:1], due[1:]
	}
	positions, err := due.parse("positions")
	if err != nil {
		return nil, err
	}
	for name := range positions {
		if len(positions[name]) > 1 || positions[name][0] == "" { // "" would ask for the whole action
			return nil, message.Errorf(message.IllegalState, "give one position for broker %.100q", name)
		}
	}
	brokers := slices.DeleteFunc(q.holders(), func(b *broker) bool { return !positions.admits(b) })
	result := &Applied{Received: q.received()}
	result.Brokers = partsOf(askAll(ctx, q.round, brokers,
		func(ctx context.Context, b *broker) (*AppliedPart, error) {
			own := requestFor(b)
			own.Position = positions.one(b)
			return applyOn(ctx, b, own, sums)
		}))
	var failed []operate.Unanswered
	for _, text := range due {
		position, name, _ := strings.Cut(text, ":")
		i := slices.IndexFunc(result.Brokers, func(p AppliedPart) bool { return p.Broker == name })
		if i >= 0 {
			position = result.Brokers[i].Position
			result.Add(&result.Brokers[i].Applied)
		}
		why := q.whyUnanswered(name)
		if why == "" && i < 0 {
			why = "it no longer has these messages, or has left the network"
		}
		switch {
		case why != "":
			failed = append(failed, operate.Unanswered{Broker: name, Why: why})
			result.Interrupted = result.Interrupted.With(position, name)
		case position != "":
			result.Positions = result.Positions.With(position, name)
		}
	}
	if request.Consumed {
		result.Positions = slices.Concat(waiting, result.Positions)
	} else {
		result.Positions = slices.Concat(result.Positions, waiting)
	}
	var crossed int64
	if len(result.Positions) == 0 { // the Received of a further step would include these
		crossed = q.finish(ctx).Crossed
	}
	result.Coverage = Coverage{Complete: failed == nil && crossed == 0, Unanswered: failed,
		Crossed: crossed}
	return result, nil
}

// whyUnanswered returns "" unless a broker has failed, or could not be asked.
func (r *round) whyUnanswered(name string) string {
	for _, u := range r.unanswered {
		if u.Broker == name {
			return u.Why
		}
	}
	return ""
}
