package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// traceCommand is hopwire trace.
type traceCommand struct {
	target.Flags
	ID            string `arg:"" optional:"" name:"message-id" help:"The JMSMessageID."`
	CorrelationID string `short:"c" placeholder:"ID" help:"Follow the messages with this id instead."`
	JSON          bool   `help:"Print JSON."`

	On     bool `help:"Make the selected brokers record every message."`
	Sample *int `placeholder:"N" help:"Make them record one message in N."`
	Off    bool `help:"Make them record no more messages."`
}

// Run prints the steps of a message, or switches tracing.
func (c *traceCommand) Run(ctx context.Context, s *command.Streams) error {
	given := []bool{c.ID != "", c.CorrelationID != "", c.On, c.Sample != nil, c.Off}
	switch {
	case len(slices.DeleteFunc(given, func(x bool) bool { return !x })) != 1:
		return command.UsageError("give one of a message id, --correlation-id, --on, --sample and --off")
	case c.Sample != nil && *c.Sample < 1:
		return command.UsageError("--sample must be 1 or more")
	}
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	switch brokers = target.Running(brokers); {
	case c.On:
		return setTracing(ctx, s.Out, brokers, 1)
	case c.Sample != nil:
		return setTracing(ctx, s.Out, brokers, *c.Sample)
	case c.Off:
		return setTracing(ctx, s.Out, brokers, 0)
	}
	q := operate.TraceQuery{MessageID: c.ID, CorrelationID: c.CorrelationID}
	all, err := target.AskAll(ctx, brokers,
		func(ctx context.Context, a *target.Broker) (*operate.Trace,
			error) {
			return a.Trace(ctx, q)
		})
	if len(all) == 0 {
		return err
	}
	t := operate.MergeTraces(all)
	if c.JSON {
		command.WriteJSON(s.Out, t)
	} else {
		printTrace(s.Out, t)
	}
	if err == nil && len(t.Steps) == 0 {
		return message.Errorf(message.NotFound, "no broker has a record of %s",
			cmp.Or(c.ID, "correlation id "+c.CorrelationID))
	}
	return err
}

func setTracing(ctx context.Context, out io.Writer, brokers []*target.Broker, oneIn int) error {
	done, err := target.AskAll(ctx, brokers,
		func(ctx context.Context, a *target.Broker) (string, error) {
			return a.Among(brokers), a.SetTracing(ctx, oneIn)
		})
	text := fmt.Sprintf("records one message in %d until hopwire trace --off or a restart", oneIn)
	switch oneIn {
	case 0:
		text = "records no more messages"
	case 1:
		text = "records every message until hopwire trace --off or a restart"
	}
	for _, name := range done {
		terminal.Fprintf(out, "broker %s %s\n", name, text)
	}
	return err
}

func printTrace(out io.Writer, t *operate.Trace) {
	var ids []string
	byID := map[string][]*operate.TraceStep{}
	for i := range t.Steps {
		s := &t.Steps[i]
		if byID[s.MessageID] == nil {
			ids = append(ids, s.MessageID)
		}
		byID[s.MessageID] = append(byID[s.MessageID], s)
	}
	for _, id := range ids {
		printSteps(out, byID[id])
	}
	if t.More {
		terminal.Fprintln(out, "Earlier steps are left out; name one message to see them.")
	}
	var off, sampling []string
	for _, b := range t.Brokers {
		if b.OneIn == 0 {
			off = append(off, b.Broker)
		} else if b.OneIn > 1 {
			sampling = append(sampling, fmt.Sprintf("%s (one in %d)", b.Broker, b.OneIn))
		}
	}
	if len(off) > 0 {
		terminal.Fprintf(out, "Tracing is off on %s. Run hopwire trace --on there, and send the message"+
			" again.\n", someOf(off))
	}
	if len(sampling) > 0 && len(ids) == 0 {
		terminal.Fprintf(out, "Only some messages are recorded on %s.\n", someOf(sampling))
	}
	printUnanswered(out, t.Unanswered)
}

// someOf joins the first few names.
func someOf(names []string) string {
	shown, more := firstFew(false, names, maxListed)
	return strings.Join(shown, ", ") + command.TextIf(more > 0, fmt.Sprintf(" and %d more", more))
}

// prepositions join a step and its party.
var prepositions = map[string]string{"received": "from", "blocked": "from", "duplicate": "from",
	"enqueued": "for", "forwarded": "to", "returned": "from", "delivered": "to", "dropped": "for",
	"expired": "for"}

func printSteps(out io.Writer, steps []*operate.TraceStep) {
	first, last := steps[0], steps[len(steps)-1]
	terminal.Fprintf(out, "message %s\n", first.MessageID)
	w := tabwriter.NewWriter(out, 2, 8, 2, ' ', 0)
	for _, s := range steps {
		party := s.Party
		switch {
		case party == "":
		case s.Step == "refused" && s.Detail != "": // a send, which has an error text
			party = "from " + party
		default:
			party = cmp.Or(prepositions[s.Step], "by") + " " + party
		}
		why := s.Reason
		if words := message.Reason(why).Words(); words != "" && s.Detail == "" {
			why += ": " + words
		}
		command.PrintRow(w, []string{time.UnixMilli(s.TimeMs).Format("2006-01-02 15:04:05.000"), s.Broker,
			s.Step, s.Destination, command.Notes(party, why, s.Detail)})
	}
	w.Flush()
	waits := last.Step == "enqueued" || last.Step == "refused" && last.Detail == ""
	if waits && strings.HasPrefix(last.Destination, "queue://") {
		terminal.Fprintf(out, "  It was last seen waiting on %s; hopwire explain %s says why.\n",
			last.Broker, last.Destination)
	}
}
