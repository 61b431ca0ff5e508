package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
)

func isVirtualSetting(name string) bool { return slices.Contains(config.VirtualSettings, name) }

func isUserLimit(name string) bool { return slices.Contains(config.UserLimitSettings, name) }

// reloader applies changes of the configuration file to a running broker
// (runtimeConfigurationPlugin). Policies, destinations, network connectors, virtual destinations,
// address lists, users, their limits and permissions can change; anything else needs a restart.
type reloader struct {
	b         *Broker
	started   *config.Config // what the broker was started with
	postponed []string       // the changes since then that need a restart, except those of policies
	last      *config.Broker // the last valid content of the file
	lastError string         // the current error in the file, which is logged once
	// lastValid is Setup.reloaded, which outlives the broker.
	lastValid *atomic.Pointer[Setup]
	// opening is set while new network connectors must be left for StartBridges to start.
	opening   bool
	isInvalid atomic.Bool // the last read has failed
}

func (b *Broker) followsFile() bool { return b.file != "" && b.config.CheckPeriod > 0 }

// catchUp applies the changes since the Setup was loaded, before the first client is accepted. A
// slave may have waited for months, and must not admit a user who was removed meanwhile.
func (r *reloader) catchUp(ctx context.Context) {
	r.opening = true
	defer func() { r.opening = false }()
	if s := r.lastValid.Load(); s != nil { // the file may be invalid now
		r.apply(ctx, s)
	}
	r.check(ctx)
}

// watchFile rereads the file every checkPeriod until the broker stops.
func (b *Broker) watchFile(ctx context.Context) error {
	rungroup.Every(ctx, b.config.CheckPeriod, func() { b.reloader.check(ctx) })
	return nil
}

// followAsSlave keeps the last valid content of the file while the broker waits for its store,
// until stop is called. If the file is invalid at the takeover, the users and permissions must be
// those that the master had, and not those of the slave's start.
func (r *reloader) followAsSlave(x *slave) (stop func()) {
	if !r.b.followsFile() {
		return func() {}
	}
	g := rungroup.New(context.Background())
	g.Go("file of a slave", func(ctx context.Context) error {
		rungroup.Every(ctx, r.b.config.CheckPeriod, func() {
			s, err := r.read()
			if err == nil {
				r.lastValid.Store(s)
				x.clients.changeAddressLists(s.config.Broker())
				x.noteFileError("")
				return
			}
			what := "the file is invalid, so a takeover would use its last valid content: " + err.Error()
			if isNew := x.noteFileError(what); isNew {
				r.logRefusal(what)
			}
		})
		return nil
	})
	return func() {
		g.Stop()
		_ = g.Wait() // it returns no error
	}
}

func (r *reloader) check(ctx context.Context) {
	s, err := r.read()
	if err != nil {
		if r.lastError != err.Error() {
			r.refuseFor(invalidFile, "the broker runs on unchanged: "+err.Error())
		}
		r.lastError = err.Error()
		return
	}
	r.lastValid.Store(s)
	r.apply(ctx, s)
}

func (r *reloader) apply(ctx context.Context, s *Setup) {
	b, old, now := r.b, r.last, s.config.Broker()
	b.changeAddressLists(now)
	changed, fixed := old.Differences(now), r.lastError != ""
	later := r.started.NeedRestart(s.config)
	if len(changed) == 0 && !fixed && slices.Equal(later, r.postponed) {
		return
	}
	r.last, r.lastError, r.postponed = now, "", later
	b.log.Info("configuration reloaded", "file", b.file, "changed", strings.Join(changed, ","))
	for _, line := range s.Notices() {
		b.log.Info("configuration notice", "notice", line)
	}
	start := !r.opening
	_, err := askLoop(ctx, b, func(done func(struct{}, error)) {
		b.core.ForgetFailure(failure.Failure{Reason: message.NotReloaded, Source: invalidFile})
		if slices.Contains(changed, "plugins") {
			if err := b.reloadPermissions(now); err != nil {
				r.refuse(err.Error())
			}
		}
		if slices.ContainsFunc(changed, isUserLimit) {
			b.core.ChangeUserLimits(now.UserLimits)
			b.events.Broker(event.Event{Kind: event.AdminAction, By: b.file,
				Text: "limits of users changed; no connection is closed"})
		}
		later := slices.Concat(later, r.changeDestinations(changed, now))
		if len(later) > 0 {
			r.refuse("restart the broker to apply the change of " + strings.Join(later, ", "))
		}
		b.replaceNetworks(without(old.Networks, now.Networks), without(now.Networks, old.Networks),
			start, func(err error) { done(struct{}{}, err) })
	})
	if err != nil && !b.stopBegun.Load() {
		r.refuse(err.Error())
	}
}

