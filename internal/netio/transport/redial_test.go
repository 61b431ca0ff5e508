package transport

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnEagerDialFindsAHostSoonAfterItReturns(t *testing.T) {
	const timeout = 30 * time.Second
	for name, c := range map[string]struct {
		returns, takes, want time.Duration
		connects             bool
	}{
		"at once":            {connects: true},
		"after a reboot":     {returns: 16 * time.Second, want: 18 * time.Second, connects: true},
		"over a slow link":   {takes: 10 * time.Second, want: 10 * time.Second, connects: true},
		"a host that is off": {returns: time.Hour, want: timeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			conn, err := redial(t.Context(), timeout, func(ctx context.Context) (net.Conn, error) {
				var answer <-chan time.Time // none for an attempt that has begun too early
				if time.Since(began) >= c.returns {
					answer = time.After(c.takes)
				}
				select {
				case <-answer:
					end, _ := net.Pipe()
					return end, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
			isRight := (c.connects && conn != nil) ||
				(!c.connects && errors.Is(err, context.DeadlineExceeded))
			if took := time.Since(began); !isRight || took != c.want {
				t.Errorf("%s: error %v after %v, want the result after %v", name, err, took, c.want)
			}
		})
	}
}
