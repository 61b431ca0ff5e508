package hopwire

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/config"
	"hopwire/internal/message"
)

// virtualSettings are the parts of <broker> that make the rules of virtual destinations.
var virtualSettings = []string{"destinationInterceptors", "useVirtualTopics", "useMirroredQueues",
	"useTempMirroredQueues"}

func isVirtualSetting(name string) bool { return slices.Contains(virtualSettings, name) }

// reloader has a running broker follow its file (runtimeConfigurationPlugin).
type reloader struct {
	b       *Broker
	last    *config.Broker // what the file said when it was last in order
	trouble string         // what is wrong with it since; that is told once
}

// followFile reads the file in each checkPeriod until the broker ends.
func (b *Broker) followFile(ctx context.Context) error {
	r := reloader{b: b, last: b.config}
	for ticks := time.Tick(b.config.CheckPeriod); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
			r.look(ctx)
		}
	}
}

func (r *reloader) look(ctx context.Context) {
	s, err := r.read()
	if err != nil {
		if r.trouble != err.Error() {
			r.refuse("the broker runs on unchanged: " + err.Error())
		}
		r.trouble = err.Error()
		return
	}
	b, old, now := r.b, r.last, s.config.Broker()
	changed, mended := old.Differences(now), r.trouble != ""
	if r.last, r.trouble = now, ""; len(changed) == 0 && !mended {
		return
	}
	b.log.Info("configuration reloaded", "file", b.file, "changed", strings.Join(changed, ","))
	for _, line := range s.Notices() {
		b.log.Info("configuration notice", "notice", line)
	}
	if later := slices.DeleteFunc(b.config.Differences(now), func(name string) bool {
		return name == "networkConnectors" || isVirtualSetting(name)
	}); len(later) > 0 {
		r.refuse("restart the broker to apply the change of " + strings.Join(later, ", "))
	}
	_, err = byHand(ctx, b, func(_ string, done func(struct{}, error)) {
		if slices.ContainsFunc(changed, isVirtualSetting) {
			b.core.ChangeVirtual(now.Virtual)
			b.events.core(broker.Event{Kind: broker.ByHand, By: b.file,
				Text: "virtual destinations changed"})
		}
		b.replaceNetworks(without(old.Networks, now.Networks), without(now.Networks, old.Networks),
			func(err error) { done(struct{}{}, err) })
	})
	if err != nil && !b.ending.Load() {
		r.refuse(err.Error())
	}
}

// read takes what a start would, of the same broker.
func (r *reloader) read() (*Setup, error) {
	c, err := config.LoadAgain(r.b.file, r.b.options.config())
	if err != nil {
		return nil, err
	}
	if name := c.Broker().Name; name != r.b.Name() {
		return nil, errors.New("the file now configures another broker, " + name)
	}
	return newSetup(c, r.b.options)
}

func (r *reloader) refuse(what string) {
	r.b.unreloaded.Add(1)
	r.b.log.Warn("configuration change not applied", "reason", string(message.NotReloaded),
		"file", r.b.file, "what", what)
}

func without(all, others []*config.Network) []*config.Network {
	return slices.DeleteFunc(slices.Clone(all),
		func(n *config.Network) bool { return slices.ContainsFunc(others, n.Same) })
}

// replaceNetworks ends the connectors that left the file, and then starts those that came. One that
// was added by hand gives way to one of its name.
func (b *Broker) replaceNetworks(left, came []*config.Network, done func(error)) {
	var going []*networkConnector
	for _, n := range b.networks {
		namesake := func(c *config.Network) bool { return c.Name == n.Name }
		if n.byHand && slices.ContainsFunc(came, namesake) ||
			!n.byHand && slices.ContainsFunc(left, n.Same) {
			going = append(going, n)
			b.events.steered(n.Name, "removed", b.file)
		}
	}
	together(going, b.removeNetwork, func() {
		var errs []error
		for _, c := range came {
			_, err := b.addNetwork(c, b.file)
			errs = append(errs, err)
		}
		done(errors.Join(errs...))
	})
}
