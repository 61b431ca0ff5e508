package target

import (
	"context"
	"slices"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// ExistingName returns the name of a queue that is really called /queue/NAME or /topic/NAME, if a
// selected broker has it, and otherwise the text unchanged. A script that names such a queue must
// not empty the queue NAME instead.
func (f Flags) ExistingName(ctx context.Context, text string) string {
	if command.Respell(text) == text {
		return text
	}
	literal := "queue://" + text
	brokers, _, err := f.Find(ctx)
	if err != nil {
		return text // the command will report that
	}
	found, _ := Explanations(ctx, Running(brokers), literal, "") // likewise
	for _, x := range found {
		if !explanation.HasOnlyDenials(x) {
			return literal
		}
	}
	return text
}

// Explanations asks all brokers about a destination or message, and skips those that do not
// have it.
func Explanations(ctx context.Context, brokers []*Broker, name,
	id string) ([]*manage.Explanation, error) {
	found, err := AskAll(ctx, brokers, func(ctx context.Context, a *Broker) (*manage.Explanation,
		error) {
		x, err := a.Explain(ctx, name, id)
		if err != nil && message.KindOf(err) == message.NotFound {
			return nil, nil
		}
		if err == nil {
			x.Broker = a.Among(brokers)
		}
		return x, err
	})
	return slices.DeleteFunc(found, func(x *manage.Explanation) bool { return x == nil }), err
}
