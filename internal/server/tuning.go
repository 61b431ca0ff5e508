package server

import (
	"context"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/internal/setup/settings"
	"hopwire/internal/store/disk"
)

// Settings implements operate.Tuning.
func (mg *management) Settings(ctx context.Context) (*operate.Settings, error) {
	scheduler := settings.Scheduler(mg.b.config, disk.Capacity)
	return readLoop(ctx, mg.b, func() *operate.Settings {
		s := &operate.Settings{}
		if scheduler != nil {
			s.Scheduler, s.SchedulerLimitBytes, s.SchedulerZone = true, scheduler.LimitBytes, scheduler.Zone
		}
		for _, n := range mg.b.networks {
			s.NetworkConnectors = append(s.NetworkConnectors, operate.NetworkConnector{Name: n.Name,
				URI: n.URI.String(), User: n.UserName, Duplex: n.Duplex, AutoStart: n.AutoStart,
				DynamicOnly: n.DynamicOnly, ConduitSubscriptions: n.ConduitSubscriptions,
				BridgeTempDestinations:   n.BridgeTempDestinations,
				DecreaseConsumerPriority: n.DecreaseConsumerPriority,
				SuppressDuplicateQueues:  n.SuppressDuplicateQueues,
				SuppressDuplicateTopics:  n.SuppressDuplicateTopics,
				MessageTTL:               n.MessageTTL, ConsumerTTL: n.ConsumerTTL, Prefetch: n.Prefetch})
		}
		return s
	})
}

// SetLimit implements operate.Tuning.
func (mg *management) SetLimit(ctx context.Context, limit operate.Limit, destination string,
	bytes int64) error {
	return mg.changeDestinationOrBroker(ctx, destination,
		func(name message.Destination, by string) error {
			return mg.b.core.SetLimit(limit, name, bytes, by)
		})
}

// ResetStatistics implements operate.Tuning.
func (mg *management) ResetStatistics(ctx context.Context, destination string) error {
	return mg.changeDestinationOrBroker(ctx, destination, mg.b.core.ResetStatistics)
}

// changeDestinationOrBroker runs change on the loop. Its name is zero if destination is "".
func (mg *management) changeDestinationOrBroker(ctx context.Context, destination string,
	change func(name message.Destination, by string) error) (err error) {
	var name message.Destination
	if destination != "" {
		if name, err = parseSingleName(destination); err != nil {
			return err
		}
	}
	return mg.changeNow(ctx, func(by string) error { return change(name, by) })
}
