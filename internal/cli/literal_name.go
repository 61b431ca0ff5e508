package cli

import (
	"context"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
)

// existingName returns the name of a queue that is really called /queue/NAME or /topic/NAME, if a
// selected broker has it, and otherwise the text unchanged. A script that names such a queue must
// not empty the queue NAME instead.
func (f brokerFlag) existingName(ctx context.Context, text string) string {
	if command.Respell(text) == text {
		return text
	}
	literal := "queue://" + text
	brokers, _, err := f.find(ctx)
	if err != nil {
		return text // the command will report that
	}
	found, _ := fetchExplanations(ctx, running(brokers), literal, "") // likewise
	for _, x := range found {
		if !explanation.HasOnlyDenials(x) {
			return literal
		}
	}
	return text
}
