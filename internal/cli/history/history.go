// Package history implements hopwire history: it asks brokers for their samples and incidents, and
// prints them. Package cli finds the brokers.
package history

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
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// Without --all or --json, the output is cut to about a screen.
const (
	maxRows      = 25
	maxIncidents = 20
)

// Request has the arguments of hopwire history.
type Request struct {
	Destination string `arg:"" optional:"" help:"@historyDest"`

	Bridge string        `placeholder:"PEER" help:"Show the bridges to this broker instead."`
	Since  time.Duration `default:"24h" help:"How far back to go, such as 5m, 3h or 1d."`
	All    bool          `help:"Print every sample and incident."`
	JSON   bool          `help:"Print JSON, with every sample and incident."`
}

// Validate is called by the parser of the command line.
func (r *Request) Validate() error {
	switch {
	case r.Destination != "" && r.Bridge != "":
		return command.UsageError("name a destination or --bridge, not both")
	case r.Since < time.Second || r.Since > operate.HistoryRange:
		return command.UsageError("--since must be from 1s to 24h")
	case r.Destination != "":
		_, err := command.ParseSingleName(r.Destination)
		return err
	}
	return nil
}

// Answer is a broker's history, or the reason why it has none of the destination or bridge.
type Answer struct {
	history *operate.History
	label   string
	absent  error
}

// Ask asks one broker, which label tells from others with its name.
func (r *Request) Ask(ctx context.Context, broker *control.Client, label string) (Answer, error) {
	q := operate.HistoryQuery{Destination: command.Respell(r.Destination), Bridge: r.Bridge,
		RangeMs: r.Since.Milliseconds()}
	if !r.All && !r.JSON {
		q.MaxSamples = maxRows
	}
	h, err := broker.History(ctx, q)
	if message.KindOf(err) != message.NotFound {
		return Answer{history: h, label: label}, err
	}
	for _, name := range explanation.Spellings(q.Destination) {
		q.Destination = name.String()
		h, failed := broker.History(ctx, q)
		if message.KindOf(failed) != message.NotFound {
			return Answer{history: h, label: label}, failed
		}
	}
	return Answer{absent: err}, nil
}

// Print prints the histories among the answers, and returns the command's error. failed has the
// errors of the brokers that did not answer.
func (r *Request) Print(out io.Writer, answers []Answer, failed error) error {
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
	if r.JSON {
		text, err := json.MarshalIndent(histories, "", "  ")
		terminal.Fprintf(out, "%s\n", terminal.JSON(text))
		return errors.Join(failed, err)
	}
	for i, a := range slices.DeleteFunc(answers, func(a Answer) bool { return a.history == nil }) {
		if i > 0 {
			terminal.Fprintln(out)
		}
		printHistory(out, a.label, a.history, r.All)
	}
	return failed
}
