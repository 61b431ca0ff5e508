package cli

import (
	"context"
	"fmt"
	"io"
	"os"

	"hopwire/internal/base/charset"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage"
)

// maxElementBytes limits the XML of a connector to add.
const maxElementBytes = 256 << 10

// connectorCommand is hopwire connector.
type connectorCommand struct {
	target.Flags
	Action string `arg:"" enum:"start,stop,add,remove" help:"start, stop, add or remove."`

	Name string `arg:"" help:"@connectorName"`
}

// Run starts, stops, adds or removes a network connector of one broker.
func (c *connectorCommand) Run(ctx context.Context, s *command.Streams) error {
	a, err := c.FindOne(ctx)
	if err != nil {
		return err
	}
	what, which := c.Name, "network connector "+c.Name
	if c.Action == manage.AddConnector {
		which = "the network connector"
		if what, err = c.element(s.In); err != nil {
			return command.UsageError(err.Error())
		}
	}
	notices, err := a.ChangeConnector(ctx, c.Action, what)
	if err != nil {
		return err
	}
	for _, line := range notices {
		terminal.Fprintln(s.Out, line)
	}
	how := map[string]string{manage.StartConnector: "started", manage.StopConnector: "stopped",
		manage.AddConnector: "added", manage.RemoveConnector: "removed"}
	terminal.Fprintf(s.Out, "broker %s: %s was %s; the change lasts until the broker restarts\n",
		a.Name, which, how[c.Action])
	return nil
}

// element reads the XML of the connector to add.
func (c *connectorCommand) element(in io.Reader) (string, error) {
	if c.Name != "-" {
		f, err := os.Open(c.Name)
		if err != nil {
			return "", err
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, maxElementBytes+1))
	if len(text) > maxElementBytes {
		return "", fmt.Errorf("%s is larger than %d bytes", c.Name, maxElementBytes)
	}
	if err != nil {
		return "", err
	}
	return charset.Text(text), nil
}
