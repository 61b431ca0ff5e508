package server

import (
	"context"
	"fmt"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/manage"
	"hopwire/internal/message"
	"hopwire/internal/store"
)

// Jobs implements manage.Operations.
func (b *Broker) Jobs(ctx context.Context, destination string) (manage.List[manage.Job], error) {
	var pattern message.Destination
	if destination != "" {
		var err error
		if pattern, err = parseName(destination); err != nil {
			return nil, err
		}
	}
	var out manage.List[manage.Job] // the loop fills it, and has finished unless there is an error
	_, err := askLoop(ctx, b, func(_ string, done func(struct{}, error)) {
		b.core.EachJob(pattern, func(j *store.Job) bool {
			out = append(out, describeJob(j))
			return len(out) < manage.MaxJobs
		}, func(err error) { done(struct{}{}, err) })
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// describeJob converts a stored job.
func describeJob(j *store.Job) manage.Job {
	property := func(name string) string {
		if value, ok := j.Message.Property(name); ok {
			return fmt.Sprint(value)
		}
		return ""
	}
	return manage.Job{ID: scheduler.JobID(j), MessageID: j.Message.ID.String(),
		Destination: j.Message.Destination.String(), DueMs: j.Due, Fired: j.Fired,
		Redelivery: j.Kind == store.JobRedelivery, Cron: property(ingress.CronProperty),
		Period: property(ingress.PeriodProperty)}
}
