package cli

import (
	"context"
	"slices"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// healthCommand is hopwire health.
type healthCommand struct {
	brokerFlag
	jsonFlag
	Probe *string `enum:"live,ready" placeholder:"KIND" help:"@healthProbe"`
}

// Run checks the selected brokers.
func (c *healthCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, err := c.findAll(ctx)
	if err != nil {
		return err
	}
	all, err := c.judge(ctx, brokers)
	if c.JSON {
		writeJSON(s.Out, manage.List[operate.Health](all))
	}
	for _, h := range all {
		if !h.Healthy && err == nil {
			err = command.ExitStatus(exitFailed)
		}
		if c.JSON {
			continue
		}
		terminal.Fprintf(s.Out, "broker %s%s is %shealthy\n", h.Broker,
			command.TextIf(h.Member != "", " at "+h.Member), command.TextIf(!h.Healthy, "not "))
		for _, p := range h.Problems {
			terminal.Fprintf(s.Out, "  %s: %s\n", p.Part, p.Text)
		}
		for _, line := range h.Warnings {
			terminal.Fprintf(s.Out, "  warning: %s\n", line)
		}
	}
	return err
}

func (c *healthCommand) judge(ctx context.Context, brokers []*localBroker,
) (all []operate.Health, err error) {
	if c.Probe != nil {
		return askAll(ctx, brokers, func(_ context.Context, a *localBroker) (operate.Health, error) {
			return probe(a, *c.Probe == "ready"), nil
		})
	}
	states, err := statusOfAll(ctx, brokers)
	for _, st := range states {
		if slices.ContainsFunc(states, func(other *manage.Status) bool { return slaveOf(st, other) }) {
			all = append(all, operate.Health{Broker: st.Broker, Healthy: true})
		} else {
			all = append(all, operate.HealthOf(st))
		}
	}
	return all, err
}

// slaveOf reports whether a broker waits for the lock of one that is running. A broker that waits
// for anything else, such as a database that it cannot reach, could not take over. A member of
// a replicated store knows its master itself.
func slaveOf(slave, master *manage.Status) bool {
	if !operate.WaitsForMaster(slave) || master.Waits != "" || slave.Group != nil ||
		slave.Database != master.Database {
		return false
	}
	switch {
	case slave.Database != "":
		return true
	case slave.LockedAt != "" && master.LockedAt != "":
		return slave.LockedAt == master.LockedAt // on two machines, one path may be two directories
	}
	// Hopwire 0.2.0 does not report its lock.
	return slave.Broker == master.Broker && slave.DataFolder != "" &&
		slave.DataFolder == master.DataFolder
}

// probe judges a broker that has answered a ping, as the HTTP probes do: a full store or a bridge
// that is down is no reason to restart it.
func probe(a *localBroker, ready bool) operate.Health {
	problem := a.presence.NotLive
	switch p := a.presence; {
	case problem != "":
	case ready && p.Waits != "":
		return operate.HealthOf(&manage.Status{Broker: a.Name, Waits: p.Waits})
	case ready && p.NotReady != "":
		problem = "it is not ready: " + p.NotReady
	default:
		return operate.Health{Broker: a.Name, Healthy: true}
	}
	return operate.Health{Broker: a.Name, Problems: []operate.Problem{{Part: "broker", Text: problem}}}
}
