package drain

import (
	"cmp"
	"context"
	"errors"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// ErrNoScheduler means that the new broker cannot take scheduled messages.
var ErrNoScheduler = errors.New(`it has no scheduler; set schedulerSupport="true"`)

// HandOverJobs moves the scheduled messages of a Hopwire broker in its last run to another Hopwire
// broker, and calls moved for each. It can be interrupted and repeated, because the new broker
// recognises a job that it has had. If ctx ends, up to jobWindow jobs stay on both brokers, so the
// caller should first make Enough return true.
//
// After ErrNoScheduler or a refusal, the old broker fires its remaining jobs when they are due.
func (d *Drain) HandOverJobs(ctx context.Context, moved func(to message.Destination)) error {
	if err := d.from.openProducer(ctx); err != nil {
		return err
	}
	from, err := openScheduler(ctx, d.from)
	if from == nil {
		return err
	}
	err = d.moveRecords(ctx, from, moved)
	if IsRefusal(err) || errors.Is(err, ErrNoScheduler) {
		_, resumeErr := from.ask(ctx, from.action(network.ResumeAction))
		return cmp.Or(resumeErr, err)
	}
	return err
}

var errEnough = errors.New("the caller has had enough")

func (d *Drain) moveRecords(ctx context.Context, from *scheduler,
	moved func(message.Destination)) error {
	// A broker tells only a client why it has refused a request, so this connection is no peer.
	c, err := d.dialAs(ctx, d.to.login, string(newConnectionID()))
	if err != nil {
		return err
	}
	defer c.shutDown()
	if err := c.openProducer(ctx); err != nil {
		return err
	}
	to, err := openScheduler(ctx, c)
	if to == nil {
		return cmp.Or(err, ErrNoScheduler)
	}
	mover := jobMover{from: from, to: to, moved: moved}
	err = from.export(ctx, network.ExportRecordsAction,
		func(reply *message.Message, job network.ExportedJob) error {
			if len(mover.batch) == 0 && d.Enough != nil && d.Enough() {
				return errEnough
			}
			origin, _ := reply.Property(network.JobOriginProperty)
			m := to.action(network.ImportAction,
				message.Property{Name: network.JobOriginProperty, Value: origin})
			m.Body = reply.Body
			m.Content = reply.Content
			return mover.add(ctx, sentJob{ExportedJob: job, request: to.request(m)})
		})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	return mover.finish(ctx)
}
