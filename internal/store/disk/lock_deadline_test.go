package disk

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/base/rungroup"
)

// slowLock is a lock on a file server that takes some time to answer.
type slowLock struct {
	io.Closer
	takes time.Duration
}

func (l slowLock) Check() error {
	<-time.After(l.takes)
	return nil
}

func TestAStoreStopsIfTheCheckOfItsLockMissesTheDeadline(t *testing.T) {
	const s = time.Second
	for _, c := range []struct{ period, takes, stopsAt time.Duration }{
		{2 * s, 9 * s, 0}, {2 * s, 11 * s, 12 * s},
		{30 * s, 29 * s, 0}, {30 * s, 31 * s, 60 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var stoppedAt time.Duration
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			st := &Store{lock: slowLock{takes: c.takes}, failed: make(chan struct{}),
				watch: rungroup.New(ctx)}
			st.opts.LockKeepAlive = c.period
			st.opts.OnFatal = func(err error) {
				stoppedAt = time.Since(began)
				if !errors.Is(err, ErrLockLost) || !strings.Contains(err.Error(), "has not confirmed") {
					t.Error(err)
				}
			}
			if err := errors.Join(st.keepLockAlive(ctx), st.watch.Wait()); err != nil {
				t.Fatal(err)
			}
			if stoppedAt != c.stopsAt {
				t.Errorf("%+v: it stops at %v", c, stoppedAt)
			}
		})
	}
}

func TestTheLockIsCheckedByDefaultOnlyOnANetworkFileSystem(t *testing.T) {
	for _, c := range []struct {
		options     Options
		isOnNetwork bool
		want        time.Duration
	}{
		{Options{ChecksNetworkLock: true}, true, networkLockPeriod},
		{Options{ChecksNetworkLock: true}, false, 0},
		{Options{}, true, 0},
		{Options{LockKeepAlive: time.Minute}, true, time.Minute},
	} {
		if got := c.options.lockPeriod(func(string) bool { return c.isOnNetwork }); got != c.want {
			t.Errorf("%+v: the period is %v", c, got)
		}
	}
}
