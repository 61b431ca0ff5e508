package server

import (
	"context"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/guard"
	"hopwire/internal/manage/operate"
)

const (
	// watchInterval is how often Watch collects what has arrived.
	watchInterval = 250 * time.Millisecond
	// watchInflateBytes limits the decompression for one operate.Traffic.
	watchInflateBytes = 4 << 20
)

// operatorWatch is the consumer.Viewer of one call of Watch. Its fields belong to the loop.
type operatorWatch struct {
	watcher *consumer.Watcher
	permit  admin.Permit // nil if the operator may read everything
	arrived []*message.Message
	skipped int64
	showing int // messages that the caller has collected last
}

// MaySee implements consumer.Viewer.
func (w *operatorWatch) MaySee(t dest.Target) bool {
	return w.permit == nil || w.permit.Covers(t.Message.BelongsTo(t.Dest.Name))
}

// Show implements consumer.Viewer.
func (w *operatorWatch) Show(t dest.Target) { w.arrived = append(w.arrived, t.Message) }

// Skipped implements consumer.Viewer.
func (w *operatorWatch) Skipped(n int64) { w.skipped += n }

// watched is a Traffic before its messages are decoded.
type watched struct {
	messages []*message.Message
	skipped  int64
	names    map[message.BrokerID]string
}

// collect takes the latest messages. They stay in the watcher's window until the next call, so a
// caller that is stuck holds no more memory than that.
func (w *operatorWatch) collect(b *Broker) watched {
	surplus := max(0, len(w.arrived)-operate.MaxTraffic)
	w.watcher.Done(w.showing + surplus)
	out := watched{skipped: w.skipped + int64(surplus), names: map[message.BrokerID]string{}}
	for _, m := range w.arrived[surplus:] {
		out.messages = append(out.messages, m.Clone())
		b.nameBrokers(m, out.names)
	}
	w.arrived = nil
	w.skipped = 0
	w.showing = len(out.messages)
	return out
}

func (x watched) decode(bodyBytes int) *operate.Traffic {
	traffic := &operate.Traffic{Skipped: x.skipped}
	inflateBytes := watchInflateBytes
	for _, m := range x.messages {
		item := operate.FromListed(admin.Listed{Message: m}, bodyBytes, x.names, &inflateBytes)
		item.State = ""
		traffic.Items = append(traffic.Items, item)
	}
	return traffic
}

// Watch implements operate.Watching.
func (mg *management) Watch(ctx context.Context, r operate.WatchRequest,
	show func(*operate.Traffic),
) error {
	if r.BodyBytes < 0 || r.BodyBytes > operate.MaxTrafficBodyBytes {
		return message.Errorf(message.IllegalState, "the body size must be from 0 to %d",
			operate.MaxTrafficBodyBytes)
	}
	name, err := parseName(r.Destination)
	if err != nil {
		return err
	}
	sel, err := parseSelector(r.Selector)
	if err != nil {
		return err
	}
	info := consumer.WatchInfo{Destination: name, Selector: r.Selector, Operator: manage.Operator(ctx)}
	w := &operatorWatch{permit: guard.PermitOf(ctx)}
	defer mg.b.loop.Post(func() { // also if ctx ends before the loop has answered
		if w.watcher != nil {
			w.watcher.Close()
		}
	})
	_, err = askLoop(ctx, mg.b, func(done func(struct{}, error)) {
		watcher, err := mg.b.core.Watch(info, sel, w)
		w.watcher = watcher
		done(struct{}{}, err)
	})
	if err != nil {
		return err
	}
	show(&operate.Traffic{})
	for rungroup.Sleep(ctx, watchInterval) == nil {
		x, err := readLoop(ctx, mg.b, func() watched { return w.collect(mg.b) })
		if err != nil {
			return err
		}
		if len(x.messages) > 0 || x.skipped > 0 {
			show(x.decode(r.BodyBytes))
		}
	}
	return ctx.Err()
}
