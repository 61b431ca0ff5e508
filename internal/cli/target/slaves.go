package target

import (
	"context"
	"slices"
	"time"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// This file lets the commands reach the master of a group through one of its slaves.

// assignMasters decides which of the selected slaves stand for their masters: one of each group
// whose master is not selected itself.
func assignMasters(brokers []*Broker) {
	for i, a := range brokers {
		if !a.IsStarting() {
			continue
		}
		a.masterIsAsked = slices.ContainsFunc(brokers, a.isSlaveOf) ||
			slices.ContainsFunc(brokers[:i], a.sharesMasterWith)
	}
}

func (a *Broker) isSlaveOf(other *Broker) bool {
	if other.Presence == nil || other.IsStarting() || other.Name != a.Name {
		return false
	}
	own, others := a.Presence.Group, other.Presence.Group
	if own == nil || others == nil {
		return own == others
	}
	return slices.ContainsFunc(own.Members,
		func(m manage.Member) bool { return m.Address == others.Address })
}

func (a *Broker) sharesMasterWith(other *Broker) bool {
	return a.Presence.Relays && other.StandsForMaster() && other.Name == a.Name &&
		other.Presence.Group.Master == a.Presence.Group.Master
}

// StandsForMaster reports whether the broker is a slave through which its master is asked.
func (a *Broker) StandsForMaster() bool {
	return a.Presence != nil && a.Presence.Relays && a.Presence.Group != nil && !a.masterIsAsked
}

// AsMaster returns the master of a slave that StandsForMaster.
func (a *Broker) AsMaster() *Broker {
	p := *a.Presence
	p.Waits = ""
	p.Relays = false
	return &Broker{Client: a.Master(), Presence: &p, ThroughSlave: true}
}

// WithMasters replaces slaves by their masters. Beside a broker that has started, only a slave that
// was asked for counts, so that a command for that broker needs no further options.
func WithMasters(brokers []*Broker) []*Broker {
	anyStarted := slices.ContainsFunc(brokers, func(a *Broker) bool { return !a.IsStarting() })
	out := slices.Clone(brokers)
	for i, a := range out {
		if a.StandsForMaster() && (a.named || !anyStarted) {
			out[i] = a.AsMaster()
		}
	}
	return out
}

// masterTimeout limits a question to the master that only adds to a slave's own answer. A probe
// that runs the command must not time out because of another machine.
const masterTimeout = 3 * time.Second

// MasterStatus returns the status of the master of a slave that StandsForMaster.
func (a *Broker) MasterStatus(ctx context.Context) (*manage.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, masterTimeout)
	defer cancel()
	return a.Master().Status(ctx)
}

// SlaveAttention returns the findings of a broker that waits to start. Those of a slave include
// its master's, or say that they are unknown.
func SlaveAttention(ctx context.Context, a *Broker, s *manage.Status, local bool,
) *operate.NetworkAttention {
	own := operate.FindingsOf(s)
	unknown := operate.Finding{Severity: manage.Notice, Broker: s.Broker, Part: "broker",
		Text: "this broker is a slave, so it knows nothing of the queues and the clients",
		Fix:  "run the command on the master's machine, or give --url with the master's HTTP port"}
	switch {
	case a.StandsForMaster():
		ctx, cancel := ForAddition(ctx)
		defer cancel()
		if local {
			ctx, cancel = context.WithTimeout(ctx, masterTimeout)
			defer cancel()
		}
		x, err := a.Master().Attention(ctx, operate.AttentionQuery{Local: local})
		if err == nil {
			// The master has the warnings about the members too, but not this one's own problems.
			x.Add(slices.DeleteFunc(own, func(f operate.Finding) bool {
				return f.Severity != manage.Critical || s.Group == nil || s.Group.Problem == ""
			})...)
			x.Cut(operate.MaxFindings)
			return x
		}
		unknown.Severity = manage.Warning
		unknown.Text = "the master's findings are unknown: " + err.Error()
		unknown.Fix = ""
		own = append(own, unknown)
	case !a.masterIsAsked && s.WaitKind == manage.WaitsForMaster:
		own = append(own, unknown)
	}
	x := &operate.NetworkAttention{Brokers: []string{s.Broker}}
	x.Add(own...)
	return x
}
