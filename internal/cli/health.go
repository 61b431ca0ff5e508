package cli

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/explanation"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// healthCommand is hopwire health.
type healthCommand struct {
	target.Flags
	command.JSONFlag
	Probe  *string `enum:"live,ready" placeholder:"KIND" xor:"depth" help:"@healthProbe"`
	Strict bool    `xor:"depth" help:"Also fail if a broker has a critical finding."`
}

// healthReport is a broker's health with its own findings. A probe has no findings.
type healthReport struct {
	operate.Health
	Attention *operate.Attention `json:"attention,omitempty"`

	status    *manage.Status
	err       error // why Attention is nil
	lacksPeer bool  // the report leaves out an absent broker
}

// absentBrokers returns the merged finding of each broker that several of the others miss.
func absentBrokers(all []*healthReport) []operate.MergedFinding {
	var network operate.NetworkAttention
	reporters := map[string]int{}
	for _, h := range all {
		network.Brokers = append(network.Brokers, h.Broker)
		missed := map[string]bool{}
		for i := 0; h.Attention != nil && i < len(h.Attention.Findings); i++ {
			if f := h.Attention.Findings[i]; f.Absent != "" {
				network.Add(f)
				missed[f.Absent] = true
			}
		}
		for name := range missed {
			reporters[name]++
		}
	}
	return slices.DeleteFunc(operate.MergeByCause(&network, false).Findings,
		func(f operate.MergedFinding) bool { return f.Absent != f.Broker || reporters[f.Absent] < 2 })
}

// without returns the report as it would be without the bridges to some absent brokers.
func (h *healthReport) without(absent []operate.MergedFinding) *healthReport {
	if len(absent) == 0 || h.Attention == nil {
		return h
	}
	rest := &healthReport{Attention: &operate.Attention{}, status: new(*h.status)}
	isAbsent := func(name string) bool {
		return slices.ContainsFunc(absent, func(f operate.MergedFinding) bool { return f.Absent == name })
	}
	for _, f := range h.Attention.Findings {
		if isAbsent(f.Absent) {
			rest.lacksPeer = true
		} else {
			rest.Attention.Add(f)
		}
	}
	rest.Attention.Notices += h.Attention.Total() - len(h.Attention.Findings) // those not listed
	rest.status.Bridges = slices.DeleteFunc(slices.Clone(h.status.Bridges),
		func(b manage.Bridge) bool { return isAbsent(b.LastPeer) })
	rest.Health = operate.HealthOf(rest.status)
	return rest
}

// Run checks the selected brokers.
func (c *healthCommand) Run(ctx context.Context, s *command.Streams) error {
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	all, err := c.judge(ctx, brokers)
	if c.JSON {
		command.WriteJSON(s.Out, manage.List[*healthReport](all))
	}
	absent := absentBrokers(all)
	failed := false
	for _, h := range all {
		// A slave also shows the findings of its master, but its own make it unhealthy.
		isCritical := h.Attention != nil && h.Attention.Critical > 0 && h.status.Waits == ""
		failed = failed || !h.Healthy || (c.Strict && isCritical)
		if c.Strict {
			err = errors.Join(err, h.err)
		}
		if !c.JSON {
			h.without(absent).print(s.Out, isCritical)
		}
	}
	for i := range absent {
		if f := &absent[i]; !c.JSON {
			terminal.Fprintf(s.Out, "broker %s\n  To fix: %s.\n", f.Summary, f.Fix)
		}
	}
	if failed && err == nil {
		return command.ExitStatus(exitFailed)
	}
	return err
}

func (h *healthReport) print(out io.Writer, isCritical bool) {
	state := "is healthy"
	switch {
	case !h.Healthy:
		state = "is not healthy"
	case isCritical && h.Attention.Critical > 0:
		state = "is running, with " + plural.Of(h.Attention.Critical, "critical finding")
	case h.lacksPeer:
		state = "is running, but lacks a peer"
	}
	terminal.Fprintf(out, "broker %s%s %s\n", h.Broker,
		command.TextIf(h.Member != "", " at "+h.Member), state)
	for _, p := range h.Problems {
		terminal.Fprintf(out, "  %s: %s\n", p.Part, p.Text)
	}
	for _, line := range h.Warnings {
		terminal.Fprintf(out, "  warning: %s\n", line)
	}
	if h.err != nil {
		terminal.Fprintf(out, "  warning: its findings are unknown: %v\n", h.err)
	}
	if h.Attention == nil {
		return
	}
	shown, _ := firstFew(false, h.Attention.Findings, maxListed)
	for i := range shown {
		f := &shown[i]
		if h.hasPrinted(f) {
			continue
		}
		terminal.Fprintf(out, "  %s: %s: %s\n", f.Severity, explanation.Subject(f), explanation.Cause(f))
		if f.Fix != "" {
			terminal.Fprintf(out, "    To fix: %s.\n", f.Fix)
		}
	}
	andMore(out, h.Attention.Total()-len(shown), "finding", "", "hopwire explain --local --all")
}

// hasPrinted reports whether a finding repeats a problem or a warning of the health.
func (h *healthReport) hasPrinted(f *operate.Finding) bool {
	// The warnings have times in their text, which differ between two requests.
	if f.Part == "store" && f.Severity == manage.Warning && f.Reason == "" {
		return len(h.Warnings) > 0
	}
	return slices.Contains(h.Warnings, f.Text) || slices.ContainsFunc(h.Problems,
		func(p operate.Problem) bool { return strings.HasPrefix(p.Text, f.Text) })
}

func (c *healthCommand) judge(ctx context.Context, brokers []*target.Broker,
) ([]*healthReport, error) {
	if c.Probe != nil {
		return target.AskAll(ctx, brokers,
			func(_ context.Context, a *target.Broker) (*healthReport, error) {
				return &healthReport{Health: probe(a, *c.Probe == "ready")}, nil
			})
	}
	all, err := target.AskAll(ctx, brokers, fetchHealth)
	for _, h := range all {
		isMaster := func(other *healthReport) bool { return slaveOf(h.status, other.status) }
		if slices.ContainsFunc(all, isMaster) { // which has the findings
			*h = healthReport{Broker: h.Broker, Healthy: true, status: h.status}
		}
	}
	return all, err
}

// fetchHealth does not fail for lack of the findings, because supervisors restart a broker by the
// exit code.
func fetchHealth(ctx context.Context, a *target.Broker) (*healthReport, error) {
	st, err := a.Status(ctx)
	if err != nil {
		return nil, err
	}
	h := &healthReport{Health: operate.HealthOf(st), status: st}
	found, err := fetchAttention(ctx, a, true)
	h.err = err
	if err == nil {
		h.Attention = &found.Attention
	}
	return h, nil
}

// slaveOf reports whether a broker waits for the lock of one that is running. A broker that waits
// for anything else, such as a database that it cannot reach, could not take over. A member of
// a replicated store knows its master itself.
func slaveOf(slave, master *manage.Status) bool {
	if slave.WaitKind != manage.WaitsForMaster || master.Waits != "" || slave.Group != nil ||
		slave.Database != master.Database {
		return false
	}
	// The lock is compared, because on two machines one path may be two directories.
	return slave.Database != "" || (slave.LockedAt != "" && slave.LockedAt == master.LockedAt)
}

// probe judges a broker that has answered a ping, as the HTTP probes do: a full store or a bridge
// that is down is no reason to restart it.
func probe(a *target.Broker, ready bool) operate.Health {
	problem := a.Presence.NotLive
	switch p := a.Presence; {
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
