// Package slowconsumer implements the slowConsumerStrategy of destination policies: it periodically
// aborts consumers that have been slow for too long or too often. Packages consumer and peering do
// the measuring.
package slowconsumer

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// minCheckPeriod is the shortest time between two checks.
const minCheckPeriod = 10 * time.Millisecond

// Plugin implements plugin.Plugin. It does nothing unless a policy has a strategy.
type Plugin struct{ host *plugin.Host }

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	p.watch(h.Dests.Policies())
	h.Dests.Events.PoliciesChanged.Add(p.watch)
}

func (p *Plugin) watch(policies *policy.Map) {
	for _, e := range append([]*policy.Entry{policies.Default}, policies.Entries...) {
		if e != nil && e.SlowConsumer.Kind != policy.SlowConsumersStay {
			p.repeatCheck(policies, e)
		}
	}
}

// repeatCheck checks the consumers of an entry once per period, until its map is replaced.
func (p *Plugin) repeatCheck(policies *policy.Map, e *policy.Entry) {
	h := p.host
	h.After(max(minCheckPeriod, e.SlowConsumer.CheckPeriod), func() {
		if !h.Stopping() && h.Dests.Policies() == policies {
			p.check(e)
			p.repeatCheck(policies, e)
		}
	})
}

func (p *Plugin) check(e *policy.Entry) {
	h, ignoreNetwork := p.host, e.SlowConsumer.IgnoreNetworkConsumers
	for _, cn := range slices.Clone(h.Conns.All()) {
		for _, c := range slices.Clone(h.Consumers.Of(cn)) {
			if ignoreNetwork && (cn.IsBridge || c.Info().NetworkSubscription) {
				continue
			}
			if d, why := c.CheckSlow(e); why != "" {
				p.abort(c, d, why)
			}
		}
	}
	if !ignoreNetwork {
		h.Peering.CloseSlow(e, func(d *dest.Destination, text string) {
			p.report(d, text)
			h.Fail(failure.Failure{Reason: message.SlowConsumer, Dest: d.Name, Text: text})
		})
	}
}

func (p *Plugin) abort(c *consumer.Consumer, d *dest.Destination, why string) {
	text := c.Label() + " at " + c.Conn().Remote.Address +
		" was aborted (slowConsumerStrategy): " + why
	p.report(d, text)
	c.Conn().Fail(failure.Failure{Reason: message.SlowConsumer, Dest: d.Name, Text: why})
	if d.Policy.SlowConsumer.AbortConnection {
		c.AbortConnection(text)
	} else {
		c.Abort()
	}
}

func (p *Plugin) report(d *dest.Destination, text string) {
	d.CountReason(message.SlowConsumer, 1)
	p.host.Emit(event.Event{Kind: event.ConsumerAborted, Reason: message.SlowConsumer, Dest: d.Name,
		Count: 1, Text: text})
}
