package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
)

// stopCommand is hopwire stop.
type stopCommand struct {
	target.Flags
	All   bool     `short:"a" help:"Stop all brokers that hopwire status lists, slaves included."`
	Names []string `arg:"" optional:"" name:"broker" help:"Names or URLs, as with --broker."`
}

// Run stops the brokers and waits until they have exited.
func (c *stopCommand) Run(ctx context.Context, s *command.Streams) error {
	c.Broker = append(c.Broker, c.Names...)
	c.IgnoresAdminURL = true // nothing could start a remote broker again, so it must be named
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	if !c.All {
		brokers = target.PreferStarted(brokers)
	}
	if err := c.requireUnambiguous(ctx, brokers); err != nil {
		return err
	}
	// Stop them target.Concurrently, so that none tries to reconnect to another.
	stopped, err := target.AskAll(ctx, brokers,
		func(ctx context.Context, a *target.Broker) (string, error) {
			if err := a.Stop(ctx); err != nil {
				return "", err
			}
			return a.Among(brokers), a.AwaitEnd(ctx)
		})
	others := control.Others(ctx)
	for _, name := range stopped {
		terminal.Fprintf(s.Out, "broker %s stopped\n", name)
		for _, line := range target.StillRunning(name, others) {
			terminal.Fprintln(s.Out, line)
		}
	}
	return err
}

// requireUnambiguous refuses, without --all, to stop several processes if no broker was named, or
// several brokers that share the given name.
func (c *stopCommand) requireUnambiguous(ctx context.Context, brokers []*target.Broker) error {
	if c.All {
		return nil
	}
	pids := map[int]bool{}
	for _, a := range brokers {
		pids[a.PID] = true
		if same := target.Namesakes(a, brokers); len(c.Broker) > 0 && a.URL == "" && len(same) > 1 {
			return command.UsageError(fmt.Sprintf("%d brokers named %s are running: %s; stop one with"+
				" --broker %s --pid PID, or all of them with --all", len(same), a.Name,
				locations(ctx, same), a.Name))
		}
	}
	if !c.Named() && len(pids) > 1 {
		return command.UsageError(fmt.Sprintf("brokers are running in %d processes (%s); stop one with"+
			" --broker NAME or --pid PID, or all with --all", len(pids), target.Names(brokers)))
	}
	return nil
}

// locations describes brokers with the same name by process and by data directory or address.
func locations(ctx context.Context, brokers []*target.Broker) string {
	out := make([]string, len(brokers))
	target.Concurrently(ctx, brokers, func(ctx context.Context, a *target.Broker) {
		where := "not responding"
		if a.Err == nil {
			if st, err := a.Status(ctx); err == nil {
				where = location(st)
			}
		}
		out[slices.Index(brokers, a)] = fmt.Sprintf("pid %d, %s", a.PID, where)
	})
	return strings.Join(out, "; ")
}

// location returns a broker's data directory, or else its first address.
func location(st *manage.Status) string {
	switch {
	case st.DataFolder != "":
		return "data in " + st.DataFolder
	case len(st.Connectors) > 0:
		return "at " + st.Connectors[0].Address
	}
	return "no data directory or address"
}
