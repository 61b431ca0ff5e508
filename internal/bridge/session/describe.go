package session

import (
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// describeDelayStep delays the next update of a subscription's selectors, per byte of the last
// update. Rapid changes are thus merged, and updates use about 1 MB per second at most.
const describeDelayStep = time.Microsecond

// countDelay delays an update that changes only the number of consumers, because every update
// reaches all brokers of the network.
const countDelay = 100 * time.Millisecond

// description returns the remote demand behind a subscription that has members.
func (d *demandSub) description() network.RemoteDemand {
	remote := d.Describe(d.routable())
	remote.Since = d.options.Since
	if !d.Durable {
		remote.Paths = d.paths.text
	}
	if d.session.balances() && d.Dest.Kind == message.Queue {
		remote.Prefetch = d.Prefetch()
	}
	return remote
}

// weighted reports whether the subscription gets one round-robin share per consumer. The consumers
// of a broker beyond the peer are always merged, so weighting replaces conduitSubscriptions="false"
// for them. A hub's summary always stands for several routes.
func (d *demandSub) weighted() bool {
	o := d.session.opts
	return o.WeighConsumers || d.Far() && !o.ConduitSubscriptions || network.IsBeyond(d.Origin)
}

// onDemandUpdate handles a change in the remote demand behind a known subscription on the peer.
func (s *Session) onDemandUpdate(c *message.ConsumerInfo, remote network.RemoteDemand) {
	for _, d := range s.table.Update(c, remote) {
		s.wakeIfWidened(d)
		if d.State == demand.Suppressed && s.comparesPaths() { // It may have a better path now.
			s.group.reconsider(d.Dest)
		}
	}
	s.describeChanges()
}

// wakeIfWidened makes the local broker rescan if the members now accept more messages.
func (s *Session) wakeIfWidened(d *demandSub) {
	if d.Widened && d.State == demand.Active {
		s.group.local.Wake(d.id)
	}
	d.Widened = false
}

// describeChanges schedules an update of the local broker for each subscription whose members have
// changed.
func (s *Session) describeChanges() {
	for _, d := range s.table.TakeChanged() {
		if d.stored != nil {
			d.updateDurableSoon()
		}
		if d.describePending {
			continue
		}
		d.describePending = true
		update := func() {
			d.describePending = false
			s.updateDescription(d)
		}
		wait := describeDelayStep * time.Duration(len(d.described.Selectors))
		if wait < time.Millisecond {
			s.group.env.Soon(update)
		} else {
			s.group.env.After(wait, update)
			s.describedBy = max(s.describedBy, s.group.env.Mono()+wait)
		}
	}
}

var _ network.Describer = (*demandSub)(nil)

// IsDescriptionDue implements network.Describer.
func (d *demandSub) IsDescriptionDue() bool { return d.describePending }

// afterDemand is network.Channel.AfterDemand. A hold-down may keep a new route back. The route may
// then schedule an update of the durable routes, and that a description.
func (s *Session) afterDemand(origin message.BrokerID, f func()) {
	env := s.group.env
	afterDescriptions := func() {
		env.Soon(func() {
			if wait := s.describedBy - env.Mono(); wait >= 0 {
				env.After(wait+time.Millisecond, f)
			} else {
				env.Soon(f)
			}
		})
	}
	if r := s.group.heldBack[origin]; r != nil && origin != s.peer.ID {
		r.afterHold = append(r.afterHold, afterDescriptions)
		return
	}
	afterDescriptions()
}

func (s *Session) updateDescription(d *demandSub) {
	if s.phase == Ended || d.State != demand.Active || len(d.Members) == 0 {
		return
	}
	if !d.Durable { // updateDurable stores the paths of a network durable.
		d.reviewPaths()
	}
	now := d.description()
	if now.Others != d.described.Others && !d.weighted() {
		now.Others = d.described.Others
		if now.Prefetch > 0 && d.described.Prefetch > 0 {
			now.Prefetch = d.described.Prefetch
		}
		s.countLater(d)
	}
	changed := now.Routed != d.described.Routed
	s.describe(d, now)
	if changed {
		d.route.review()
	}
}

func (s *Session) countLater(d *demandSub) {
	if d.countPending {
		return
	}
	d.countPending = true
	s.group.env.After(countDelay, func() {
		d.countPending = false
		if s.phase != Ended && d.State == demand.Active {
			now, current := d.described, d.description()
			now.Others, now.Prefetch = current.Others, current.Prefetch
			s.describe(d, now)
		}
	})
}

func (s *Session) describe(d *demandSub, now network.RemoteDemand) {
	d.described = now
	d.widenWindow(d.initialWindow())
	s.group.local.Describe(d.id, now)
}
