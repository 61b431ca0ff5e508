// Package redelivery is the redeliveryPlugin. A message that a consumer has given up on returns to
// its queue or durable subscription after a delay, instead of becoming a dead letter. The delay is
// a job of package scheduler, stored in the write group that removes the message.
package redelivery

import (
	"math"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Plugin implements plugin.Plugin and dest.DeadLetterHandler.
type Plugin struct {
	cfg       *policy.Redelivery
	scheduler *scheduler.Scheduler
	host      *plugin.Host
}

// New creates the plugin.
func New(c *policy.Redelivery, s *scheduler.Scheduler) *Plugin {
	return &Plugin{cfg: c, scheduler: s}
}

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	h.Dests.AddDeadLetterHandler(p)
}

// policyFor returns the policy by which a message is redelivered. If there is none, deadLetter says
// whether the message goes on to the next handler.
func (p *Plugin) policyFor(l dest.DeadLetter) (_ *policy.RedeliveryPolicy, deadLetter bool) {
	if !l.Rejected || l.Message.Expired(p.host.Wall()) {
		return nil, true
	}
	switch r := p.cfg.Find(l.From.Source(l.Message)); {
	case r == nil:
		return nil, p.cfg.DeadLetterIfNoPolicy
	case r.MaximumRedeliveries != -1 && int(l.Redelivery) >= r.MaximumRedeliveries:
		return nil, p.cfg.DeadLetterIfExceeded
	default:
		return r, false
	}
}

// Wants implements dest.DeadLetterHandler.
func (p *Plugin) Wants(l dest.DeadLetter) bool {
	_, deadLetter := p.policyFor(l)
	return !deadLetter
}

// Take implements dest.DeadLetterHandler.
func (p *Plugin) Take(l dest.DeadLetter) {
	r, _ := p.policyFor(l)
	if r == nil {
		l.From.ReportDrop(message.Poisoned, l.Message)
		return
	}
	m, delay := l.Message.Clone(), delayOf(r, l.Redelivery, p.host.Rand)
	m.RedeliveryCounter = min(l.Redelivery, math.MaxInt32-1) + 1
	err := m.SetProperties(message.Property{Name: message.RedeliveryDelay,
		Value: delay.Milliseconds()})
	if err == nil && l.From.Durable != nil {
		err = l.From.Durable.Postpone(m, delay)
	}
	if err == nil {
		l.From.Trace(trace.Scheduled, "", m)
		err = p.scheduler.Redeliver(m, l.From, delay)
	}
	if err != nil {
		l.From.ReportDrops(message.Poisoned, err.Error(), 1)
	}
}

// delayOf returns the delay after a number of earlier redeliveries.
func delayOf(r *policy.RedeliveryPolicy, earlier int32, random func() uint64) time.Duration {
	if earlier <= 0 {
		return min(r.InitialDelay, scheduler.MaxDelay)
	}
	ms := float64(r.Delay.Milliseconds())
	if r.Exponential && r.Multiplier > 1 {
		ms = float64(r.InitialDelay.Milliseconds()) * math.Pow(r.Multiplier, float64(earlier))
		if r.MaximumDelay >= 0 && ms > float64(r.MaximumDelay.Milliseconds()) {
			ms = float64(max(r.MaximumDelay, r.Delay).Milliseconds())
		}
	}
	if r.Spread > 0 {
		ms *= 1 + r.Spread*(2*float64(random())/math.MaxUint64-1)
	}
	ms = min(max(0, ms), float64(scheduler.MaxDelay.Milliseconds()))
	return time.Duration(ms) * time.Millisecond
}
