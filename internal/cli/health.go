package cli

import (
	"context"

	"hopwire/internal/cli/command"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/terminal"
)

// healthCommand is hopwire health.
type healthCommand struct {
	brokerFlag
	jsonFlag
	Probe *string `enum:"live,ready" placeholder:"KIND" help:"@healthProbe"`
}

// Help returns the longer text of the command's help.
func (*healthCommand) Help() string {
	return `Exits with 0 if every selected broker has started, listens, has space in its stores and has
all its bridges running. Otherwise it prints each problem and exits with 1, or with 3 if a broker
does not answer. A bridge that an operator has stopped is not a problem.`
}

// Run checks the selected brokers.
func (c *healthCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, err := c.findAll(ctx)
	if err != nil {
		return err
	}
	all, err := askAll(ctx, brokers, func(ctx context.Context,
		a *localBroker) (operate.Health, error) {
		if c.Probe != nil {
			return probe(a, *c.Probe == "ready"), nil
		}
		st, err := a.Status(ctx)
		if err != nil {
			return operate.Health{}, err
		}
		return operate.HealthOf(st), nil
	})
	if c.JSON {
		writeJSON(s.Out, manage.List[operate.Health](all))
	}
	for _, h := range all {
		if !h.Healthy && err == nil {
			err = exitStatus(exitFailed)
		}
		if c.JSON {
			continue
		}
		terminal.Fprintf(s.Out, "broker %s is %shealthy\n", h.Broker, command.TextIf(!h.Healthy, "not "))
		for _, p := range h.Problems {
			terminal.Fprintf(s.Out, "  %s: %s\n", p.Part, p.Text)
		}
	}
	return err
}

// probe judges a broker that has answered a ping, as the HTTP probes do: a full store or a bridge
// that is down is no reason to restart it.
func probe(a *localBroker, ready bool) operate.Health {
	if ready && a.waits != "" {
		return operate.HealthOf(&manage.Status{Broker: a.Name, Waits: a.waits})
	}
	return operate.Health{Broker: a.Name, Healthy: true}
}
