package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/bridge"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// mapCommand is hopwire map.
type mapCommand struct {
	target.Flags
	JSON bool `xor:"format" help:"Print JSON."`
	All  bool `short:"a" help:"List every broker and bridge of a large network."`
	DOT  bool `xor:"format" help:"Print a graph for Graphviz."`
}

// Run prints the network.
func (c *mapCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	brokers = target.Running(brokers)
	all, err := target.AskAll(ctx, brokers, fetchMap)
	for _, a := range brokers {
		if a.Err == nil && a.IsStarting() {
			terminal.Fprintf(s.Err, "broker %s has not started, so its queues and bridges are unknown: %s\n",
				a.Among(brokers), a.Presence.Waits)
		}
	}
	switch m := operate.MergeMaps(all); {
	case c.JSON:
		command.WriteJSON(s.Out, m)
	case c.DOT:
		printDOT(s.Out, m)
	default:
		printMap(s.Out, m, c.All)
	}
	return err
}

// fetchMap returns a broker's map. A broker that waits to start is shown alone.
func fetchMap(ctx context.Context, a *target.Broker) (*operate.Map, error) {
	if !a.IsStarting() {
		return a.Map(ctx)
	}
	s, err := a.Status(ctx)
	if err != nil {
		return nil, err
	}
	return new(operate.JoinViews([]operate.View{operate.ViewOf(s)})), nil
}

var kindNames = map[string]string{"hopwire": "Hopwire", "activemq": "ActiveMQ",
	"unknown": "never reached"}

// maxMapped is the number of brokers above which a map lists only examples of those that are alike.
const maxMapped = 50

const mapAllCommand = "hopwire map --all"

func printMap(out io.Writer, m operate.Map, all bool) {
	all = all || len(m.Brokers) <= maxMapped
	w := tabwriter.NewWriter(out, 2, 8, 2, ' ', 0)
	terminal.Fprintln(w, "brokers")
	for _, k := range groupRows(m.Brokers, all, brokerKind) {
		for _, b := range k.shown {
			command.PrintRow(w,
				[]string{b.Name, command.Notes(kindNames[b.Kind], command.TextIf(!b.Asked, "not asked"),
					describeReport(b.Report))})
		}
		andMore(w, k.more, "broker", " "+k.key, mapAllCommand)
	}
	terminal.Fprintln(w, "bridges"+command.TextIf(len(m.Bridges) == 0, ": none"))
	bridges := groupRows(m.Bridges, all, bridgeKind)
	for _, k := range bridges {
		for _, b := range k.shown {
			arrow, counts := " -> ", describeFlow("forwarded", b.Forwarded, b.Out)
			if b.Duplex {
				arrow, counts = " <-> ", counts+", "+describeFlow("received", b.Returned, b.Back)
			}
			command.PrintRow(w,
				[]string{b.From + arrow + b.To, b.Connector, b.State, command.Notes(counts, b.Error)})
		}
		andMore(w, k.more, "bridge", " "+k.key, mapAllCommand)
	}
	w.Flush()
	for _, k := range bridges {
		for _, b := range k.shown {
			printBlocked(out, b.From, b.To, b.Out, b.Error)
			printBlocked(out, b.To, b.From, b.Back, b.Error)
		}
	}
	printUnanswered(out, m.Unanswered)
}

func brokerKind(b operate.MapBroker) string {
	switch r := b.Report; {
	case b.Local:
		return "on this machine"
	case r == nil:
		return "without a report"
	case len(r.Problems) > 0:
		return "with problems"
	case r.Counts.Unconsumed > 0:
		return "with messages that have no consumer"
	case r.Attention != nil && r.Attention.Critical+r.Attention.Warnings > 0:
		return "that need attention"
	case r.Counts.Messages > 0:
		return "with messages"
	}
	return "without messages"
}

// slowLagMs is the lag from which a bridge stands out among many.
const slowLagMs = 10_000

func bridgeKind(b operate.MapBridge) string {
	switch blocked := cmp.Or(b.Out.Blocked, b.Back.Blocked); {
	case b.State == bridge.Running.String() && blocked != "":
		return "blocked by " + blocked
	case b.State == bridge.Running.String() && max(b.Out.LagMs, b.Back.LagMs) >= slowLagMs:
		return "with a backlog"
	}
	return "in state " + b.State
}

func describeReport(r *operate.MapReport) string {
	if r == nil {
		return ""
	}
	text := plural.Of(r.Counts.Messages, "message")
	if len(r.Busiest) > 0 && r.Busiest[0].Size > 0 {
		q := r.Busiest[0]
		text += fmt.Sprintf(", most in %s (%s)", q.Name,
			command.Notes(strconv.FormatInt(q.Size, 10), strings.Join(q.Waits, ", ")))
	}
	if a := r.Attention; a != nil && a.Total() > 0 {
		text += "; " + explanation.CountFindings(a)
	}
	return text
}

func describeFlow(verb string, total int64, f operate.Flow) string {
	details := command.Notes(command.TextIf(f.PerSecond > 0, fmt.Sprintf("%.1f/s", f.PerSecond)),
		command.TextIf(f.Backlog > 0, fmt.Sprintf("%d waiting, lag %s", f.Backlog, age(f.LagMs))))
	return fmt.Sprintf("%s %d%s", verb, total, command.TextIf(details != "", " ("+details+")"))
}

// printBlocked says why one direction of a bridge is blocked, if it is. The bridge's own line has
// shown the error.
func printBlocked(out io.Writer, from, to string, f operate.Flow, shown string) {
	if f.Blocked == "" {
		return
	}
	terminal.Fprintf(out, "%s -> %s is blocked: %s%s\n", from, to, f.Blocked,
		command.TextIf(f.BlockedText != "" && f.BlockedText != shown, "; "+f.BlockedText))
	explanation.PrintAdvice(out, f.Blocked, message.Reason(f.Blocked).Releases())
}

func printDOT(out io.Writer, m operate.Map) {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	quote := func(s string) string { return `"` + escape.Replace(terminal.Safe(s)) + `"` }
	terminal.Fprintln(out, "digraph network {")
	for _, b := range m.Brokers {
		terminal.Fprintf(out, "  %s [shape=box, label=%s%s];\n", quote(b.Name),
			quote(b.Name+" ("+kindNames[b.Kind]+")"), command.TextIf(!b.Asked, ", style=dashed"))
	}
	for _, b := range m.Bridges {
		down := b.State != bridge.Running.String()
		terminal.Fprintf(out, "  %s -> %s [label=%s%s%s];\n", quote(b.From), quote(b.To),
			quote(command.Notes(b.Connector, command.TextIf(down, b.State))),
			command.TextIf(b.Duplex, ", dir=both"),
			command.TextIf(down || b.Out.Blocked+b.Back.Blocked != "", ", color=red"))
	}
	terminal.Fprintln(out, "}")
}
