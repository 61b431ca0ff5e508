package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"hopwire/internal/bridge"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/terminal"
)

// mapCommand is hopwire map.
type mapCommand struct {
	brokerFlag
	JSON bool `xor:"format" help:"Print JSON."`
	DOT  bool `xor:"format" help:"Print a graph for Graphviz."`
}

// Help returns the longer text of the command's help.
func (*mapCommand) Help() string {
	return `Shows the selected brokers, their neighbours, and the bridges between them. A bridge` +
		` between
two brokers that were not asked is not shown.`
}

// Run prints the network.
func (c *mapCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, err := c.findAll(ctx)
	if err != nil {
		return err
	}
	all, err := askAll(ctx, running(brokers), func(ctx context.Context,
		a *localBroker) (*manage.Status, error) {
		return a.Status(ctx)
	})
	switch m := operate.NewMap(all); {
	case c.JSON:
		writeJSON(s.Out, m)
	case c.DOT:
		printDOT(s.Out, m)
	default:
		printMap(s.Out, m)
	}
	return err
}

var kindNames = map[string]string{"hopwire": "Hopwire", "activemq": "ActiveMQ",
	"unknown": "never reached"}

func printMap(out io.Writer, m operate.Map) {
	w := tabwriter.NewWriter(out, 2, 8, 2, ' ', 0)
	terminal.Fprintln(w, "brokers")
	for _, b := range m.Brokers {
		printRow(w, []string{b.Name, notes(kindNames[b.Kind], command.TextIf(!b.Asked, "not asked"))})
	}
	terminal.Fprintln(w, "bridges"+command.TextIf(len(m.Bridges) == 0, ": none"))
	for _, b := range m.Bridges {
		arrow, counts := " -> ", fmt.Sprintf("forwarded %d", b.Forwarded)
		if b.Duplex {
			arrow, counts = " <-> ", counts+fmt.Sprintf(", received %d", b.Returned)
		}
		printRow(w, []string{b.From + arrow + b.To, b.Connector, b.State, notes(counts, b.Error)})
	}
	w.Flush()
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
			quote(notes(b.Connector, command.TextIf(down, b.State))),
			command.TextIf(b.Duplex, ", dir=both"), command.TextIf(down, ", color=red"))
	}
	terminal.Fprintln(out, "}")
}
