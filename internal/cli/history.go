package cli

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// historyCommand is hopwire history.
type historyCommand struct {
	target.Flags
	Destination string `arg:"" optional:"" help:"@historyDest"`

	Bridge string        `placeholder:"PEER" help:"Show the bridges to this broker instead."`
	Since  time.Duration `default:"24h" help:"How far back to go, such as 5m, 3h or 1d."`
	All    bool          `help:"Print every sample and incident."`
	JSON   bool          `help:"Print JSON, with every sample and incident."`
}

// Run prints the history of each selected broker.
func (c *historyCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	// A slave of a group has the times when it was the master.
	started := target.PreferStarted(brokers)
	masters := slices.DeleteFunc(target.WithMasters(brokers),
		func(a *target.Broker) bool { return !a.ThroughSlave })
	brokers = slices.DeleteFunc(slices.Clone(brokers), func(a *target.Broker) bool {
		if a.URL != "" && a.StandsForMaster() {
			return true // a slave has its own history only on its socket
		}
		return !slices.Contains(started, a) && a.Presence.Group == nil
	})
	ask := func(ctx context.Context, a *target.Broker) (historyAnswer, error) {
		return c.ask(ctx, a.Client, a.Among(slices.Concat(brokers, masters)))
	}
	answers, err := target.AskAll(ctx, brokers, ask)
	ofMasters, unknown := target.AskAll(ctx, masters, ask)
	if unknown != nil && len(answers) > 0 { // the slave's own history is still worth having
		terminal.Fprintf(s.Err, "the master's history is unknown: %v\n", unknown)
		unknown = nil
	}
	return c.print(s.Out, append(answers, ofMasters...), errors.Join(err, unknown))
}

// Without --all or --json, the output is cut to about a screen.
const (
	maxRows      = 25
	maxIncidents = 20
)

// Validate is called by the parser of the command line.
func (c *historyCommand) Validate() error {
	switch {
	case c.Destination != "" && c.Bridge != "":
		return command.UsageError("name a destination or --bridge, not both")
	case c.Since < time.Second || c.Since > operate.HistoryRange:
		return command.UsageError("--since must be from 1s to 24h")
	case c.Destination != "":
		_, err := command.ParseSingleName(c.Destination)
		return err
	}
	return nil
}

// historyAnswer is a broker's history, or the reason why it has none of the destination or bridge.
type historyAnswer struct {
	history *operate.History
	label   string
	absent  error
}

// ask asks one broker, which label tells from others with its name.
func (c *historyCommand) ask(ctx context.Context, broker *control.Client,
	label string) (historyAnswer, error) {
	q := operate.HistoryQuery{Destination: command.Respell(c.Destination), Bridge: c.Bridge,
		RangeMs: c.Since.Milliseconds()}
	if !c.All && !c.JSON {
		q.MaxSamples = maxRows
	}
	h, err := broker.History(ctx, q)
	if message.KindOf(err) != message.NotFound {
		return historyAnswer{history: h, label: label}, err
	}
	for _, name := range explanation.Spellings(q.Destination) {
		q.Destination = name.String()
		h, failed := broker.History(ctx, q)
		if message.KindOf(failed) != message.NotFound {
			return historyAnswer{history: h, label: label}, failed
		}
	}
	return historyAnswer{absent: err}, nil
}

// print prints the histories among the answers, and returns the command's error. failed has the
// errors of the brokers that did not answer.
func (c *historyCommand) print(out io.Writer, answers []historyAnswer, failed error) error {
	var histories []*operate.History
	var absent error
	for _, a := range answers {
		absent = errors.Join(absent, a.absent)
		if a.history != nil {
			histories = append(histories, a.history)
		}
	}
	if len(histories) == 0 {
		return errors.Join(failed, absent)
	}
	if c.JSON {
		text, err := json.MarshalIndent(histories, "", "  ")
		terminal.Fprintf(out, "%s\n", terminal.JSON(text))
		return errors.Join(failed, err)
	}
	answers = slices.DeleteFunc(answers, func(a historyAnswer) bool { return a.history == nil })
	for i, a := range answers {
		if i > 0 {
			terminal.Fprintln(out)
		}
		printHistory(out, a.label, a.history, c.All)
	}
	return failed
}