// changeDestinations applies the changes of policies, virtual destinations and the destination
// list, and returns those that need a restart. It runs on the loop.
func (r *reloader) changeDestinations(changed []string, now *config.Broker) (later []string) {
	b := r.b
	report := func(text string) {
		b.events.Broker(event.Event{Kind: event.AdminAction, By: b.file, Text: text})
	}
	if slices.Contains(changed, "destinationPolicy") { // first, for the destinations that follow
		p, text := b.core.ChangePolicies(&now.Policy), "policies changed"
		if len(p.ForNewConsumers) > 0 {
			text += "; only new consumers get " + strings.Join(p.ForNewConsumers, ", ")
		}
		report(text)
		later = p.UntilRestart
	}
	if slices.ContainsFunc(changed, isVirtualSetting) {
		b.core.ChangeVirtual(now.Virtual)
		b.core.Declare(now.Destinations) // a new rule may feed a declared queue
		report("virtual destinations changed")
	}
	if slices.Contains(changed, "destinations") {
		b.core.Declare(now.Destinations)
		report("destination list changed; no destination is deleted")
	}
	return later
}

// read loads and validates the file as a start would. It must still describe the same broker.
func (r *reloader) read() (_ *Setup, err error) {
	defer func() { r.isInvalid.Store(err != nil) }()
	c, err := config.LoadAgain(r.b.file, r.b.options.config())
	if err != nil {
		return nil, err
	}
	if name := c.Broker().Name; name != r.b.Name() {
		return nil, errors.New("the file now configures another broker, " + name)
	}
	return newSetup(c, r.b.options)
}

// refuse reports a change that the running broker does not apply.
func (r *reloader) refuse(what string) { r.refuseFor("", what) }

// invalidFile is the Source of the failure that ends when the file loads again.
const invalidFile = "invalid file"

func (r *reloader) refuseFor(source, what string) {
	f := failure.Failure{Reason: message.NotReloaded, Source: source, Text: what, IsOfSubject: true}
	r.b.loop.Post(func() { r.b.core.Fail(f) })
	r.logRefusal(what)
}

func (r *reloader) logRefusal(what string) {
	r.b.reloadFailures.Add(1)
	r.b.log.Warn("configuration change not applied", "reason", string(message.NotReloaded),
		"file", r.b.file, "what", what)
}

func without(all, others []*config.Network) []*config.Network {
	return slices.DeleteFunc(slices.Clone(all),
		func(n *config.Network) bool { return slices.ContainsFunc(others, n.Same) })
}

// replaceNetworks removes the connectors that left the file, and then adds the new ones, which
// it may start. A new connector replaces one of the same name that an operator added.
func (b *Broker) replaceNetworks(left, came []*config.Network, start bool, done func(error)) {
	var going []*networkConnector
	for _, n := range b.networks {
		namesake := func(c *config.Network) bool { return c.Name == n.Name }
		if n.addedByOperator && slices.ContainsFunc(came, namesake) ||
			!n.addedByOperator && slices.ContainsFunc(left, n.Same) {
			going = append(going, n)
			b.events.ConnectorChanged(n.Name, "removed", b.file)
		}
	}
	forAll(going, b.removeNetwork, func() {
		var errs []error
		for _, c := range came {
			var err error
			if start {
				_, err = b.addNetwork(c, b.file)
			} else {
				_, err = b.makeNetwork(c)
			}
			errs = append(errs, err)
		}
		done(errors.Join(errs...))
	})
}
