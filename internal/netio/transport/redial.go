package transport

import (
	"context"
	"net"
	"time"

	"hopwire/internal/base/rungroup"
)

// A machine that is down may drop packets instead of refusing them. The kernel then repeats its SYN
// ever more rarely, up to 16 s apart, and would find a broker that has returned that much later.

// redialEvery is how long one attempt of an eager dial lasts. The kernel repeats it once or twice.
const redialEvery = 3 * time.Second

type eagerKey struct{}

// Eagerly returns a context in which Dial begins a connection anew whenever it has had no answer
// for some seconds.
func Eagerly(ctx context.Context) context.Context {
	return context.WithValue(ctx, eagerKey{}, true)
}

// dialTCP connects within a timeout, or without one if that is 0.
func dialTCP(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout}
	if ctx.Value(eagerKey{}) == nil || timeout == 0 {
		return d.DialContext(ctx, "tcp", address)
	}
	return redial(ctx, timeout, func(ctx context.Context) (net.Conn, error) {
		return d.DialContext(ctx, "tcp", address)
	})
}

// redial makes one attempt that lasts the whole timeout, for a slow link, a slow DNS or a host with
// many addresses. Beside it, it starts a short one every redialEvery. The first connection wins,
// and the first attempt alone decides about a failure.
func redial(ctx context.Context, timeout time.Duration,
	dial func(context.Context) (net.Conn, error),
) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var spare net.Conn
	group := rungroup.New(ctx)
	group.Go("redial", func(context.Context) error {
		for ticks := time.Tick(redialEvery); spare == nil; {
			select {
			case <-ctx.Done():
				return nil
			case <-ticks:
			}
			short, stop := context.WithTimeout(ctx, redialEvery)
			spare, _ = dial(short) // the first attempt reports the cause
			stop()
		}
		cancel()
		return nil
	})
	c, err := dial(ctx)
	cancel()
	_ = group.Wait() // its function returns no error
	switch {
	case spare == nil:
		return c, err
	case err == nil:
		_ = spare.Close()
		return c, nil
	}
	return spare, nil
}
