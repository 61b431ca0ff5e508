package load

import "context"

// Pass sends count messages from one producer to the consumers, twice. The first time is a warm-up.
// It calls probe after each, when all have been received and the connections are still open.
func Pass(ctx context.Context, o Options, count int, probe func()) error {
	return withRun(ctx, o, func(ctx context.Context, r *run) error {
		if err := r.subscribe(ctx); err != nil {
			return err
		}
		p, err := newProducer(ctx, r.lanes[0], 0)
		for i := 0; i < 2 && err == nil; i++ {
			if err = p.pass(ctx, count); err == nil {
				probe()
			}
		}
		return err
	})
}

// pass sends count messages, and waits until they have been received.
func (p *producer) pass(ctx context.Context, count int) error {
	for count > 0 && ctx.Err() == nil {
		n := p.lane.take(min(count, takeEach))
		if err := p.produce(n); err != nil {
			return err
		}
		count -= n
		if n == 0 {
			if err := p.flush(); err != nil {
				return err
			}
			p.lane.awaitRoom()
		}
	}
	if err := p.finish(); err != nil {
		return err
	}
	p.lane.awaitEmpty()
	return context.Cause(ctx)
}
