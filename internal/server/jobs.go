package server

import (
	"context"
	"fmt"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store"
)

// Jobs implements operate.Operations.
func (mg *management) Jobs(ctx context.Context,
	destination string) (manage.List[operate.Job], error) {
	var pattern message.Destination
	if destination != "" {
		var err error
		if pattern, err = parseName(destination); err != nil {
			return nil, err
		}
	}
	var out manage.List[operate.Job] // the loop fills it, and has finished unless there is an error
	_, err := askLoop(ctx, mg.b, func(done func(struct{}, error)) {
		mg.b.core.EachJob(pattern, func(j *store.Job) bool {
			out = append(out, describeJob(j))
			return len(out) < operate.MaxJobs
		}, func(err error) { done(struct{}{}, err) })
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// RemoveJob implements operate.Changes.
func (mg *management) RemoveJob(ctx context.Context, id string) error {
	return mg.changeLater(ctx, func(by string, done func(error)) { mg.b.core.RemoveJob(id, by, done) })
}

// RemoveJobs implements operate.Changes.
func (mg *management) RemoveJobs(ctx context.Context, fromMs, toMs int64) (int64, error) {
	return changeOnLoop(ctx, mg.b, func(by string, done func(int64, error)) {
		mg.b.core.RemoveJobs(fromMs, toMs, by, done)
	})
}

// describeJob converts a stored job.
func describeJob(j *store.Job) operate.Job {
	property := func(name string) string {
		if value, ok := j.Message.Property(name); ok {
			return fmt.Sprint(value)
		}
		return ""
	}
	delay := property(ingress.DelayProperty)
	return operate.Job{ID: scheduler.JobID(j), MessageID: j.Message.ID.String(),
		Destination: j.Message.Destination.String(), DueMs: j.Due, Fired: j.Fired,
		Redelivery: j.Kind == store.JobRedelivery, Cron: property(ingress.CronProperty),
		Period: property(ingress.PeriodProperty), Delay: delay, IsDelayed: delay != "" && delay != "0",
		Repeat: property(ingress.RepeatProperty), ArrivedMs: j.Message.BrokerInTime}
}
